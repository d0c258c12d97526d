package read

import (
	"errors"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"netchecker/probe/evidence"
)

// counterByName finds a counter by "group.name".
var counterByName = func() map[string]evidence.Counter {
	m := make(map[string]evidence.Counter, evidence.Counters)
	for c := range evidence.Counter(evidence.Counters) {
		m[c.String()] = c
	}
	return m
}()

type counts = [evidence.Counters]evidence.Count

// counterFiles are the sources, below procNet. An optional one exists only with IPv6, with a module, or in the
// machine's first namespace.
var counterFiles = []struct {
	path     string
	optional bool
	groups   []string // of the counters in it
	parse    func(text string, to *counts)
}{
	{"snmp", false, []string{"Ip", "Icmp", "Tcp", "Udp"}, parseTwoLines},
	{"netstat", false, []string{"IpExt", "TcpExt"}, parseTwoLines},
	{"snmp6", true, []string{"Ip6", "Icmp6", "Udp6"}, func(s string, to *counts) { parseOneLine(s, nameOfIPv6, to) }},
	{"stat/nf_conntrack", true, []string{"conntrack"}, columnsOf("conntrack.")},
	{"stat/arp_cache", true, []string{"arp_cache"}, columnsOf("arp_cache.")},
	{"stat/ndisc_cache", true, []string{"ndisc_cache"}, columnsOf("ndisc_cache.")},
	{"softnet_stat", true, []string{"softnet"}, parseSoftnet},
	{"xfrm_stat", true, []string{"xfrm_stat"}, func(s string, to *counts) { parseOneLine(s, nameOfXfrm, to) }},
}

func columnsOf(group string) func(string, *counts) {
	return func(text string, to *counts) { parseColumns(text, group, to) }
}

// readCounters reads the totals. The error names the files that could not be read, unless they are optional and
// absent, and the counters that the other files lack.
func readCounters(stop time.Time) (to counts, err error) {
	dir := procNet()
	var groups, lacking []string
	for _, f := range counterFiles {
		data, e := readProc(stop, dir+f.path, maxProcFile)
		switch {
		case e == nil:
			f.parse(string(data), &to)
			groups = append(groups, f.groups...)
		case !f.optional || !errors.Is(e, os.ErrNotExist):
			err = errors.Join(err, e)
		}
	}
	for c := range evidence.Counter(evidence.Counters) {
		isRecent := c == evidence.IPOutTransmits || c >= evidence.IP6OutTransmits // kernels in use may lack them
		if group, _, _ := strings.Cut(c.String(), "."); !to[c].Known && !isRecent && slices.Contains(groups, group) {
			lacking = append(lacking, c.String())
		}
	}
	if lacking != nil {
		err = errors.Join(err, errors.New("the kernel lacks "+strings.Join(lacking, ", ")))
	}
	return to, err
}

func setCount(to *counts, name string, value uint64) {
	if c, ok := counterByName[name]; ok {
		to[c] = evidence.Count{Total: value, Known: true}
	}
}

// parseTwoLines reads /proc/net/snmp and netstat: a line of names after "Group:", then one of
// values after the same.
func parseTwoLines(text string, to *counts) {
	var group string
	var names []string
	for line := range strings.Lines(text) {
		head, rest, ok := strings.Cut(line, ":")
		if !ok {
			continue
		}
		fields := strings.Fields(rest)
		if head != group || names == nil {
			group, names = head, fields
			continue
		}
		for i, field := range fields[:min(len(fields), len(names))] {
			if v, err := strconv.ParseUint(field, 10, 64); err == nil { // MaxConn is -1
				setCount(to, group+"."+names[i], v)
			}
		}
		names = nil
	}
}

// parseOneLine reads /proc/net/snmp6 and xfrm_stat: a name, then the value. fullName adds the group.
func parseOneLine(text string, fullName func(string) string, to *counts) {
	for line := range strings.Lines(text) {
		fields := strings.Fields(line)
		if len(fields) != 2 {
			continue
		}
		if v, err := strconv.ParseUint(fields[1], 10, 64); err == nil {
			setCount(to, fullName(fields[0]), v)
		}
	}
}

// nameOfIPv6 puts a dot behind the group, which ends with a 6.
func nameOfIPv6(name string) string { return strings.Replace(name, "6", "6.", 1) }

func nameOfXfrm(name string) string { return "xfrm_stat." + name }

// parseColumns reads the files below /proc/net/stat: a line of names, then a line of hexadecimal
// values for each CPU.
func parseColumns(text, group string, to *counts) {
	head, rest, _ := strings.Cut(text, "\n")
	names := strings.Fields(head)
	sums := make([]uint64, len(names))
	lines := 0
	for line := range strings.Lines(rest) {
		fields := strings.Fields(line)
		for i, field := range fields[:min(len(fields), len(names))] {
			if v, err := strconv.ParseUint(field, 16, 64); err == nil {
				sums[i] += v
			}
		}
		lines++
	}
	for i, name := range names {
		if lines > 0 {
			setCount(to, group+name, sums[i])
		}
	}
}

// parseSoftnet reads /proc/net/softnet_stat: a line for each CPU, without names.
func parseSoftnet(text string, to *counts) {
	columns := [...]evidence.Counter{evidence.SoftnetProcessed, evidence.SoftnetDropped, evidence.SoftnetSqueezed}
	for line := range strings.Lines(text) {
		fields := strings.Fields(line)
		if len(fields) < len(columns) {
			continue
		}
		for i, c := range columns {
			if v, err := strconv.ParseUint(fields[i], 16, 64); err == nil {
				to[c].Total += v
				to[c].Known = true
			}
		}
	}
}
