package evidence

import (
	"bytes"
	"reflect"
	"slices"
	"testing"
)

func TestRecording_AppendsCNIDrops(t *testing.T) {
	denied := DropSeries{DropReason{"Policy denied", "ingress"}, Series{3: 20}}
	hostile := DropSeries{DropReason{"<!channel>", "ingress"}, Series{3: 20}}
	old := (&Recording{ID: 7}).Append(nil)
	if got, err := ParseRecording(old); err != nil || got.CNIDrops != nil {
		t.Errorf("without drops: got %+v, %v", got, err)
	}
	b := (&Recording{ID: 7, CNIDrops: &CNIDrops{5, []DropSeries{hostile, denied}}}).Append(nil)
	if !bytes.HasPrefix(b, old) {
		t.Error("the drops change the start of the recording")
	}
	got, err := ParseRecording(b)
	if err != nil || !reflect.DeepEqual(got.CNIDrops, &CNIDrops{5, []DropSeries{denied}}) {
		t.Errorf("got %+v, %v", got, err)
	}
	for length := len(old) + 1; length < len(b); length++ {
		if _, err := ParseRecording(b[:length]); err == nil {
			t.Errorf("accepted %d of %d bytes", length, len(b))
		}
	}
	many := &CNIDrops{Counters: slices.Repeat([]DropSeries{denied}, MaxDropSeries+1)}
	if _, err := ParseRecording((&Recording{CNIDrops: many}).Append(nil)); err == nil {
		t.Error("accepted too many counters")
	}
}

func TestPacked_DropsAHostileCNIDetail(t *testing.T) {
	got := Pack(&Snapshot{CNIAgents: []CNIAgent{{Felix, CNIUnhealthy, "run `reboot`", false}}}).CNIAgents()
	if !slices.Equal(got, []CNIAgent{{Felix, CNIUnhealthy, "", false}}) {
		t.Errorf("got %+v", got)
	}
}
