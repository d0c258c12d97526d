// Package client carries an agent's updates, rows and reports to the servers, around a broken path if need
// be, and is the relay that an agent offers its peers for that. It also reads a server's matrix.
//
// It keeps nothing but connections and what it learnt about servers and ways: no message is queued.
// Goroutines it needs for one message end before the call returns.
package client
