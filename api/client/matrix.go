package client

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"time"
)

// Matrix is the answer of /api/v1/matrix. It has Nodes only with detail=full.
type Matrix struct {
	GeneratedAt time.Time         `json:"generated_at"`
	State       string            `json:"state"`
	Nodes       []Node            `json:"nodes"`
	Paths       map[string]Counts `json:"paths"`
	Pairs       []Pair            `json:"pairs"`
	Findings    []json.RawMessage `json:"findings"`
	// IsTruncated is set if Pairs has only the worst paths.
	IsTruncated bool `json:"pairs_truncated,omitempty"`
	// Verdict is the same as State.
	Verdict        string   `json:"verdict,omitempty"`
	VerdictSummary string   `json:"verdict_summary,omitempty"`
	VerdictNotes   []string `json:"verdict_notes,omitempty"`
}

// Node is a node and its agents by network.
type Node struct {
	Name   string           `json:"name"`
	Zone   string           `json:"zone"`
	Agents map[string]Agent `json:"agents"`
	// Phase is empty while the node is serving. Otherwise its paths are not judged, at most until Until.
	Phase  string    `json:"phase,omitempty"`
	Reason string    `json:"reason,omitempty"`
	Since  time.Time `json:"since,omitzero"`
	Until  time.Time `json:"until,omitzero"`
}

// Agent is one agent of a node.
type Agent struct {
	Name            string    `json:"name"`
	Address         string    `json:"address"`
	IPv6            string    `json:"ipv6"`
	State           string    `json:"state"`
	LastReport      time.Time `json:"last_report"`
	Via             string    `json:"via"`
	Doubt           string    `json:"doubt"`
	AddressConflict string    `json:"address_conflict"`
	Services        []Service `json:"services"`
	// Checks are those that imitate applications.
	Checks []Service `json:"checks"`
	// Accepted is set if the agent does not report, and an accepted finding accounts for that.
	Accepted bool `json:"accepted,omitempty"`
}

// Service is what an agent says of a service.
type Service struct {
	Name    string    `json:"name"`
	Kind    string    `json:"kind"`
	Address string    `json:"address"`
	State   string    `json:"state"`
	Since   time.Time `json:"since"`
	Loss    *float64  `json:"loss"`
	RTT     float64   `json:"rtt_ms"`
	Error   string    `json:"error"`
	Detail  string    `json:"detail"`
	// Accepted is set if an accepted finding accounts for a bad state.
	Accepted bool `json:"accepted,omitempty"`
}

// Counts are the paths of one kind by state.
type Counts struct {
	Total    int `json:"total"`
	OK       int `json:"ok"`
	Degraded int `json:"degraded"`
	Failing  int `json:"failing"`
	Unknown  int `json:"unknown"`
	// Accepted are among those above.
	Accepted AcceptedCounts `json:"accepted,omitzero"`
}

// AcceptedCounts are the paths that accepted findings account for.
type AcceptedCounts struct {
	Degraded int `json:"degraded"`
	Failing  int `json:"failing"`
	Unknown  int `json:"unknown"`
}

// Unaccepted returns the counts with the accepted paths in no state. Total still includes them.
func (c Counts) Unaccepted() Counts {
	return Counts{Total: c.Total, OK: c.OK, Degraded: c.Degraded - c.Accepted.Degraded,
		Failing: c.Failing - c.Accepted.Failing, Unknown: c.Unknown - c.Accepted.Unknown}
}

// Pair is one path.
type Pair struct {
	Source      string           `json:"source"`
	Destination string           `json:"destination"`
	Path        string           `json:"path"`
	Family      string           `json:"family"`
	State       string           `json:"state"`
	Since       time.Time        `json:"since"`
	Probes      map[string]Probe `json:"probes"`
	// Accepted is set if the path is not ok, and an accepted finding accounts for that.
	Accepted bool `json:"accepted,omitempty"`
	// Findings are the IDs of those that are about the path and change the verdict, also if the path is ok.
	Findings []string `json:"findings,omitempty"`
	// Reason is set if the path is unknown because an end is expected to be absent, or has left.
	Reason string `json:"reason,omitempty"`
}

// Probe is one probe of a path; nil where a share is not known. RTT is in ms, 0 where none came back.
type Probe struct {
	State       string   `json:"state"`
	Loss        *float64 `json:"loss"`
	ForwardLoss *float64 `json:"forward_loss"`
	ReturnLoss  *float64 `json:"return_loss"`
	RTT         float64  `json:"rtt_ms"`
	Error       string   `json:"error"`
	BadFlows    string   `json:"bad_flows"`
	MaxBytes    int      `json:"max_bytes"`
}

// Matrix reads the matrix of the server at host:port, with the query of /api/v1/matrix but its format.
func (c *Client) Matrix(ctx context.Context, from string, query url.Values) (*Matrix, error) {
	body, err := c.Get(ctx, from, "/api/v1/matrix", query)
	if err != nil {
		return nil, err
	}
	defer body.Close()
	out := &Matrix{}
	if err := json.NewDecoder(body).Decode(out); err != nil {
		return nil, fmt.Errorf("matrix of %q: %w", from, err)
	}
	return out, nil
}

// Get reads a page of the server at host:port. Another status than 200 is an error that says what
// the server said. The caller closes the body.
func (c *Client) Get(ctx context.Context, from, path string, query url.Values) (io.ReadCloser, error) {
	u := url.URL{Scheme: "http", Host: from, Path: path, RawQuery: query.Encode()}
	if c.cfg.TLS != nil {
		u.Scheme = "https"
	}
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, u.String(), nil)
	if err != nil {
		return nil, err
	}
	resp, err := c.http.Do(r)
	if err != nil {
		return nil, err
	}
	if resp.StatusCode == http.StatusOK {
		return resp.Body, nil
	}
	defer resp.Body.Close()
	body, _ := io.ReadAll(io.LimitReader(resp.Body, 4096)) // the status is worth telling without it
	return nil, fmt.Errorf("%s of %q: %w", path, from, (&answer{status: resp.StatusCode, body: body}).err())
}
