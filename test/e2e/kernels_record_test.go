//go:build lab

package e2e

import (
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httputil"
	"net/url"
	"os"
	"testing"
	"time"

	"netchecker/test/lab"
	"netchecker/test/replay"
)

func isRecording() bool { return os.Getenv("NETCHECKER_RECORD") == "1" }

// record leads what arrives for the server in its pod through a recorder, until the test ends.
func record(t *testing.T, l *lab.Lab, file string) (save func(fault time.Time)) {
	const proxyPort = 18081
	pod := l.ServerPod().Namespace
	listener, err := l.Listen(pod, "tcp", fmt.Sprint(":", proxyPort))
	if err != nil {
		t.Fatal(err)
	}
	_, err = l.Run(pod, "nft", fmt.Sprintf("table ip recorder { chain c { type nat hook prerouting priority dstnat; "+
		"tcp dport %d redirect to %d; }; }", lab.ServerPort, proxyPort))
	if err != nil {
		t.Fatal(err)
	}
	recorder := replay.NewRecorder(&http.Transport{DialContext: l.Dialer(pod), MaxIdleConnsPerHost: 2 * l.Nodes()})
	target := &url.URL{Scheme: "http", Host: fmt.Sprint("127.0.0.1:", lab.ServerPort)}
	proxy := httputil.NewSingleHostReverseProxy(target)
	proxy.Transport, proxy.ErrorLog = recorder, log.New(io.Discard, "", 0) // heartbeats break when the server stops
	// While the server is not up, agents get a broken connection and no answer of the proxy.
	proxy.ErrorHandler = func(http.ResponseWriter, *http.Request, error) { panic(http.ErrAbortHandler) }
	server := &http.Server{Handler: proxy}
	go server.Serve(listener)
	t.Cleanup(func() { server.Close() })
	return func(fault time.Time) {
		if err := recorder.Capture(fault).Save(file); err != nil {
			t.Error(err)
		}
	}
}
