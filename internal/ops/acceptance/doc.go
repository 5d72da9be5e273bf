// Package acceptance takes a throwaway cluster through its life with quorate's own commands, and reports what clients and pods
// experienced. [Test.Prepare] only reads from the hosts; [Test.Run] changes them.
package acceptance
