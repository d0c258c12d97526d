package service

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"math"
	"slices"
	"strings"

	"netchecker/probe"
)

// outsideNodes is from how many nodes, about, services of others are asked: two agents each, every
// probe.OutsideInterval, are ten probes a second to one of them.
const outsideNodes = 160

// What nodes mostly need from outside the cluster, by the names that -outside takes.
const (
	// OutsideDNS are the servers to which the cluster's DNS forwards names that are not its own.
	OutsideDNS      = "dns"
	outsideMetadata = "metadata"
	outsideRegistry = "registry"
	outsideTime     = "time"
)

// outsideName is a name that the cluster's DNS has to ask others for. Kubernetes' own images come from there.
const outsideName = "registry.k8s.io"

// metadata is where AWS, Azure, Google Cloud, OpenStack and others tell a machine about itself.
var metadata = Target{
	Name: probe.OutsidePrefix + outsideMetadata, Kind: probe.ServiceTCP, Address: "169.254.169.254:80",
}

// CheckOutside returns an error for the first name that Outside does not know.
func CheckOutside(names []string) error {
	known := []string{OutsideDNS, outsideMetadata, outsideRegistry, outsideTime}
	for _, name := range names {
		if !slices.Contains(known, name) {
			return fmt.Errorf("%q: want some of %s", name, strings.Join(known, ", "))
		}
	}
	return nil
}

// Outside returns the target that stands for a name that CheckOutside accepts, and false where it cannot be asked: for
// "dns" that is while resolver, the host:port of the cluster's DNS, is "".
func Outside(name, resolver string) (t Target, ok bool) {
	t.Name = probe.OutsidePrefix + name
	switch name {
	case OutsideDNS:
		t.Kind, t.Address, t.Query = probe.ServiceDNSUDP, resolver, outsideName
	case outsideMetadata:
		return metadata, true
	case outsideRegistry:
		t.Kind, t.Address = probe.ServiceTLS, outsideName+":443"
	case outsideTime:
		t.Kind, t.Address = probe.ServiceNTP, "time.cloudflare.com:123"
	}
	return t, t.Address != ""
}

// IsAsked reports whether an agent on a node, in its network or that of its pods, asks a target in a mesh of so many
// nodes. Services of others are asked from some nodes only, always the same ones: about 160, or all where there are
// fewer. Metadata is what nodes need; pods are often kept from it on purpose.
func (t Target) IsAsked(node string, inPod bool, nodes int) bool {
	if !probe.IsOutside(t.Name) {
		return true
	}
	if t.Name == metadata.Name && inPod {
		return false
	}
	return IsSampled(node, nodes)
}

// IsSampled reports whether a node is one of the 160 or so that ask for all in a mesh of so many nodes.
func IsSampled(node string, nodes int) bool {
	sum := sha256.Sum256([]byte(node))
	place := float64(binary.BigEndian.Uint64(sum[:])) / math.MaxUint64
	return place*float64(nodes) <= outsideNodes
}

// isMetadata reports whether the target is the cloud's metadata, as every server may tell agents to probe it: such a
// probe connects and sends nothing.
func (t Target) isMetadata() bool {
	t.Told = false
	return t == metadata
}
