// Package s3 puts, gets and lists objects in S3-compatible storage. It never deletes, and putting needs only the permission
// s3:PutObject. Credentials come from files, the environment or a command, never from an instance metadata service.
package s3
