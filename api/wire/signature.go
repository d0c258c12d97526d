package wire

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"netchecker/mesh"
)

// Signature is an HMAC-SHA256 over the purpose, the signer's name, Boot, Sequence and a body. Boot
// and Sequence make every message differ: the receiver refuses one it has seen.
type Signature struct {
	// Version is 2 for updates and reports, and 1 for enrolments and relays, which have no session. Version 2 also
	// covers Session, and the body by its Length and Hash alone, so that it can be checked before the body is read.
	Version        uint8
	Boot, Sequence uint64
	Session        Session
	Length         uint32
	Hash           [sha256.Size]byte
	MAC            [sha256.Size]byte
	// Agent and UID, where each agent has keys of its own, are those that the signer's key was made for: the server
	// derives it again from them, so a signature that names others than its key's is wrong.
	Agent mesh.Key
	UID   string
}

// MaxSignature is the longest that a signature's String can be.
const MaxSignature = 3 + 2*21 + 2*sessionSize + 1 + 11 + 2*(2*sha256.Size+1) + 1 + mesh.MaxName + 5 + 1 + maxUID

// maxUID bounds the uid of a pod: Kubernetes' own have 36 characters.
const maxUID = 64

// String returns the signature as it stands in a header: "v1 BOOT SEQUENCE MAC" or "v2 BOOT SEQUENCE
// SESSION LENGTH HASH MAC", and where each agent has keys of its own also "NODE/NETWORK UID".
func (s Signature) String() string {
	text := fmt.Sprintf("v1 %d %d ", s.Boot, s.Sequence)
	if s.Version == 2 {
		text = fmt.Sprintf("v2 %d %d %s %d %x ", s.Boot, s.Sequence, s.Session, s.Length, s.Hash)
	}
	text += hex.EncodeToString(s.MAC[:])
	if s.UID != "" {
		text += " " + s.Agent.String() + " " + s.UID
	}
	return text
}

// Covers reports whether a signature of version 2 is of this body. Version 1 covers the body itself, see Keys.Verify.
func (s Signature) Covers(body []byte) bool {
	return s.Version == 2 && int64(s.Length) == int64(len(body)) && s.Hash == sha256.Sum256(body)
}

// ParseSignature is the inverse of String. It never panics.
func ParseSignature(text string) (s Signature, err error) {
	parts := strings.Split(text, " ")
	fields := map[string]int{"v1": 4, "v2": 7}[parts[0]]
	if fields == 0 || len(parts) != fields && len(parts) != fields+2 {
		return s, errors.New(`signature: want "v1 BOOT SEQUENCE MAC" or "v2 BOOT SEQUENCE SESSION LENGTH HASH MAC", ` +
			`and maybe "NODE/NETWORK UID"`)
	}
	s.Version = 1
	if s.Boot, err = strconv.ParseUint(parts[1], 10, 64); err != nil {
		return s, errors.New("signature: boot is not a number")
	}
	if s.Sequence, err = strconv.ParseUint(parts[2], 10, 64); err != nil {
		return s, errors.New("signature: sequence is not a number")
	}
	if parts[0] == "v2" {
		if err := s.parseBody(parts[3], parts[4], parts[5]); err != nil {
			return s, err
		}
	}
	if err := parseHex(s.MAC[:], parts[fields-1]); err != nil {
		return s, fmt.Errorf("signature: %w", err)
	}
	if len(parts) == fields {
		return s, nil
	}
	if s.Agent, err = parseKey(parts[fields]); err != nil {
		return s, fmt.Errorf("signature: %w", err)
	}
	s.UID = parts[fields+1]
	return s, CheckUID(s.UID)
}

func (s *Signature) parseBody(session, length, hash string) (err error) {
	s.Version = 2
	if s.Session, err = ParseSession(session); err != nil {
		return fmt.Errorf("signature: %w", err)
	}
	n, err := strconv.ParseUint(length, 10, 32)
	if err != nil {
		return errors.New("signature: length is not a number")
	}
	s.Length = uint32(n)
	if err := parseHex(s.Hash[:], hash); err != nil {
		return fmt.Errorf("signature: hash: %w", err)
	}
	return nil
}

// parseHex reads exactly as many bytes as dst has.
func parseHex(dst []byte, text string) error {
	if len(text) != 2*len(dst) {
		return fmt.Errorf("%d hexadecimal digits, want %d", len(text), 2*len(dst))
	}
	if _, err := hex.Decode(dst, []byte(text)); err != nil {
		return errors.New("digits are not hexadecimal")
	}
	return nil
}

// CheckUID returns nil for what can be the uid of a pod.
func CheckUID(uid string) error {
	if len(uid) > maxUID {
		return fmt.Errorf("pod uid of %d characters, at most %d are allowed", len(uid), maxUID)
	}
	return mesh.CheckName("pod uid", uid)
}

// parseKey is the inverse of mesh.Key's String.
func parseKey(text string) (k mesh.Key, err error) {
	node, network, _ := strings.Cut(text, "/")
	if err := mesh.CheckName("node", node); err != nil {
		return k, err
	}
	k.Node = node
	k.Network, err = mesh.ParseNetwork(network)
	return k, err
}

// Via is the statement of an agent that it relayed a message.
type Via struct {
	Agent     mesh.Key
	Signature Signature
}

// String returns the statement as it stands in a header: "NODE/NETWORK SIGNATURE".
func (v Via) String() string { return v.Agent.String() + " " + v.Signature.String() }

// ParseVia is the inverse of String. It never panics.
func ParseVia(text string) (v Via, err error) {
	agent, signature, _ := strings.Cut(text, " ")
	if v.Agent, err = parseKey(agent); err != nil {
		return v, fmt.Errorf("relaying agent: %w", err)
	}
	v.Signature, err = ParseSignature(signature)
	return v, err
}

// SignVia states that agent relays a message. The statement covers the agent's own signature, and
// with it the message, but no boot or sequence: the message's own stop a replay.
func SignVia(k *Keys, agent mesh.Key, inner string, body []byte) Via {
	return Via{agent, k.Sign(ForVia, agent.String(), 0, 0, append([]byte(inner+"\x00"), body...))}
}

// Verify reports whether the statement was made with one of the keys about that message.
func (v Via) Verify(k *Keys, inner string, body []byte) bool {
	return k.Verify(ForVia, v.Agent.String(), v.Signature, append([]byte(inner+"\x00"), body...))
}
