# Creates, labels and deletes the namespace, no further than the script needs and may.

CREATED_BY=network-checker.ext/created-by
LABELLED_BY=network-checker.ext/labelled-by
ENFORCE=pod-security.kubernetes.io/enforce

# look_at_namespace sets NS_STATE to missing, created (by the script) or foreign, and NS_LABEL to kept, needed or added.
look_at_namespace() {
    local name level creator labeller part_of managers phase
    ask_for "$NS" "namespace/$NS" "{.metadata.name}|{.metadata.labels.${ENFORCE//./\\.}}|\
{.metadata.annotations.${CREATED_BY//./\\.}}|{.metadata.annotations.${LABELLED_BY//./\\.}}|\
{.metadata.labels.app\.kubernetes\.io/part-of}|{.metadata.managedFields[*].manager}|{.status.phase}"
    IFS='|' read -r name level creator labeller part_of managers phase <<<"$REPLY"
    NS_STATE=foreign NS_LABEL=kept
    [[ -n $name ]] || NS_STATE=missing
    [[ $creator != deploy.sh ]] || NS_STATE=created
    # Release 2.4.0 left no annotation, and also labelled a namespace netchecker that kubectl create had made.
    [[ $IS_2_4 == false || $part_of != netchecker || $managers != kubectl-client-side-apply ]] || NS_STATE=created
    [[ $labeller != deploy.sh || $level != privileged ]] || NS_LABEL=added
    [[ $NS_STATE != missing && $PURGE == false ]] || return 0
    [[ $phase != Terminating ]] || fail "namespace $NS is being deleted: run the script again when it is gone"
    [[ $HOST_AGENTS == false ]] || check_level "$level"
}

# check_level LABEL: the namespace must admit pods in the host network. The default for namespaces without a label is in a
# file of the API server, so only a dry run shows it.
check_level() {
    local level=$1 answer
    if [[ -z $level ]]; then
        answer=$(kubectl -n "$NS" run netchecker-dry-run --dry-run=server --image="$AGENT_IMAGE_NAME" \
            --overrides='{"spec": {"hostNetwork": true}}' 2>&1) && return
        if [[ $NS == netchecker || $NS_STATE == created ]]; then
            NS_LABEL=needed
            return
        fi
        [[ ! $answer =~ violates\ PodSecurity\ \"([a-z]+) ]] || level=${BASH_REMATCH[1]}
    fi
    [[ $level != restricted && $level != baseline ]] ||
        fail "namespace $NS enforces PodSecurity $level, which forbids agents in the host network; label it $ENFORCE=privileged, choose another one, or set HOST_AGENTS=false"
}

prepare_namespace() {
    [[ $NS_STATE != missing ]] || kubectl apply -f "$KUBE_DIR/netchecker-ns.yml"
    [[ $NS_STATE == foreign ]] || kubectl annotate --overwrite namespace "$NS" "$CREATED_BY=deploy.sh" >/dev/null
    if [[ $NS_LABEL == needed ]]; then
        echo "namespace $NS gets the label $ENFORCE=privileged, which agents in the host network need"
        kubectl annotate --overwrite namespace "$NS" "$LABELLED_BY=deploy.sh" >/dev/null
        kubectl label namespace "$NS" "$ENFORCE=privileged"
    elif [[ $HOST_AGENTS == false ]]; then
        restore_level
    fi
}

# restore_level removes the label that the script has added to an existing namespace.
restore_level() {
    [[ $NS_LABEL == added ]] || return 0
    kubectl label namespace "$NS" "$ENFORCE-"
    kubectl annotate namespace "$NS" "$LABELLED_BY-" >/dev/null
}

# is_automatic KIND/NAME OWNER_KINDS: Kubernetes or the platform makes the object, or its owner is listed too.
is_automatic() {
    [[ ! $2 =~ ^(Deployment|ReplicaSet|DaemonSet|CronJob|Job|Pod|Service|ServiceAccount|Secret)( |$) ]] || return 0
    case $1 in
        ServiceAccount/default | ConfigMap/kube-root-ca.crt | ConfigMap/istio-ca-root-cert | PodMetrics/*) ;;
        ConfigMap/openshift-service-ca.crt | ServiceAccount/builder | ServiceAccount/deployer | RoleBinding/system:*) ;;
        *) return 1 ;;
    esac
}

# find_foreign sets FOREIGN to the objects that are left in NS. It fails if any kind cannot be listed.
find_foreign() {
    local kinds all object owners
    FOREIGN=''
    kinds=$(kubectl api-resources --namespaced --verbs=list,delete -o name) || return 1
    kinds=$(printf '%s\n' "$kinds" pods services secrets configmaps persistentvolumeclaims {deployments,statefulsets}.apps |
        sed -E '/^(events(\.events\.k8s\.io)?|endpoints)?$/d' | sort -u | paste -sd, -)
    all=$(kubectl -n "$NS" get "$kinds" \
        -o 'jsonpath={range .items[*]}{.kind}/{.metadata.name} {.metadata.ownerReferences[*].kind}{"\n"}{end}') || return 1
    while read -r object owners; do
        [[ -z $object ]] || is_automatic "$object" "$owners" || add FOREIGN "  $object"
    done <<<"$all"
}

remove_namespace() {
    if [[ $NS_STATE == missing ]]; then
        return
    elif [[ $NS_STATE == foreign ]]; then
        restore_level
        echo "namespace $NS stays: deploy.sh did not create it"
    elif ! find_foreign; then
        echo "namespace $NS stays: not all of its objects can be listed"
    elif [[ -n $FOREIGN ]]; then
        printf '%s\n' "namespace $NS stays: it has objects that deploy.sh did not make" "$FOREIGN"
    else
        kubectl delete --ignore-not-found --timeout=2m namespace "$NS" || echo "namespace $NS is not gone yet"
    fi
}
