package read

import (
	"slices"

	"netchecker/probe/evidence"
)

const (
	// fewestPeers are looked at in any case.
	fewestPeers = 16
	// growAfter is the number of readings after which twice as many peers are tried again.
	growAfter = 20
)

// fitting leaves the last peers out of a reading until the entries of the others fit into a snapshot. The first peers
// are those of failing paths, and a cut by any other order could hit theirs.
type fitting struct {
	// halvings is how often evidence.MaxPeers is halved, and readings counts those since that changed.
	halvings, readings int
}

func (f *fitting) read(
	i evidence.Interest, read func(evidence.Interest) (*evidence.Snapshot, error),
) (*evidence.Snapshot, error) {
	if f.readings++; f.halvings > 0 && f.readings > growAfter {
		f.halvings, f.readings = f.halvings-1, 0
	}
	for all := i.Peers; ; {
		i.Peers = all[:min(len(all), evidence.MaxPeers>>f.halvings)]
		s, err := read(i)
		if err != nil {
			return nil, err
		}
		if len(i.Peers) <= fewestPeers || fits(s) {
			s.LeftOut.Lookups += len(all) - len(i.Peers)
			return s, nil
		}
		for f.readings = 0; evidence.MaxPeers>>f.halvings >= len(i.Peers); {
			f.halvings++
		}
	}
}

func fits(s *evidence.Snapshot) bool {
	growsWithPeers := func(m evidence.Missing) bool {
		return m.Why == errMany.Error() && slices.Contains([]string{"routes", "neighbors", "fdb"}, m.Part)
	}
	return !slices.ContainsFunc(s.Missing, growsWithPeers) && s.Fits()
}
