package reach

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"
)

func missingPort(f *facts) *conclusion {
	if f.service == nil || f.servicePort != nil || f.isHeadless() {
		return nil
	}
	return proven(stepEndpoints, causeNoSuchPort,
		fmt.Sprintf("Service %s has no port %d; it has %s.", nameOf(f.service), f.port, portsText(f.service)),
		"Connect to a port of the Service, not to its targetPort, or add the port.")
}

// noEndpoints says why no endpoint of a Service gets the source's connections.
func noEndpoints(f *facts) *conclusion {
	if f.service == nil || f.known == nil || f.usable > 0 {
		return nil
	}
	name, node := nameOf(f.service), f.source.Spec.NodeName
	switch selector := labels.Set(f.service.Spec.Selector); {
	case f.ready > 0 && f.withoutPort == f.ready:
		return f.missingNamedPort()
	case f.ready > 0:
		return proven(stepEndpoints, causeNoLocalEndpoint,
			fmt.Sprintf("Service %s has internalTrafficPolicy Local and no ready endpoint on %s.", name, node),
			"Run one of its pods on "+node+", or set the policy to Cluster.")
	case f.all > 0:
		return f.unready()
	case f.member != "":
		return proven(stepEndpoints, causeNoSuchName,
			fmt.Sprintf("No endpoint of Service %s has the host name %s.", name, f.member),
			"Check the pod's name, and that its subdomain or its StatefulSet's serviceName is "+f.service.Name+".")
	case len(selector) == 0:
		return proven(stepEndpoints, causeNoEndpoints, "Service "+name+" has no selector and no endpoints.",
			"Give it a selector, or an EndpointSlice.")
	case f.selected == nil:
		return failing(stepEndpoints, causeNoEndpoints, "Service "+name+" has no endpoints.",
			fmt.Sprintf("See kubectl -n %s get pods -l %s.", f.service.Namespace, selector),
			"a selector that matches nothing", "pods that do not run")
	case len(f.selected.Items) == 0:
		return proven(stepEndpoints, causeNoPods,
			strings.TrimSpace(fmt.Sprintf("The selector %s of Service %s matches no pod. %s", selector, name,
				f.nearMiss)),
			"Correct the selector or the pods' labels, or scale the workload up.")
	case slices.ContainsFunc(f.selected.Items, func(p corev1.Pod) bool { return isReady(&p) }):
		return f.unlisted()
	}
	return f.unready()
}

func (f *facts) missingNamedPort() *conclusion {
	port := f.servicePort.TargetPort.String()
	if len(f.service.Spec.Selector) == 0 {
		return proven(stepEndpoints, causeTargetPort,
			fmt.Sprintf("The EndpointSlices of Service %s have no port named %q.", nameOf(f.service),
				f.servicePort.Name),
			"Give their port the name of the Service's.")
	}
	return proven(stepEndpoints, causeTargetPort,
		fmt.Sprintf("Service %s has the targetPort %s, and its pods have no port of that name.", nameOf(f.service),
			port),
		"Set the targetPort to the name or number of a container's port.")
}

// unlisted is for ready pods that the Service selects and that are in no EndpointSlice.
func (f *facts) unlisted() *conclusion {
	if f.servicePort != nil && f.servicePort.TargetPort.StrVal != "" {
		name := f.servicePort.TargetPort.StrVal
		hasPort := func(p corev1.Pod) bool {
			return slices.ContainsFunc(portsOf(&p), func(port corev1.ContainerPort) bool { return port.Name == name })
		}
		if !slices.ContainsFunc(f.selected.Items, hasPort) {
			return f.missingNamedPort()
		}
	}
	return failing(stepEndpoints, causeNoEndpoints,
		"Service "+nameOf(f.service)+" selects ready pods, but has no endpoints.",
		"Try again, then read the log of kube-controller-manager.",
		"pods that have just become ready", "another address family", "a stalled controller")
}

