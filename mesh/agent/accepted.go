package agent

import "netchecker/mesh"

// Accept marks the targets whose paths may fail, by what a server has sent; nil for none.
func (p *Plan) Accept(sets *[]mesh.PackedPathSet) {
	if p.Accepted = sets; sets == nil {
		return
	}
	for _, s := range *sets {
		if isSource := s.From.Unpack(); !isSource(p.self.Node) {
			continue
		}
		isDestination := s.To.Unpack()
		for i := range p.Targets {
			to := p.Table.Dest(p.ColumnOf(p.Targets[i]))
			isOnNode := s.IsInside
			if to.Node != p.self.Node {
				isOnNode = !s.IsInside && isDestination(to.Node)
			}
			if isOnNode && s.Kinds.Has(p.self.Network, to.Network, to.Family) {
				p.Targets[i].IsAccepted = true
			}
		}
	}
}
