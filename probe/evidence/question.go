package evidence

import (
	"errors"
	"fmt"
	"net/netip"
	"strings"
)

// MaxQuestions is how many questions a node answers at once: each costs some system calls.
const MaxQuestions = 32

// Question asks a node what its kernel does with a packet. Questions are comparable with ==.
type Question struct {
	Destination netip.Addr
	// Source is the packet's source address; the zero Addr leaves it to the kernel. An address that the
	// node does not hold makes it a packet that arrives from elsewhere.
	Source netip.Addr
	// Incoming is the interface by which a packet from elsewhere arrives; "" for the one that leads to
	// its source. It means nothing for a packet of the node's own.
	Incoming string
	// IsTrace asks for the routers on the way in place of what the kernel does: Snapshot.Traces holds the answer.
	IsTrace bool
}

// Errors of Check.
var (
	errDestination = errors.New("no destination")
	errFamily      = errors.New("source and destination are of different families")
	errInterface   = errors.New("not an interface name")
)

// maxInterfaceName is the most bytes of an interface's name, without the final zero.
const maxInterfaceName = 15

// Check reports what is wrong with a question that came from elsewhere.
func (q Question) Check() error {
	switch {
	case !q.Destination.IsValid() || q.Destination.Zone() != "" || q.Source.Zone() != "" || q.Destination.Is4In6():
		return errDestination
	case q.Source.IsValid() && q.Source.BitLen() != q.Destination.BitLen():
		return errFamily
	case len(q.Incoming) > maxInterfaceName || strings.ContainsAny(q.Incoming, "/\x00"):
		return errInterface
	}
	return nil
}

// Answer is what the kernel says to a question: policy rules, all tables, the forwarding setting and
// the reverse path filter considered. Answers are comparable with ==.
type Answer struct {
	// Question is as it was asked, but Incoming is the interface that was found where it was left open.
	Question
	// Errno is the kernel's error number; 0 when there is a route.
	Errno uint16
	// Match is the destination of the route that decides, Table its table, Proto who wrote it.
	Match netip.Prefix
	Table uint32
	Proto uint8
	Type  RouteType
	Dev   string
	Via   netip.Addr // next hop; the zero Addr when the destination is on the link
	MTU   uint32     // bytes; 0: the link's
	// Encap names a lightweight tunnel that the route itself holds ("ip", "ip6", "mpls", "seg6", "bpf");
	// Outer is the address of its other end, where it has one.
	Encap string
	Outer netip.Addr
	// Back is the interface by which an answer to Source would leave; "" when there is none.
	Back string
}

// The kernel's errors that say why a packet is not sent on, by Linux's numbers.
const (
	// ErrnoReversePath is EXDEV: the reverse path filter refuses the source on that interface.
	ErrnoReversePath = uint16(18)
	// ErrnoNoForward is EHOSTUNREACH: without a route of type unreachable the interface does not forward.
	ErrnoNoForward = uint16(113)
	// ErrnoNoRoute is ENETUNREACH.
	ErrnoNoRoute = uint16(101)
	// ErrnoBlackhole is EINVAL: a blackhole route, or a source that cannot be one.
	ErrnoBlackhole = uint16(22)
	// ErrnoProhibit is EACCES.
	ErrnoProhibit = uint16(13)
)

// Why says in words why there is no way; "" when there is one.
func (a *Answer) Why() string {
	switch a.Errno {
	case 0:
		return ""
	case ErrnoReversePath:
		return "refused by the reverse path filter"
	case ErrnoNoForward:
		return "not forwarded (unreachable)"
	case ErrnoNoRoute:
		return "no route"
	case ErrnoBlackhole:
		return "blackhole"
	case ErrnoProhibit:
		return "prohibited"
	}
	return fmt.Sprintf("error %d", a.Errno)
}

// String returns the answer as "10.244.3.2 from 10.244.1.2 iif cni0: via 10.244.3.0 dev flannel.1".
func (a *Answer) String() string {
	var b strings.Builder
	b.WriteString(a.Destination.String())
	if a.Source.IsValid() {
		fmt.Fprintf(&b, " from %v", a.Source)
	}
	if a.Incoming != "" {
		b.WriteString(" iif " + a.Incoming)
	}
	b.WriteString(":")
	if a.Errno != 0 {
		b.WriteString(" " + a.Why())
		return b.String()
	}
	if a.Type == RouteLocal {
		b.WriteString(" local")
	}
	writeWay(&b, a.Via, a.Dev, a.Table)
	return b.String()
}

// Answer returns what the node says to a question, or nil when it was not asked or asking failed. An Incoming of ""
// finds the answer whatever interface was found.
func (s *Snapshot) Answer(q Question) *Answer {
	for i := range s.orEmpty().Answers {
		a := &s.Answers[i]
		if a.Destination == q.Destination && a.Source == q.Source && (q.Incoming == "" || a.Incoming == q.Incoming) {
			if !s.isReliable(a) {
				return nil
			}
			return a
		}
	}
	return nil
}

// errnoNoDevice is ENODEV: the node has no interface of the name in the question.
const errnoNoDevice = uint16(19)

// isReliable reports whether an answer describes the packet's route and not a failure of the reading. An agent needs
// its links and addresses to put the question: without them it finds no incoming interface, or a wrong one.
func (s *Snapshot) isReliable(a *Answer) bool {
	switch a.Errno {
	case 0:
		return a.Dev != "" || s.HasRead("links")
	case ErrnoNoRoute, ErrnoBlackhole, errnoNoDevice:
		return s.HasRead("links") && s.HasAgentAddresses()
	case ErrnoReversePath, ErrnoNoForward, ErrnoProhibit:
		return true
	}
	return false
}
