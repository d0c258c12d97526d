# Reads the settings from the objects of an installation that has not stored them: one made by release 2.4.0, by
# Kustomize or by the script of k8s-netchecker-server.

POD=.spec.template.spec

# read_installed_settings notes these settings. It sets IS_ORIGINAL to true for k8s-netchecker-server, and IS_2_4 for 2.4.0.
read_installed_settings() {
    local name labelled manager class label='.metadata.labels.app\.kubernetes\.io'
    IS_ORIGINAL=false IS_2_4=false
    ask_for "$NS" deployment/netchecker-server "{.metadata.name}|{$label/part-of}|{$label/managed-by}|{$POD.priorityClassName}"
    IFS='|' read -r name labelled manager class <<<"$REPLY"
    # The class netchecker is that of 2.4.0. After a rollback to it, the stored settings are outdated.
    [[ -n $name && $manager != Helm && (-z ${EARLIER_RELEASE:-} || $class == netchecker) ]] || return 0
    forget "${SETTINGS[@]}" RELEASE
    ask_for "$NS" service/netchecker-service '{.spec.ports[0].nodePort}'
    earlier NODE_PORT "$REPLY" 31081
    ask_for "$NS" service/netchecker-service '{.spec.ports[0].port}'
    earlier SERVER_PORT "$REPLY" 8081
    if [[ $labelled != netchecker ]]; then
        IS_ORIGINAL=true
        read_args daemonset/netchecker-agent
        earlier AGENT_ARGS "$(sed -n '/^--\{0,1\}probeurls=/p' <<<"$REPLY")"
        return
    fi
    [[ $class != netchecker ]] || IS_2_4=true
    read_images
    read_pods
    read_flags server_setting deployment/netchecker-server server SERVER_ARGS
    read_flags agent_setting daemonset/netchecker-agent agent AGENT_ARGS
    read_monitoring
}

