# Decides which objects belong to the installation in NS, and removes those that a run does not want.

CRD=agents.network-checker.ext
# PASSWORD_COPY is a Secret beside the monitors, which can name no other namespace.
PASSWORD_COPY=netchecker-monitor-password

# objects_in FILE...: prints "KIND NAMESPACE NAME" for each object of some manifests, with "-" for no namespace.
objects_in() {
    awk 'function flush() { if (kind) print kind, namespace, name; kind = "" }
        /^kind: / { flush(); kind = $2; namespace = "-" }
        /^[a-z]/ { section = $1 }
        section == "metadata:" && /^  name: / { name = $2 }
        section == "metadata:" && /^  namespace: / { namespace = $2 }
        END { flush() }' "$@"
}

# find_objects ARGUMENT...: adds a line to FOUND for each object that kubectl get returns. Its fields are kind, namespace,
# name, API version, part-of, the namespace that it serves, managed-by, and the marks of Helm, Flux and Argo CD.
find_objects() {
    local label=.metadata.labels. note=.metadata.annotations. each
    each="{.kind}|{.metadata.namespace}|{.metadata.name}|{.apiVersion}|{${label}app\.kubernetes\.io/part-of}|"
    each+="{.subjects[*].namespace}{.spec.namespaceSelector.matchNames[*]}|{${label}app\.kubernetes\.io/managed-by}|"
    each+="{${label}helm\.sh/chart}{${note}meta\.helm\.sh/release-name}{${label}kustomize\.toolkit\.fluxcd\.io/name}"
    each+="{${note}argocd\.argoproj\.io/tracking-id}"
    ask get "$@" --ignore-not-found -o "jsonpath={range .items[*]}$each{\"\n\"}{end}"
    [[ -z $REPLY ]] || add FOUND "$REPLY"
}

