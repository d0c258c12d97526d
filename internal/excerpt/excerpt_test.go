package excerpt

import (
	"strings"
	"testing"
	"unicode/utf8"
)

func TestOf_KeepsACommandWithItsPlaceOrNotAtAll(t *testing.T) {
	const sentence = "Run `nft add rule t c ip saddr . udp dport @s accept` on all nodes but node31."
	for _, text := range []string{"Öffne es. " + sentence + " Then wait.", sentence} {
		for limit := len(ellipsis); limit < len(text); limit++ {
			got := Of(text, limit)
			hasPart := strings.Contains(got, "`") && !strings.Contains(got, sentence)
			if hasPart || len(got) > limit || !utf8.ValidString(got) || !strings.HasSuffix(got, ellipsis) {
				t.Errorf("limit %d: %q", limit, got)
			}
		}
		if got := Of(text, len(text)); got != text {
			t.Errorf("cut although it fits: %q", got)
		}
	}
	if got := Of(sentence+" Then wait.", len(sentence)+5); got != sentence+" …" {
		t.Errorf("got %q, want the first sentence", got)
	}
}
