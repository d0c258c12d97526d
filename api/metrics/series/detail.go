package series

import (
	"fmt"
	"net/url"
	"slices"
	"strings"

	"netchecker/internal/excerpt"
)

// Detail is the level of a scrape, which its parameter detail chooses.
type Detail uint8

const (
	// Full has series for every path of a small mesh, and all counters of each agent.
	Full Detail = iota
	// Pairs adds three series for each pair of nodes of a small mesh to Nodes, and those of the paths that are not ok.
	Pairs
	// Nodes has no series for pairs or paths.
	Nodes
)

var detailNames = [...]string{Full: "full", Pairs: "pairs", Nodes: "nodes"}

// String returns the value of the parameter.
func (d Detail) String() string { return detailNames[d] }

// detailOf reads a query. It ignores all other parameters, as releases without levels do.
func detailOf(query string) (Detail, error) {
	var values []string
	for pair := range strings.SplitSeq(query, "&") {
		if name, value, _ := strings.Cut(pair, "="); strings.EqualFold(name, "detail") && value != "" {
			values = append(values, value)
		}
	}
	if len(values) == 0 {
		return Full, nil
	}
	text := strings.Join(slices.Compact(values), ",")
	if plain, err := url.QueryUnescape(text); err == nil {
		text = plain
	}
	at := slices.Index(detailNames[:], strings.ToLower(text))
	if at < 0 {
		return Full, fmt.Errorf("detail %q: want full, pairs or nodes", excerpt.Of(text, 64))
	}
	return Detail(at), nil
}
