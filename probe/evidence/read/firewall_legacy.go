package read

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"unsafe"

	"golang.org/x/sys/unix"

	"netchecker/probe/evidence"
)

// legacyFamily describes struct ipt_entry of linux/netfilter_ipv4/ip_tables.h, or struct ip6t_entry.
type legacyFamily struct {
	name, tablesFile string
	domain, level    int
	addrSize         int
	// These are the offsets of invflags, target_offset and the matches, which follow the counters.
	invertedAt, targetAt, matchesAt int
}

var legacyFamilies = []legacyFamily{
	{"ip", "ip_tables_names", unix.AF_INET, unix.SOL_IP, 4, 83, 88, 112},
	{"ip6", "ip6_tables_names", unix.AF_INET6, unix.SOL_IPV6, 16, 132, 140, 168},
}

const (
	legacyGetInfo, legacyGetEntries = 64, 65
	// legacyHeader is the size of a table's name, and of the header of a match or target.
	legacyHeader = 32
	legacyHooks  = 5
	// maxLegacyTable bounds the memory for a table, which the kernel returns only as a whole.
	maxLegacyTable = 4 << 20
)

// legacyTable is a table of iptables-legacy.
type legacyTable struct {
	legacyFamily
	table   string
	entries []byte
	// hooks are the hooks by the offset of their chain's first entry, and policies the offsets of their last entries.
	hooks    map[int]string
	policies []int
}

// legacyFirewall adds the tables of iptables-legacy that can drop packets.
func (r *reading) legacyFirewall(f *evidence.Firewall) {
	drops := selection[evidence.DropRule]{limit: evidence.MaxDropRules}
	add := func(d evidence.DropRule) { drops.add(d, r.rankDrop(&d)) }
	for _, d := range f.Drops {
		add(d)
	}
	for _, family := range legacyFamilies {
		// Asking for a table that is not listed would create it.
		names, err := os.ReadFile(procNet() + family.tablesFile)
		if errors.Is(err, fs.ErrPermission) && hasLegacyModules() {
			r.missing("firewall", errors.New("only root can read the tables of iptables-legacy"))
			break
		}
		for name := range strings.FieldsSeq(string(names)) {
			t, err := family.read(name)
			if err != nil {
				r.missing("firewall", fmt.Errorf("table %s of iptables-legacy: %w", name, err))
				continue
			}
			f.Chains = append(f.Chains, t.parse(add)...)
		}
	}
	f.Chains, f.Drops = keepChains(f.Chains), drops.kept()
	r.LeftOut.FirewallRules += drops.lost
}

func hasLegacyModules() bool {
	modules, _ := filepath.Glob("/sys/module/iptable_*")
	return len(modules) > 0
}

func (f legacyFamily) read(table string) (*legacyTable, error) {
	if table == "nat" || unsafe.Sizeof(uintptr(0)) != 8 { // nat is large and drops nothing; the offsets are for 64 bits
		return nil, errors.New("not read")
	}
	fd, err := unix.Socket(f.domain, unix.SOCK_DGRAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return nil, err
	}
	defer unix.Close(fd)
	get := func(option uintptr, b []byte) unix.Errno {
		copy(b[:legacyHeader-1], table)
		size := uint32(len(b))
		_, _, errno := unix.Syscall6(unix.SYS_GETSOCKOPT, uintptr(fd), uintptr(f.level), option,
			uintptr(unsafe.Pointer(&b[0])), uintptr(unsafe.Pointer(&size)), 0)
		return errno
	}
	// After the name, struct ipt_getinfo has valid_hooks, hook_entry[], underflow[], num_entries and size.
	info := make([]byte, legacyHeader+4*(2*legacyHooks+3))
	if errno := get(legacyGetInfo, info); errno != 0 {
		return nil, errno
	}
	word := func(i int) int { return int(binary.NativeEndian.Uint32(info[legacyHeader+4*i:])) }
	size := word(2*legacyHooks + 2)
	if size > maxLegacyTable {
		return nil, fmt.Errorf("%d bytes exceed the limit of %d", size, maxLegacyTable)
	}
	const entriesAt = legacyHeader + 8
	answer := make([]byte, entriesAt+size)
	binary.NativeEndian.PutUint32(answer[legacyHeader:], uint32(size))
	if errno := get(legacyGetEntries, answer); errno != 0 {
		return nil, errno
	}
	t := &legacyTable{legacyFamily: f, table: table, entries: answer[entriesAt:], hooks: map[int]string{}}
	for hook := range legacyHooks {
		if word(0)&(1<<hook) != 0 {
			t.hooks[word(1+hook)] = nftHooks[hook]
			t.policies = append(t.policies, word(1+legacyHooks+hook))
		}
	}
	return t, nil
}

