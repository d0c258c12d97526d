#!/usr/bin/env bash
# Runs README's first commands in a Debian that has never seen the project and has nothing but what
# README asks for. Of this machine it gets Go with its caches, the sources of apt, and a network
# namespace with a way out. All of it lies in memory and in namespaces of its own: however this ends,
# nothing remains but, after SIGKILL, empty cgroups. fresh-hosts.sh adds the how-to for plain hosts.
#
#   test/fresh.sh     as root
set -euo pipefail

self=$(realpath "$0")
repo=$(dirname "$(dirname "$self")")
demo_seconds=60 # four times what it takes; the steps after it use the time
passed=0
cgroup=${2:-netchecker-fresh-$$} # the outer process names and removes it
# shellcheck source=test/fresh-hosts.sh
. "$repo/test/fresh-hosts.sh"

# closing prints the last line: what passed, and whether one failed or was skipped.
closing() {
    echo "$passed passed, $1 failed, $2 skipped"
}

# prepare installs what this script needs on this machine, and enters the namespaces.
prepare() {
    if ((EUID != 0)) || ! command -v apt-get >/dev/null; then
        echo "test-fresh: skipped, it needs root and a Debian: it makes a Debian root in namespaces of its own"
        closing 0 1
        return
    fi
    "$repo/test/setup.sh" fresh
    # Killed in whatever way, this takes the first process of the namespaces along, and that all others.
    setpriv --pdeathsig KILL unshare --mount --pid --fork --kill-child --mount-proc "$self" in-namespaces "$cgroup" &
    local child=$!
    trap 'kill -KILL $child; exit 1' INT TERM HUP
    trap remove_cgroups EXIT
    wait "$child"
}

# step runs a command, and says how long it took. What fails in it ends the shell, and failed says so.
step() {
    local began=$SECONDS
    current=$1
    shift
    "$@" >"$log" 2>&1
    echo "ok   $current  $((SECONDS - began)) s"
    ((passed += 1))
}

# failed shows what the step said that the shell ended in.
failed() {
    echo "FAIL $current"
    tail -n 60 "$log" | sed 's/^/     /'
    closing 1 0
}

# inside runs a command of README in the fresh root, in the clone.
inside() {
    nsenter --target="$holder" --net --mount -- env -i HOME=/root LANG=C.UTF-8 \
        PATH="$(go env GOROOT)/bin:/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin" "${go[@]}" \
        bash -c "cd /netchecker && $1"
}

# debian makes the root: the smallest Debian there is, of this machine's release.
debian() {
    local suite site
    suite=$(sed -n 's/^VERSION_CODENAME=//p' /etc/os-release)
    site=$(apt-get indextargets --format "\$(SITE)" 'Created-By: Packages' "Codename: $suite" | head -n 1)
    debootstrap --variant=minbase "$suite" "$root" "$site"
    rm -rf "$root/etc/apt"
    cp -a /etc/apt "$root/etc/apt"
    # A module proxy may need a local CA. It takes effect once the README's packages bring ca-certificates.
    [[ ! -d /usr/local/share/ca-certificates ]] || cp -rL /usr/local/share/ca-certificates "$root/usr/local/share"
}

# furnish puts Go and a clone of the project into the root and gives it a network.
furnish() {
    # At the paths that they have here, which are a part of what the caches know things by.
    share "$(go env GOROOT)"
    share "$(go env GOMODCACHE)"
    share "$(go env GOCACHE)"
    [[ ! -d /lib/modules/$(uname -r) ]] || share /lib/modules
    git clone -q "file://$repo" "$root/netchecker"
    echo "nameserver 10.0.2.3" >"$root/etc/resolv.conf" # that is slirp4netns
    unshare --net --mount "$self" become-root "$root" &
    holder=$!
    until [[ -e $root/ready ]]; do
        kill -0 $!
        sleep 0.1
    done
    slirp4netns --configure --mtu=65520 --ready-fd=4 "$holder" tap0 4>"$root/ready" &
    until [[ -s $root/ready ]]; do
        kill -0 $!
        sleep 0.1
    done
}

