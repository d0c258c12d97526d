package mesh

import (
	"errors"
	"fmt"
	"net/netip"
	"runtime"
	"slices"
	"testing"
	"time"

	"netchecker/probe"
	"netchecker/probe/evidence"
)

// strangeRow is the row of an agent nobody expects, with a table of n destinations that only it has.
func strangeRow(t testing.TB, key Key, sequence uint64, n int) *Row {
	t.Helper()
	dests := make([]Dest, n)
	for i := range dests {
		dests[i] = Dest{Key: Key{Node: fmt.Sprintf("made-up-%s-%d-%d", key.Node, sequence, i)}}
	}
	table, err := NewTable(dests)
	if err != nil {
		t.Fatal(err)
	}
	r := NewRow(Agent{Name: "agent-" + key.Node, Key: key, Boot: 1}, table)
	r.Sequence, r.Interval = sequence, time.Second
	r.Seal()
	return r
}

func TestTables_an_agent_cannot_make_those_of_others_forgotten(t *testing.T) {
	tables := &Tables{}
	shared := strangeRow(t, Key{Node: "all"}, 0, 1000).Table
	tables.Add(shared, "good")
	for i := range uint64(300) {
		tables.Add(strangeRow(t, Key{Node: "one"}, i, 5000).Table, "bad")
	}
	if tables.Get(shared.Hash()) == nil || tables.order.Len() != 1+maxOwned {
		t.Errorf("%d tables are known; the shared one: %v", tables.order.Len(), tables.Get(shared.Hash()) != nil)
	}
}

func TestTables_are_bounded_by_bytes_and_keep_what_is_used(t *testing.T) {
	tables := &Tables{}
	shared := strangeRow(t, Key{Node: "all"}, 0, 1000).Table
	tables.Add(shared, "good")
	for i := range 300 {
		name := fmt.Sprint("bad-", i)
		if got := tables.Add(strangeRow(t, Key{Node: name}, 1, 5000).Table, name); got == nil {
			t.Fatal("not taken")
		}
		if tables.Get(shared.Hash()) == nil {
			t.Fatalf("after %d others the table in use is forgotten", i)
		}
	}
	if tables.bytes > maxTableBytes || tables.bytes < maxTableBytes/2 {
		t.Errorf("%d bytes of %d tables are held", tables.bytes, tables.order.Len())
	}
	sum := 0
	for e := tables.order.Front(); e != nil; e = e.Next() {
		sum += e.Value.(*remembered).bytes
	}
	if sum != tables.bytes {
		t.Errorf("counted %d bytes, are %d", tables.bytes, sum)
	}
}

// TestMatrix_rows_beyond_the_roster_have_a_bound posts rows of thousands of names, each with a large table of its
// own. What the roster knows must be taken all the same.
func TestMatrix_rows_beyond_the_roster_have_a_bound(t *testing.T) {
	c := newCluster(t, 3)
	c.matrix.SetRoster(c.roster, epoch)
	refused := 0
	for i := range 300 {
		err := c.matrix.Put(strangeRow(t, Key{Node: fmt.Sprint("stranger-", i)}, 1, 10_000), "", epoch)
		if errors.Is(err, ErrNoRoom) {
			refused++
		} else if err != nil {
			t.Fatal(err)
		}
	}
	if h := &c.matrix.held; refused == 0 || h.tableBytes > maxHeldTables+ownTables*h.size || h.extra > maxExtra {
		t.Errorf("%d of 300 are refused; %d bytes of tables, %d of rows are held", refused, h.tableBytes, h.extra)
	}
	for _, a := range c.agents {
		if err := c.matrix.Put(c.row(a, nil, nil), "", epoch); err != nil {
			t.Errorf("an agent of the roster: %v", err)
		}
	}
	// An agent of the roster may have one too, as long as there is room for its table.
	if err := c.matrix.Put(strangeRow(t, Key{Node: "stranger-0"}, 2, 100), "", epoch); err != nil {
		t.Errorf("a smaller row in place of a larger one: %v", err)
	}
	later := epoch.Add(time.Hour)
	c.matrix.SetRoster(c.roster, later)
	if h := &c.matrix.held; h.extra != 0 || len(h.tables) != 1 {
		t.Errorf("after all strangers are gone %d bytes of rows and %d tables are booked", h.extra, len(h.tables))
	}
}

func TestMatrix_without_a_roster_takes_a_cluster_of_ordinary_size(t *testing.T) {
	m := NewMatrix()
	table := strangeRow(t, Key{Node: "all"}, 0, 2000).Table
	for i := range 1500 {
		key := Key{Node: fmt.Sprint("node-", i)}
		r := NewRow(Agent{Name: "agent-" + key.Node, Key: key, Boot: 1}, table)
		r.Sequence, r.Interval = 1, time.Second
		r.Seal()
		if err := m.Put(r, "", epoch); err != nil {
			t.Fatalf("agent %d: %v", i, err)
		}
	}
}

