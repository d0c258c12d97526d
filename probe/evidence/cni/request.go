package cni

import (
	"context"
	"net/http"
	"net/netip"
)

const maxHeaderBytes = 4 << 10

// get sends one request on a connection of its own, until ctx ends. It uses no proxy, follows no redirect and
// decompresses nothing.
func get(ctx context.Context, at netip.AddrPort, path string, header http.Header) (*http.Response, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+at.String()+path, nil)
	if err != nil {
		return nil, err
	}
	request.Header = header
	transport := &http.Transport{
		DisableKeepAlives: true, DisableCompression: true, MaxResponseHeaderBytes: maxHeaderBytes,
	}
	defer transport.CloseIdleConnections() // also ends a dial that waits at a full backlog
	return transport.RoundTrip(request)
}
