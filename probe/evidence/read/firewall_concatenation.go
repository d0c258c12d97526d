package read

import (
	"slices"

	"golang.org/x/sys/unix"

	"netchecker/probe/evidence/firewall"
)

// fieldSizes has the bytes of the fields that are no header.
var fieldSizes = map[firewall.Field]int{
	firewall.Family: 1, firewall.Protocol: 1, firewall.PacketType: 1, firewall.EtherType: 2,
	firewall.InName: unix.IFNAMSIZ, firewall.OutName: unix.IFNAMSIZ, firewall.InIndex: 4, firewall.OutIndex: 4,
	firewall.State: 4, firewall.Status: 4, firewall.SourceType: 4, firewall.DestinationType: 4,
}

// partsOf splits keys that concatenate several fields into a condition for each, up to the first field of unknown
// size. It returns nil for other keys.
func (c *conditionReader) partsOf(register uint32, keys []firewall.Range) (parts []firewall.Condition) {
	if len(keys) == 0 {
		return nil
	}
	length := len(keys[0].Low)
	hasOtherLength := func(key firewall.Range) bool { return len(key.Low) != length || len(key.High) != length }
	if slices.ContainsFunc(keys, hasOtherLength) || length <= padded(c.loaded[register].length()) {
		return nil
	}
	for at := 0; at < length; {
		o := c.loaded[registerAt(offsetOf(register)+at)]
		end := at + o.length()
		if end == at || end > length {
			break
		}
		ranges := make([]firewall.Range, len(keys))
		for i, key := range keys {
			ranges[i] = firewall.Range{Low: key.Low[at:end], High: key.High[at:end]}
		}
		parts = append(parts, o.within(false, ranges...))
		at = padded(end)
	}
	return parts
}

// length returns the bytes of the operand, or 0 if they are not known.
func (o operand) length() int { return max(o.size, fieldSizes[o.field]) }

// padded rounds up to whole registers, at which each field of a concatenation begins.
func padded(size int) int {
	return (size + unix.NFT_REG32_SIZE - 1) / unix.NFT_REG32_SIZE * unix.NFT_REG32_SIZE
}

// offsetOf returns the first byte of a register. Registers of 16 bytes and of 4 share their memory.
func offsetOf(register uint32) int {
	if register < unix.NFT_REG32_00 {
		return (int(register) - unix.NFT_REG_1) * unix.NFT_REG_SIZE
	}
	return (int(register) - unix.NFT_REG32_00) * unix.NFT_REG32_SIZE
}

// registerAt prefers a register of 16 bytes, as the kernel does when it lists rules.
func registerAt(offset int) uint32 {
	if offset%unix.NFT_REG_SIZE == 0 {
		return uint32(unix.NFT_REG_1 + offset/unix.NFT_REG_SIZE)
	}
	return uint32(unix.NFT_REG32_00 + offset/unix.NFT_REG32_SIZE)
}
