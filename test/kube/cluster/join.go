package cluster

import (
	"context"
	"errors"
	"slices"
)

// AddNode boots a further node without its CNI, and returns when its kubelet has reported. The node stays NotReady, and
// runs only pods of the host network, until InstallCNI. It has the images of the archives from the start.
func (c *Cluster) AddNode(ctx context.Context, archives ...string) (*Node, error) {
	n, err := c.newNode(ctx)
	if err != nil {
		return nil, err
	}
	c.Nodes = append(c.Nodes, n)
	n.lacksCNI = true
	if _, err := c.Kubectl(ctx, "", "label", "node", n.Name, NetworkLabel+"-"); err != nil {
		return nil, err
	}
	if err := n.boot(ctx); err != nil {
		return nil, err
	}
	if _, err := n.Exec(ctx, "sh", "-ec", "mkdir /run/cni/late; mv /run/cni/net.d/* /run/cni/late"); err != nil {
		return nil, err
	}
	return n, n.startDaemons(ctx, archives...)
}

// InstallCNI gives a node of AddNode the pod and the configuration of its CNI. It waits for neither.
func (n *Node) InstallCNI(ctx context.Context) error {
	n.lacksCNI = false
	_, labelErr := n.cluster.Kubectl(ctx, "", "label", "node", n.Name, NetworkLabel+"=true")
	// containerd reloads when a file is written, and may ignore one that is moved in.
	_, copyErr := n.Exec(ctx, "sh", "-ec", "cp /run/cni/late/* /run/cni/net.d")
	return errors.Join(labelErr, copyErr)
}

// DeleteNode ends a node if it still runs, and deletes its Node.
func (c *Cluster) DeleteNode(ctx context.Context, n *Node) error {
	n.Kill()
	c.Nodes = slices.DeleteFunc(c.Nodes, func(other *Node) bool { return other == n })
	_, err := c.Kubectl(ctx, "", "delete", "node", n.Name)
	return err
}
