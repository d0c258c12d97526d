// Package walk follows a packet through both nodes of a path, hop by hop, by the look-ups of their kernels. A look-up
// shows how a hop is configured, not that packets pass it. Comparing a failing walk with healthy ones shows the first
// hop that only it has broken; the package decides nothing about causes.
package walk
