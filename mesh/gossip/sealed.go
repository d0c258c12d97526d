package gossip

import (
	"bytes"
	"crypto/aes"
	"crypto/cipher"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net/netip"
	"slices"
	"sync"
)

// errForeign says that none of our keys opens a message.
var errForeign = errors.New("encrypted with none of our keys, or not at all")

const (
	// sealVersion is memberlist's second form of encryption, in which nothing is padded. The first is that
	// of its protocol 1, which this mesh never spoke.
	sealVersion = 1
	nonceSize   = 12
	tagSize     = 16
	sealSize    = 1 + nonceSize + tagSize // what encryption adds to a message
	frameHeader = 1 + 4                   // of a stream: type and length
)

func gcmOf(key []byte) cipher.AEAD {
	block, err := aes.NewCipher(key)
	if err != nil {
		panic(err) // the keyring takes no such key
	}
	gcm, err := cipher.NewGCM(block)
	if err != nil {
		panic(err) // AES has the block size that it wants
	}
	return gcm
}

// encrypt appends the encrypted message to dst; also is authenticated with it.
func encrypt(dst, key, message, also []byte) []byte {
	dst = slices.Grow(dst, sealSize+len(message))
	var nonce [nonceSize]byte
	rand.Read(nonce[:]) // never fails
	dst = append(append(dst, sealVersion), nonce[:]...)
	return gcmOf(key).Seal(dst, nonce[:], message, also)
}

// decrypt is the inverse, with whichever of the keys fits. There is always something in what it returns.
func decrypt(keys [][]byte, b, also []byte) ([]byte, error) {
	if len(b) <= sealSize || b[0] != sealVersion {
		return nil, errForeign
	}
	nonce, sealed := b[1:1+nonceSize], b[1+nonceSize:]
	for _, key := range keys {
		if message, err := gcmOf(key).Open(nil, nonce, sealed, also); err == nil {
			return message, nil
		}
	}
	return nil, errForeign
}

// seal makes a frame of a stream: type, length, and the message, encrypted.
func seal(key, message []byte) []byte {
	header := binary.BigEndian.AppendUint32([]byte{msgEncrypted}, uint32(sealSize+len(message)))
	return encrypt(header, key, message, header[:frameHeader:frameHeader])
}

const (
	// maxFrame is the most bytes of a message in a stream: the list of 20,000 members with the longest data.
	maxFrame = 16 << 20
	// freeFrame is how much of a message counts against nobody, and the first that is allocated for it: who
	// joins tells of itself and a few others.
	freeFrame = 16 << 10
	// maxHeld and maxStrange bound the rest of all messages at a time, and of those from unknown addresses.
	maxHeld    = 48 << 20
	maxStrange = 4 << 20
)

// room bounds the memory of messages that arrive over streams.
type room struct {
	mu            sync.Mutex
	used, strange int
}

// held is what one message holds of the room. Its methods are for one goroutine.
type held struct {
	room          *room
	used, strange int
}

func (h *held) take(r *room, n int, known bool) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	strange := 0
	if !known {
		strange = n
	}
	if r.used+n > maxHeld || r.strange+strange > maxStrange {
		return false
	}
	h.room = r
	r.used, r.strange = r.used+n, r.strange+strange
	h.used, h.strange = h.used+n, h.strange+strange
	return true
}

func (h *held) give() {
	if h.room == nil {
		return
	}
	h.room.mu.Lock()
	defer h.room.mu.Unlock()
	h.room.used, h.room.strange = h.room.used-h.used, h.room.strange-h.strange
	h.used, h.strange = 0, 0
}

var (
	errNoRoom = errors.New("no room for the message now")
	errBusy   = errors.New("no room for the answer now")
)

const (
	// entryBytes is about what a certified member takes in a list.
	entryBytes = 350
	// listCopies is how often a list is in memory while it is sent: as entries, encoded and encrypted.
	listCopies = 3
)

// listSize estimates the bytes of our list: 3.5 MB at 10,000 members. It is the answer to a request of any size, and
// memberlist answers 127 of them at a time.
func (d *door) listSize() int {
	size := int(d.lastList.Load())
	if c := d.contacts(); c != nil {
		size = max(size, c.members*entryBytes)
	}
	return size
}

// receive reads the message that a connection brings, and checks it. io.EOF is a connection without any.
func (v *visitor) receive() (io.Reader, error) {
	if v.door.keys == nil {
		return checkStream(v.Conn, 0)
	}
	var header [frameHeader]byte
	switch _, err := io.ReadFull(v.Conn, header[:]); {
	case err == io.EOF:
		return nil, err
	case err != nil:
		return nil, fmt.Errorf("message: %w", err)
	case header[0] != msgEncrypted:
		return nil, errForeign
	}
	size := binary.BigEndian.Uint32(header[1:])
	if size > maxFrame {
		return nil, fmt.Errorf("message of %d bytes, at most %d are allowed", size, maxFrame)
	}
	sealed, err := v.readFrame(int(size))
	if err != nil {
		return nil, err
	}
	message, err := v.door.open(sealed, header[:])
	if err != nil {
		return nil, err
	}
	if _, err := checkStream(bytes.NewReader(message), len(message)); err != nil {
		return nil, err
	}
	if message[0] != msgPushPull {
		return bytes.NewReader(message), nil
	}
	if !v.isDialled && !v.answer.take(&v.door.answers, min(listCopies*v.door.listSize(), maxHeld), true) {
		return nil, errBusy
	}
	message, alive, err := trimList(message, incarnationAt(v.door.clock()))
	if err != nil {
		return nil, err
	}
	if v.isDialled {
		v.door.broadcasts.fetched.Store(&alive)
	}
	return bytes.NewReader(message), nil
}

// readFrame reads so many bytes, and takes memory as they arrive.
func (v *visitor) readFrame(size int) ([]byte, error) {
	from, _ := netip.ParseAddrPort(v.RemoteAddr().String())
	// To a newcomer every seed is a stranger, and its list may be larger than the share of all strangers.
	known := v.isDialled || v.door.known == nil || v.door.known(from.Addr())
	var buf []byte
	for len(buf) < size {
		more := min(size-len(buf), max(freeFrame, len(buf)))
		if len(buf) > 0 && !v.held.take(&v.door.room, more, known) {
			return nil, errNoRoom
		}
		buf = slices.Grow(buf, more)[:len(buf)+more]
		if _, err := io.ReadFull(v.Conn, buf[len(buf)-more:]); err != nil {
			return nil, fmt.Errorf("message: %w", err)
		}
	}
	return buf, nil
}
