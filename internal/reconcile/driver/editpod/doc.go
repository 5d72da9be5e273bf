// Package editpod changes the static pods of an adopted cluster. It edits one setting at a time, and preserves the rest of a manifest.
package editpod
