package locate

import "netchecker/mesh"

// Class is one way in which a path is bad. Faults of different classes have different causes, so
// each is located on its own; a path may have several, see Symptoms.
type Class uint8

// The classes, the gravest first.
const (
	Unreachable Class     = iota // small probes do not come back
	MTU                          // small ones do, full-sized ones never
	TCPOnly                      // only connections fail, or whatever is new
	Lossy                        // loss, slowness or dead flows: something comes back
	ICMPOnly                     // only the kernel's echo fails, which decides nothing
	Classes                      // how many there are
	Fine        = Classes        // no class: the path is well
)

// Way is a direction as seen from a node, or from the first node of a pair.
type Way uint8

// The ways.
const (
	Out  Way = iota // from the node, or from a to b
	In              // to the node, or from b to a
	Ways = 2        // how many there are
)

// Kinds is a set of path kinds.
type Kinds uint8

// Has reports whether a kind is in the set.
func (s Kinds) Has(k mesh.PathKind) bool { return s>>k&1 != 0 }

const (
	pp = mesh.PodToPod
	hp = mesh.HostToPod
	ph = mesh.PodToHost
	hh = mesh.HostToHost

	// AllKinds are all kinds of path.
	AllKinds = Kinds(1<<mesh.PathKinds - 1)
	// OverlayKinds are those that pass a tunnel where there is one.
	OverlayKinds = Kinds(1<<pp | 1<<hp)
)

// Outcome is what the paths of one kind and way of a suspect say together.
type Outcome uint8

// The outcomes, the worst last.
const (
	unheard Outcome = iota // nobody knows any of these paths
	good
	Mixed  // some fail
	Broken // nearly all fail
)

// judge folds bad of known paths. One path in five may contradict: rows lag, and agents restart.
func judge(bad, known int) Outcome {
	switch {
	case known <= 0:
		return unheard
	case 10*bad >= 7*known:
		return Broken
	case 10*bad <= 3*known:
		return good
	}
	return Mixed
}
