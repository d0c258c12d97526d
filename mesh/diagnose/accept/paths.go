package accept

import (
	"encoding/json"
	"slices"

	"netchecker/mesh"
	"netchecker/mesh/diagnose/locate"
)

// Paths is a set of kinds of path, each from or to some nodes. In text it is a list of names, such as pod-to-pod for
// both directions and host-to-pod/inbound for one.
type Paths uint16

// Local are the paths between a node and its own pods.
const Local Paths = 1 << (locate.Ways * mesh.PathKinds)

// PathsOf returns those of some kinds in one way.
func PathsOf(kinds locate.Kinds, w locate.Way) Paths { return Paths(kinds) << (w * mesh.PathKinds) }

// Kinds returns those of one way.
func (p Paths) Kinds(w locate.Way) locate.Kinds {
	return locate.Kinds(p>>(w*mesh.PathKinds)) & locate.AllKinds
}

// Includes reports whether the set has all of another.
func (p Paths) Includes(o Paths) bool { return o&^p == 0 }

// Reversed returns the set as seen from the other end of the paths.
func (p Paths) Reversed() Paths {
	return p&Local | PathsOf(p.Kinds(locate.Out), locate.In) | PathsOf(p.Kinds(locate.In), locate.Out)
}

// namedPaths yields each name with its paths, those of both directions first.
func namedPaths(yield func(string, Paths) bool) {
	for k := range mesh.PathKind(mesh.PathKinds) {
		out, in := PathsOf(1<<k, locate.Out), PathsOf(1<<k, locate.In)
		if !yield(k.String(), out|in) || !yield(k.String()+"/inbound", in) || !yield(k.String()+"/outbound", out) {
			return
		}
	}
	yield("local", Local)
}

// PathNames returns all that a list may have.
func PathNames() (names []string) {
	for name := range namedPaths {
		names = append(names, name)
	}
	return names
}

// PathsNamed returns the set of some names. It ignores unknown ones, which a later release may send.
func PathsNamed(names []string) (p Paths) {
	for name, paths := range namedPaths {
		if slices.Contains(names, name) {
			p |= paths
		}
	}
	return p
}

// Names returns the shortest list for the set.
func (p Paths) Names() (names []string) {
	for name, paths := range namedPaths {
		if p.Includes(paths) {
			names, p = append(names, name), p&^paths
		}
	}
	return names
}

// MarshalJSON writes the names.
func (p Paths) MarshalJSON() ([]byte, error) { return json.Marshal(p.Names()) }

// UnmarshalJSON reads the names.
func (p *Paths) UnmarshalJSON(text []byte) error {
	var names []string
	err := json.Unmarshal(text, &names)
	*p = PathsNamed(names)
	return err
}
