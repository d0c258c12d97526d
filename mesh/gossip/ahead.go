package gossip

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/hashicorp/go-msgpack/v2/codec"
	"github.com/hashicorp/memberlist"
)

// Members number what is said of each of them (its incarnation), and contradict with a higher number than they hear.
// Nobody signs it, and beyond the highest there is none: after one message with it everybody would take what the member
// itself says for old news, its departure and its next certificate too. So the highest number that is believed grows
// with the clock, and there always is a higher one soon. Those in use count the news of a life: hundreds.
const (
	// incarnations is how many are believed at least, whatever a clock says.
	incarnations = 1 << 20
	// contradictions is by how much a member may say more of itself than others may when they call it dead.
	contradictions = 60
)

// incarnationAt is the highest incarnation in which somebody may be called suspect or dead at a moment.
func incarnationAt(now time.Time) uint32 {
	return uint32(min(max(now.Unix(), 0)+incarnations, math.MaxUint32-contradictions))
}

// state is the part of a message about a member, or of an entry in a list, that says how new it is.
type state struct {
	Incarnation uint32
	// State is 0 for an entry of a list that calls its member alive.
	State int
	// Node is the member's name in a message, Name in a list.
	Node, Name string
}

// decodeState reads an alive, suspect or dead message.
func decodeState(message []byte) (s state, err error) {
	err = codec.NewDecoderBytes(message[1:], &codec.MsgpackHandle{}).Decode(&s)
	return s, err
}

func (s state) isAhead(latest uint32, isAlive bool) bool {
	if isAlive {
		latest += contradictions
	}
	return s.Incarnation > latest
}

// checkIncarnation returns an error for a message that says something of a member in an incarnation which cannot be.
func checkIncarnation(message []byte, latest uint32) error {
	s, err := decodeState(message)
	if err != nil {
		return fmt.Errorf("news of a member: %w", err)
	}
	if s.isAhead(latest, message[0] == msgAlive) {
		return errors.New("news of a member from far ahead: its incarnation cannot be")
	}
	return nil
}

// listHeader is what a list of members begins with.
type listHeader struct {
	Nodes, UserStateLen int
	Join                bool
}

// trimList returns a list of members that checkStream accepted without the entries whose incarnation cannot be: whoever
// sends it may have believed them. It changes the message. Alive has the incarnations of the live members.
func trimList(message []byte, latest uint32) (trimmed []byte, alive map[string]uint32, err error) {
	alive = map[string]uint32{}
	trimmed, err = dropEntries(message, func(s state) bool {
		if s.State == 0 {
			alive[s.Name] = s.Incarnation
		}
		return s.isAhead(latest, s.State == 0)
	})
	return trimmed, alive, err
}

// maxEntries is the most entries of a list: the living and the lately dead. No member accepts more.
const maxEntries = 40_000

// fitList returns a list of ours as others accept it: one that is too long for them comes without the dead and
// the departed. Memberlist forgets these only after it has probed all members once, which takes 14 hours of 10,000,
// and each rolling update in that time adds as many.
func fitList(message []byte) ([]byte, error) {
	var header listHeader
	if err := codec.NewDecoderBytes(message[1:], &codec.MsgpackHandle{}).Decode(&header); err != nil {
		return nil, fmt.Errorf("list of members: %w", err)
	}
	if header.Nodes <= maxEntries && len(message)+sealSize <= maxFrame {
		return message, nil
	}
	return dropEntries(slices.Clone(message), func(s state) bool { return s.State >= int(memberlist.StateDead) })
}

// dropEntries returns a list of members without some entries. It changes the message.
func dropEntries(message []byte, drop func(state) bool) ([]byte, error) {
	var header listHeader
	body := message[1:]
	from := codec.NewDecoderBytes(body, &codec.MsgpackHandle{})
	if err := from.Decode(&header); err != nil {
		return nil, fmt.Errorf("list of members: %w", err)
	}
	begin, kept := from.NumBytesRead(), 0
	end := begin
	for range header.Nodes {
		at := from.NumBytesRead()
		var s state
		if err := from.Decode(&s); err != nil {
			return nil, fmt.Errorf("list of members: %w", err)
		}
		if !drop(s) {
			end += copy(body[end:], body[at:from.NumBytesRead()])
			kept++
		}
	}
	if kept == header.Nodes {
		return message, nil
	}
	header.Nodes = kept
	out := []byte{msgPushPull}
	var head []byte
	if err := codec.NewEncoderBytes(&head, &codec.MsgpackHandle{}).Encode(&header); err != nil {
		return nil, fmt.Errorf("list of members: %w", err)
	}
	return append(append(out, head...), body[begin:end]...), nil
}
