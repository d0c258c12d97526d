package mesh

import (
	"slices"
	"strings"
	"testing"
)

func TestCheckName(t *testing.T) {
	for _, name := range []string{
		"a", "9", "node-3", "ip-10-0-0-1.eu-1.compute.internal", "A_b", "_x", "x-", "x.", strings.Repeat("n", MaxName),
	} {
		if err := CheckName("node name", name); err != nil {
			t.Errorf("%q: %v", name, err)
		}
	}
	for _, name := range []string{"", ".", "..", "-a", ".a", "a/b", "a b", `a"b`, "a\nb", "a\x00", "ä", "a%2f",
		"{a}", strings.Repeat("n", MaxName+1), strings.Repeat("ä", MaxName)} {
		err := CheckName("node name", name)
		if err == nil {
			t.Errorf("%q was taken", name)
			continue
		}
		text := err.Error()
		if !strings.HasPrefix(text, "node name ") || strings.ContainsAny(text, "\n\x00") || len(text) > 2*MaxName {
			t.Errorf("%q: the error does not do: %s", name, text)
		}
	}
}

// The order is that of the page: Intl.Collator('en', { numeric: true }) sorts these names so.
func TestNamesAreOrderedAsOnThePage(t *testing.T) {
	want := strings.Fields("2 10 a A b B ip-10-0-9-1.ec2 ip-10-0-10-1.ec2 n0de node node_1 node-1 node.1 node1 " +
		"node1-b node1.b node1a node00000000000000000000002 node02 node2 Node2 node10 node99999999999999999999 " +
		"node100000000000000000000 x01y1 x1y2 x1y10")
	got := slices.SortedFunc(slices.Values(slices.Sorted(slices.Values(want))), CompareNames)
	if !slices.Equal(got, want) {
		t.Errorf("%v", got)
	}
	for i, a := range want {
		for j, b := range want {
			if got := CompareNames(a, b); got < 0 != (i < j) || got > 0 != (i > j) {
				t.Errorf("%s and %s: %d", a, b, got)
			}
		}
	}
}