# survey finds the objects that have netchecker's label or a name that this run wants, and sorts them into OWNED and OTHERS.
survey() {
    local files=("${FILES[@]/#/$RENDERED/netchecker-}") file arguments=() known line namespace
    files=("${files[@]/%/.yml}")
    [[ $OPERATOR == false ]] || files+=("$RENDERED/mon.yml")
    for file in "${files[@]}"; do arguments+=(-f "$file"); done
    WANTED=$(objects_in "${files[@]}")
    FOUND='' OWNED='' OTHERS=''
    find_objects "${arguments[@]}"
    find_objects -n "$NS" -l "$PART_OF" serviceaccounts,secrets,services,deployments,daemonsets,cronjobs,networkpolicies.networking.k8s.io
    find_objects -A -l "$PART_OF" "configmaps,roles,rolebindings,clusterroles,clusterrolebindings,priorityclasses,crd$MONITOR_KINDS"
    for namespace in ${MONITOR_KINDS:+$MON_NS $MON_NS_BEFORE}; do
        find_objects -n "$namespace" -l "$PART_OF" secrets
    done
    FOUND=$(sort -u <<<"$FOUND")
    # Users give the label to objects of their own too. The last line has those of release 2.4.0.
    known=$(objects_in "$HERE"/{base,monitoring}/*.yaml "$HERE/kustomize/openshift/rbac-scc.yaml" | cut -d' ' -f1,3
        printf 'Secret netchecker-%s\n' keys password monitor-password settings server-urls agent-urls
        printf '%s\n' 'PriorityClass netchecker' {ClusterRole,ClusterRoleBinding}' netchecker-server-events')
    while IFS= read -r line; do
        [[ -z $line ]] || classify "$line" "$known"
    done <<<"$FOUND"
}

# has_line LINES LINE
has_line() { [[ $'\n'$1$'\n' == *$'\n'"$2"$'\n'* ]]; }

# served_by KIND NAMESPACE NAME: sets REPLY to the namespace that a binding or a monitor serves, if it was found.
served_by() {
    local rest=$'\n'$FOUND
    REPLY=''
    [[ $rest == *$'\n'"$1|$2|$3|"* ]] || return 0
    IFS='|' read -r _ _ REPLY _ <<<"${rest#*$'\n'"$1|$2|$3|"}"
}

# owner_of KIND NAMESPACE NAME: sets REPLY to the namespace of the installation that an object belongs to, or to nothing.
owner_of() {
    case $1/$3 in
        */netchecker-prometheus) REPLY=$2 ;;
        *Binding/* | *Monitor/*) served_by "$@" ;;
        PrometheusRule/* | ConfigMap/netchecker-dashboard-* | "Secret/$PASSWORD_COPY") served_by ServiceMonitor "$2" netchecker-server ;;
        *Role/* | PriorityClass/* | CustomResourceDefinition/*)
            served_by "$1Binding" "$2" "$3"
            [[ -n $REPLY ]] || served_by ClusterRoleBinding '' netchecker-server
            ;;
        *) REPLY=$2 ;;
    esac
}

# classify LINE KNOWN: adds an object of FOUND to OWNED as "KIND NAMESPACE NAME RESOURCE", or to OTHERS as
# "KIND NAMESPACE NAME REASON". One that is in neither belongs to no installation, and a run may apply it.
classify() {
    local kind namespace name version part_of manager marks object group=''
    IFS='|' read -r kind namespace name version part_of _ manager marks <<<"$1"
    has_line "$2" "$kind $name" || return 0
    object="$kind ${namespace:--} $name"
    [[ $version != */* ]] || group=.${version%/*}
    owner_of "$kind" "$namespace" "$name"
    if [[ -n $marks || $manager == Helm || $manager == netcheck* ]]; then
        add OTHERS "$object is managed by ${manager:-Helm, Flux or Argo CD}: change or remove it there"
    elif [[ -n $REPLY && $REPLY != "$NS" ]]; then
        add OTHERS "$object belongs to the installation in $REPLY, and a cluster can have only one of the script: run it with NS=$REPLY"
    elif [[ $part_of == netchecker || $kind == ServiceMonitor || $IS_ORIGINAL == true && $kind != PrometheusRule ]]; then
        [[ -z $REPLY ]] || add OWNED "$object $(tr '[:upper:]' '[:lower:]' <<<"$kind")$group/$name"
    elif [[ $namespace != "$NS" || $kind == PrometheusRule ]]; then
        add OTHERS "$object was not made by deploy.sh: rename or delete it"
    fi
}

# refuse_takeover ends the script if it would change another's object. Installations share the CRD, so that one is skipped.
refuse_takeover() {
    local kind namespace name reason
    SKIPPED=''
    while read -r kind namespace name reason; do
        has_line "$WANTED" "$kind $namespace $name" || continue
        [[ $PURGE == false || $kind == Deployment ]] || continue
        if [[ $kind != CustomResourceDefinition ]]; then
            [[ $namespace == - ]] || name=$namespace/$name
            fail "nothing was changed, because $kind $name $reason"
        fi
        [[ $reason != 'is managed'* ]] || SKIPPED=crd
    done <<<"$OTHERS"
}

# remove PATTERN: deletes the lines of OWNED that match, and takes them off the list.
remove() {
    local line namespace resource rest=''
    while IFS= read -r line; do
        if [[ -z $line || ! $line =~ $1 ]]; then
            add rest "$line"
            continue
        fi
        read -r _ namespace _ resource <<<"$line"
        if [[ $namespace == - ]]; then
            kubectl delete --ignore-not-found "$resource"
        else
            kubectl -n "$namespace" delete --ignore-not-found "$resource"
        fi
    done <<<"$OWNED"
    OWNED=$rest
}

# keep PATTERN: takes the lines that match off OWNED.
keep() { OWNED=$(sed -E "/$1/d" <<<"$OWNED"); }

# remove_all deletes OWNED. What shows the owner of other objects goes last, so that an interrupted run can be repeated.
remove_all() {
    [[ $OWNED != *' netchecker-server-conditions '* ]] || forget_conditions
    keep ' netchecker-server-conditions '
    remove "^(Role|ClusterRole|PrometheusRule|ConfigMap|PriorityClass|CustomResourceDefinition) | $PASSWORD_COPY "
    remove '^([^C]|CronJob|ClusterRoleBinding - netchecker-server-)'
    remove .
}

# forget_conditions removes what NODE_CONDITIONS left: the rights first, or the server would write again. The role goes
# last: by it the next run knows that there is something left to remove, if this one is interrupted.
# shellcheck disable=SC2016 # $patch is for Kubernetes, not a variable
forget_conditions() {
    local node types
    kubectl delete --ignore-not-found clusterrolebinding/netchecker-server-conditions
    ask get nodes -o 'jsonpath={range .items[*]}{.metadata.name}{" "}{.status.conditions[*].type}{"\n"}{end}'
    while read -r node types; do
        [[ " $types " != *' NetcheckerNetworkReady '* ]] ||
            kubectl patch node "$node" --subresource=status --type=strategic \
                -p '{"status": {"conditions": [{"type": "NetcheckerNetworkReady", "$patch": "delete"}]}}'
    done <<<"$REPLY"
    kubectl delete --ignore-not-found clusterrole/netchecker-server-conditions
}

# keep_shared takes the CRD and the PriorityClasses off OWNED while a server in another namespace may use them.
keep_shared() {
    local namespace name class
    ask get deployments -A --field-selector=metadata.name=netchecker-server \
        -o "jsonpath={range .items[*]}{.metadata.namespace} {.metadata.name} {$POD.priorityClassName}{\"\n\"}{end}"
    while read -r namespace name class; do
        [[ $name == netchecker-server && $namespace != "$NS" ]] || continue
        [[ $OWNED != *" $CRD "* ]] || echo "the CRD $CRD stays for the server in $namespace"
        keep "^(CustomResourceDefinition|PriorityClass - $class) "
    done <<<"$REPLY"
}

# prune removes what an earlier run created and this one does not want.
prune() {
    local kind namespace name resource unwanted=''
    while read -r kind namespace name resource; do
        ! has_line "$WANTED" "$kind $namespace $name" || continue
        case $kind/$name in
            Secret/netchecker-server-urls) [[ -z $SERVER_ENV_FROM ]] || continue ;;
            Secret/netchecker-agent-urls) [[ -z $AGENT_ENV_FROM ]] || continue ;;
            "Secret/$PASSWORD_COPY") [[ $OPERATOR == true && "$namespace $name" != "$MON_NS $SCRAPE_SECRET" ]] || continue ;;
            Secret/* | /) continue ;;
            # Without new monitors the old ones stay. Those in other namespaces are the user's copies.
            *Monitor/* | PrometheusRule/* | ConfigMap/netchecker-dashboard-* | */netchecker-prometheus)
                [[ $OPERATOR == true && " $NS $MON_NS $MON_NS_BEFORE " == *" $namespace "* ]] || continue
                ;;
        esac
        add unwanted "$kind $namespace $name $resource"
    done <<<"$OWNED"
    OWNED=$unwanted
    keep_shared
    remove_all
}