func (f *facts) unready() *conclusion {
	c := proven(stepEndpoints, causeUnready, "No endpoint of Service "+nameOf(f.service)+" is ready.",
		"Find out why its pods are not ready.")
	if f.selected == nil {
		return c
	}
	if at := slices.IndexFunc(f.selected.Items, func(p corev1.Pod) bool { return !isReady(&p) }); at >= 0 {
		pod := &f.selected.Items[at]
		c.message += fmt.Sprintf(" Pod %s %s.", pod.Name, whyUnready(pod))
		c.remedy = fmt.Sprintf("See kubectl -n %s describe pod %s.", pod.Namespace, pod.Name)
	}
	return c
}

func whyUnready(p *corev1.Pod) string {
	for _, s := range slices.Concat(p.Status.InitContainerStatuses, p.Status.ContainerStatuses) {
		if s.State.Waiting != nil {
			return fmt.Sprintf("waits for container %s (%s)", s.Name, s.State.Waiting.Reason)
		}
	}
	for _, s := range p.Status.ContainerStatuses {
		if s.State.Running != nil && !s.Ready {
			return "runs, but container " + s.Name + " has not passed its probes"
		}
	}
	return "is " + cmp.Or(string(p.Status.Phase), "unknown") + " and not ready"
}

// wrongTargetPort holds if the port that a Service leads to is closed at every endpoint, and one that the first pod
// declares is open. A connection that opens at the Service shows that an untried endpoint has the port.
func wrongTargetPort(f *facts) *conclusion {
	open := slices.DeleteFunc(slices.Clone(f.declared), func(a netip.AddrPort) bool { return !f.opens(a) })
	allRefuse := len(f.failing()) == len(f.endpoints) && len(f.lost()) == 0
	if len(open) == 0 || !allRefuse || slices.ContainsFunc(f.used(), f.opens) {
		return nil
	}
	e := f.endpoints[0]
	has := fmt.Sprintf("%s refuses that port, and accepts on its declared port %d.", nameOf(e.pod), open[0].Port())
	if f.isHeadless() {
		return proven(stepConnect, causeTargetPort,
			fmt.Sprintf("Service %s is headless and does not translate port %d. %s", nameOf(f.service), f.port, has),
			fmt.Sprintf("Connect to port %d, if that is the application's.", open[0].Port()))
	}
	return proven(stepConnect, causeTargetPort,
		fmt.Sprintf("Service %s leads to targetPort %d. %s", nameOf(f.service), e.addr.Port(), has),
		fmt.Sprintf("Set the targetPort to %d, if that is the application's.", open[0].Port()))
}

// staleServiceRules holds if a Service's address fails while its endpoints accept.
func staleServiceRules(f *facts) *conclusion {
	at := slices.IndexFunc(f.addrs, f.fails)
	if at < 0 || len(f.endpoints) == 0 || len(f.failing()) > 0 || f.known == nil {
		return nil
	}
	node, tried := f.source.Spec.NodeName, f.tried.To(f.addrs[at])
	observed := fmt.Sprintf("Connections to Service %s %s, while its endpoints accept them.", nameOf(f.service),
		manner(tried))
	remedy := "Read the log of kube-proxy, or of what replaces it, on " + node + ", and restart it."
	isSelf := func(e endpoint) bool { return e.pod != nil && e.pod.UID == f.source.UID }
	switch {
	case slices.ContainsFunc(f.endpoints, isSelf):
		return failing(stepConnect, causeUnreachable, observed+" The pod is one of them.",
			"Try from another pod of "+node+".", "a network plugin without hairpin traffic",
			"stale Service rules on "+node)
	case tried.Opened > 0 && f.usable > maxEndpoints:
		return failing(stepConnect, causeUnreachable, observed, remedy,
			"an endpoint that was not tried", "stale Service rules on "+node)
	}
	return proven(stepConnect, causeServiceRules,
		fmt.Sprintf("The Service rules on %s are stale, missing or filtered. %s", node, observed), remedy)
}
