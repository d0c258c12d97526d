package plural

import "testing"

func TestCount_IsSingularOnlyForOne(t *testing.T) {
	for n, want := range []string{"0 more paths", "1 more path", "2 more paths"} {
		if got := Count(n, "more path"); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
