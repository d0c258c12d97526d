#!/usr/bin/env bash
# Deploys netchecker's server and agents on the cluster that kubectl talks to. It needs bash and
# kubectl. It can be run again at any time, and reuses the settings that a run does not name, except
# NS, KUBE_DIR, KUBE_USER and PURGE. An empty variable resets its setting.
#
#   deploy.sh [NAMESPACE]
#
# env: NS - a namespace name (also as $1)                                          [netchecker]
# env: KUBE_DIR - the folder that the manifests are written to                     [.]
# env: KUBE_USER - a user to own the manifests and their folder
# env: NODE_PORT - a node port for the server to listen on                         [31081]
# env: PURGE - if true, only remove what the script made, with all reports         [false]
# env: AGENT_REPORT_INTERVAL - seconds between two reports of an agent             [60]
# env: REGISTRY - the registry of both images, such as registry.example.org/team; an image name
#      with a slash ignores it
# env: SERVER_IMAGE_NAME, AGENT_IMAGE_NAME - images        [netchecker-server, netchecker-agent]
# env: IMAGE_TAG - the tag of both images                                          [v3.0.0]
# env: SERVER_IMAGE_TAG, AGENT_IMAGE_TAG - or one for each                         [IMAGE_TAG]
# env: PULL_SECRETS - Secrets in NS for the registry, separated by commas
# env: PLATFORM - kubernetes, openshift or gke-autopilot            [openshift if its API is there]
# env: HOST_AGENTS - if false, run no agents in the host network                   [true]
# env: SERVER_PORT - the port of the server in its pod and of its Service          [8081]
# env: USE_ETCD_ENDPOINT - if true, keep the reports in etcd
# env: ETCD_ENDPOINT - its URLs, separated by commas                     [https://localhost:2379]
# env: ETCD_SECRET - a Secret in NS with ca.crt, tls.crt and tls.key for etcd
# env: DATA_VOLUME - pvc:NAME or hostpath:/FOLDER: keep reports and history there
# env: SERVER_NODE - the node that the server runs on, for a hostpath
# env: SERVER_REPLICAS - number of servers                                         [1]
# env: PROBE_PORT, GOSSIP_PORT - ports of the agents, also on the nodes            [8095, 8096]
# env: PROBE_PROTOCOL - udp, or tcp where a firewall admits only TCP between nodes [udp]
# env: AUTH - kubernetes or none: how agents prove who they are              [kubernetes]
# env: EVIDENCE - privileged lets the agents of the host network read the packet filter: as root
#      with NET_ADMIN and NET_RAW                                                  [basic]
# env: READ_PODS_IN - namespaces, separated by commas, whose pods the server may read, such as
#      kube-system: findings then say which pods of the network and of DNS are not ready on a node
# env: IGNORE_GAPS - coverage gaps that are intended, separated by commas, such as dns_service,node:gpu-*
# env: ACCEPTED_FINDINGS - a file with the list of findings that are intended or known
# env: DISABLE_CHECKS - checks that do not run, separated by commas: canary, pod-events, local-pods,
#      proxy-health, held-connections, lookups, upstream-dns or common-port
# env: DNS_NAMESPACE, DNS_SELECTOR - namespace and label selector of an unusual DNS Service
# env: NODE_CONDITIONS - if true, say in the condition NetcheckerNetworkReady of each node whether
#      its network works; false removes it again                                    [false]
# env: ALLOW_OLD_AGENTS - if true, accept the reports of old agents, which are not signed [false]
# env: WEB_CONFIG_SECRET - a Secret in NS with web.yml, the file for -web-config, and the files that
#      it names: HTTPS or passwords for the read API
# env: WEB_CONFIG_TLS - true if web.yml has a tls_server_config; agents then trust ca.crt of that
#      Secret, and the certificate must name netchecker-service                     [false]
# env: ALERTMANAGER_URLS - Alertmanagers that the server tells of findings, separated by commas
# env: ALERTMANAGER_SECRET - a Secret in NS with http.yml, the file for -alertmanager-http-config, and
#      the files that it names: credentials and TLS for them
# env: WEBHOOK_URL - where the server posts an event when a finding opens, changes or closes
# env: WEBHOOK_SECRET - a Secret in NS with the key secret, which signs these events
# env: OTLP_ENDPOINT - an OpenTelemetry collector (OTLP over HTTP) that the server sends metrics and findings
# env: OTLP_SECRET - a Secret in NS with http.yml, the file for -otlp-http-config, and the files that it
#      names: headers, credentials and TLS for it
# env: TOLERATED_LOSS - packet loss in each direction that is no fault, up to 5%, as in 0.1%,ZONE=2%; empty is 0.05%
# env: TRAFFIC_BUDGET - bytes per second for each agent's probes and service checks; empty is the default, 22000
# env: SERVER_ARGS, AGENT_ARGS - further flags of the programs, separated by spaces
# env: EXTERNAL_URL - where people open the page; alerts link to their finding and help there
# env: ALERT_LABELS - labels for every alert, NAME=VALUE, separated by commas
# env: MON_DETAIL - how many series Prometheus asks for: full, pairs or nodes      [pairs]
# env: MON_NS - the namespace of the Prometheus operator's objects                 [monitoring]
# env: MON_LABELS - labels that it selects them by, NAME=VALUE, separated by commas
# env: MON_ACCOUNT - the service account of Prometheus in MON_NS                   [prometheus-k8s]
# env: MON_CA_SECRET - a Secret in MON_NS with ca.crt, to verify the server's certificate
# env: MON_AUTH_SECRET - a Secret in MON_NS with the username and password that Prometheus sends;
#      empty for a copy of the generated password
# env: MON_WATCHDOG - if true, add an alert that always fires, for a dead man's switch [false]
set -euo pipefail

fail() {
    local text=$*
    printf 'deploy.sh: %s\n' "${text//$'\r'/\\r}" >&2 # the line end of a file saved on Windows is invisible
    exit 1
}

case ${1:-} in -h | --help)
    sed -n '1d; s/^# \{0,1\}//p; /^set /q' "${BASH_SOURCE[0]}"
    exit 0
    ;;
