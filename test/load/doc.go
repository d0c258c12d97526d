// Command load runs real servers against thousands of simulated agents, and compares what the server costs and finds
// with the targets for its size. docs/development/benchmarks.md describes the phases and what is simulated.
//
// No machine can run ten thousand probe engines. So one real engine and responder measure for each group of nodes
// (reference.go), and every agent replays their results on other destinations (replay.go). From there on an agent is
// real: its sender, pace, codec, signatures, enrolment and connections.
package main
