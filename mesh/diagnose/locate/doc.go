// Package locate says where it is broken, by which paths fail alone: it finds the smallest set of
// suspects (cluster, groups, nodes, pairs) that covers the failing paths and that healthy paths do not
// contradict, and which part of a suspect that speaks of. It reads no evidence and names no cause.
//
// A large mesh takes minutes to probe every path, so most of its matrix is too old to locate a new fault. The package
// therefore counts votes: the states of the paths that were probed last. A finding can thus open before most of its
// paths fail in the matrix, and close before they have all recovered.
package locate