# become_root makes the folder the root of this process, not only in name as chroot does: who enters
# its mount namespace, as the lab does again and again, would leave that.
become_root() {
    cd "$1"
    mount -t proc proc proc
    mount -t sysfs sysfs sys
    mount -t devpts -o ptmxmode=666 devpts dev/pts
    mount -t tmpfs shm dev/shm
    pivot_root . mnt
    cd /
    umount -l /mnt
    touch /ready
    exec sleep infinity
}

share() {
    mkdir -p "$root$1"
    mount --bind "$1" "$root$1"
}

# packages runs README's own line for a fresh machine.
packages() {
    local line
    line=$(sed -n 's/^\(apt-get install [a-z -]*[a-z]\) *\(#.*\)\?$/\1/p' "$root/netchecker/README.md")
    [[ -n $line ]] || { echo "README does not say what to install on a fresh machine"; return 1; }
    inside "apt-get update && DEBIAN_FRONTEND=noninteractive ${line/install/install -y}"
}

# demo waits until the demonstration has repaired its fault on Enter, and leaves it running.
demo() {
    inside "yes '' | make demo DEMO_SECONDS=$demo_seconds" >"$root/demo.log" 2>&1 &
    demonstration=$!
    until grep -q "Ctrl-C ends it" "$root/demo.log"; do
        kill -0 "$demonstration" 2>/dev/null || break
        sleep 0.2
    done
    cat "$root/demo.log"
    grep -q "critical: UDP port 8472 (vxlan) is blocked inbound at node3" "$root/demo.log" &&
        ! grep -q "Now we heal it" "$root/demo.log" && # it says so if the finding's commands fail
        grep -q "The mesh goes on running" "$root/demo.log"
}

# answers asks the demonstration what README asks it.
answers() {
    inside "curl -sS http://127.0.0.1:31081/api/v1/connectivity_check" | tee "$root/answer"
    grep -q '"All 8 pods successfully reported back' "$root/answer"
    inside "bin/netcheck check --wait 60s"
}

# ends waits for the end that DEMO_SECONDS set.
ends() {
    wait "$demonstration"
}

# first is PID 1 of the namespaces.
first() {
    local name
    root=$repo/.cache/fresh
    image=$repo/.cache/fresh-host
    log=$root/step.log
    mkdir -p "$root" "$image"
    mount -t tmpfs -o size=8g,mode=755 fresh "$root"
    go=(GOTOOLCHAIN=local)
    for name in GOMODCACHE GOCACHE GOPROXY GOSUMDB GONOSUMDB GOPRIVATE GOFLAGS; do
        go+=("$name=$(go env "$name")")
    done
    exec 3>&1
    trap '(($? == 0)) || failed >&3' EXIT
    step "a Debian root" debian
    step "a copy with systemd for the hosts" host_image
    step "its network, Go and a clone" furnish
    step "README's packages" packages
    step "make install" inside "make install && netcheck --version"
    step "make demo names the closed port and heals it" demo
    step "README's questions to the demonstration" answers
    step "make packages" inside "make packages PLATFORMS=$(go env GOARCH)"
    step "six hosts boot" boot_hosts
    step "three get the deb, three what make install made" install_on_hosts
    step "the how-to starts a mesh of each" start_meshes
    step "both meshes are healthy" meshes_are_healthy
    step "both report a stopped agent" stopped_agents_are_reported
    step "the deb upgrades and uninstalls" package_scripts_work
    step "what the tests of the lab need" inside "make setup-lab setup-race"
    step "a test of the lab" inside "go test -tags lab -race -count=1 -run TestRacksHoldContiguousNodes ./test/lab"
    step "the demonstration ends after DEMO_SECONDS" ends
    closing 0 0
}

case ${1:-} in
    in-namespaces) first ;;
    become-root) become_root "$2" ;;
    *) prepare ;;
esac
