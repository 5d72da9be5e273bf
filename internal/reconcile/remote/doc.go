// Package remote has the environment in which a step runs, and the operations on its host that several steps and drivers share.
package remote
