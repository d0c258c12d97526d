package service

import (
	"strings"
	"testing"

	"netchecker/internal/role"
)

func TestParse_TargetsGetTheirServiceAndRole(t *testing.T) {
	const cluster = "dns-vip=dns-udp://10.96.0.10/a,dns-endpoint-1=dns-udp://10.244.2.53/a," +
		"server-vip=http://10.96.0.81:8081/api/v1/ping,server-endpoint=tcp://10.244.1.10:8081,"
	// want has the service of each target, with * for a ClusterIP.
	for _, c := range []struct{ besides, targets, want string }{
		{"", cluster + "apiserver-tls-vip-2=tls://10.96.0.1:443,apiserver-tls-endpoint=tls://192.0.2.1:6443",
			"dns* dns server* server apiserver-tls* apiserver-tls"},
		{cluster, "billing-service=https://billing.example.org", "billing-service"},
		{cluster, "billing-service=https://203.0.113.7", "billing-service"},
		{"", "billing-service=https://203.0.113.7", "billing-service"},
		{cluster, "db-1=tcp://192.0.2.51:5432,db-2=tcp://192.0.2.52:5432", "db-1 db-2"},
		{cluster, "server-1=tcp://192.0.2.51:22,server-pod=tcp://192.0.2.52:22", "server-1 server-pod"},
		{cluster, "keepalived-vip=tcp://192.0.2.250:6443,my-pod=tcp://10.244.3.8:80", "keepalived-vip my-pod"},
		{cluster, "corp=dns://192.0.2.53/a,dns-google=dns-udp://8.8.8.8/a", "corp corp dns-google"},

		// Names that were meant so.
		{cluster, "shop-vip=tcp://10.100.5.5:80,shop-1=tcp://10.244.3.8:80", "shop* shop"},
		{cluster, "shop_svc=tcp://172.30.5.5:80,shop_pod_1=tcp://10.244.3.8:80", "shop* shop"},
		{cluster, "shop-service=http://shop.prod.svc.cluster.local,web=http://web.prod.svc:80", "shop* web*"},
		{cluster, "db-endpoint-1=tcp://192.0.2.51:5432,db-endpoint-2=tcp://192.0.2.52:5432", "db db"},
		{cluster, "coredns-pod=dns-udp://10.244.4.53/a,outside-dns=dns-udp://10.96.0.10/a", "dns outside-dns"},
		{"", "shop-vip=tcp://10.100.5.5:80", "shop*"},
		{"", "server-1=http://192.0.2.1:8081/api/v1/ping,a=dns://192.0.2.53/a", "server dns dns"},

		{cluster, "db-1:clusterip=tcp://172.30.0.5:80,db-1:endpoint=tcp://a:80,db-1:endpoint=tcp://b:80",
			"db-1* db-1 db-1"},
		{cluster, "lb-vip:external=tcp://10.96.0.5:80,kube:ClusterIP=dns://10.96.0.11/a", "lb-vip kube* kube*"},
	} {
		others, _ := Parse(c.besides)
		targets, err := Parse(c.besides + c.targets)
		if err != nil {
			t.Fatal(err)
		}
		var all []role.Target
		for _, p := range targets {
			all = append(all, role.Target{Name: p.Name, Kind: p.Kind, Address: p.Address})
		}
		var got []string
		for _, p := range role.Classify(all)[len(others):] {
			got = append(got, p.Service+map[bool]string{true: "*"}[p.Role == role.ClusterIP])
		}
		if strings.Join(got, " ") != c.want {
			t.Errorf("%s: got %q, want %q", c.targets, got, c.want)
		}
	}
}
