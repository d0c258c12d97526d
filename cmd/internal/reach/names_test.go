package reach

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

func TestParseSource_ReadsWhatKubectlUsersType(t *testing.T) {
	for text, want := range map[string]Object{
		"web":                  {Pod, "", "web"},
		" Shop/Web-1 ":         {Pod, "shop", "web-1"},
		"pod/web":              {Pod, "", "web"},
		"deployment.apps/web":  {Deployment, "", "web"},
		"shop/deploy/web":      {Deployment, "shop", "web"},
		"deployments/shop/web": {Deployment, "shop", "web"},
	} {
		if got, err := ParseSource(text); got != want || err != nil {
			t.Errorf("%q: got %+v, %v", text, got, err)
		}
	}
	for _, text := range []string{"", "/web", "shop/", "svc/web", "a/b/c", "shop/web;id", "../web"} {
		if got, err := ParseSource(text); err == nil {
			t.Errorf("%q: got %+v, want an error", text, got)
		}
	}
}

func TestParseTarget_ReadsEachForm(t *testing.T) {
	for text, want := range map[string]string{
		"DB.data:5432":              "// db.data 5432",
		"[2001:db8::1]:80":          "// 2001:db8::1 80",
		"HTTPS://example.org/a?b=@": "// example.org 443",
		"http://[2001:db8::1]/":     "// 2001:db8::1 80",
		"svc/db":                    "svc//db  0",
		"service/db.data:pg":        "svc/data/db  pg",
		"svc/data/db:5432":          "svc/data/db  5432",
		"data/pod/db-0:5432":        "pod/data/db-0  5432",
	} {
		got, err := ParseTarget(text)
		if have := fmt.Sprintf("%s/%s/%s %s %s", got.Kind, got.Namespace, got.Name, got.Host,
			&got.Port); have != want ||
			err != nil {
			t.Errorf("%q: got %q, %v", text, have, err)
		}
	}
}

func TestParseTarget_NamesWhatIsWrong(t *testing.T) {
	for text, want := range map[string]string{
		"db": "want a port", "2001:db8::1:80": "[2001:db8::1]:5432", "db:0": "1 to 65535", "db:70000": "1 to 65535",
		"svc/db:0": "1 to 65535", "pod/db": "want a port", "ftp://db": "HTTP or HTTPS", "deploy/db:80": "svc/",
		"https://me:secret@db/": "password", "dä:80": "ASCII", "db:80/path": "URL",
	} {
		_, err := ParseTarget(text)
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "secret") {
			t.Errorf("%q: got %v, want %q", text, err, want)
		}
	}
}

func TestServiceNames_FollowTheSearchList(t *testing.T) {
	for host, want := range map[string][]serviceName{
		"db":                              {{"", "db", "shop"}},
		"db.data":                         {{"db", "data", "shop"}, {"", "db", "data"}},
		"db.data.svc.example.net.":        {{"", "db", "data"}},
		"db-0.db.data":                    {{"db-0", "db", "data"}},
		"db-0.db.data.svc.cluster.local":  {{"db-0", "db", "data"}},
		"example.org.":                    nil,
		"bucket.s3.eu-west-1.example.org": nil,
	} {
		if got := serviceNames(host, "shop"); !slices.Equal(got, want) {
			t.Errorf("%s: got %v", host, got)
		}
	}
}

func TestIsSimilar_TakesTypingErrorsButNotOtherShortNames(t *testing.T) {
	for pair, want := range map[[2]string]bool{
		{"db", "bd"}: true, {"db", "dbb"}: true, {"postgres", "psotgres"}: true,
		{"db", "ui"}: false, {"redis", "nginx"}: false, {"", "a"}: false,
	} {
		if isSimilar(pair[0], pair[1]) != want {
			t.Errorf("%q: want %v", pair, want)
		}
	}
}
