package cluster

import (
	"context"
	"net"
	"path/filepath"
	"slices"
	"strconv"

	"netchecker/test/lab"
)

// AddServer starts another server, in the host network of node i. It returns the mesh as that server sees it: a Cluster
// without agents of its own, which the caller must Stop.
func (c *Cluster) AddServer(i int) (*Cluster, error) {
	other := &Cluster{Lab: c.Lab, cfg: c.cfg, secret: c.secret, serverNode: i}
	other.http = clientIn(c.Lab, c.Lab.Node(i).Namespace)
	return other, other.StartServer()
}

func (c *Cluster) serverAt() lab.Endpoint {
	if c.serverNode != 0 {
		return c.Lab.Node(c.serverNode)
	}
	return c.Lab.ServerPod()
}

// Program returns the path of a program that the cluster runs.
func (c *Cluster) Program(name string) string { return filepath.Join(c.cfg.Bin, name) }

// LoopbackAddress is where a port-forward arrives in the server's namespace. Only there it needs no password.
const LoopbackAddress = "127.0.0.1:8081"

// LoopbackURL is the base URL of LoopbackAddress.
const LoopbackURL = "http://" + LoopbackAddress

// URL is the server's base address as other pods see it.
func (c *Cluster) URL() string {
	return "http://" + net.JoinHostPort(c.serverAt().Addr.String(), serverPort)
}

// StartServer starts the server.
func (c *Cluster) StartServer() error {
	at, name := c.serverAt(), "netchecker-server"
	args := slices.Concat([]string{
		"-v=5", "-logtostderr",
		"-endpoint=0.0.0.0:" + serverPort,
		"-join=" + c.seeds(),
		"-services=" + c.services(),
	}, c.auth(), c.cfg.ServerArgs)
	if c.serverNode != 0 { // the host agent has the usual port
		name, args = name+"-"+at.NodeName, append(args, "-gossip-port=8097")
	}
	p, err := c.start("netchecker-server", at, name, args)
	if err != nil {
		return err
	}
	c.mu.Lock()
	c.server = p
	c.mu.Unlock()
	return nil
}

// StopServer ends the server as Kubernetes does.
func (c *Cluster) StopServer() error {
	c.mu.Lock()
	p := c.server
	c.mu.Unlock()
	return p.Stop(stopGrace)
}

// KillServer kills the server without warning.
func (c *Cluster) KillServer() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.server.Kill()
}

func (c *Cluster) serverPid() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.server.Pid()
}

// FreezeServer gives the server no processor until wake is called.
func (c *Cluster) FreezeServer() (wake func(), err error) { return freeze(c.serverPid()) }

// LimitFiles sets the size up to which the server can write files, in bytes or "unlimited". With "0" every write fails,
// as on a full disk. It acts as the server's user: root in a container may not change the limits of others.
func (c *Cluster) LimitFiles(ctx context.Context, size string) error {
	p := c.Lab.Command(c.serverAt().Namespace, "prlimit", "--pid", strconv.Itoa(c.serverPid()), "--fsize="+size+":")
	if err := p.Start(); err != nil {
		return err
	}
	return p.Wait(ctx)
}
