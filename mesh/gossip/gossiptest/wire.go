package gossiptest

import (
	"crypto/aes"
	"crypto/cipher"
	"encoding/binary"
	"errors"
	"net/netip"

	"github.com/hashicorp/go-msgpack/v2/codec"
)

// The messages of memberlist that a crowd knows, by their first byte.
const (
	msgPing      = 0
	msgAck       = 2
	msgAlive     = 4
	msgDead      = 5
	msgPushPull  = 6
	msgCompound  = 7
	msgEncrypted = 10
	msgChecksum  = 12
)

const (
	// sealVersion is memberlist's form of encryption without padding.
	sealVersion = 1
	// frameHeader is the size of what precedes a message in a stream: type and length.
	frameHeader = 1 + 4
)

// key encrypts as memberlist does: the version, a random nonce, then AES-GCM.
type key struct{ gcm cipher.AEAD }

func newKey(secret []byte) key {
	block, err := aes.NewCipher(secret)
	if err != nil {
		panic(err)
	}
	gcm, err := cipher.NewGCMWithRandomNonce(block)
	if err != nil {
		panic(err)
	}
	return key{gcm}
}

// encrypt appends the encrypted message to dst; also is authenticated with it.
func (k key) encrypt(dst, message, also []byte) []byte {
	return k.gcm.Seal(append(dst, sealVersion), nil, message, also)
}

func (k key) decrypt(b, also []byte) ([]byte, error) {
	if len(b) <= 1+k.gcm.Overhead() || b[0] != sealVersion {
		return nil, errors.New("gossip: no encrypted message")
	}
	return k.gcm.Open(nil, nil, b[1:], also)
}

// frame returns a message as a stream carries it.
func (k key) frame(message []byte) []byte {
	header := binary.BigEndian.AppendUint32([]byte{msgEncrypted}, uint32(1+k.gcm.Overhead()+len(message)))
	return k.encrypt(header[:frameHeader:frameHeader], message, header)
}

func pack(kind byte, parts ...any) []byte {
	var body []byte
	to := codec.NewEncoderBytes(&body, &codec.MsgpackHandle{})
	for _, part := range parts {
		to.MustEncode(part)
	}
	return append([]byte{kind}, body...)
}

func packList(entries []entry) []byte {
	parts := []any{struct{ Nodes int }{len(entries)}}
	for i := range entries {
		parts = append(parts, &entries[i])
	}
	return pack(msgPushPull, parts...)
}

// ackOf returns the answer to a ping of a real member and where that wants it, nil for its other messages.
func ackOf(message []byte) (ack []byte, to netip.AddrPort) {
	if message[0] == msgChecksum {
		message = message[5:]
	}
	if message[0] == msgCompound { // a ping comes first
		message = message[2+2*int(message[1]):]
	}
	if message[0] != msgPing {
		return nil, to
	}
	var ping struct {
		SeqNo      uint32
		SourceAddr []byte
		SourcePort uint16
	}
	codec.NewDecoderBytes(message[1:], &codec.MsgpackHandle{}).MustDecode(&ping)
	addr, _ := netip.AddrFromSlice(ping.SourceAddr) // a greeting names none
	return pack(msgAck, struct{ SeqNo uint32 }{ping.SeqNo}), netip.AddrPortFrom(addr.Unmap(), ping.SourcePort)
}
