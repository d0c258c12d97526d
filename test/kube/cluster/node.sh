#!/usr/bin/env bash
# node.sh DIR I PROXY NETWORK DEBIAN PAUSE - first process of node I, in its own net, mount, pid, uts
# and ipc namespaces. It makes of them what a machine would be, writes the configuration of the
# daemons that are started afterwards, kube-proxy's with the mode PROXY, and becomes PAUSE. eth0
# comes from outside, what connects the pods of all nodes from NETWORK.
set -euo pipefail
dir=$1 i=$2 proxy=$3 network=$4 debian=$5 pause=$6
node=$dir/node$i
cgroup=/$(basename "$dir")/node$i
address() { echo "10.200.0.$((10 + $1))"; }

hostname "node$i"
mount --make-rprivate /
mkdir -p "$node"/{kubelet,containerd,log,etc}
mount -t tmpfs -o mode=755 tmpfs /run
mkdir -p /run/containerd /run/netns /run/cni/{bin,net.d} /run/lock
mkdir -p /var/lib/kubelet
mount --bind "$node/kubelet" /var/lib/kubelet
mount --bind "$node/log" /var/log

# The sysctls of the whole machine are read-only in the node; those of the network belong to its
# namespace and stay writable.
mkdir /run/sysnet
mount --bind /proc/sys/net /run/sysnet
mount --bind /proc/sys /proc/sys
mount -o remount,bind,ro /proc/sys
mount --move /run/sysnet /proc/sys/net
# What the kubelet insists on is shown to it as already so: it would set kernel.panic and the like.
mkdir /run/sysctl
for setting in vm/overcommit_memory=1 vm/panic_on_oom=0 kernel/panic=10 kernel/panic_on_oops=1 \
    kernel/keys/root_maxkeys=1000000 kernel/keys/root_maxbytes=25000000; do
    file=/run/sysctl/${setting//\//-}
    echo "${setting#*=}" >"$file"
    mount --bind "$file" "/proc/sys/${setting%=*}"
done
# Kubernetes recognizes a reboot by a new boot ID.
cat /proc/sys/kernel/random/uuid >/run/sysctl/boot_id
mount --bind /run/sysctl/boot_id /proc/sys/kernel/random/boot_id
mount --make-rshared /

for _ in $(seq 600); do
    ip link show eth0 >/dev/null 2>&1 && break # not in /sys, which shows the devices of the machine
    sleep 0.1
done
ip link set lo up
ip addr add "$(address "$i")/24" dev eth0
ip link set eth0 up
ip route add default via 10.200.0.1
echo 1 >/proc/sys/net/ipv4/ip_forward
# Or a service would not answer a pod on the node of its endpoint: replies cross the bridge without NAT.
echo 1 >/proc/sys/net/bridge/bridge-nf-call-iptables

ln -s "$debian"/usr/lib/cni/* /run/cni/bin
case $network in
flannel)
    nft -f - <<X
table ip podmasq {
    chain post {
        type nat hook postrouting priority srcnat
        ip saddr 10.244.$i.0/24 ip daddr != 10.244.0.0/16 masquerade
    }
}
X
    cat >/run/cni/net.d/10-pods.conflist <<X
{"cniVersion": "0.4.0", "name": "pods", "plugins": [
  {"type": "bridge", "bridge": "cni0", "isGateway": true, "hairpinMode": true, "mtu": 1450,
   "ipam": {"type": "host-local", "dataDir": "/run/cni/ipam", "ranges": [[{"subnet": "10.244.$i.0/24"}]], "routes": [{"dst": "0.0.0.0/0"}]}},
  {"type": "portmap", "capabilities": {"portMappings": true}}]}
X
    ;;
kube-router) # adds the node's range of addresses and the MTU itself
    cat >/run/cni/net.d/10-kuberouter.conflist <<X
{"cniVersion": "0.3.0", "name": "mynet", "plugins": [
  {"name": "kubernetes", "type": "bridge", "bridge": "kube-bridge", "isDefaultGateway": true, "hairpinMode": true,
   "ipam": {"type": "host-local", "dataDir": "/run/cni/ipam"}}]}
X
    ;;
calico-node)
    for plugin in calico calico-ipam; do
        ln -s "$(dirname "$pause")/calico" "/run/cni/bin/$plugin"
    done
    cat >/run/cni/net.d/10-calico.conflist <<X
{"cniVersion": "0.3.1", "name": "k8s-pod-network", "plugins": [
  {"type": "calico", "datastore_type": "kubernetes", "nodename": "node$i", "nodename_file_optional": true, "mtu": 1450,
   "log_file_path": "/var/log/calico-cni.log", "ipam": {"type": "calico-ipam"}, "policy": {"type": "k8s"},
   "kubernetes": {"kubeconfig": "$dir/pki/admin.kubeconfig"}},
  {"type": "portmap", "snat": true, "capabilities": {"portMappings": true}}]}
X
    ;;
cilium)
    bin=$(dirname "$pause")
    mount -t bpf bpf /sys/fs/bpf # maps and programs of this node alone
    mkdir -p /run/cilium/{bpf,objects} "$bin/cilium-objects"
    mount --bind "$bin/cilium-bpf" /run/cilium/bpf
    mount --bind "$bin/cilium-objects" /run/cilium/objects # what the nodes have compiled
    # The socket load balancer attaches to the root of this mount. Cilium's own mount would be that of the machine, and
    # every process there would get the Services of all nodes.
    unified=$(findmnt --first-only --noheadings --types cgroup2 --output TARGET) || {
        echo "Cilium needs a mount of cgroup v2" >&2
        exit 1
    }
    mkdir -p "$unified$cgroup" /run/cilium/cgroupv2
    mount --bind "$unified$cgroup" /run/cilium/cgroupv2
    ln -s "$bin/cilium-cni" /run/cni/bin
    cat >/run/cni/net.d/05-cilium.conflist <<X
{"cniVersion": "0.3.1", "name": "cilium", "plugins": [{"type": "cilium-cni"}]}
X
    ;;
esac

cat >"$node/etc/containerd.toml" <<X
version = 2
root = "$node/containerd"
state = "/run/containerd"
disabled_plugins = [
  "io.containerd.snapshotter.v1.btrfs", "io.containerd.snapshotter.v1.aufs", "io.containerd.snapshotter.v1.devmapper",
  "io.containerd.snapshotter.v1.zfs", "io.containerd.internal.v1.opt",
  "io.containerd.tracing.processor.v1.otlp", "io.containerd.internal.v1.tracing",
]
[grpc]
  address = "/run/containerd/containerd.sock"
[plugins."io.containerd.grpc.v1.cri"]
  sandbox_image = "localhost/pause:1"
  disable_apparmor = true
  # Without CAP_SYS_RESOURCE runc cannot lower oom_score_adj, and no pod would start.
  restrict_oom_score_adj = true
  [plugins."io.containerd.grpc.v1.cri".containerd]
    snapshotter = "overlayfs"
    [plugins."io.containerd.grpc.v1.cri".containerd.runtimes.runc]
      runtime_type = "io.containerd.runc.v2"
      [plugins."io.containerd.grpc.v1.cri".containerd.runtimes.runc.options]
        SystemdCgroup = false
  [plugins."io.containerd.grpc.v1.cri".cni]
    bin_dir = "/run/cni/bin"
    conf_dir = "/run/cni/net.d"
  [plugins."io.containerd.grpc.v1.cri".registry]
    config_path = "$node/etc/registries"
X
# The registry that a test may start has no TLS.
registry=10.200.0.1:5000
mkdir -p "$node/etc/registries/$registry"
cat >"$node/etc/registries/$registry/hosts.toml" <<X
server = "http://$registry"
[host."http://$registry"]
  capabilities = ["pull", "resolve"]
X

# The kubelet wants its cgroup with every controller. Pods get the highest CPU weight: an agent's request gives it a
# small part of its node's share, and beside the control plane it would answer probes too late.
parent=$(dirname "$cgroup")
if [[ -e /sys/fs/cgroup/cgroup.controllers ]]; then # v2
    mkdir -p "/sys/fs/cgroup$cgroup"
    controllers=$(grep -owE 'cpu|cpuset|memory|hugetlb|pids' /sys/fs/cgroup/cgroup.controllers | sed 's/^/+/' | xargs)
    for group in /sys/fs/cgroup "/sys/fs/cgroup$parent"; do
        if ! echo "$controllers" >"$group/cgroup.subtree_control"; then
            echo "cannot enable $controllers in $group: in a container, first move its processes to a child cgroup" >&2
            exit 1
        fi
    done
    echo 10000 >"/sys/fs/cgroup$parent/cpu.weight"
else
    for hierarchy in /sys/fs/cgroup/*/; do
        [[ $hierarchy == */unified/ ]] || mkdir -p "$hierarchy$cgroup"
    done
    for file in cpuset.cpus cpuset.mems; do # a new cpuset is empty
        cat "/sys/fs/cgroup/cpuset/$file" >"/sys/fs/cgroup/cpuset$parent/$file"
        cat "/sys/fs/cgroup/cpuset/$file" >"/sys/fs/cgroup/cpuset$cgroup/$file"
    done
    echo 262144 >"/sys/fs/cgroup/cpu$parent/cpu.shares"
fi

echo "nameserver 10.96.0.10" >"$node/etc/resolv.conf"
cat >"$node/etc/kubelet.yaml" <<X
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
address: $(address "$i")
authentication: {anonymous: {enabled: false}, webhook: {enabled: true}, x509: {clientCAFile: $dir/pki/ca.crt}}
authorization: {mode: Webhook}
tlsCertFile: $dir/pki/node$i.crt
tlsPrivateKeyFile: $dir/pki/node$i.key
clusterDNS: [10.96.0.10]
clusterDomain: cluster.local
cgroupDriver: cgroupfs
cgroupRoot: $cgroup
failCgroupV1: false
failSwapOn: false
containerRuntimeEndpoint: unix:///run/containerd/containerd.sock
resolvConf: $node/etc/resolv.conf
imageGCHighThresholdPercent: 100
imageGCLowThresholdPercent: 99
evictionHard: {memory.available: "100Mi", nodefs.available: "1%", imagefs.available: "1%", nodefs.inodesFree: "1%"}
syncFrequency: 5s
volumeStatsAggPeriod: 0s
X
cat >"$node/etc/proxy.yaml" <<X
apiVersion: kubeproxy.config.k8s.io/v1alpha1
kind: KubeProxyConfiguration
mode: $proxy
clientConnection: {kubeconfig: $dir/pki/proxy.kubeconfig}
clusterCIDR: 10.244.0.0/16
hostnameOverride: node$i
conntrack: {maxPerCore: 0, min: 0, tcpEstablishedTimeout: 0s, tcpCloseWaitTimeout: 0s}
healthzBindAddress: 127.0.0.1:10256
metricsBindAddress: 127.0.0.1:10249
X
touch /run/prepared
exec "$pause"