esac
(($# <= 1)) || fail "$# arguments: want one at most, the namespace"

# matches NAME PATTERN WANT: the variable's value matches the whole of the pattern.
matches() {
    [[ ! ${!1} =~ ^($2)$ ]] || return 0
    ! may_be_secret "$1" || fail "$1: want $3"
    fail "$1=${!1}: want $3"
}

# add NAME LINE: appends a line to a variable.
add() {
    printf -v "$1" '%s' "${!1:+${!1}
}$2"
}

RELEASE=v3.0.0
HERE=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
[[ -f $HERE/base/kustomization.yaml ]] || fail "$HERE/base: not there; the script reads the manifests beside it, so run it from the project's folder"
command -v kubectl >/dev/null || fail "kubectl: not found in PATH"
# shellcheck source-path=SCRIPTDIR
{
    source "$HERE/script/cluster.sh"
    source "$HERE/script/settings.sh"
    source "$HERE/script/installed.sh"
    source "$HERE/script/files.sh"
    source "$HERE/script/objects.sh"
    source "$HERE/script/namespace.sh"
}

NS=${1:-${NS:-netchecker}}
KUBE_DIR=${KUBE_DIR:-.}
KUBE_USER=${KUBE_USER:-}
PURGE=$(tr '[:upper:]' '[:lower:]' <<<"${PURGE:-false}")
LABEL='[a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?'
matches NS "$LABEL" "the name of a namespace: small letters, digits and dashes, at most 63"
matches PURGE 'true|false' "true or false"
[[ $PURGE == true || ${MON_RULES:-} =~ ^([Ii]ncidents|INCIDENTS)?$ ]] ||
    fail "MON_RULES=$MON_RULES: there is only one set of alerts; unset MON_RULES, and route on NetCheckerFindingOpen"
NODES=$(kubectl get nodes) || fail "kubectl get nodes: failed, so nothing was changed"
find_operator_types
reuse_settings

NODE_PORT=${NODE_PORT:-31081}
AGENT_REPORT_INTERVAL=${AGENT_REPORT_INTERVAL:-60}
REGISTRY=${REGISTRY-}
SERVER_IMAGE_NAME=${SERVER_IMAGE_NAME:-netchecker-server}
AGENT_IMAGE_NAME=${AGENT_IMAGE_NAME:-netchecker-agent}
IMAGE_TAG=${IMAGE_TAG:-v3.0.0}
SERVER_IMAGE_TAG=${SERVER_IMAGE_TAG:-$IMAGE_TAG}
AGENT_IMAGE_TAG=${AGENT_IMAGE_TAG:-$IMAGE_TAG}
PULL_SECRETS=${PULL_SECRETS:-}
PLATFORM=${PLATFORM:-}
HOST_AGENTS=${HOST_AGENTS:-true}
SERVER_PORT=${SERVER_PORT:-8081}
USE_ETCD_ENDPOINT=${USE_ETCD_ENDPOINT:-}
ETCD_ENDPOINT=${ETCD_ENDPOINT:-https://localhost:2379}
ETCD_SECRET=${ETCD_SECRET:-}
DATA_VOLUME=${DATA_VOLUME:-}
SERVER_NODE=${SERVER_NODE:-}
SERVER_REPLICAS=${SERVER_REPLICAS:-1}
PROBE_PORT=${PROBE_PORT:-8095}
GOSSIP_PORT=${GOSSIP_PORT:-8096}
PROBE_PROTOCOL=${PROBE_PROTOCOL:-udp}
AUTH=${AUTH:-kubernetes}
EVIDENCE=${EVIDENCE:-basic}
READ_PODS_IN=${READ_PODS_IN:-}
IGNORE_GAPS=${IGNORE_GAPS:-}
ACCEPTED_FINDINGS=${ACCEPTED_FINDINGS:-}
DISABLE_CHECKS=${DISABLE_CHECKS:-}
DNS_NAMESPACE=${DNS_NAMESPACE:-}
DNS_SELECTOR=${DNS_SELECTOR:-}
NODE_CONDITIONS=${NODE_CONDITIONS:-false}
ALLOW_OLD_AGENTS=${ALLOW_OLD_AGENTS:-false}
WEB_CONFIG_SECRET=${WEB_CONFIG_SECRET:-}
WEB_CONFIG_TLS=${WEB_CONFIG_TLS:-false}
ALERTMANAGER_URLS=${ALERTMANAGER_URLS:-}
ALERTMANAGER_SECRET=${ALERTMANAGER_SECRET:-}
WEBHOOK_URL=${WEBHOOK_URL:-}
WEBHOOK_SECRET=${WEBHOOK_SECRET:-}
OTLP_ENDPOINT=${OTLP_ENDPOINT:-}
OTLP_SECRET=${OTLP_SECRET:-}
SERVER_ARGS=${SERVER_ARGS:-}
AGENT_ARGS=${AGENT_ARGS:-}
TOLERATED_LOSS=${TOLERATED_LOSS:-}
TRAFFIC_BUDGET=${TRAFFIC_BUDGET:-}
EXTERNAL_URL=${EXTERNAL_URL:-}
ALERT_LABELS=${ALERT_LABELS:-}
MON_DETAIL=${MON_DETAIL:-pairs}
MON_NS=${MON_NS:-monitoring}
MON_LABELS=${MON_LABELS:-}
MON_ACCOUNT=${MON_ACCOUNT:-prometheus-k8s}
MON_CA_SECRET=${MON_CA_SECRET:-}
MON_AUTH_SECRET=${MON_AUTH_SECRET:-}
MON_WATCHDOG=${MON_WATCHDOG:-false}

# number NAME LOW HIGH
number() {
    if [[ ! ${!1} =~ ^[1-9][0-9]{0,5}$ ]] || ((${!1} < $2 || ${!1} > $3)); then
        fail "$1=${!1}: want a number from $2 to $3"
    fi
}

# normalize rewrites lists with commas alone and each item once, and words in small letters.
normalize() {
    local name
    for name in READ_PODS_IN IGNORE_GAPS PLATFORM HOST_AGENTS USE_ETCD_ENDPOINT AUTH EVIDENCE NODE_CONDITIONS \
        ALLOW_OLD_AGENTS WEB_CONFIG_TLS MON_DETAIL MON_WATCHDOG PROBE_PROTOCOL DISABLE_CHECKS; do
        printf -v $name '%s' "$(tr '[:upper:]' '[:lower:]' <<<"${!name}")"
    done
    local items item list
    for name in PULL_SECRETS ETCD_ENDPOINT READ_PODS_IN IGNORE_GAPS DISABLE_CHECKS ALERTMANAGER_URLS MON_LABELS ALERT_LABELS; do
        list=
        read -ra items <<<"${!name//[,;[:space:]]/ }"
        for item in ${items[@]+"${items[@]}"}; do
            [[ ,$list, == *,"$item",* ]] || list+=${list:+,}$item
        done
        printf -v $name '%s' "$list"
    done
}

check() {
    local label=$LABEL url='https?://[][A-Za-z0-9._~:/%-]+' name
    matches MON_NS "$label" "the name of a namespace"
    matches MON_ACCOUNT '[a-z0-9]([-.a-z0-9]*[a-z0-9])?' "the name of a service account"
    matches MON_LABELS '([-._/A-Za-z0-9]+=[-._A-Za-z0-9]+(,[-._/A-Za-z0-9]+=[-._A-Za-z0-9]+)*)?' "NAME=VALUE, separated by commas"
    for name in SERVER_IMAGE_NAME AGENT_IMAGE_NAME; do
        matches $name '[a-z0-9]([-._:/a-z0-9]*[a-z0-9])?' "the name of an image without its tag, such as registry.example.org:5000/netchecker-server"
    done
    for name in IMAGE_TAG SERVER_IMAGE_TAG AGENT_IMAGE_TAG; do
        matches $name '[A-Za-z0-9_][-._A-Za-z0-9]{0,127}(@sha256:[0-9a-f]{64})?' "a tag such as v3.0.0, with or without @sha256:DIGEST"
    done
    for name in HOST_AGENTS MON_WATCHDOG NODE_CONDITIONS ALLOW_OLD_AGENTS WEB_CONFIG_TLS; do
        matches $name 'true|false' "true or false"
    done
    matches READ_PODS_IN "|$label(,$label)*" "names of namespaces, separated by commas"
    local gap='(network|node|family|dns|dns_service|rbac|canary|probe_unavailable|socket_option|evidence_unreadable|throttled|ipv6_unreachable|udp|other)(:[-._/*?a-z0-9]+)?'
    matches IGNORE_GAPS "|$gap(,$gap)*" "coverage gaps as netcheck matrix names them, such as dns_service,node:gpu-*"
    local check='(canary|pod-events|local-pods|proxy-health|held-connections|lookups|upstream-dns|common-port)'
    matches DISABLE_CHECKS "|$check(,$check)*" "some of ${check//[()]/}, separated by commas"
    [[ -z $ACCEPTED_FINDINGS || -f $ACCEPTED_FINDINGS && -r $ACCEPTED_FINDINGS ]] ||
        fail "ACCEPTED_FINDINGS=$ACCEPTED_FINDINGS: want a file with the list, as netcheck findings --accept prints it"
    matches DNS_NAMESPACE "|$label" "the name of a namespace"
    matches DNS_SELECTOR '[-._/=!,() A-Za-z0-9]*' "a label selector such as k8s-app=kube-dns"
    matches PULL_SECRETS "|$label([.,]$label)*" "names of Secrets, separated by commas"
    matches PLATFORM '|kubernetes|openshift|gke-autopilot' "kubernetes, openshift or gke-autopilot"
    matches USE_ETCD_ENDPOINT '|true|false' "true or false"
    matches PROBE_PROTOCOL 'udp|tcp' "udp or tcp"
    matches AUTH 'kubernetes|none' "kubernetes or none"
    matches EVIDENCE 'basic|privileged' "basic or privileged"
    number NODE_PORT 1 65535
    # The programs do not run as root, which could have the lower ones.
    for name in SERVER_PORT PROBE_PORT GOSSIP_PORT; do
        number $name 1024 65535
    done
    [[ $PROBE_PORT != "$GOSSIP_PORT" ]] || fail "GOSSIP_PORT=$GOSSIP_PORT: PROBE_PORT is the same"
    [[ $SERVER_PORT != "$GOSSIP_PORT" ]] || fail "GOSSIP_PORT=$GOSSIP_PORT: SERVER_PORT is the same"
    number AGENT_REPORT_INTERVAL 1 86400
    local zone='[-._A-Za-z0-9]+=' share='(0?[.,](0[5-9]|[1-9])[0-9]*|[1-4]([.,][0-9]+)?|5([.,]0+)?) ?%'
    matches TOLERATED_LOSS "(($zone)?$share(, ?$zone$share)*)?" '0.05% to 5%, then any zones, as in 0.1%,edge=2%'
    [[ -z $TRAFFIC_BUDGET ]] || number TRAFFIC_BUDGET 1000 999999
    number SERVER_REPLICAS 1 9
    matches DATA_VOLUME '|pvc:[a-z0-9]([-.a-z0-9]*[a-z0-9])?|hostpath:/[-._/A-Za-z0-9]+' "pvc:NAME or hostpath:/FOLDER"
    matches SERVER_NODE '|[a-z0-9]([-.a-z0-9]*[a-z0-9])?' "the name of a node"
    matches ALERTMANAGER_URLS "|$url(,$url)*" "URLs such as http://alertmanager.monitoring:9093, separated by commas"
    matches EXTERNAL_URL "|$url" "a URL such as https://netchecker.example.org"
    matches MON_DETAIL 'full|pairs|nodes' "full, pairs or nodes"
    local pair='[A-Za-z][A-Za-z0-9_]*=[-._:/@A-Za-z0-9]+'
    matches ALERT_LABELS "|$pair(,$pair)*" "NAME=VALUE, separated by commas, such as cluster=berlin"
    matches WEBHOOK_URL "|$url([?][A-Za-z0-9._~:/%=&+-]*)?" "a URL such as https://example.org/netchecker"
    matches OTLP_ENDPOINT "|$url" "a URL such as http://otel-collector.monitoring:4318"
    for name in ETCD_SECRET WEB_CONFIG_SECRET MON_CA_SECRET MON_AUTH_SECRET ALERTMANAGER_SECRET WEBHOOK_SECRET OTLP_SECRET; do
        matches $name '|[a-z0-9]([-.a-z0-9]*[a-z0-9])?' "the name of a Secret"
    done
    [[ $WEB_CONFIG_TLS == false || -n $WEB_CONFIG_SECRET ]] || fail "WEB_CONFIG_TLS=true: want WEB_CONFIG_SECRET too, the Secret that has web.yml"
    [[ -z $MON_CA_SECRET || $WEB_CONFIG_TLS == true ]] || fail "MON_CA_SECRET=$MON_CA_SECRET: want WEB_CONFIG_TLS=true too, without which there is no HTTPS"
    [[ -z $ALERTMANAGER_SECRET || -n $ALERTMANAGER_URLS ]] || fail "ALERTMANAGER_SECRET=$ALERTMANAGER_SECRET: want ALERTMANAGER_URLS too"
    [[ -z $OTLP_SECRET || -n $OTLP_ENDPOINT ]] || fail "OTLP_SECRET=$OTLP_SECRET: want OTLP_ENDPOINT too"
    [[ -n $WEBHOOK_URL || -z $WEBHOOK_SECRET ]] || fail "WEBHOOK_SECRET=$WEBHOOK_SECRET: want WEBHOOK_URL too"
    [[ -z $WEBHOOK_URL || -n $WEBHOOK_SECRET ]] || fail "WEBHOOK_URL: want WEBHOOK_SECRET too, the Secret that signs the events"
    [[ $DATA_VOLUME != hostpath:* || -n $SERVER_NODE ]] || fail "DATA_VOLUME=$DATA_VOLUME: want SERVER_NODE too, the node that has the folder"
    [[ -z $DATA_VOLUME || $SERVER_REPLICAS == 1 ]] || fail "SERVER_REPLICAS=$SERVER_REPLICAS: only one server can have DATA_VOLUME open"
}

# add_registry puts REGISTRY before the image names that have no slash.
add_registry() {
    local name registry
    for name in SERVER_IMAGE_NAME AGENT_IMAGE_NAME; do
        [[ -n $REGISTRY && ${!name} != */* ]] || continue
        matches REGISTRY '(https?://|oci://|docker://)?[A-Za-z0-9][-.A-Za-z0-9]*(:[0-9]+)?(/[A-Za-z0-9][-._A-Za-z0-9]*)*/?' \
            "HOST[:PORT][/PATH] without an image or tag, such as registry.example.org/team"
        registry=$(tr '[:upper:]' '[:lower:]' <<<"${REGISTRY#*://}")
        printf -v $name '%s/%s' "${registry%/}" "${!name}"
    done
}

# etcd_urls sets ETCD_ENDPOINT to what the server's pod can reach: the members' own URLs in place
# of localhost, which is another place there.
etcd_urls() {
    [[ $USE_ETCD_ENDPOINT == true && $PURGE == false ]] || return 0
    if [[ $ETCD_ENDPOINT =~ //(localhost|127\.|\[::1\]) ]]; then
        command -v etcdctl >/dev/null ||
            fail "ETCD_ENDPOINT=$ETCD_ENDPOINT: the server's pod cannot reach this address, and without etcdctl the members' addresses are unknown; want https://ADDRESS:2379"
        local members
        members=$(ETCDCTL_API=3 etcdctl --endpoints="$ETCD_ENDPOINT" member list) || fail "etcdctl --endpoints=$ETCD_ENDPOINT member list: failed"
        ETCD_ENDPOINT=$(awk -F', ' '{print $5}' <<<"$members" | paste -sd, -)
    fi
    matches ETCD_ENDPOINT 'https?://[]A-Za-z0-9.:[-]+(,https?://[]A-Za-z0-9.:[-]+)*' "URLs such as https://192.0.2.1:2379, separated by commas"
    echo "[etcd_endpoint] information of etcd: $ETCD_ENDPOINT"
}

# flags NAME: turns words into a list in YAML, one flag a line.
flags() {
    local words word list=
    read -ra words <<<"${!1//[[:space:]]/ }"
    for word in ${words[@]+"${words[@]}"}; do
        [[ $word == -* ]] || fail "$1: ${word%%[?@]*}: want flags such as -probe-rate=100"
        add list "- '${word//\'/\'\'}'"
    done
    printf -v "$1" '%s' "$list"
}

# move_urls PART URL_FLAG...: moves the flags whose URLs may have a token from PART_ARGS to the array URLS, as variables for
# a Secret, and sets what the pod needs to read it. The given flags come first; netchecker.urls in the chart does the same.
move_urls() {
    local args=$1_ARGS words word variable flag last name plain='' moved=' '
    local url='^--?((alertmanager-urls|webhook-url|otlp-endpoint)=.|(services|probeurls)=.*[?@])'
    read -ra words <<<"${!args//[[:space:]]/ }"
    URLS=()
    for variable in ALERTMANAGER_URLS OTLP_ENDPOINT PROBEURLS SERVICES WEBHOOK_URL; do
        last=''
        flag=$(tr '[:upper:]_' '[:lower:]-' <<<"$variable")
        for word in "${@:2}" ${words[@]+"${words[@]}"}; do
            [[ ! $word =~ ^--?$flag= ]] || last=$word
        done
        # The kubelet expands a $ only in an argument.
        [[ $last =~ $url && $last != *'$'* ]] || continue
        URLS+=("NETCHECKER_$variable=${last#*=}")
        moved+="-$flag --$flag "
    done
    for word in ${words[@]+"${words[@]}"}; do
        [[ $moved == *" ${word%%=*} "* ]] || plain+=" $word"
    done
    printf -v "$args" %s "$plain"
    ((${#URLS[@]} > 0)) || return 0
    name=netchecker-$(tr '[:upper:]' '[:lower:]' <<<"$1")-urls
    add URL_SECRETS "$(secret "$name" "${URLS[@]}")"
    printf -v "$1_ENV_FROM" %s "envFrom: [{secretRef: {name: $name}}]"
    printf -v "$1_CHECKSUM" %s "checksum/urls: \"$(printf '%s\n' "${URLS[@]}" | digest)\"" # restarts the pods
}

# values computes what the manifests take besides the variables of the environment.
# shellcheck disable=SC2034 # they are used by their names, in fill
values() {
    STORE_ARGS='' SERVER_MOUNTS='' SERVER_VOLUMES='' IMAGE_PULL_SECRETS='' MONITOR_LABELS=''
    STRATEGY='strategy: {type: RollingUpdate, rollingUpdate: {maxSurge: 1, maxUnavailable: 0}}'
    MASTER_ARGS='' PODS_ARGS='' CONDITIONS_ARGS=''
    [[ $AUTH != kubernetes ]] || MASTER_ARGS='- -secret-file=/etc/netchecker/master/master-key'
    [[ -z $READ_PODS_IN ]] || PODS_ARGS="- -read-pods-in=$READ_PODS_IN"
    [[ $NODE_CONDITIONS != true ]] || CONDITIONS_ARGS='- -node-conditions'
    [[ -z $TOLERATED_LOSS ]] || add CONDITIONS_ARGS "- -tolerated-loss=$TOLERATED_LOSS"
    [[ -z $PULL_SECRETS ]] || IMAGE_PULL_SECRETS="imagePullSecrets: [{name: \"${PULL_SECRETS//,/\"\}, {name: \"}\"}]"
    [[ $ALLOW_OLD_AGENTS != true ]] || SERVER_ARGS="-allow-unauthenticated-reports $SERVER_ARGS"
    PROBE_ARGS=''
    [[ $PROBE_PROTOCOL != tcp ]] || add PROBE_ARGS '- -probe-protocol=tcp'
    [[ -z $TRAFFIC_BUDGET ]] || add PROBE_ARGS "- -traffic-budget=$TRAFFIC_BUDGET"
    if [[ $USE_ETCD_ENDPOINT == true ]]; then
        add STORE_ARGS "- -etcd-endpoints=$ETCD_ENDPOINT"
    elif [[ -z $DATA_VOLUME ]]; then
        add STORE_ARGS '- -kubeproxyinit'
    fi
    if [[ $USE_ETCD_ENDPOINT == true && -n $ETCD_SECRET ]]; then
        add STORE_ARGS '- -etcd-ca=/etc/netchecker/etcd/ca.crt'
        add STORE_ARGS '- -etcd-cert=/etc/netchecker/etcd/tls.crt'
        add STORE_ARGS '- -etcd-key=/etc/netchecker/etcd/tls.key'
        add SERVER_MOUNTS '- {name: etcd, mountPath: /etc/netchecker/etcd, readOnly: true}'
        add SERVER_VOLUMES "- {name: etcd, secret: {secretName: $ETCD_SECRET, defaultMode: 0440}}"
    fi
    if [[ -n $DATA_VOLUME ]]; then
        STRATEGY='strategy: {type: Recreate}'
        add STORE_ARGS '- -data-dir=/var/lib/netchecker'
        add SERVER_MOUNTS '- {name: data, mountPath: /var/lib/netchecker}'
        case $DATA_VOLUME in
            pvc:*) add SERVER_VOLUMES "- {name: data, persistentVolumeClaim: {claimName: ${DATA_VOLUME#*:}}}" ;;
            *) add SERVER_VOLUMES "- {name: data, hostPath: {path: ${DATA_VOLUME#*:}, type: Directory}}" ;;
        esac
    fi
    rbac_values
    URL_SECRETS='' SERVER_ENV_FROM='' SERVER_CHECKSUM='' AGENT_ENV_FROM='' AGENT_CHECKSUM=''
    move_urls SERVER "-alertmanager-urls=$ALERTMANAGER_URLS" "-webhook-url=$WEBHOOK_URL" "-otlp-endpoint=$OTLP_ENDPOINT"
    move_urls AGENT
    HOSTNET_ANNOTATIONS=''
    [[ -z $AGENT_CHECKSUM ]] || HOSTNET_ANNOTATIONS="annotations: {$AGENT_CHECKSUM}"
    flags SERVER_ARGS
    flags AGENT_ARGS
    accepted_values
    web_values
    notify_values
    server_node_values
    local labels label
    IFS=, read -ra labels <<<"$MON_LABELS"
    for label in ${labels[@]+"${labels[@]}"}; do
        add MONITOR_LABELS "${label%%=*}: \"${label#*=}\""
    done
}

# rbac_values turns the rules that the server will not use into comments, as netchecker.rights does in the chart.
# shellcheck disable=SC2034 # they are used by their names, in fill
rbac_values() {
    local flags=$STORE_ARGS$CONDITIONS_ARGS$SERVER_ARGS
    NO_REPORTS='# ' NO_CHECKPOINT='# ' NO_LEASE='# ' NO_TOKENS='# '
    [[ $flags != *kubeproxyinit* ]] || NO_REPORTS=''
    [[ -n $NO_REPORTS || $USE_ETCD_ENDPOINT == true ]] || NO_CHECKPOINT=''
    [[ -n $NO_CHECKPOINT && -z $WEBHOOK_URL && ! $flags =~ etcd-endpoints|node-conditions|webhook-url ]] || NO_LEASE=''
    [[ $AUTH != kubernetes && $flags != *-auth=* ]] || NO_TOKENS=''
}

# server_node_values selects SERVER_NODE by the node's name or by its hostname label, which may differ.
# shellcheck disable=SC2034 # it is used by its name, in fill
server_node_values() {
    SERVER_NODE_AFFINITY=''
    [[ -n $SERVER_NODE ]] || return 0
    local is="operator: In, values: [\"$SERVER_NODE\"]" terms
    terms="{matchFields: [{key: metadata.name, $is}]}"
    # A label has 63 characters at most.
    ((${#SERVER_NODE} > 63)) || terms+=", {matchExpressions: [{key: kubernetes.io/hostname, $is}]}"
    SERVER_NODE_AFFINITY="nodeAffinity: {requiredDuringSchedulingIgnoredDuringExecution: {nodeSelectorTerms: [$terms]}}"
}

# runs CHECK: the check is not disabled.
runs() { [[ ,$DISABLE_CHECKS, != *,"$1",* ]]; }

# platform_values detects the platform and computes the values that its admission rules decide.
# shellcheck disable=SC2034 # they are used by their names, in fill
platform_values() {
    if [[ -z $PLATFORM ]]; then
        PLATFORM=kubernetes
        ! exists apiservice v1.security.openshift.io || PLATFORM=openshift
    fi
    RUN_AS_USER='runAsUser: 65532' FS_GROUP='fsGroup: 65532' AGENT_AFFINITY='affinity:' DNS_ROLE_NS=kube-system
    case $PLATFORM in
        openshift) # assigns the user and fsGroup from a range of the namespace
            RUN_AS_USER='' FS_GROUP='' DNS_ROLE_NS=openshift-dns
            [[ $DATA_VOLUME != hostpath:* || $PURGE == true ]] ||
                fail "DATA_VOLUME=$DATA_VOLUME: OpenShift admits no hostPath; want pvc:NAME, or PLATFORM=kubernetes and an SCC of your own"
            ;;
        gke-autopilot)
            AGENT_AFFINITY='' HOST_AGENTS=false
            ! runs canary || DISABLE_CHECKS+=${DISABLE_CHECKS:+,}canary
            ! runs pod-events || DISABLE_CHECKS+=,pod-events
            ;;
    esac
    HOSTNET_ARGS='' HOSTNET_NON_ROOT=true HOSTNET_USER=$RUN_AS_USER HOSTNET_CAPABILITIES='{drop: [ALL]}' HOSTNET_SCC=hostnetwork-v2
    if [[ $EVIDENCE == privileged ]]; then
        HOSTNET_ARGS='- -evidence=privileged' HOSTNET_NON_ROOT=false HOSTNET_USER='runAsUser: 0'
        HOSTNET_CAPABILITIES='{drop: [ALL], add: [NET_ADMIN, NET_RAW]}' HOSTNET_SCC=privileged
    fi
    [[ $HOST_AGENTS == false ]] || FILES+=(agent-hostnet-ds)
    ! runs canary || FILES+=(canary)
    NS_LEVEL='' CANARY_BESIDE_SERVER=''
    [[ $HOST_AGENTS == false ]] || NS_LEVEL="$ENFORCE: privileged"
    if exists crd nodepools.karpenter.sh; then
        CANARY_BESIDE_SERVER='preferredDuringSchedulingIgnoredDuringExecution: [{weight: 100, podAffinityTerm: '
        CANARY_BESIDE_SERVER+='{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: netchecker-server}}}}]'
    fi
    coverage_values
}

# coverage_values computes the flags for the DNS Service and for intended gaps, including those that the platform causes.
# shellcheck disable=SC2034 # it is used by its name, in fill
coverage_values() {
    local gaps=$IGNORE_GAPS
    [[ $HOST_AGENTS == true ]] || gaps+=${gaps:+,}network:host
    [[ $PLATFORM != gke-autopilot ]] || gaps+=${gaps:+,}dns_service
    COVERAGE_ARGS='' DNS_ROLE_NS=${DNS_NAMESPACE:-$DNS_ROLE_NS}
    [[ -z $gaps ]] || add COVERAGE_ARGS "- '-ignore-gaps=$gaps'"
    [[ -z $DISABLE_CHECKS ]] || add COVERAGE_ARGS "- -disable-checks=$DISABLE_CHECKS"
    [[ -z $DNS_NAMESPACE$DNS_SELECTOR ]] || add COVERAGE_ARGS "- -dns-namespace=$DNS_ROLE_NS"
    [[ -z $DNS_SELECTOR ]] || add COVERAGE_ARGS "- '-dns-selector=$DNS_SELECTOR'"
}

# accepted_values puts the file of ACCEPTED_FINDINGS, or the earlier list, into the ConfigMap that the server reloads.
# shellcheck disable=SC2034 # it is used by its name, in fill
accepted_values() {
    ACCEPTED_LIST='"[]"'
    [[ -n $ACCEPTED_FINDINGS$ACCEPTED_TEXT ]] || return 0
    local text=$ACCEPTED_TEXT line
    [[ -z $ACCEPTED_FINDINGS ]] || case $(od -An -tx1 -N2 <"$ACCEPTED_FINDINGS" | tr -d ' ') in
        fffe | feff) text=$(iconv -f UTF-16 -t UTF-8 <"$ACCEPTED_FINDINGS") ;;
        *) text=$(<"$ACCEPTED_FINDINGS") ;;
    esac
    text=${text#$'\xef\xbb\xbf'}
    text=${text//$'\r\n'/$'\n'}
    text=${text//$'\r'/$'\n'}
    ACCEPTED_LIST='|2-' # the first line may be indented
    while IFS= read -r line; do
        add ACCEPTED_LIST "  $line"
    done <<<"$text"
}

# web_values is the part of values that follows from a web configuration.
# shellcheck disable=SC2034 # they are used by their names, in fill
web_values() {
    WEB_ARGS='' WEB_SCHEME=HTTP SCRAPE_SCHEME='' MONITOR_WEB='' AGENT_WEB_ARGS='' AGENT_MOUNTS='' AGENT_VOLUMES=''
    [[ -n $WEB_CONFIG_SECRET ]] || return 0
    WEB_ARGS='- -web-config=/etc/netchecker/web/web.yml'
    add SERVER_MOUNTS '- {name: web, mountPath: /etc/netchecker/web, readOnly: true}'
    add SERVER_VOLUMES "- {name: web, secret: {secretName: $WEB_CONFIG_SECRET, defaultMode: 0440}}"
    if [[ $WEB_CONFIG_TLS == true ]]; then
        WEB_SCHEME=HTTPS SCRAPE_SCHEME='prometheus.io/scheme: https'
        AGENT_WEB_ARGS='- -server-ca=/etc/netchecker/web/ca.crt'
        AGENT_MOUNTS='- {name: server-ca, mountPath: /etc/netchecker/web, readOnly: true}'
        AGENT_VOLUMES="- {name: server-ca, secret: {secretName: $WEB_CONFIG_SECRET, items: [{key: ca.crt, path: ca.crt}], defaultMode: 0440}}"
        local ca=
        [[ -z $MON_CA_SECRET ]] || ca=", ca: {secret: {name: $MON_CA_SECRET, key: ca.crt}}"
        add MONITOR_WEB 'scheme: https'
        add MONITOR_WEB "tlsConfig: {serverName: netchecker-service$ca}"
    fi
}

# notify_values is the part of values that says who is told of findings and metrics.
# shellcheck disable=SC2034 # they are used by their names, in fill
notify_values() {
    NOTIFY_ARGS=''
    [[ -z $EXTERNAL_URL ]] || add NOTIFY_ARGS "- '-external-url=$EXTERNAL_URL'"
    [[ -z $ALERTMANAGER_URLS ]] || add NOTIFY_ARGS '- -alert-resolve-delay=90s'
    [[ -z $ALERTMANAGER_URLS || -z $ALERT_LABELS ]] || add NOTIFY_ARGS "- '-alert-labels=$ALERT_LABELS'"
    if [[ -n $ALERTMANAGER_SECRET ]]; then
        add NOTIFY_ARGS '- -alertmanager-http-config=/etc/netchecker/alertmanager/http.yml'
        add SERVER_MOUNTS '- {name: alertmanager, mountPath: /etc/netchecker/alertmanager, readOnly: true}'
        add SERVER_VOLUMES "- {name: alertmanager, secret: {secretName: $ALERTMANAGER_SECRET, defaultMode: 0440}}"
    fi
    if [[ -n $WEBHOOK_URL ]]; then
        add NOTIFY_ARGS '- -webhook-secret-file=/etc/netchecker/webhook/secret'
        add SERVER_MOUNTS '- {name: webhook, mountPath: /etc/netchecker/webhook, readOnly: true}'
        add SERVER_VOLUMES "- {name: webhook, secret: {secretName: $WEBHOOK_SECRET, defaultMode: 0440}}"
    fi
    if [[ -n $OTLP_SECRET ]]; then
        add NOTIFY_ARGS '- -otlp-http-config=/etc/netchecker/otlp/http.yml'
        add SERVER_MOUNTS '- {name: otlp, mountPath: /etc/netchecker/otlp, readOnly: true}'
        add SERVER_VOLUMES "- {name: otlp, secret: {secretName: $OTLP_SECRET, defaultMode: 0440}}"
    fi
}

# monitoring_values adapts the alert rules and the monitors. It needs the platform.
# shellcheck disable=SC2034 # they are used by their names, in fill
monitoring_values() {
    RULE_LABELS='' MONITOR_PARAMS="params: {detail: [$MON_DETAIL]}"
    local labels label taken=' alertname severity finding kind node peer network network_name '
    taken+='cause title detail remediation finding_url runbook_url '
    IFS=, read -ra labels <<<"$ALERT_LABELS"
    for label in ${labels[@]+"${labels[@]}"}; do
        [[ $taken != *" ${label%%=*} "* ]] || fail "ALERT_LABELS=$ALERT_LABELS: the alerts already have the label ${label%%=*}"
        taken+="${label%%=*} "
        add RULE_LABELS "\"${label%%=*}\": \"${label#*=}\""
    done
    [[ $PLATFORM == openshift ]] || return 0
    # Its Prometheus ignores the namespaceSelector and honorLabels of a monitor.
    [[ $MON_NS != monitoring ]] || MON_NS=$NS
    add MONITOR_WEB 'metricRelabelings:'
    add MONITOR_WEB '  - {action: replace, sourceLabels: [exported_service], regex: (.+), targetLabel: service}'
    add MONITOR_WEB '  - {action: labeldrop, regex: exported_service}'
}

# fill TEXT: sets REPLY to the text with each ${NAME} replaced by the variable's value.
# shellcheck disable=SC2016 # that is the text, not a variable of ours
fill() {
    local rest=$1 name
    REPLY=
    while [[ $rest == *'${'*'}'* ]]; do
        REPLY+=${rest%%\$\{*}
        rest=${rest#*\$\{}
        name=${rest%%\}*}
        REPLY+=${!name}
        rest=${rest#*\}}
    done
    REPLY+=$rest
}

# render FILE...: the manifests with each line that carries a marker replaced; see base/kustomization.yaml.
render() {
    local file line part mark=' # deploy.sh: ' removed=
    for file; do
        [[ $file == "$1" ]] || echo ---
        while IFS= read -r line || [[ -n $line ]]; do
            [[ -z $removed || $line != "$removed"* ]] || continue
            removed=
            if [[ $line != *"${mark# }"* ]]; then
                printf '%s\n' "$line"
                continue
            fi
            fill "${line#*"${mark# }"}"
            if [[ -z $REPLY ]]; then
                [[ $line != *":$mark"* ]] || removed="${line%%[! ]*} " # the indentation of the key's block
                continue
            fi
            while IFS= read -r part; do
                printf '%s%s\n' "${line%%[! ]*}" "$part"
            done <<<"$REPLY"
        done <"$file"
    done
}

# pod_roles FOLDER: the rights of READ_PODS_IN, for each of its namespaces.
# shellcheck disable=SC2034 # it is used by its name, in fill
pod_roles() {
    local namespaces POD_NS
    IFS=, read -ra namespaces <<<"$READ_PODS_IN"
    for POD_NS in ${namespaces[@]+"${namespaces[@]}"}; do
        echo ---
        render "$1/rbac-pods.yaml"
    done
}

# The files in the order in which they are applied, by the original's names where it had them. The first one
# has the binding that shows whose the CRD and the PriorityClass are.
FILES=(rbac crd priority networkpolicy server-dep server-svc mesh-svc agent-ds)

# render_all writes the manifests to RENDERED, a private folder.
render_all() {
    RENDERED=$(mktemp -d)
    trap 'rm -rf "$RENDERED"' EXIT
    local base=$HERE/base
    render "$base/namespace.yaml" >"$RENDERED/netchecker-ns.yml"
    render "$base/crd.yaml" >"$RENDERED/netchecker-crd.yml"
    {
        render "$base/rbac.yaml"
        # Autopilot rejects all writes to kube-system.
        [[ $PLATFORM == gke-autopilot ]] || { echo --- && render "$base/rbac-dns.yaml"; }
        [[ $PLATFORM != openshift || $HOST_AGENTS == false ]] || { echo --- && render "$HERE/kustomize/openshift/rbac-scc.yaml"; }
        ! runs pod-events || { echo --- && render "$base/rbac-events.yaml"; }
        pod_roles "$base"
        [[ $NODE_CONDITIONS != true ]] || { echo --- && render "$base/rbac-conditions.yaml"; }
    } >"$RENDERED/netchecker-rbac.yml"
    render "$base/priority.yaml" >"$RENDERED/netchecker-priority.yml"
    render "$base/networkpolicy.yaml" >"$RENDERED/netchecker-networkpolicy.yml"
    render "$base/server.yaml" >"$RENDERED/netchecker-server-dep.yml"
    render "$base/service.yaml" >"$RENDERED/netchecker-server-svc.yml"
    render "$base/mesh-service.yaml" >"$RENDERED/netchecker-mesh-svc.yml"
    render "$base/agent.yaml" >"$RENDERED/netchecker-agent-ds.yml"
    [[ $HOST_AGENTS == false ]] || render "$base/agent-hostnet.yaml" >"$RENDERED/netchecker-agent-hostnet-ds.yml"
    ! runs canary || render "$base/canary.yaml" >"$RENDERED/netchecker-canary.yml"
    render "$HERE"/monitoring/{access,servicemonitor,podmonitor,prometheusrule,dashboards}.yaml >"$RENDERED/mon.yml"
    [[ $MON_WATCHDOG != true ]] || { echo --- && render "$HERE/monitoring/watchdog.yaml"; } >>"$RENDERED/mon.yml"
}

# look_for_operator sets OPERATOR to true when there is a Prometheus operator with its namespace.
look_for_operator() {
    OPERATOR=false
    [[ -n $MONITOR_KINDS ]] || return 0
    if [[ $MON_NS == "$NS" ]] || exists namespace "$MON_NS"; then # the script creates NS
        OPERATOR=true
    fi
}

# scrape_values names the monitor's Secret. The operator ignores a monitor whose Secret is missing, so a mon.yml that
# the script does not apply gets no copy of the password.
scrape_values() {
    SCRAPE_SECRET=$MON_AUTH_SECRET
    [[ $OPERATOR == false ]] || SCRAPE_SECRET=${MON_AUTH_SECRET:-$PASSWORD_COPY}
    [[ -z $SCRAPE_SECRET ]] ||
        add MONITOR_WEB "basicAuth: {username: {name: $SCRAPE_SECRET, key: username}, password: {name: $SCRAPE_SECRET, key: password}}"
}

# look_for_old_binding sets OLD_BINDING to true when the original's is there: cluster-admin for every
# pod of the namespace that has no service account of its own.
look_for_old_binding() {
    OLD_BINDING=false
    ask_for "$NS" clusterrolebinding/rds-admin-binding '{.roleRef.name} {.subjects[*].name}'
    [[ $REPLY != "cluster-admin system:serviceaccount:$NS:default" ]] || OLD_BINDING=true
}

# secret_key SECRET KEY: sets REPLY to what a Secret in NS has under the key.
secret_key() {
    ask -n "$NS" get secret "$1" -o "jsonpath={.data.${2//./\\.}}"
    REPLY=$(decode "$REPLY")
}

# look_at_web_config compares the Secret with what it is said to be: kubelets that ask by the wrong
# scheme would restart the server for ever.
look_at_web_config() {
    [[ -n $WEB_CONFIG_SECRET && $PURGE != true ]] || return 0
    local has=false which=no
    if ! exists_in "$NS" secret "$WEB_CONFIG_SECRET"; then
        echo "no Secret $NS/$WEB_CONFIG_SECRET yet: the pods wait for it"
        return
    fi
    secret_key "$WEB_CONFIG_SECRET" web.yml
    [[ -n $REPLY ]] || fail "Secret $NS/$WEB_CONFIG_SECRET has no web.yml"
    ! grep -q '^[^#]*tls_server_config' <<<"$REPLY" || has=true which=a
    [[ $WEB_CONFIG_TLS == "$has" ]] || fail "WEB_CONFIG_TLS=$WEB_CONFIG_TLS: web.yml in the Secret $NS/$WEB_CONFIG_SECRET has $which tls_server_config"
    [[ $has == true ]] || return 0
    secret_key "$WEB_CONFIG_SECRET" ca.crt
    [[ -n $REPLY ]] || fail "Secret $NS/$WEB_CONFIG_SECRET has no ca.crt, with which agents verify the server's certificate"
}

random_key() { head -c 32 /dev/urandom | base64 | tr -d '\n'; }

# copy_password gives Prometheus the password, with which it gets the whole text of each alert.
copy_password() {
    [[ $SCRAPE_SECRET == "$PASSWORD_COPY" ]] || return 0
    secret_key netchecker-password password
    NS=$MON_NS secret "$PASSWORD_COPY" username=netchecker "password=$REPLY" | kubectl apply -f -
}

deploy() {
    local name
    [[ -z $REUSED ]] || printf '%s\n' "Reusing the settings of the existing installation (NAME= resets one):" "$REUSED"
    publish
    echo "Deploying netchecker server and agents"
    prepare_namespace
    # With other keys, every new agent would be a stranger to those that have not restarted yet.
    create_once netchecker-keys "gossip-key=$(random_key)" "master-key=$(random_key)"
    create_once netchecker-password "password=$(od -An -tx1 -N16 /dev/urandom | tr -d ' \n')"
    store_settings
    [[ -z $URL_SECRETS ]] || printf '%s\n' "$URL_SECRETS" | kubectl apply -f -
    for name in "${FILES[@]}"; do
        [[ $name == "$SKIPPED" ]] || kubectl apply -f "$KUBE_DIR/netchecker-$name.yml"
    done
    if [[ $OPERATOR == true ]]; then
        copy_password
        kubectl apply -f "$KUBE_DIR/mon.yml"
    else
        echo "no Prometheus operator, or no namespace $MON_NS: $KUBE_DIR/mon.yml is written but not applied; for a Prometheus without the operator, see deploy/monitoring"
    fi
    prune
    if [[ $OLD_BINDING == true ]]; then
        echo "the old netchecker's ClusterRoleBinding still exists and is no longer needed: kubectl delete clusterrolebinding rds-admin-binding"
    fi
    find_unready_nodes
    [[ -z $UNREADY_NODES ]] || echo "These nodes are not ready, and may lack the new agents until they are:$UNREADY_NODES"
}

purge() {
    echo "Erasing netchecker server and agents"
    # An interrupted run must still know that the script created the namespace.
    [[ $NS_STATE != created ]] || kubectl annotate --overwrite namespace "$NS" "$CREATED_BY=deploy.sh" >/dev/null
    remove_installation
    [[ $OLD_BINDING == false ]] || kubectl delete clusterrolebinding rds-admin-binding
    remove_namespace
}

# node_address prints the address of a ready node for a URL, or NODE. Node ports do not answer on 127.0.0.1 with
# kube-proxy in nftables or IPVS mode.
node_address() {
    local all ready address
    all=$(kubectl get nodes -l "$AGENT_NODES" \
        -o 'jsonpath={range .items[*]}{.status.conditions[?(@.type=="Ready")].status} {.status.addresses[?(@.type=="InternalIP")].address}{"\n"}{end}') || all=
    while read -r ready address _; do
        [[ $ready == True && -n $address ]] || continue
        [[ $address != *:* ]] || address=[$address]
        echo "$address"
        return
    done <<<"$all"
    echo NODE
}

hints() {
    local node at
    node=$(node_address)
    at=http://$node:$NODE_PORT
    if [[ $SERVER_IMAGE_NAME != */* || $AGENT_IMAGE_NAME != */* ]]; then
        echo "An image without a registry in its name must be loaded on every node. For a registry, set REGISTRY."
    fi
    if [[ -n $WEB_CONFIG_SECRET ]]; then
        echo "If web.yml has passwords, give curl --user NAME; with HTTPS, --cacert FILE --connect-to netchecker-service:$NODE_PORT:$node:$NODE_PORT"
    fi
    [[ $WEB_CONFIG_TLS != true ]] || at=https://netchecker-service:$NODE_PORT
    if [[ -n $ACCEPTED_FINDINGS ]]; then
        echo "The server loads $ACCEPTED_FINDINGS within about two minutes. A mistake in it then shows in: kubectl netcheck check -n $NS"
    fi
    echo "Use the following commands to "
    echo "- get latest agents reports:"
    echo "  curl '$at/api/v1/agents/' | python3 -mjson.tool"
    echo "- check connectivity with agents:"
    echo "  curl '$at/api/v1/connectivity_check'"
    echo "- get agents metrics:"
    echo "  curl '$at/metrics'"
    echo "- see which paths fail:"
    echo "  curl '$at/api/v1/matrix'"
    echo "- read the password of the user netchecker, which evidence and explanations need:"
    echo "  kubectl -n $NS get secret netchecker-password -o jsonpath='{.data.password}' | base64 -d"
    echo "Without a route to the nodes: kubectl netcheck check -n $NS"
}

main() {
    normalize
    check
    add_registry
    etcd_urls
    values
    platform_values
    monitoring_values
    echo "$NODES"
    look_at_namespace
    look_for_operator
    scrape_values
    look_for_old_binding
    look_at_web_config
    render_all
    survey
    refuse_takeover
    if [[ $PURGE == true ]]; then
        purge
        echo "DONE"
        return
    fi
    deploy
    echo "DONE"
    hints
}

main
