// Package mesh holds the nouns and the arithmetic of the network checker: agents and the roster
// of those that should exist, what proves who they are, paths, cells, the row one agent says, and the
// matrix of all rows.
// It does no I/O, starts no goroutine and reads no clock: time is always an argument.
//
// # Updates
//
// An [Update] has the present value of each cell that changed since the last acknowledged one, the outcomes of the
// latest probes, a bounded number of details, and a digest of the whole row. It names a destination by its identity,
// or by two bytes if agent and server derive the same [Index] from their rosters. The [Ack] sets the [Pace]. It
// requests a full update if the server has no row to apply a delta to, or if the digests differ.
//
// # The matrix in memory
//
// Each destination has a slot, its position in every stored row (slots.go). A slot stays assigned while its agent is a
// member or a fresh row has a cell for it, so a change of the roster moves no cell. Slots never leave the server. A
// slot's class selects the counter of each row that includes the cell. When an agent leaves, its slot changes class,
// and the counts move with it.
//
// A row is stored as planes, each of which holds one field of all its cells. [Matrix.Apply] fills a draft
// (cells.go), whose commit updates the counts for the cells that differ and copies only the planes that changed.
// A [View] therefore stays immutable and needs no lock. At 5,000 nodes the parts take:
//
//   - States: a byte a path, 100 MB.
//   - Round trips: the same. They are the only part that is written in place.
//   - Loss, and what was received: a list of the unusual values, or a byte a path if over an eighth are unusual
//     (plane.go); up to 100 MB each.
//   - Details: a pool of 64 MiB, half for the first rows that need it and half in equal shares (pools.go).
//   - Evidence: compressed, in a pool of 128 MiB that first drops the oldest of the agents with the fewest broken
//     paths.
package mesh