# read_args WORKLOAD: sets REPLY to its flags, one a line.
read_args() {
    ask_for "$NS" "$1" "{$POD.containers[0].args[*]}"
    REPLY=${REPLY// -/$'\n'-}
}

# read_url_args PART: sets REPLY to the flags that the Secret of the server or the agent holds as variables, one a line.
read_url_args() {
    local entry list='' targets=''
    ask_for "$NS" "secret/netchecker-$1-urls" '{.data}'
    for entry in $(pairs "$REPLY"); do
        entry=${entry#NETCHECKER_}
        entry="-$(tr '[:upper:]_' '[:lower:]-' <<<"${entry%%=*}")=$(decode "${entry#*=}")"
        if [[ $entry == -services=* ]]; then targets=$entry; else add list "$entry"; fi
    done
    REPLY=$list$'\n'$targets # the user's own flags come last
}

# read_image PART WORKLOAD: notes the name and the tag of its image. The tag of a release follows the release.
read_image() {
    local image='^([^@]+):([^:/@]+(@.*)?)$' released='^v[0-9]+\.[0-9]+\.[0-9]+(@|$)' name tag
    ask_for "$NS" "$2" "{$POD.containers[0].image}"
    [[ $REPLY =~ $image ]] || return 0
    name=${BASH_REMATCH[1]} tag=${BASH_REMATCH[2]}
    earlier "$1_IMAGE_NAME" "$name" "${2#*/}"
    [[ $tag =~ $released ]] || earlier "$1_IMAGE_TAG" "$tag"
}

read_images() {
    read_image SERVER deployment/netchecker-server
    read_image AGENT daemonset/netchecker-agent
    local server=${EARLIER_SERVER_IMAGE_NAME:-}
    if [[ $server == */netchecker-server && ${EARLIER_AGENT_IMAGE_NAME:-} == "${server%/*}/netchecker-agent" ]]; then
        forget SERVER_IMAGE_NAME AGENT_IMAGE_NAME
        earlier REGISTRY "${server%/*}"
    fi
    if [[ ${EARLIER_SERVER_IMAGE_TAG:-} == "${EARLIER_AGENT_IMAGE_TAG:-}" ]]; then
        earlier IMAGE_TAG "${EARLIER_SERVER_IMAGE_TAG:-}"
        forget SERVER_IMAGE_TAG AGENT_IMAGE_TAG
    fi
}

# read_fields NAMESPACE OBJECT NAME=PATH...: notes each JSONPath of the object as a setting.
read_fields() {
    local field template='' name value
    for field in "${@:3}"; do template+="${field%%=*} {${field#*=}}{\"\n\"}"; done
    ask_for "$1" "$2" "$template"
    while read -r name value; do earlier "$name" "${value// /,}"; done <<<"$REPLY"
}

# read_pods notes the settings that show in the pods' specs outside their flags.
read_pods() {
    local volume="$POD.volumes[?(@.name==" replicas scheme user claim folder
    read_fields "$NS" deployment/netchecker-server "PULL_SECRETS=$POD.imagePullSecrets[*].name" \
        "SERVER_NODE=$POD.affinity.nodeAffinity.requiredDuringSchedulingIgnoredDuringExecution.nodeSelectorTerms[*].matchFields[*].values[*]" \
        "ETCD_SECRET=$volume\"etcd\")].secret.secretName" "WEB_CONFIG_SECRET=$volume\"web\")].secret.secretName" \
        "ALERTMANAGER_SECRET=$volume\"alertmanager\")].secret.secretName" \
        "WEBHOOK_SECRET=$volume\"webhook\")].secret.secretName" "OTLP_SECRET=$volume\"otlp\")].secret.secretName"
    ask_for "$NS" deployment/netchecker-server "{.spec.replicas}|{$POD.containers[0].livenessProbe.httpGet.scheme}|\
{$POD.securityContext.runAsUser}|{$volume\"data\")].persistentVolumeClaim.claimName}|{$volume\"data\")].hostPath.path}"
    IFS='|' read -r replicas scheme user claim folder <<<"$REPLY"
    [[ $replicas == 0 ]] || earlier SERVER_REPLICAS "$replicas" 1
    [[ $scheme != HTTPS ]] || earlier WEB_CONFIG_TLS true
    earlier DATA_VOLUME "${claim:+pvc:$claim}${folder:+hostpath:$folder}"
    [[ -n $user ]] || earlier PLATFORM openshift
    [[ -z $user ]] || ! exists apiservice v1.security.openshift.io || earlier PLATFORM kubernetes
    ask_for "$NS" daemonset/netchecker-agent "{.metadata.name} {$POD.affinity}"
    [[ $REPLY != 'netchecker-agent ' ]] || earlier PLATFORM gke-autopilot
    ask_for "$NS" daemonset/netchecker-agent-hostnet "{$POD.securityContext.runAsUser}"
    [[ $REPLY != 0 ]] || earlier EVIDENCE privileged
}

# without LIST ITEM...: prints a list with commas, less some items.
without() {
    local list=,$1, item
    for item in "${@:2}"; do list=${list//,$item,/,}; done
    list=${list#,}
    echo "${list%,}"
}

# read_gaps LIST: notes the ignored gaps, less those that other settings add.
read_gaps() {
    local gaps=$1
    if [[ ${EARLIER_PLATFORM:-} == gke-autopilot ]]; then
        gaps=$(without "$gaps" network:host dns_service)
    elif [[ ,$gaps, == *,network:host,* ]] && ! exists_in "$NS" daemonset netchecker-agent-hostnet; then
        gaps=$(without "$gaps" network:host)
        earlier HOST_AGENTS false
    fi
    earlier IGNORE_GAPS "$gaps"
}

# server_setting FLAG: notes the setting for which the script writes this flag, and fails if there is none.
server_setting() {
    local value=${1#*=}
    case $1 in
        -v=5 | -logtostderr | -endpoint=0.0.0.0:* | -join=netchecker-servers:* | -alert-resolve-delay=90s) ;;
        -gossip-key-file=/etc/netchecker/* | -secret-file=/etc/netchecker/* | -password-file=/etc/netchecker/*) ;;
        -accepted-findings-file=/etc/netchecker/accepted-list/accepted.yaml | -accepted-findings-optional) ;;
        -etcd-ca=/etc/netchecker/* | -etcd-cert=/etc/netchecker/* | -etcd-key=/etc/netchecker/*) ;;
        -web-config=/etc/netchecker/web/web.yml | -webhook-secret-file=/etc/netchecker/webhook/secret) ;;
        -alertmanager-http-config=/etc/netchecker/alertmanager/http.yml | -otlp-http-config=/etc/netchecker/otlp/http.yml) ;;
        -kubeproxyinit) [[ -z ${EARLIER_DATA_VOLUME:-} ]] || return 1 ;;
        -data-dir=/var/lib/netchecker) [[ -n ${EARLIER_DATA_VOLUME:-} ]] || return 1 ;;
        -webhook-url=*) [[ -n ${EARLIER_WEBHOOK_SECRET:-} ]] && earlier WEBHOOK_URL "$value" ;;
        -alert-labels=*) [[ -n ${EARLIER_ALERTMANAGER_URLS:-} ]] && earlier ALERT_LABELS "$value" ;;
        -etcd-endpoints=http*) earlier USE_ETCD_ENDPOINT true && earlier ETCD_ENDPOINT "$value" ;;
        -gossip-port=*) earlier GOSSIP_PORT "$value" 8096 ;;
        -auth=kubernetes | -auth=none) earlier AUTH "$value" kubernetes ;;
        -read-pods-in=*) earlier READ_PODS_IN "$value" ;;
        -node-conditions) earlier NODE_CONDITIONS true ;;
        -tolerated-loss=*) earlier TOLERATED_LOSS "$value" ;;
        -ignore-gaps=*) read_gaps "$value" ;;
        -disable-checks=*) earlier DISABLE_CHECKS "$value" ;;
        -dns-namespace=*) earlier DNS_NAMESPACE "$value" ;;
        -dns-selector=*) # comes with the platform's namespace if none was chosen
            earlier DNS_SELECTOR "$value"
            [[ ! ${EARLIER_PLATFORM:-}/${EARLIER_DNS_NAMESPACE:-} =~ ^(/kube-system|openshift/openshift-dns)$ ]] || forget DNS_NAMESPACE
            ;;
        -external-url=http*) earlier EXTERNAL_URL "$value" ;;
        -alertmanager-urls=http*) earlier ALERTMANAGER_URLS "$value" ;;
        -otlp-endpoint=http*) earlier OTLP_ENDPOINT "$value" ;;
        -allow-unauthenticated-reports) earlier ALLOW_OLD_AGENTS true ;;
        *) return 1 ;;
    esac
}

# agent_setting FLAG: is server_setting for the agents.
agent_setting() {
    local value=${1#*=}
    case $1 in
        -v=5 | -logtostderr | -serverendpoint=netchecker-service:* | -network=pod | -join=netchecker-servers:*) ;;
        -gossip-port=* | -gossip-key-file=/etc/netchecker/* | -auth=* | -token-file=/var/run/secrets/netchecker/token) ;;
        -server-ca=/etc/netchecker/web/ca.crt) ;;
        -reportinterval=*) earlier AGENT_REPORT_INTERVAL "$value" 60 ;;
        -probe-port=*) earlier PROBE_PORT "$value" 8095 ;;
        -probe-protocol=tcp) earlier PROBE_PROTOCOL tcp ;;
        -traffic-budget=*) [[ $value =~ ^[0-9]{4,6}$ ]] && earlier TRAFFIC_BUDGET "$value" ;;
        *) return 1 ;;
    esac
}

# sort_args FUNCTION FLAGS: passes the flags to a function, and sets REPLY to those that are the user's own: all from the
# first one that the function rejects or that is repeated.
sort_args() {
    local flag seen=' ' own=''
    while IFS= read -r flag; do
        [[ -n $flag ]] || continue
        if [[ -n $own || $seen == *" ${flag%%=*} "* ]] || ! "$1" "$flag"; then
            own+=${own:+ }$flag
        fi
        seen+="${flag%%=*} "
    done <<<"$2"
    REPLY=$own
}

# read_flags FUNCTION WORKLOAD PART NAME: notes the settings in a workload's flags, and its other flags as NAME.
read_flags() {
    local urls
    read_url_args "$3"
    sort_args "$1" "$REPLY"
    urls=$REPLY
    read_args "$2"
    sort_args "$1" "$REPLY"
    earlier "$4" "$REPLY${REPLY:+${urls:+ }}$urls"
}

# labels_in JSON PATTERN: prints the labels whose names do not match, as NAME=VALUE with commas.
labels_in() { pairs "$1" | sed -E "/^($2)=/d" | sort -u | paste -sd, -; }

read_monitoring() {
    local namespace account end='.spec.endpoints[0]' group=monitoring.coreos.com
    [[ -n $MONITOR_KINDS ]] || return 0
    ask_for "$NS" rolebinding/netchecker-prometheus '{.subjects[0].namespace} {.subjects[0].name}'
    read -r namespace account <<<"$REPLY"
    [[ -n $namespace ]] || return 0
    earlier MON_NS "$namespace" monitoring
    earlier MON_ACCOUNT "$account" prometheus-k8s
    read_fields "$namespace" "servicemonitor.$group/netchecker-server" "MON_DETAIL=$end.params.detail[*]" \
        "MON_CA_SECRET=$end.tlsConfig.ca.secret.name" "MON_AUTH_SECRET=$end.basicAuth.username.name"
    ask_for "$namespace" "podmonitor.$group/netchecker-agent" '{.metadata.labels}'
    earlier MON_LABELS "$(labels_in "$REPLY" 'app\.kubernetes\.io\/(name|part-of)')"
    ask_for "$namespace" "prometheusrule.$group/netchecker" '{.spec.groups[*].rules[?(@.alert=="NetCheckerStoreFailing")].labels}'
    earlier ALERT_LABELS "$(labels_in "$REPLY" severity)"
    ! exists_in "$namespace" "prometheusrule.$group" netchecker-watchdog || earlier MON_WATCHDOG true
}
