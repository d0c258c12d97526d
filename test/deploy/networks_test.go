package deploy

import "testing"

func storageRelease(t *testing.T) objects {
	t.Helper()
	all, err := helmed(t, "storage", values{
		"network": values{"name": "storage", "cidr": "10.20.0.0/24"}, "monitoring": values{"enabled": true},
		"agent": values{"probePort": 8195, "gossipPort": 8196},
	})
	if err != nil {
		t.Fatal(err)
	}
	return all
}

func TestSecondNetwork_SharesNoObjectWithTheFirstRelease(t *testing.T) {
	t.Parallel()
	first, second := monitoringInstalls(t)["helm"], storageRelease(t)
	for key := range second {
		if first[key] != nil {
			t.Errorf("both have %s", key)
		}
	}
	if second["DaemonSet storage/netchecker-agent-hostnet"] == nil ||
		second["DaemonSet storage/netchecker-agent"] != nil {
		t.Error("want host agents only")
	}
}
