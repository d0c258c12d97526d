// Command rows is compiled against each release and this tree. "rows encode" prints random rows in hexadecimal, the
// same ones in every version; "rows decode" prints what such rows say.
package main

import (
	"bufio"
	"fmt"
	"log"
	"math/rand/v2"
	"net/netip"
	"os"
	"time"

	"netchecker/mesh"
	"netchecker/probe"
)

const rows = 200

func main() {
	out, in := bufio.NewWriter(os.Stdout), bufio.NewReader(os.Stdin)
	defer out.Flush()
	codec := mesh.NewCodec()
	for seed := range uint64(rows) {
		if os.Args[1] == "encode" {
			fmt.Fprintf(out, "%x\n", codec.Encode(nil, randomRow(rand.New(rand.NewPCG(seed, 0))), true))
			continue
		}
		var body []byte
		if _, err := fmt.Fscanf(in, "%x\n", &body); err != nil {
			log.Fatal(err)
		}
		row, err := codec.Decode(body, &mesh.Tables{})
		if err != nil {
			log.Fatalf("row %d: %v", seed, err)
		}
		describe(out, row)
	}
}

func randomRow(r *rand.Rand) *mesh.Row {
	var roster mesh.Roster
	for i := range 2 + r.IntN(60) {
		a := mesh.Agent{Name: fmt.Sprint("agent-", i), ProbePort: 8095, MTU: 1450, Boot: 1 + r.Uint64N(1<<60)}
		a.Key = mesh.Key{Node: fmt.Sprintf("node%02d", i/2), Network: mesh.Network(i % 2)}
		a.IPv4 = netip.AddrFrom4([4]byte{10, 0, byte(i), 1})
		if r.IntN(2) == 0 {
			a.IPv6 = netip.AddrFrom16([16]byte{0xfd, 14: byte(i), 15: 1})
		}
		roster.Agents = append(roster.Agents, mesh.Member{Agent: a})
	}
	table, err := mesh.TableOf(&roster)
	if err != nil {
		log.Fatal(err)
	}
	row := mesh.NewRow(roster.Agents[r.IntN(len(roster.Agents))].Agent, table)
	row.Sequence, row.Interval, row.Leaving = r.Uint64(), time.Duration(1+r.IntN(15))*time.Second, r.IntN(9) == 0
	row.Doubt = probe.Doubt(r.IntN(4))
	for column := range table.Len() {
		var path [probe.Kinds]probe.Status
		heard := probe.Heard{Boot: r.Uint64(), Highest: r.Uint32(), BadFlows: uint16(r.Uint32())}
		for kind := range path {
			path[kind], heard.State[kind] = randomStatus(r), probe.HeardState(r.IntN(4))
		}
		row.Set(column, &path)
		row.SetHeard(column, &heard)
	}
	for i := range r.IntN(4) {
		s := randomStatus(r)
		row.Services = append(row.Services, probe.Service{Name: fmt.Sprint("dns", i), Kind: probe.ServiceDNSUDP,
			Address: "10.96.0.10:53", State: s.State, Code: s.Code, RTT: s.RTT, Loss: s.Loss, Age: s.Age})
	}
	row.Seal()
	return row
}

func randomStatus(r *rand.Rand) probe.Status {
	return probe.Status{
		State: probe.State(r.IntN(4)), Code: probe.Code(r.IntN(6)),
		Loss: probe.LossOf(r.IntN(21), 20), Forward: probe.LossOf(r.IntN(21), 20), Return: probe.LossOf(r.IntN(21), 20),
		RTT: time.Duration(r.IntN(1e9)), Age: time.Duration(r.IntN(1000)) * time.Second,
		MaxBytes: uint16(r.IntN(1500)), BadFlows: uint16(r.Uint32()),
	}
}

// describe prints the fields that the first version knows.
func describe(out *bufio.Writer, row *mesh.Row) {
	a := row.Source
	fmt.Fprintln(out, a.Name, a.Key, a.IPv4, a.IPv6, a.Boot, row.Sequence, row.Interval, row.Leaving, uint8(row.Doubt))
	for column := range row.Table.Len() {
		if row.Table.Dest(column).Key == a.Key {
			continue // an agent has no path to itself
		}
		fmt.Fprintln(out, row.Table.Dest(column), uint8(row.Heard(column)))
		if d := row.HeardDetail(column); d != nil {
			fmt.Fprintln(out, d.Sender, d.Boot, d.Highest, d.Counts, d.Loss, d.BadFlows, d.AgeMillis)
		}
		for _, s := range row.Status(column) {
			fmt.Fprintln(out, s.State, s.Code, s.Loss, s.Forward, s.Return, s.RTT, s.MaxBytes, s.BadFlows, s.Age)
		}
	}
	for _, s := range row.Services {
		fmt.Fprintln(out, s.Name, s.Kind, s.Address, s.State, s.Code, s.RTT, s.Loss, s.Age)
	}
}
