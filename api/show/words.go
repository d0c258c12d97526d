package show

import (
	"errors"
	"strings"

	"netchecker/internal/parse"
	"netchecker/mesh"
)

// ParseState reads the name of a state, or "all". The server and netcheck share it and the following parsers.
func ParseState(text string) (string, error) {
	return parse.Choice(text, "all", "ok", "degraded", "failing", "unknown")
}

// Marked is the state, as the matrix takes it, of the paths that a warning or a critical finding is about.
const Marked = "marked"

// ListedStates chooses all paths that the matrix lists by default, and the excused ones, without a bound.
const ListedStates = "failing,degraded,unknown," + Marked

// ParseDetail reads the matrix's level of detail.
func ParseDetail(text string) (string, error) { return parse.Choice(text, "full", "pairs") }

// ParseMatrixState is ParseState, and also reads Marked.
func ParseMatrixState(text string) (string, error) {
	return parse.Choice(text, "all", "ok", "degraded", "failing", "unknown", Marked)
}

// ParsePath reads a kind of path.
func ParsePath(text string) (mesh.PathKind, error) {
	name, err := parse.Choice(text, "pod-to-pod", "host-to-pod", "pod-to-host", "host-to-host")
	if err != nil {
		return 0, err
	}
	return mesh.ParsePathKind(name)
}

// ParseFamily reads an address family, such as IPv6, v6 or 6.
func ParseFamily(text string) (mesh.Family, error) {
	name, err := parse.Choice(text, "ipv4", "v4", "4", "ipv6", "v6", "6")
	switch {
	case err != nil:
		return 0, errors.New("want ipv4 or ipv6")
	case strings.HasSuffix(name, "6"):
		return mesh.IPv6, nil
	}
	return mesh.IPv4, nil
}
