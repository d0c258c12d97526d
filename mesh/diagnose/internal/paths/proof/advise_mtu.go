package proof

import (
	"cmp"
	"slices"
	"strconv"

	"netchecker/mesh"
	"netchecker/mesh/diagnose/remedy"
)

// mtuChange is the correction of one device.
type mtuChange struct {
	device
	got, want int
}

// adviseMTUs corrects all devices of the path that deviate as the blamed one does: a CNI derives its MTUs from that of
// the uplink, and a bridge follows its ports.
func adviseMTUs(d *diagnosis) (list []remedy.Advice) {
	got, _ := strconv.Atoi(d.Args.Got)
	want, _ := strconv.Atoi(d.Args.Want)
	if d.Culprit == none && d.device.role&(onUplink|onTunnel|onBridge) == 0 {
		return []remedy.Advice{{Remedy: remedy.ConfigurePodMTU, Values: remedy.Values{"mtu": remedy.Number(want)}}}
	}
	var devices, oldMTUs, newMTUs []remedy.Value
	var after []remedy.Advice
	for _, c := range d.mtuChanges(mtuChange{d.device, got, want}) {
		if c.role == onPodInterface {
			values := remedy.Values{"mtu": remedy.Number(c.want)}
			after = append(after, remedy.Advice{Remedy: remedy.RenewPodMTU, Values: values})
			continue
		}
		devices = append(devices, remedy.Device(c.name))
		oldMTUs, newMTUs = append(oldMTUs, remedy.Number(c.got)), append(newMTUs, remedy.Number(c.want))
		after = append(after, d.refillIPv6(c)...)
	}
	if len(devices) == 0 {
		return after
	}
	list = []remedy.Advice{{Values: remedy.Values{
		"device": remedy.Each(devices...), "mtu": remedy.Each(newMTUs...), "oldMTU": remedy.Each(oldMTUs...),
	}}}
	if got < want {
		list = append(list, remedy.Advice{Remedy: remedy.ForgetPathMTUs})
	}
	return append(list, after...)
}

// mtuChanges lists the lower devices first, since they limit the MTU of a VLAN or a tunnel.
func (d *diagnosis) mtuChanges(blamed mtuChange) (list []mtuChange) {
	for _, dev := range d.devicesAround(blamed.device) {
		s, _ := d.Snapshot(dev.node, dev.network())
		if dev == blamed.device {
			list = append(list, blamed)
		} else if l := s.Link(dev.name); l != nil {
			want, reference := linkMTU.expected(d.Input, dev, l.MTU)
			if reference != "" && cmp.Compare(l.MTU, want) == cmp.Compare(blamed.got, blamed.want) {
				list = append(list, mtuChange{dev, l.MTU, want})
			}
		}
	}
	return list
}

// devicesAround returns a device with those whose MTUs belong to it. The links of pods have other names on each node.
func (d *diagnosis) devicesAround(blamed device) (list []device) {
	n, roles := blamed.node, []role{onTunnel, onPodPort, onBridge, onGateway, onPodInterface}
	if d.Culprit == none || d.Host(n) == nil {
		return []device{blamed}
	}
	if l := d.Host(n).Link(blamed.name); blamed.role == onUplink && l != nil && l.Lower != "" {
		list = append(list, device{onUplink, n, l.Lower})
	}
	if blamed.role == onUplink {
		list = append(list, blamed)
	}
	for _, r := range roles {
		for _, name := range d.deviceNames(n, r) {
			if dev := (device{r, n, name}); !slices.Contains(list, dev) {
				list = append(list, dev)
			}
		}
	}
	return list
}

// refillIPv6 restores what the kernel has removed from a device whose MTU was too low for IPv6.
func (d *diagnosis) refillIPv6(c mtuChange) []remedy.Advice {
	switch {
	case c.got >= minIPv6MTU || !d.Stats.AddrIn(d.Culprit, mesh.Host, mesh.IPv6).IsValid():
	case c.role == onUplink:
		return d.refillUplink(c.node, c.name)
	case c.role == onBridge:
		return d.refillBridge(c.node, c.name)
	}
	return nil
}
