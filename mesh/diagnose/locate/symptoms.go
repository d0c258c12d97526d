package locate

import (
	"math/bits"
	"time"

	"netchecker/mesh"
	"netchecker/probe"
)

// Symptoms is the set of classes of a path. It has none that another of them can cause, so each stands for a fault.
type Symptoms uint8

// Has reports whether a class is in the set.
func (s Symptoms) Has(c Class) bool { return s>>c&1 != 0 }

// Gravest returns the first class of the set, or Fine.
func (s Symptoms) Gravest() Class { return Class(bits.TrailingZeros8(uint8(s | 1<<Fine))) }

// For returns the class with which a path counts in the search for faults of class c.
func (s Symptoms) For(c Class) Class {
	if s.Has(c) {
		return c
	}
	return s.Gravest()
}

// hasBesideLoss reports whether a path has class c, and is lossy or slow for another reason.
func (s Symptoms) hasBesideLoss(c Class) bool { return c != Lossy && s.Has(c) && s.Has(Lossy) }

const (
	// steadyAge is how long a probe must have been bad before it no longer counts as the start or end of another fault.
	steadyAge = 10 * time.Second
	// pingLead is by how much the pings of a small mesh may show a filter before the connections do.
	pingLead = 2 * time.Minute
	// stallingRTT is the round trip from which a connection may not finish within its timeout.
	stallingRTT = 250 * time.Millisecond
	// beyondChance is how many lossy paths of a pair must have a further symptom for it to count.
	beyondChance = 3
)

// byStates maps mesh.Cell.States to the symptoms of a path. Details matter only if one probe fails and another is bad.
var byStates = func() (table [256]struct {
	symptoms     Symptoms
	needsDetails bool
}) {
	for states := range table {
		var r results
		for _, k := range probe.AllKinds() {
			r[k].State = mesh.Cell{States: uint8(states)}.ProbeState(k)
		}
		bad := Count(r[:], func(s probe.Status) bool { return s.State >= probe.Degraded })
		failing := Count(r[:], func(s probe.Status) bool { return s.State == probe.Failing })
		table[states].symptoms = r.symptoms(0)
		table[states].needsDetails = bad > 1 && failing > 0 && !r.fails(probe.UDP)
	}
	return table
}()

// symptomsOf returns those of the path between two agents, given its states.
func (p *PathStats) symptomsOf(from, to int, states uint8) Symptoms {
	if known := byStates[states]; !known.needsDetails {
		return known.symptoms
	}
	return p.symptomsByDetails(from, to)
}

func (p *PathStats) symptomsByDetails(from, to int) Symptoms {
	r := results(p.View.ProbesLike(from, to, p.Family))
	set := r.symptoms(p.matrixLag)
	if r.fails(probe.ICMP) && p.withoutPings.Has(mesh.KindOf(p.networks[from], p.networks[to])) {
		set |= 1 << ICMPOnly
	}
	return set
}

// kindsWithoutPings returns the kinds of path whose pings fail nearly wherever the other probes pass, as in many
// clouds. No fault of a path then explains its pings.
func (p *PathStats) kindsWithoutPings() (set Kinds) {
	const leastPaths = 2
	nodes := Spread(p.all, 8)
	for k := range mesh.PathKind(mesh.PathKinds) {
		var pings share
		for _, a := range nodes {
			for _, b := range nodes {
				if symptoms, isKnown := p.Symptoms(a, b, k); isKnown && a != b && symptoms.Gravest() >= ICMPOnly {
					pings.add(symptoms.Has(ICMPOnly))
				}
			}
		}
		if pings.isNearlyAll() && pings.known >= max(leastPaths, len(nodes)-1) {
			set |= 1 << k
		}
	}
	return set
}

// results are those of the probes of one path. With only their states, they give one symptom at most.
type results [probe.Kinds]probe.Status

// symptoms takes PathStats.matrixLag.
func (r *results) symptoms(lag time.Duration) (set Symptoms) {
	if r.fails(probe.UDP) {
		return 1 << Unreachable
	}
	if r.losesLarge() {
		set |= 1 << MTU
	}
	if r.blocksTCP() {
		set |= 1 << TCPOnly
	}
	if r.isLossy(set) {
		set |= 1 << Lossy
	}
	if r.blocksPing(set, lag) {
		set |= 1 << ICMPOnly
	}
	return set
}

func (r *results) fails(k probe.Kind) bool { return r[k].State == probe.Failing }

// failsSteadily reports whether a probe has had no answer since its trouble began, or for long.
func (r *results) failsSteadily(k probe.Kind) bool {
	return r.fails(k) && (r[k].Loss == probe.LossOf(1, 1) || r[k].Age >= steadyAge)
}

func (r *results) isSlow() bool {
	return r[probe.UDP].State == probe.Degraded && r[probe.UDP].Code == probe.CodeSlow
}

