apiVersion: v1
kind: ConfigMap
metadata: {name: cilium-compiler, namespace: kube-system}
data:
  # All nodes compile the same programs at once, and again when the tunnel is there. Where processors are busy, that takes
  # longer than the 90 s after which a pod's endpoint is given up. So each program is compiled once and kept for all nodes
  # and clusters. The agent kills what it no longer waits for: the compiler behind flock goes on.
  clang: |
    #!/bin/sh
    clang=/usr/lib/llvm-19/bin/clang
    case " $* " in *" -c "*) ;; *) exec $clang "$@" ;; esac
    key=$({ $clang --version; printf '%s\n' "$@" | grep -v ^-I; $clang "$@" -E -P; } | sha256sum) || exit
    export clang object="/objects/${key%% *}"
    flock "$object.lock" sh -c '[ -e "$object" ] || { $clang "$@" >"$object.part" && mv "$object.part" "$object"; }' sh "$@" &&
      exec cat "$object"
---
apiVersion: apps/v1
kind: DaemonSet
metadata: {name: cilium, namespace: kube-system, labels: {k8s-app: cilium}}
spec:
  selector: {matchLabels: {k8s-app: cilium}}
  template:
    metadata: {labels: {k8s-app: cilium}}
    spec:
      serviceAccountName: cilium
      hostNetwork: true
      priorityClassName: system-node-critical
      terminationGracePeriodSeconds: 1
      nodeSelector: {network: "true"}
      tolerations: [{operator: Exists}]
      containers:
      - name: cilium-agent
        image: localhost/cilium:1
        imagePullPolicy: Never
        # The agent compiles the programs for the kernel, and writes among their sources.
        command: [sh, -ec, "for name in agent dbg health-responder; do ln -sf /cilium /cilium-$name; done;
          mkdir -p /var/lib/cilium; cp -r --no-preserve=mode /bpf /var/lib/cilium;
          exec cilium-agent --config-dir=/tmp/cilium/config-map"]
        env:
        - {name: PATH, value: "/compiler:/:/usr/lib/llvm-19/bin:/usr/sbin:/usr/bin"}
        - {name: K8S_NODE_NAME, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}}
        - {name: CILIUM_K8S_NAMESPACE, valueFrom: {fieldRef: {fieldPath: metadata.namespace}}}
        # A node that boots has no service addresses before kube-proxy runs.
        - {name: KUBERNETES_SERVICE_HOST, value: 10.200.0.1}
        - {name: KUBERNETES_SERVICE_PORT, value: "6443"}
        securityContext: {privileged: true}
        volumeMounts:
        - {name: config, mountPath: /tmp/cilium/config-map}
        - {name: run, mountPath: /var/run/cilium}
        - {name: netns, mountPath: /var/run/cilium/netns, mountPropagation: HostToContainer}
        - {name: cgroup, mountPath: /run/cilium/cgroupv2}
        - {name: programs, mountPath: /bpf, readOnly: true}
        - {name: compiler, mountPath: /compiler}
        - {name: objects, mountPath: /objects}
        - {name: maps, mountPath: /sys/fs/bpf, mountPropagation: HostToContainer}
        # Where the settings of the whole machine are read-only.
        - {name: sysctls, mountPath: /host/proc/sys}
        - {name: lock, mountPath: /run/xtables.lock}
        - {name: usr, mountPath: /usr, readOnly: true}
        - {name: alternatives, mountPath: /etc/alternatives, readOnly: true}
        readinessProbe:
          httpGet: {host: 127.0.0.1, path: /healthz, port: 9879, httpHeaders: [{name: brief, value: "true"}]}
          periodSeconds: 2
      volumes:
      - {name: config, configMap: {name: cilium-config}}
      - {name: run, hostPath: {path: /run/cilium, type: DirectoryOrCreate}}
      - {name: netns, hostPath: {path: /run/netns}}
      - {name: cgroup, hostPath: {path: /run/cilium/cgroupv2, type: Directory}}
      - {name: programs, hostPath: {path: /run/cilium/bpf}}
      - {name: compiler, configMap: {name: cilium-compiler, defaultMode: 0755}}
      - {name: objects, hostPath: {path: /run/cilium/objects}}
      - {name: maps, hostPath: {path: /sys/fs/bpf}}
      - {name: sysctls, hostPath: {path: /proc/sys}}
      - {name: lock, hostPath: {path: /run/xtables.lock, type: FileOrCreate}}
      # clang, iptables, ipset and ip, which the project's image has.
      - {name: usr, hostPath: {path: /usr}}
      - {name: alternatives, hostPath: {path: /etc/alternatives}}
