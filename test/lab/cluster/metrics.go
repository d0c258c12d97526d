package cluster

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"strconv"
	"strings"

	"netchecker/mesh"
)

// GossipMembers returns how many live members an agent's gossip hears, by its own metrics.
func (c *Cluster) GossipMembers(ctx context.Context, i int, network mesh.Network) (int, error) {
	all, err := c.Metrics(ctx, i, network)
	if err != nil {
		return 0, err
	}
	members, ok := all["netchecker_gossip_members"]
	if !ok {
		return 0, errors.New("no netchecker_gossip_members in /metrics")
	}
	return int(members), nil
}

// Metrics returns the metrics without labels of the agent of a network on node i.
func (c *Cluster) Metrics(ctx context.Context, i int, network mesh.Network) (map[string]float64, error) {
	at := c.Agent(i, network).Endpoint
	url := fmt.Sprintf("http://%s/metrics?detail=full", net.JoinHostPort(at.Addr.String(), "8095"))
	return metrics(ctx, clientIn(c.Lab, at.Namespace), url)
}

// ServerMetrics returns the metrics without labels of the server.
func (c *Cluster) ServerMetrics(ctx context.Context) (map[string]float64, error) {
	return metrics(ctx, c.http, LoopbackURL+"/metrics")
}

func metrics(ctx context.Context, from *http.Client, url string) (map[string]float64, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return nil, err
	}
	res, err := from.Do(req)
	if err != nil {
		return nil, err
	}
	defer res.Body.Close()
	out := map[string]float64{}
	scan := bufio.NewScanner(res.Body)
	for scan.Scan() {
		name, text, _ := strings.Cut(scan.Text(), " ")
		if value, err := strconv.ParseFloat(text, 64); err == nil && !strings.Contains(name, "{") {
			out[name] = value
		}
	}
	return out, scan.Err()
}