# await_pods waits until the pods on ready nodes have ended, and then removes those of the other nodes, which never end.
await_pods() {
    local name app node running stuck end=$((SECONDS + 90))
    while :; do
        running='' stuck=()
        find_unready_nodes
        ask -n "$NS" get pods -l "$PART_OF" \
            -o 'jsonpath={range .items[*]}{.metadata.name} {.metadata.labels.app} {.spec.nodeName}{"\n"}{end}'
        while read -r name app node; do
            [[ $app =~ ^netchecker-(server|agent|agent-hostnet|canary)$ ]] || continue
            if [[ -n $node && "$UNREADY_NODES " == *" $node "* ]]; then stuck+=("pod/$name"); else running=$name; fi
        done <<<"$REPLY"
        [[ -n $running && $SECONDS -lt $end ]] || break
        sleep 1
    done
    [[ -z $running ]] || echo "pod $running has not ended yet"
    # A kubelet that returns stops the pods that the API server no longer has.
    ((${#stuck[@]} == 0)) || kubectl -n "$NS" delete --ignore-not-found --force --wait=false "${stuck[@]}"
}

# remove_installation deletes all of OWNED, and what its server wrote.
remove_installation() {
    local kind namespace name reason
    keep_shared
    if [[ $OWNED =~ (Deployment|DaemonSet|CronJob|ServiceAccount)\ $NS\  ]]; then
        remove '^(Deployment|DaemonSet|CronJob) '
        await_pods
        remove '^Role ' # a server on a node that is not ready may still run, and would make the lease again
        kubectl -n "$NS" delete --ignore-not-found lease/netchecker-server
        # Deleting the CRD deletes the reports too.
        [[ $OWNED == *" $CRD "* ]] || ! exists crd "$CRD" || kubectl -n "$NS" delete "$CRD" --all --wait=false
    fi
    remove_all
    while read -r kind namespace name reason; do
        [[ $kind != ClusterRoleBinding || $name != netchecker-server ]] || echo "kept with what belongs to it: $kind $name ${reason%%[,:]*}"
    done <<<"$OTHERS"
}
