package firewall

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"net/netip"
	"slices"
	"strconv"
)

func parseNamed(text string) ([]byte, error) {
	if addr, err := netip.ParseAddr(text); err == nil {
		return addr.AsSlice(), nil
	}
	port, err := strconv.ParseUint(text, 10, 16)
	if err != nil {
		return nil, fmt.Errorf("%q: want an address or a port", text)
	}
	return binary.BigEndian.AppendUint16(nil, uint16(port)), nil
}

// names reports whether a rule decides on packets with exactly an address or a port. kube-proxy's nftables mode has
// these in the keys of maps, which join several fields and pad each to four bytes.
func (r placedRule) names(value []byte) bool {
	padded := append(slices.Clone(value), make([]byte, -len(value)&3)...)
	isNamed := func(key Range) bool {
		for at := 0; at < len(key.Low) && bytes.Equal(key.Low, key.High); at += 4 {
			if bytes.Equal(key.Low[at:], value) || bytes.HasPrefix(key.Low[at:], padded) {
				return true
			}
		}
		return false
	}
	return r.Verdict != "" && slices.ContainsFunc(r.Conditions, func(c Condition) bool {
		return !c.IsNegated && slices.ContainsFunc(c.Ranges, isNamed)
	})
}
