// Package client carries an agent's updates, rows and reports to the servers, around a broken path if need
// be, and is the relay that an agent offers its peers for that. It also reads a server's matrix.
//
// It keeps nothing but connections and what it learnt about servers and ways: no message is queued.
// Goroutines it needs for one message end before the call returns.
//
// # Relays
//
// Client.post (hedge.go) tries the direct connection first, unless it failed in the last 5 s. If it fails, or TCP has
// not acknowledged the request after 500 ms, the client posts to /relay of up to six peers in turn, beginning with the
// one that worked last. A slow answer starts no relay, since the copies would slow the server further; a relay whose
// server is slow sends 102 Processing (trip.go). If no attempt succeeds, the agent tries again at its usual pace.
//
// A relay (relay.go) checks that the request is signed with a key of the mesh, and forwards only to servers that it
// knows itself. For the other agent of its node it may use its own relay, which is then the last. It signs a note that
// it forwarded the message. If that signature is wrong, the server accepts the message and ignores the note.
package client
