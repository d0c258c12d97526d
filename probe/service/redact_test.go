package service

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

func TestParse_ErrorsQuoteNoSecret(t *testing.T) {
	for _, text := range []string{
		"a=http://me:TOKEN@shop/", "a=http://shop/%zz?TOKEN", "a=http://shop:0/?TOKEN", "a=http://shop/#TOKEN",
		"http://shop/?TOKEN=TOKEN", "a=http://shop/?ids=1,TOKEN", "a=http://shop/,a=http://shop/?TOKEN",
		"a=tcp://me:TOKEN@db:5432", "a=postgres://me:TOKEN@db", "a=shop/?TOKEN", "http://shop/?TOKEN=http://a",
	} {
		if _, err := Parse(text); err == nil || strings.Contains(err.Error(), "TOKEN") {
			t.Errorf("%s: %v", text, err)
		}
	}
}

func TestProbe_DetailQuotesNoQuery(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Location", "/%zz?"+r.URL.RawQuery)
		w.WriteHeader(http.StatusFound)
	}))
	defer server.Close()
	for address, want := range map[string]string{
		server.URL: `Location header "/%zz?redacted"`, strings.Replace(server.URL, "http", "https", 1): "HTTPS client",
	} {
		targets, err := Parse("a=" + address + "/?TOKEN")
		if err != nil {
			t.Fatal(err)
		}
		got := Probe(t.Context(), targets[0]).Detail
		if strings.Contains(got, "TOKEN") || !strings.Contains(got, want) {
			t.Errorf("%s: %s, want %s", address, got, want)
		}
	}
}
