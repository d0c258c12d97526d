package proof

import "testing"

// A fault of all nodes is tested on several paths, and each result is looked at for each tested node.
func TestTunnelOn_IsNilForANodeThatIsNoEnd(t *testing.T) {
	if l := new(Input).tunnelOn(testPath{direction: direction{0, 1}, kind: pp}, 4); l != nil {
		t.Errorf("got %+v", l)
	}
}
