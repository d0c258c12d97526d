package shortname

import "testing"

func TestRepeats_GivesALongNameOnce(t *testing.T) {
	const (
		eks, gke = "ip-10-0-102-138.eu-central-1.compute.internal", "gke-prod-default-pool-1a2b3c4d-x9kz"
		aks      = "aks-nodepool1-12345678-vmss000003"
		a, b     = "worker.site-a.internal.example", "worker.site-b.internal.example"
		sysctl   = "net.ipv4.conf.default.forwarding"
	)
	for _, c := range []struct{ title, detail, want string }{
		{eks + " is down", "At " + eks + ".", "At ip-10-0-102-138."},
		{gke, gke + ", " + aks + ", " + aks, "…1a2b3c4d-x9kz, " + aks + ", …12345678-vmss000003"},
		{eks, "Run `ping " + eks + "`.", "Run `ping " + eks + "`."},
		{a + " and " + b, a, a},
		{sysctl + " on node3", sysctl + " on node3", sysctl + " on node3"},
	} {
		if got := Repeats(c.title, c.detail, func(name string) bool { return name != sysctl }); got != c.want {
			t.Errorf("got %q, want %q", got, c.want)
		}
	}
}
