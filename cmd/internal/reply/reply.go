// Package reply has the types into which netcheck decodes a server's matrix and overview.
package reply

import (
	"time"

	"netchecker/api/client"
	"netchecker/api/verdict"
	"netchecker/mesh"
	"netchecker/mesh/coverage"
	"netchecker/mesh/diagnose"
)

// Reporting is the state of an agent whose results are current.
const Reporting = "reporting"

// Common are the fields that the matrix and the overview both have.
type Common struct {
	verdict.Fields
	// PathState is the state of the paths, without the findings.
	PathState string `json:"state"`
	Paths     map[string]client.Counts
	Findings  []diagnose.Finding
	Entries   []mesh.AcceptedEntry `json:"accepted_entries"`
	Absent    verdict.AbsentNodes  `json:"absent_nodes"`
}

// Matrix is the answer of /api/v1/matrix.
type Matrix struct {
	Common
	Nodes    []client.Node
	Pairs    []client.Pair
	Coverage coverage.Report
	// GeneratedAt is by the server's clock.
	GeneratedAt time.Time `json:"generated_at"`
}

// Overview is the part of /api/v1/overview that has the verdict and its input.
type Overview struct {
	Common
	Nodes []Node
	// Coverage is nil if the server sends none.
	Coverage *coverage.Report
}

// Node is a node of the overview.
type Node struct {
	Name      string
	Pod, Host Agent
}

// Agent is an agent of the overview.
type Agent struct {
	State    string
	Accepted bool
}