// TestMatrix_evidence_is_booked_as_what_it_takes has strangers send evidence of which each byte is a record.
func TestMatrix_evidence_is_booked_as_what_it_takes(t *testing.T) {
	m, tables, codec := NewMatrix(), &Tables{}, NewCodec()
	before := heap()
	for i := range 150 {
		row := strangeRow(t, Key{Node: fmt.Sprint("stranger-", i)}, 1, 1)
		row.Source.IPv4, row.Source.ProbePort, row.Source.GossipPort = netip.AddrFrom4([4]byte{10, 9, byte(i >> 8),
			byte(i)}), 1, 2
		row.Evidence = evidence.Pack(&evidence.Snapshot{Links: []evidence.Link{{Addrs: make([]netip.Prefix, 65_000)}}})
		read, err := codec.Decode(codec.Encode(nil, row, true), tables)
		if err != nil {
			t.Fatal(err)
		}
		if err := m.Put(read, "", epoch); err != nil {
			t.Fatalf("row %d, whose paths have room: %v", i, err)
		}
	}
	if took := heap() - before; took > 3*maxExtra/2 {
		t.Errorf("%d MiB are held, want %d at most", took>>20, maxExtra>>20)
	}
	runtime.KeepAlive(m)
}

// TestRowsOfAHealthyMeshShareWhatTheySay decodes those of a mesh in which one path fails.
func TestRowsOfAHealthyMeshShareWhatTheySay(t *testing.T) {
	c, codec, tables := newCluster(t, 20), NewCodec(), &Tables{}
	kept, losses := map[*byte]int{}, map[*byte]int{}
	for i, a := range c.agents {
		verdict := func(to Key) [probe.Kinds]probe.Status {
			if i == 10 && to == c.agents[3].Key {
				return lost(time.Second)
			}
			return good()
		}
		sent := c.row(a, verdict, nil)
		got, err := codec.Decode(codec.Encode(nil, sent, true), tables)
		if err != nil {
			t.Fatal(err)
		}
		for col := range got.Table.Len() {
			if got.Table.Dest(col).Key != a.Key &&
				(got.Cell(col) != sent.Cell(col) || got.Heard(col) != sent.Heard(col)) {
				t.Errorf("%s to %s: %+v, sent %+v", a.Key, got.Table.Dest(col).Key, got.Cell(col), sent.Cell(col))
			}
		}
		if got.counts != sent.counts || !slices.Equal(got.bad, sent.bad) {
			t.Errorf("%s counts %v and %v, sent %v and %v", a.Key, got.counts, got.bad, sent.counts, sent.bad)
		}
		kept[&got.planes[statesPlane][0]]++
		losses[&got.planes[lossPlane][0]]++
	}
	if len(losses) != 1 { // in the odd row a single column differs
		t.Errorf("the losses of %d rows are kept %d times, want once", len(c.agents), len(losses))
	}
	if len(kept) != 3 { // those before the odd row, its own, and those after it
		t.Errorf("the states of %d rows are kept %d times, want 3", len(c.agents), len(kept))
	}
}

// TestRowsKeepNothingOfTheirMessage decodes a row and then others, for which the same buffer is used.
func TestRowsKeepNothingOfTheirMessage(t *testing.T) {
	c, codec, tables := newCluster(t, 20), NewCodec(), &Tables{}
	sent := c.row(c.agents[0], func(Key) [probe.Kinds]probe.Status { return lost(time.Second) }, nil)
	sent.Services = []probe.Service{
		{Name: "dns", Kind: "dns-udp", Address: "10.96.0.10:53", State: probe.Failing, Detail: "refused"},
	}
	sent.Evidence = evidence.Pack(&evidence.Snapshot{Links: []evidence.Link{{Name: "eth0"}}})
	got, err := codec.Decode(codec.Encode(nil, sent, true), tables)
	if err != nil {
		t.Fatal(err)
	}
	for _, other := range c.agents[1:] {
		row := c.row(other, nil, nil)
		row.Services = []probe.Service{{Name: "xxx", Kind: "xxxxxxx", Address: "xxxxxxxxxxxxx", Detail: "xxxxxxx"}}
		row.Evidence = evidence.Pack(&evidence.Snapshot{Links: []evidence.Link{{Name: "xxxx"}}})
		if _, err := codec.Decode(codec.Encode(nil, row, true), tables); err != nil {
			t.Fatal(err)
		}
	}
	for col := 1; col < got.Table.Len(); col++ {
		if got.Status(col) != sent.Status(col) {
			t.Errorf("column %d: %+v, sent %+v", col, got.Status(col), sent.Status(col))
		}
	}
	if got.Source != sent.Source || !slices.Equal(got.Services, sent.Services) ||
		got.Evidence.Links()[0].Name != "eth0" {
		t.Errorf("%+v\nsent %+v", got, sent)
	}
}

func heap() int64 {
	runtime.GC()
	var stats runtime.MemStats
	runtime.ReadMemStats(&stats)
	return int64(stats.HeapAlloc)
}
