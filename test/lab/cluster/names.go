package cluster

import (
	"fmt"
	"regexp"

	"netchecker/test/lab"
)

var eksName = regexp.MustCompile(`ip-10-0-102-(\d+)(\.eu-central-1\.compute\.internal)?`)

// reportedName is the name under which the programs know a node.
func (c *Cluster) reportedName(at lab.Endpoint) string {
	if c.cfg.EKSNames {
		return fmt.Sprintf("ip-10-0-102-%d.eu-central-1.compute.internal", at.Node)
	}
	return at.NodeName
}

// withLabNames reverses reportedName in a response.
func (c *Cluster) withLabNames(body []byte) []byte {
	if c.cfg.EKSNames {
		return eksName.ReplaceAll(body, []byte("node$1"))
	}
	return body
}
