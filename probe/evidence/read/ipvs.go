package read

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"net/netip"
	"os"
	"strconv"
	"strings"
	"time"

	"netchecker/probe/evidence"
)

// maxIPVSLines is enough for 10,000 Services with 50 destinations each.
const maxIPVSLines = 1 << 19

var errIPVSFormat = errors.New("unknown format")

// readIPVS returns the virtual servers of some ports; none if the kernel has not loaded IPVS. It scans the table in
// /proc, because asking for a single one by netlink needs NET_ADMIN.
func readIPVS(stop time.Time, path string, ports []evidence.ServicePort) ([]evidence.VirtualServer, error) {
	if len(ports) == 0 {
		return nil, nil
	}
	file, err := os.Open(path)
	if errors.Is(err, os.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	defer file.Close()
	return scanIPVS(stop, file, ports)
}

// scanIPVS stops when it has found all ports. With an error, it returns the virtual servers that it has read in full.
func scanIPVS(stop time.Time, table io.Reader, ports []evidence.ServicePort) ([]evidence.VirtualServer, error) {
	lines := bufio.NewScanner(table)
	if !lines.Scan() || !strings.HasPrefix(lines.Text(), "IP Virtual Server") {
		return nil, errors.Join(errIPVSFormat, lines.Err())
	}
	scan := ipvsScan{wanted: map[string]evidence.ServicePort{}}
	for _, port := range ports {
		scan.wanted[ipvsHeading(port)] = port
	}
	for count := 0; (len(scan.wanted) > 0 || scan.current != nil) && lines.Scan(); count++ {
		if count == maxIPVSLines {
			return scan.found, errMany
		}
		if count%64 == 0 && time.Now().After(stop) {
			return scan.found, errTime
		}
		if err := scan.addLine(lines.Bytes()); err != nil {
			return scan.found, err
		}
	}
	if err := lines.Err(); err != nil {
		return scan.found, err
	}
	scan.endServer()
	for _, port := range ports {
		if _, isAbsent := scan.wanted[ipvsHeading(port)]; isAbsent {
			scan.found = append(scan.found, evidence.VirtualServer{ServicePort: port})
		}
	}
	return scan.found, nil
}

// ipvsScan allocates nothing for the lines of other Services.
type ipvsScan struct {
	// wanted has the ports that were not found yet, by their ipvsHeading.
	wanted map[string]evidence.ServicePort
	found  []evidence.VirtualServer
	// current is nil within the lines of another Service.
	current *evidence.VirtualServer
}

// ipvsHeading returns how the line of a virtual server begins, such as "UDP  0A60000A:0035".
func ipvsHeading(port evidence.ServicePort) string {
	protocol, addr := "TCP", port.Address.Addr()
	if port.IsUDP {
		protocol = "UDP"
	}
	if addr.Is4() {
		return fmt.Sprintf("%s  %X:%04X", protocol, addr.AsSlice(), port.Address.Port())
	}
	return fmt.Sprintf("%s  [%s]:%04X", protocol, addr.StringExpanded(), port.Address.Port())
}

func (s *ipvsScan) addLine(line []byte) error {
	if destination, isDestination := bytes.CutPrefix(line, []byte("  -> ")); isDestination {
		return s.addDestination(destination)
	}
	s.endServer()
	heading := line[:min(len(line), bytes.LastIndexByte(line, ':')+len(":0035"))]
	if port, isWanted := s.wanted[string(heading)]; isWanted {
		delete(s.wanted, string(heading))
		s.current = &evidence.VirtualServer{ServicePort: port, Exists: true}
	}
	return nil
}

func (s *ipvsScan) endServer() {
	if s.current != nil {
		s.found = append(s.found, *s.current)
		s.current = nil
	}
}

// addDestination takes the columns address, forwarding method and weight.
func (s *ipvsScan) addDestination(line []byte) error {
	if s.current == nil {
		return nil
	}
	columns := strings.Fields(string(line))
	if len(columns) < 3 {
		return errIPVSFormat
	}
	address := parseIPVSAddress(columns[0])
	weight, err := strconv.Atoi(columns[2])
	switch {
	case err != nil || !address.IsValid():
		return errIPVSFormat
	case weight == 0:
		s.current.Draining++
	case len(s.current.Destinations) == evidence.MaxDestinations:
		s.current.LeftOut++
	default:
		s.current.Destinations = append(s.current.Destinations, address)
	}
	return nil
}

// parseIPVSAddress reads "0AF40235:0035" or "[fd00:0000:…:0035]:0035". It returns the zero value for other text.
func parseIPVSAddress(text string) netip.AddrPort {
	digits := strings.FieldsFunc(text, func(r rune) bool { return r == '[' || r == ']' || r == ':' })
	raw, err := hex.DecodeString(strings.Join(digits, ""))
	if err != nil || len(raw) < 2 {
		return netip.AddrPort{}
	}
	addr, _ := netip.AddrFromSlice(raw[:len(raw)-2])
	return netip.AddrPortFrom(addr, binary.BigEndian.Uint16(raw[len(raw)-2:]))
}
