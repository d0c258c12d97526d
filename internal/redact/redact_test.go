package redact

import (
	"encoding/json"
	"slices"
	"testing"
)

func TestURL_HidesOnlySecrets(t *testing.T) {
	for text, want := range map[string]string{
		"http://netchecker-service:8081/api/v1/ping": "http://netchecker-service:8081/api/v1/ping",

		"HTTP://Shop/a b/@scope":         "HTTP://Shop/a b/@scope",
		"http://shop/health?token=T":     "http://shop/health?redacted",
		"http://shop?T":                  "http://shop?redacted",
		"http://shop/?mail=a@b&token=T":  "http://shop/?redacted",
		"https://shop/#T":                "https://shop/",
		"https://me:T@T@[::1]:8/a?T#T":   "https://[::1]:8/a?redacted",
		"me:T@shop:80/a":                 "shop:80/a",
		"shop/?next=http://T":            "shop/?redacted",
		"http://me:T/%@shop/?T":          "http://shop/?redacted",
		"http://me:T?T@shop/":            "http://redacted",
		"http://shop/%zz?mail=a@T":       "http://redacted",
		"2&token=T":                      "redacted",
		"http://shop/a=b&c":              "http://shop/a=b&c",
		"10.0.0.1:53":                    "10.0.0.1:53",
		"[fe80::1%eth0]:53":              "[fe80::1%eth0]:53",
		"kubernetes.default.svc.cluster": "kubernetes.default.svc.cluster",
	} {
		if got := URL(text); got != want || URL(got) != want {
			t.Errorf("%s: got %s and then %s, want %s", text, got, URL(got), want)
		}
	}
}

func TestURLs_KeepsDifferentURLsApart(t *testing.T) {
	texts := []string{"http://a/", "http://a/?x", "http://a/?y", "http://a/?x", "http://me@a/", "http://a/#2"}
	want := []string{"http://a/", "http://a/?redacted", "http://a/?redacted#2", "http://a/?redacted", "http://a/#2",
		"http://a/#3"}
	if got := URLs(texts); !slices.Equal(got, want) || !slices.Equal(URLs(got), want) {
		t.Errorf("got %q and then %q", got, URLs(got))
	}
}

func TestText_RedactsMessagesAndTheirJSON(t *testing.T) {
	for text, want := range map[string]string{
		`Get "http://me:T@shop/?a=T&b=<T>": EOF`: `Get "http://shop/?redacted": EOF`,
		`fail (Get "https://shop/?token=T…)`:     `fail (Get "https://shop/?redacted)`,
		"http://a/?T, http://b?T.\nNext":         "http://a/?redacted, http://b?redacted.\nNext",
		`bad Location "/%zz?token=T"`:            `bad Location "/%zz?redacted"`,
		"is getty@tty1 at http://a/? ls /dev/?x": "is getty@tty1 at http://a/? ls /dev/?x",
	} {
		if got := Text(text); got != want || Text(got) != want {
			t.Errorf("%s: got %s and then %s", text, got, Text(got))
		}
		encoded, _ := json.Marshal(text)
		var got string
		if err := json.Unmarshal([]byte(Text(string(encoded))), &got); err != nil || got != want {
			t.Errorf("%s: got %s, %v", encoded, got, err)
		}
	}
}
