package web

import (
	"encoding/json"
	"fmt"
	"slices"
	"testing"
	"unicode/utf8"
)

// cloudNames returns the names of nodes in several pools of each cloud.
func cloudNames(nodes int) map[string][]string {
	all := map[string][]string{}
	for i := range nodes {
		pool, n := i%3, i/3
		for cloud, name := range map[string]string{
			"EKS": fmt.Sprintf("ip-10-0-%d-%d.eu-central-1.compute.internal", 100+i/250, i%250),
			"GKE": fmt.Sprintf("gke-production-europe-%s-%04x",
				[]string{"default-pool-1a2b3c4d", "default-pool-9f8e7d6c", "highmem-77aa88bb"}[pool], n*7919%65536),
			"AKS":       fmt.Sprintf("aks-nodepool%d-3141592%[1]d-vmss%06x", pool, n),
			"domains":   fmt.Sprintf("worker%d.rack%d.datacenter.example.org", n, pool),
			"addresses": fmt.Sprintf("192.168.%d.%d", i/250, i%250),
		} {
			all[cloud] = append(all[cloud], name)
		}
	}
	all["mixed"] = slices.Concat(all["EKS"], all["GKE"], all["AKS"])
	return all
}

func TestShortForms_StayDistinct(t *testing.T) {
	p := open(t, serve(t).url, desk)
	for _, nodes := range []int{2, 9, 5000} {
		for cloud, names := range cloudNames(nodes) {
			list, _ := json.Marshal(names)
			forms := eval[map[string][]string](p,
				fmt.Sprintf("import('./names.js').then(m => Object.fromEntries(m.shortForms(%s)))", list))
			t.Logf("%s of %d: %q", cloud, nodes, forms[names[1]])
			owner := map[string]string{}
			for _, name := range names {
				labels := forms[name]
				if len(labels) == 0 || utf8.RuneCountInString(labels[len(labels)-1]) > 13 {
					t.Fatalf("%s has no label that fits a phone: %q", name, labels)
				}
				for _, label := range labels {
					if other := owner[label]; other != "" && other != name {
						t.Fatalf("%s and %s are both %s", name, other, label)
					}
					owner[label] = name
				}
			}
		}
	}
}
