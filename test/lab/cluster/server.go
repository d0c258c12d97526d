package cluster

import (
	"net"
	"slices"

	"golang.org/x/sys/unix"

	"netchecker/test/lab"
)

// AddServer starts another server, in the host network of node i. It returns the mesh as that server sees it: a Cluster
// without agents of its own, which the caller must Stop.
func (c *Cluster) AddServer(i int) (*Cluster, error) {
	other := &Cluster{Lab: c.Lab, cfg: c.cfg, secret: c.secret, serverNode: i}
	other.http = clientIn(c.Lab, c.Lab.Node(i).Namespace, c.http.Timeout)
	return other, other.StartServer()
}

func (c *Cluster) serverAt() lab.Endpoint {
	if c.serverNode != 0 {
		return c.Lab.Node(c.serverNode)
	}
	return c.Lab.ServerPod()
}

// URL is the server's base address as its own pod sees it.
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

// FailWrites makes every write of the server to a file fail, as on a full disk, until mend is called.
func (c *Cluster) FailWrites() (mend func() error, err error) {
	pid := c.serverPid()
	var before unix.Rlimit
	mend = func() error { return unix.Prlimit(pid, unix.RLIMIT_FSIZE, &before, nil) }
	return mend, unix.Prlimit(pid, unix.RLIMIT_FSIZE, &unix.Rlimit{Max: unix.RLIM_INFINITY}, &before)
}
