package web

import "testing"

func TestPage_OpensTheFindingOfAnAlert(t *testing.T) {
	s := serve(t, "-nodes", "5")
	s.do("fault overlay node3")
	first := open(t, s.url, desk)
	first.says(".finding", "node3")
	id := eval[string](first, "document.querySelector('.finding .say').dataset.finding")

	p := open(t, s.url+"#finding="+id, desk)
	p.says(".finding.chosen .more", "node3")
	s.do("heal")
	p.says("#findings", "The chosen finding is not open.")
	p.says("#findings .step", "on node3")
}
