# Keeps the settings of a run in a Secret, and reuses those that the next run does not name. Defaults are not stored, so
# they follow the release.

SETTINGS=(NODE_PORT AGENT_REPORT_INTERVAL REGISTRY SERVER_IMAGE_NAME AGENT_IMAGE_NAME IMAGE_TAG SERVER_IMAGE_TAG
    AGENT_IMAGE_TAG PULL_SECRETS PLATFORM HOST_AGENTS SERVER_PORT USE_ETCD_ENDPOINT ETCD_ENDPOINT ETCD_SECRET DATA_VOLUME
    SERVER_NODE SERVER_REPLICAS PROBE_PORT GOSSIP_PORT PROBE_PROTOCOL AUTH EVIDENCE READ_PODS_IN IGNORE_GAPS DISABLE_CHECKS
    DNS_NAMESPACE DNS_SELECTOR NODE_CONDITIONS ALLOW_OLD_AGENTS WEB_CONFIG_SECRET WEB_CONFIG_TLS ALERTMANAGER_URLS
    ALERTMANAGER_SECRET WEBHOOK_URL WEBHOOK_SECRET OTLP_ENDPOINT OTLP_SECRET TOLERATED_LOSS TRAFFIC_BUDGET SERVER_ARGS
    AGENT_ARGS EXTERNAL_URL ALERT_LABELS MON_DETAIL MON_NS MON_LABELS MON_ACCOUNT MON_CA_SECRET MON_AUTH_SECRET MON_WATCHDOG)

# may_be_secret NAME: the setting can hold a token, so its value is not printed.
may_be_secret() { [[ $1 =~ ^(WEBHOOK_URL|ALERTMANAGER_URLS|OTLP_ENDPOINT|SERVER_ARGS|AGENT_ARGS)$ ]]; }

# is_set NAME: the variable exists, even if it is empty.
is_set() { [[ -n ${!1+set} ]]; }

# earlier NAME VALUE [DEFAULT]: notes a setting of the existing installation in EARLIER_NAME, unless it is the default.
earlier() {
    [[ -z $2 || $2 == "${3:-}" ]] || printf -v "EARLIER_$1" %s "$2"
}

# read_stored_settings notes the settings in the Secret, and RELEASE as the release that stored them.
read_stored_settings() {
    local entry
    ask_for "$NS" secret/netchecker-settings '{.data}'
    for entry in $(pairs "$REPLY"); do
        [[ " ${SETTINGS[*]} RELEASE " != *" ${entry%%=*} "* ]] || printf -v "EARLIER_${entry%%=*}" %s "$(decode "${entry#*=}")"
    done
}

# forget NAME...: these settings are not reused.
forget() {
    local name
    for name; do unset "EARLIER_$name"; done
}

# forget_with NAME DEPENDENT...: turning a setting off also resets those that need it.
forget_with() {
    ! is_set "$1" || [[ -n ${!1} && ${!1} != [Ff][Aa][Ll][Ss][Ee] ]] || forget "${@:2}"
}

# check_earlier_tags rejects a tag that was chosen for another release. With it, old programs would get new manifests;
# without it, the pods would name an image that the user may not have.
check_earlier_tags() {
    local name stored
    [[ ${EARLIER_RELEASE:-} != "$RELEASE" ]] || return 0
    for name in IMAGE_TAG SERVER_IMAGE_TAG AGENT_IMAGE_TAG; do
        stored=EARLIER_$name
        if is_set $name || ! is_set $stored || [[ ${!stored%@*} == "$RELEASE" ]]; then
            continue
        fi
        [[ ${!stored} == "${EARLIER_RELEASE:-}" || $PURGE == true ]] ||
            fail "$name=${!stored} was chosen for another release, so nothing was changed: name the tag for $RELEASE, or set $name= for the default"
        forget $name
    done
}

# reuse_settings gives the variables that this run does not name their earlier values, and lists in CHOSEN what to store.
reuse_settings() {
    local name stored
    for name in "${SETTINGS[@]}" RELEASE; do forget "$name"; done
    read_stored_settings
    read_installed_settings
    MON_NS_BEFORE=${EARLIER_MON_NS:-monitoring}
    ! is_set IMAGE_TAG || forget SERVER_IMAGE_TAG AGENT_IMAGE_TAG
    ! is_set SERVER_IMAGE_TAG || ! is_set AGENT_IMAGE_TAG || forget IMAGE_TAG
    check_earlier_tags
    forget_with WEB_CONFIG_SECRET WEB_CONFIG_TLS MON_CA_SECRET MON_AUTH_SECRET
    forget_with WEB_CONFIG_TLS MON_CA_SECRET
    forget_with ALERTMANAGER_URLS ALERTMANAGER_SECRET
    forget_with WEBHOOK_URL WEBHOOK_SECRET
    forget_with OTLP_ENDPOINT OTLP_SECRET
    CHOSEN=("RELEASE=$RELEASE") REUSED=''
    for name in "${SETTINGS[@]}"; do
        stored=EARLIER_$name
        if ! is_set "$name" && is_set "$stored"; then
            printf -v "$name" %s "${!stored}"
            if may_be_secret "$name"; then add REUSED "  $name"; else add REUSED "  $name=${!name}"; fi
        fi
        # An empty REGISTRY differs from that of a release.
        if is_set "$name" && [[ -n ${!name} || $name == REGISTRY ]]; then
            CHOSEN+=("$name=${!name}")
        fi
    done
    reuse_accepted_findings
}

# reuse_accepted_findings sets ACCEPTED_TEXT to the list in the cluster: the file of an earlier run may be gone.
reuse_accepted_findings() {
    ACCEPTED_TEXT=''
    ! is_set ACCEPTED_FINDINGS || return 0
    ask_for "$NS" configmap/netchecker-accepted-findings '{.data.accepted\.yaml}'
    [[ -n $REPLY && $REPLY != '[]' ]] || return 0
    ACCEPTED_TEXT=$REPLY
    add REUSED '  ACCEPTED_FINDINGS'
}

store_settings() { secret netchecker-settings "${CHOSEN[@]}" | kubectl apply -f -; }
