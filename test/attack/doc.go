// Package attack plays strangers and members that lie, against the whole programs on loopback sockets:
// each test is an attack that worked once. It sends nothing to any other address.
package attack
