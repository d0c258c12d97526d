package web

import (
	"fmt"
	"net/http"
	"testing"

	"github.com/chromedp/chromedp"
)

const theMatrix = "document.getElementById('matrix').matrix"

// marksOnly waits until the matrix labels some suspects, and marks the places for which an expression holds of the
// items from and to.
func (p *tab) marksOnly(suspects, isMarked string) {
	p.t.Helper()
	p.await(fmt.Sprintf(`(m =>
		m.named?.columns.filter(i => m.items[i].suspect).map(i => m.items[i].name).join() === %q &&
		m.items.every((from, i) => m.items.every((to, j) => m.inspect(i, j).state === (%s ? 'affected' : 'ok'))))(%s)`,
		suspects, isMarked, theMatrix))
}

func TestMatrix_ShowsTheNodeOfLightLoss(t *testing.T) {
	s := serve(t, "-nodes", "12", "-counts")
	p := open(t, s.url, desk)
	p.says("#headline", "are ok")
	s.do("fault dropto node3")
	p.marksOnly("node3", "to.suspect && !from.suspect")
	p.await("verdict.dataset.state === 'degraded'")
	p.says("#legend", "ok alone, but in a finding")
	p.hover("node1", "node3", "pod → pod: ok alone, but in a finding")
	p.shot("loss-node")
	d := describe(t, s.url)
	for _, path := range []string{"matrix?detail=full", "overview", "explain?source=node1&destination=node3"} {
		d.ask(http.MethodGet, "/api/v1/"+path, nil, http.StatusOK)
	}

	p.run(chromedp.Navigate(s.url + "#zones=1&closed=all&bad=1&from=node1&to=node3"))
	p.await(theMatrix + ".items.length === 3")
	p.marksOnly("node3", "to.suspect && !from.suspect")
	p.says("#card .path h3", "ok alone, but in a finding")
	p.shot("loss-node-grouped")
}

func TestMatrix_ShowsTheRackOfLightLoss(t *testing.T) {
	s := serve(t, "-nodes", "12", "-zones", "4", "-counts")
	p := open(t, s.url+"#zones=1", look{wide: 1400, high: 900, dark: true})
	p.says("#headline", "are ok")
	s.do("fault dropzone zone-b")
	p.marksOnly("node2,node6,node10", "to.suspect !== from.suspect")
	p.shot("loss-rack")
	p.run(click(".finding .say"))
	p.await("document.querySelector('.finding.chosen')")
	if got, want := len(p.litPaths()), 2*3*9*4; got != want {
		t.Errorf("%d paths are lit, want the %d between the rack and the others", got, want)
	}
}

// hugeLoss is the overview of 5,000 nodes whose paths are all ok, with a finding about loss to a range of them.
func hugeLoss(first, last int) map[string]any {
	var lossy, others []string
	rows := map[int][]int{}
	for i := range hugeNodes {
		rows[i] = []int{i, 1, noneToItself}
		if name := fmt.Sprint("node", i+1); first <= i+1 && i+1 <= last {
			lossy = append(lossy, name)
		} else {
			others = append(others, name)
		}
	}
	overview, finding := hugeOverview(0), nodeDown("rack")
	finding["kind"], finding["severity"], finding["summary"] = "partial_loss", "warning", "About 3 % loss"
	finding["location"] = map[string]any{"scope": "groups", "nodes": lossy, "groups": [][]string{others, lossy}}
	overview["rows"], overview["findings"] = rows, []any{finding}
	overview["marks"] = []mark{{"dead-rack", true, others, lossy, allKinds, true}}
	return overview
}

func TestMatrix_ShowsLightLossAmongFiveThousand(t *testing.T) {
	s := serve(t, "-nodes", "3")
	for suspect, nodes := range map[string][2]int{"node421": {421, 421}, "node401 – node500": {421, 460}} {
		p := open(t, withOverview(t, between(t, s.url, nil, "/api/v1/events"), hugeLoss(nodes[0], nodes[1])), desk)
		p.expected = true
		p.marksOnly(suspect, "to.suspect && !from.suspect")
		p.shot(fmt.Sprint("loss-5000-grouped-", nodes[1]))
		p.run(click("#expand"))
		p.await(theMatrix + ".items.length === 5000")
		// Several pairs share a pixel here.
		p.await(`(m => { const g = new OffscreenCanvas(m.canvas.width, m.canvas.height).getContext('2d',
				{willReadFrequently: true}), affected = 6;
			g.drawImage(m.canvas, 0, 0);
			const at = (i, j) => new Uint32Array(g.getImageData(m.xOf(j), m.yOf(i), 1, 1).data.buffer)[0];
			return m.level > 0 && at(100, 421) === m.palette.pixels[affected] && at(100, 410) === m.palette.pixels[0];
			})(` + theMatrix + ")")
		p.shot(fmt.Sprint("loss-5000-", nodes[1]))
		got := eval[measured](p, figures)
		t.Logf("%s: a panned frame %.2f ms in the median; heap %.1f MiB", suspect, got.Median, got.Heap)
	}
}

func TestHeadline_ShowsTheServersVerdict(t *testing.T) {
	s := serve(t, "-nodes", "3")
	p := open(t, edited(t, s.url, `"verdict":"ok","verdict_summary":"30 paths between 3 nodes","verdict_notes":[]`,
		`"verdict":"unknown","verdict_reason":"diagnosis","verdict_summary":"no round","verdict_notes":["<b>Typo"]`,
	), desk)
	p.says("#headline", "The state is unknown: no round.")
	p.says("#findings", "<b>Typo")
	p.await("verdict.dataset.state === 'unknown'")
}
