package compat

import (
	"archive/zip"
	"bytes"
	"encoding/json"
	"errors"
	"flag"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"
)

var record = flag.String("record", "", "write the archive of the release with this `commit`")

// TestRecord_ArchiveIsComplete writes an archive if -record asks for it, and checks that none is too poor to test with.
func TestRecord_ArchiveIsComplete(t *testing.T) {
	if *record != "" {
		i := slices.IndexFunc(releases, func(r release) bool { return r.commit == *record })
		if i < 0 {
			t.Fatalf("-record %s: add it to releases in compat_test.go first", *record)
		}
		releases[i].record(t)
	}
	for _, r := range releases {
		for file, parts := range map[string][]string{
			answersFile: {".changes[0].", ".findings[1].", ".pairs[29].", ".node3-pod-1.podname"},
			etcdFile:    {`"authenticated":true`, `"URL"`},
			objectFile:  {`"authenticated":true`, `"URL"`},
		} {
			text := r.file(t, file)
			for _, part := range parts {
				if !strings.Contains(text, part) {
					t.Errorf("%s of %s lacks %q", file, r.archive(), part)
				}
			}
		}
		if !r.noProbeHistory {
			r.wantProbeHistory(t)
		}
		if !r.noCheckpoint {
			r.wantCheckpoints(t)
		}
	}
}

// wantCheckpoints checks that each store's checkpoint has open findings and undelivered events.
func (r release) wantCheckpoints(t *testing.T) {
	for _, s := range checkpointStores {
		answers := r.file(t, s.answersFile())
		for _, part := range []string{".findings[1].id", `.event = "opened"`, `.event = "closed"`} {
			if !strings.Contains(answers, part) {
				t.Errorf("%s of %s lacks %q", s.answersFile(), r.archive(), part)
			}
		}
	}
}

// wantProbeHistory checks that the archive has probes.db, and answers that only this file can give.
func (r release) wantProbeHistory(t *testing.T) {
	files := r.recorded(t)
	_, err := fs.Stat(files, dataDir+"/probes.db")
	check(t, err)
	answers := readFile(t, files, answersFile)
	for _, value := range []string{".total.sent", ".total.lost", ".total.rtt_ms.median", ".nodes[2].probes.sent"} {
		if !regexp.MustCompile(`(?m)^probes\?\S+ ` + regexp.QuoteMeta(value) + ` = "[0.]*[1-9]`).MatchString(answers) {
			t.Errorf("%s of %s has no probes with %s above 0", answersFile, r.archive(), value)
		}
	}
}

func (r release) record(t *testing.T) {
	v, dir := r.build(t), t.TempDir()
	write := func(name, text string) { check(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644)) }
	write(etcdFile, recordEtcd(t, v))
	write(objectFile, recordObject(t, v))
	write(queriesFile, recordMesh(t, v, filepath.Join(dir, dataDir)).String())
	if !r.noCheckpoint {
		for _, s := range checkpointStores {
			content := s.record(t, v)
			write(s.contentFile(), content)
			write(s.answersFile(), s.answers(t, v, content).String())
		}
	}

	// The expected answers are the release's own, after a restart.
	c := newCluster(t, 0)
	c.startServer(v, "-gossip-port=0", "-data-dir", copyDataDir(t, os.DirFS(dir)))
	write(answersFile, c.answers(os.DirFS(dir)).String())

	var archive bytes.Buffer
	w := zip.NewWriter(&archive)
	check(t, errors.Join(w.AddFS(os.DirFS(dir)), w.Close()))
	check(t, os.WriteFile(r.archive(), archive.Bytes(), 0o644))
}

// recordMesh leaves one closed and one open finding in the data directory. It returns queries for what that holds.
func recordMesh(t *testing.T, v version, dir string) lines {
	// The history is written once a second, and queries name whole seconds.
	settled := func() string {
		time.Sleep(3 * time.Second)
		defer time.Sleep(2 * time.Second)
		return time.Now().UTC().Format(time.RFC3339)
	}
	began := time.Now().UTC().Format(time.RFC3339)
	check(t, os.Mkdir(dir, 0o755))
	c := newCluster(t, 6)
	c.startServer(v, "-data-dir", dir)
	c.startAgents(v, c.agents...)
	c.awaitHealthy("a healthy mesh")
	c.agents[5].kill()
	c.awaitFindings(1)
	first := settled()

	c.startAgents(v, c.agents[5])
	c.awaitHealthy("the repair")
	c.agents[2].kill()
	c.awaitFindings(1)
	second := settled()
	minutes := "probes?since=" + began + "&until=" + second
	c.await("the minute of the second fault", func() error { return c.hasProbes(second) })
	c.stopServer()
	for _, s := range c.agents {
		s.kill()
	}

	queries := lines{"agents/": true, "history?limit=10000&since=" + began + "&until=" + second: true}
	for _, at := range []string{first, second} {
		queries["findings?at="+at] = true
		queries["matrix?state=all&at="+at] = true
	}
	for _, place := range []string{"", "&zone=zone1", "&node=node1", "&node=node2", "&node=node3"} {
		queries[minutes+place] = true
	}
	return queries
}

// hasProbes returns an error until the server has stored the minute of a moment.
func (c *cluster) hasProbes(at string) error {
	if _, body := c.get("/api/v1/probes?since=" + at + "&until=" + at); !strings.Contains(body, `"total":{`) {
		return errors.New(body)
	}
	return nil
}

// awaitWrite runs a server and one agent until written returns what the server stored.
func awaitWrite[T etcdPair | []byte](t *testing.T, v version, written func() *T, serverFlags ...string) (got *T) {
	c := newCluster(t, 1, secretFlag(t))
	c.startServer(v, serverFlags...)
	c.startAgents(v, c.agents...)
	c.await("a stored report", func() error {
		if got = written(); got == nil {
			return errors.New("the server has written nothing")
		}
		return nil
	})
	c.server.kill()
	c.agents[0].kill()
	return got
}

func recordEtcd(t *testing.T, v version) string {
	etcd := serveEtcd(t, map[string][]byte{})
	written := func() *etcdPair {
		for key, value := range etcd.below("/agents/") {
			return &etcdPair{key, value}
		}
		return nil
	}
	text, err := json.Marshal(awaitWrite(t, v, written, "-etcd-endpoints", etcd.address))
	check(t, err)
	return string(text)
}

func recordObject(t *testing.T, v version) string {
	s := serveAgents(t, "")
	object := string(*awaitWrite(t, v, s.created.Load, "-kubeproxyinit", s.kubeconfigFlag(t)))
	// A real API server adds the resource version, by which the store detects objects of other servers.
	return strings.Replace(object, `"metadata":{`, `"metadata":{"resourceVersion":"1",`, 1)
}
