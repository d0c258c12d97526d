package web

import (
	"net/http"
	"testing"
)

func TestPage_MarksWhatIsAccepted(t *testing.T) {
	s := serve(t, "-nodes", "5", "-services", "-separated", "node5")
	p := open(t, s.url, desk)
	p.says("#findings", "Entry 1 of the accepted findings (<b>DMZ</b> & firewall) matches no finding.")

	s.do("fault dead node5")
	p.says("#headline", "56 of 90 paths between 5 nodes are ok, 34 accepted.")
	p.says("#findings .finding.accepted", "accepted: <b>DMZ</b> & firewall")
	p.await("document.querySelector('#verdict').dataset.state === 'ok'")
	d := describe(t, s.url)
	for _, path := range []string{
		"matrix", "matrix?detail=full", "overview", "findings", "services", "explain?node=node5",
	} {
		d.ask(http.MethodGet, "/api/v1/"+path, nil, http.StatusOK)
	}

	s.do("fault overlay node2")
	p.says("#verdict", "12 of 90 paths between 5 nodes are failing, 34 accepted.")
	p.says("#findings .finding.critical", "node2")
	p.shot("accepted")
}