// parse returns the chains, and passes on the rules that drop.
func (t *legacyTable) parse(add func(evidence.DropRule)) (chains []evidence.Chain) {
	table := evidence.LegacyPrefix + t.table
	for at, size := 0, 0; at+t.matchesAt <= len(t.entries); at += size {
		entry := t.entries[at:]
		targetAt := int(binary.NativeEndian.Uint16(entry[t.targetAt:]))
		size = int(binary.NativeEndian.Uint16(entry[t.targetAt+2:]))
		if targetAt < t.matchesAt || targetAt+legacyHeader > size || size > len(entry) {
			break
		}
		target, data := bareText(entry[targetAt+2:targetAt+legacyHeader-1]), entry[targetAt+legacyHeader:size]
		if string(target) == "ERROR" { // it begins a user's chain, whose final RETURN is no rule
			chains = append(chains, evidence.Chain{Family: t.name, Table: table, Name: text(data), Rules: -1})
			continue
		}
		if hook := t.hooks[at]; hook != "" {
			chains = append(chains,
				evidence.Chain{Family: t.name, Table: table, Name: strings.ToUpper(hook), Hook: hook})
		}
		if chains == nil {
			break
		}
		chain, rule := &chains[len(chains)-1], legacyVerdict(target, data)
		if slices.Contains(t.policies, at) {
			chain.Policy = cmp.Or(rule.drop.Verdict, "accept")
			continue
		}
		countRule(chain, rule)
		if rule.drop.Verdict != "" {
			t.readConditions(&rule, entry[:targetAt])
			rule.drop.Family, rule.drop.Table, rule.drop.Chain = chain.Family, chain.Table, chain.Name
			add(rule.drop)
		}
	}
	return chains
}

// legacyVerdict reads a target. The standard one has no name, and either an offset to jump to or -verdict-1.
func legacyVerdict(target, data []byte) (r nftRule) {
	if len(target) > 0 || len(data) < 4 {
		r.target(target)
		return r
	}
	verdict := int32(binary.NativeEndian.Uint32(data))
	if verdict == -1 {
		r.drop.Verdict = "drop"
	}
	r.accept, r.jump = verdict == -2, verdict >= 0
	return r
}

// readConditions reads an entry up to its target. It begins with two addresses and their masks, two interfaces and
// their masks, and the protocol.
func (f legacyFamily) readConditions(r *nftRule, entry []byte) {
	const notIn, notOut, notSource, notDestination, notProtocol = 0x01, 0x02, 0x08, 0x10, 0x40
	d, inverted, links := &r.drop, entry[f.invertedAt], entry[4*f.addrSize:]
	network := func(i int) netip.Prefix {
		p, isPrefix := prefixOf(entry[i*f.addrSize:][:f.addrSize], entry[(i+2)*f.addrSize:][:f.addrSize], f.addrSize)
		if d.Partly = d.Partly || !isPrefix; p.Bits() <= 0 {
			return netip.Prefix{}
		}
		return p
	}
	d.Partly, d.ICMPType = inverted&(notIn|notOut|notProtocol) != 0, -1
	d.Src, d.Dst, d.SrcNot, d.DstNot = network(0), network(1), inverted&notSource != 0, inverted&notDestination != 0
	if inverted&(notIn|notOut) == 0 {
		d.IIF, d.OIF = text(links[:unix.IFNAMSIZ]), text(links[unix.IFNAMSIZ:2*unix.IFNAMSIZ])
	}
	if protocol := binary.NativeEndian.Uint16(links[4*unix.IFNAMSIZ:]); protocol != 0 && inverted&notProtocol == 0 {
		r.setProto(byte(protocol))
	}
	d.Packets = binary.NativeEndian.Uint64(entry[f.matchesAt-16:])
	for matches := entry[f.matchesAt:]; len(matches) >= legacyHeader; {
		size := int(binary.NativeEndian.Uint16(matches))
		if size < legacyHeader || size > len(matches) {
			return
		}
		r.match(bareText(matches[2:legacyHeader-1]), uint32(matches[legacyHeader-1]), matches[legacyHeader:size])
		matches = matches[size:]
	}
}
