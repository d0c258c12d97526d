package diagnose

// ownPolicyScenes are clusters whose NetworkPolicies admit the agents, while the CNI has policies of its own kind, as
// Calico's GlobalNetworkPolicy.
func ownPolicyScenes() []planeScenes {
	admitted := func(w *world) { w.policies = policiesOf(admitAll) }
	untrue := []string{"get networkpolicy", "a NetworkPolicy", "default-deny"}
	return []planeScenes{
		{plane{name: "Calico with VXLAN, its own policies", reads: calicoVXLAN, setup: admitted}, []planeFault{
			{name: "one drops all packets to the agents' pods", path: onOther(dies(true, false), pp, hp),
				change: takeIn,
				untrue: untrue},
			{name: "one drops all packets to a node's pods", path: overlayIn, change: atSick(takeIn), untrue: untrue},
			{name: "one drops new connections to the agents' pods",
				path: onOther(effect{fails: onlyTCP, forth: true}, pp, hp), untrue: untrue},
		}},
	}
}