// isUnrelatedToUDP reports whether the small probes show nothing that would make probe k fail. A heavy loss does so by
// chance. Dead flows do too, and they take a while to differ from random loss.
func (r *results) isUnrelatedToUDP(k probe.Kind) bool {
	udp := &r[probe.UDP]
	if udp.State != probe.Degraded {
		return udp.State == probe.OK
	}
	isRandom := udp.Code == probe.CodeLoss && udp.BadFlows == 0 && max(udp.Age, r[k].Age) >= steadyAge
	return r.isSlow() || isRandom && udp.Loss <= probe.LossOf(1, 2)
}

// losesLarge reports whether packets are lost for their size.
func (r *results) losesLarge() bool {
	if r[probe.UDP].State == probe.OK {
		return r.fails(probe.MTU)
	}
	return r.failsSteadily(probe.MTU) && r[probe.MTU].MaxBytes > 0 && r.isUnrelatedToUDP(probe.MTU)
}

// blocksTCP reports whether connections fail, and neither for the size of their packets nor for a delay. Both let the
// handshake pass.
func (r *results) blocksTCP() bool {
	switch code := r[probe.TCP].Code; {
	case !r.fails(probe.TCP):
		return false
	case code == probe.CodeHung:
		isTooSlow := r.isSlow() && r[probe.UDP].RTT >= stallingRTT
		return !isTooSlow && !r.fails(probe.MTU)
	case r.losesLarge(): // until a size is known to pass, both may be the first signs of an outage
		mayHaveConnected := code == probe.CodeNone || code == probe.CodeReset || code == probe.CodeTooBig
		return !mayHaveConnected && r[probe.MTU].MaxBytes > 0 && !r.mayHaveLostHandshake()
	}
	return true
}

// mayHaveLostHandshake reports whether a random loss accounts for the timeout of a connection. Only the last of the
// attempts gives the code, and a black hole fails all the others.
func (r *results) mayHaveLostHandshake() bool {
	udp := &r[probe.UDP]
	share, _ := udp.Loss.Ratio()
	return r[probe.TCP].Code == probe.CodeTimeout && share > 0 && udp.BadFlows == 0
}

// isLossy reports whether packets are lost or late beyond what graver symptoms explain.
func (r *results) isLossy(graver Symptoms) bool {
	if r[probe.UDP].State == probe.Degraded {
		return !graver.Has(TCPOnly) || r.isUnrelatedToUDP(probe.TCP) && !r.mayFilterNewFlows()
	}
	return graver == 0 && (r[probe.MTU].State >= probe.Degraded || r[probe.TCP].State == probe.Degraded)
}

// mayFilterNewFlows reports whether failing connections and lost small probes fit a stateful firewall. Both then begin
// together, since agents renew some flows when connections fail. Pings are one flow, which it never drops in part.
func (r *results) mayFilterNewFlows() bool {
	const strayLoss = 0.05
	share, _ := r[probe.ICMP].Loss.Ratio()
	losesSomePings := share > strayLoss && !r.fails(probe.ICMP)
	return !r.isSlow() && !losesSomePings && (r[probe.UDP].Age-r[probe.TCP].Age).Abs() < steadyAge
}

// blocksPing reports whether pings fail for a reason of their own. One filter often blocks them and connections.
func (r *results) blocksPing(graver Symptoms, lag time.Duration) bool {
	switch {
	case !r.fails(probe.ICMP) || !r.isUnrelatedToUDP(probe.ICMP):
		return false
	case graver.Has(TCPOnly):
		return r[probe.ICMP].Age > r[probe.TCP].Age+pingLead+lag
	}
	return graver == 0 || r[probe.ICMP].Age >= steadyAge
}

// isolate removes from a path what its symptoms other than c do to it, so that a finding describes one fault.
func (s Symptoms) isolate(path *mesh.Path, c Class) {
	if !s.Has(c) || s == 1<<c {
		return
	}
	var oldest, oldestOwn time.Duration
	for _, k := range probe.AllKinds() {
		status := &path.Probes[k]
		if status.State < probe.Degraded {
			continue
		}
		if k != probe.ICMP { // it has no part in the path's state
			oldest = max(oldest, status.Age)
		}
		if owner := s.ownerOf(k, status.State); owner != c && s.Has(owner) {
			*status = probe.Status{Loss: probe.LossUnknown, Forward: probe.LossUnknown, Return: probe.LossUnknown}
		}
		oldestOwn = max(oldestOwn, status.Age)
	}
	if !path.Since.IsZero() {
		path.Since = path.Since.Add(oldest - oldestOwn)
	}
}

// ownerOf returns the class that accounts for a bad probe.
func (s Symptoms) ownerOf(k probe.Kind, state probe.State) Class {
	switch {
	case state == probe.Failing && s.Has(classOfProbe[k]):
		return classOfProbe[k]
	case k == probe.TCP && s.Has(MTU):
		return MTU
	}
	return Lossy
}

// classOfProbe is the class of a path on which only one probe fails.
var classOfProbe = [probe.Kinds]Class{probe.UDP: Unreachable, probe.MTU: MTU, probe.TCP: TCPOnly, probe.ICMP: ICMPOnly}
