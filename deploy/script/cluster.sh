# Helpers for reading the cluster and for writing Secrets.

PART_OF=app.kubernetes.io/part-of=netchecker
# AGENT_NODES selects the nodes that run agents.
AGENT_NODES=kubernetes.io/os=linux,eks.amazonaws.com/compute-type!=fargate,type!=virtual-kubelet

# ask ARGUMENT...: sets REPLY to kubectl's output. A failure ends the script, so that it never passes for an empty answer.
ask() {
    REPLY=$(kubectl "$@") || fail "kubectl ${*%%=*}: failed"
}

# ask_for NAMESPACE OBJECT TEMPLATE: sets REPLY to a JSONPath template of the object, or to nothing if there is none.
ask_for() {
    ask -n "$1" get "$2" --ignore-not-found -o "jsonpath=$3"
}

# exists KIND NAME: the cluster has this object.
exists() {
    ask get "$@" --ignore-not-found -o name
    [[ -n $REPLY ]]
}

# exists_in NAMESPACE KIND NAME
exists_in() {
    ask -n "$1" get "${@:2}" --ignore-not-found -o name
    [[ -n $REPLY ]]
}

# pairs JSON: prints KEY=VALUE for each entry of flat maps whose strings need no escapes, such as labels.
pairs() {
    local rest=$1 entry='"([^"]+)":"([^"]*)"(.*)'
    while [[ $rest =~ $entry ]]; do
        echo "${BASH_REMATCH[1]}=${BASH_REMATCH[2]}"
        rest=${BASH_REMATCH[3]}
    done
}

encode() { printf %s "$1" | base64 | tr -d '\n'; }

decode() { printf %s "$1" | base64 -d; }

# digest prints the SHA-256 of its input.
digest() {
    if command -v sha256sum >/dev/null; then sha256sum; else shasum -a 256; fi | cut -c1-64
}

# secret NAME KEY=VALUE...: prints a Secret in NS. Its output goes to kubectl, never into a file.
secret() {
    local entry
    printf '%s\n' --- 'apiVersion: v1' 'kind: Secret' metadata: "  name: $1" "  namespace: \"$NS\"" \
        '  labels: {app.kubernetes.io/name: netchecker, app.kubernetes.io/part-of: netchecker}' data:
    for entry in "${@:2}"; do
        echo "  ${entry%%=*}: \"$(encode "${entry#*=}")\""
    done
}

# create_once NAME KEY=VALUE...: creates a Secret, or checks that the existing one has these keys.
create_once() {
    local entry
    if ! exists_in "$NS" secret "$1"; then
        secret "$@" | kubectl create -f -
        return
    fi
    for entry in "${@:2}"; do
        ask_for "$NS" "secret/$1" "{.data.${entry%%=*}}"
        [[ -n $REPLY ]] || fail "Secret $NS/$1 has no ${entry%%=*}: add it, or delete the Secret to have a new one created"
    done
    echo "Secret $1 is kept"
}

# find_unready_nodes sets UNREADY_NODES to their names, each after a space.
find_unready_nodes() {
    local node ready
    UNREADY_NODES=''
    ask get nodes --selector="$AGENT_NODES" \
        -o 'jsonpath={range .items[*]}{.metadata.name} {.status.conditions[?(@.type=="Ready")].status}{"\n"}{end}'
    while read -r node ready; do
        [[ -z $node || $ready == True ]] || UNREADY_NODES+=" $node"
    done <<<"$REPLY"
}

# find_operator_types sets MONITOR_KINDS to the Prometheus operator's kinds, each after a comma, if the cluster has them.
find_operator_types() {
    local kind
    MONITOR_KINDS=''
    for kind in servicemonitors podmonitors prometheusrules; do
        if ! exists crd "$kind.monitoring.coreos.com"; then
            MONITOR_KINDS=''
            return
        fi
        MONITOR_KINDS+=,$kind.monitoring.coreos.com
    done
}
