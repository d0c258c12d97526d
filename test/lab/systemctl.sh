#!/bin/sh
# Stands in for systemctl in a sandbox. It runs the same programs as Debian's units.
# /run/units has a file for each active unit, with the ID of its process, and /etc/units one for each enabled unit.
set -eu

# daemon UNIT PATTERN COMMAND...: starts the command, and waits until its output matches.
daemon() {
    name=$1 pattern=$2
    shift 2
    : >"/run/$name.log"
    setsid "$@" >>"/run/$name.log" 2>&1 </dev/null &
    until grep -q "$pattern" "/run/$name.log"; do
        kill -0 $! 2>/dev/null || { cat "/run/$name.log" >&2; exit 1; }
        sleep 0.1
    done
    echo $! >"/run/units/$name"
}

start() {
    [ ! -e "/run/units/$1" ] || return 0
    case $1 in
    dbus)
        mkdir -p /run/dbus
        daemon dbus unix: dbus-daemon --system --nofork --nopidfile --nosyslog --print-address
        ;;
    firewalld)
        start dbus
        daemon firewalld "Setting policy to 'ACCEPT'" python3 -u /usr/sbin/firewalld --nofork --nopid --debug=1 --log-target console
        firewall-cmd -q --state
        ;;
    systemd-networkd)
        start dbus
        mkdir -p /run/systemd
        daemon systemd-networkd 'Enumeration completed' env SYSTEMD_LOG_TARGET=console /lib/systemd/systemd-networkd
        ;;
    ufw) /lib/ufw/ufw-init start quiet ;;
    nftables) nft -f /etc/nftables.conf ;;
    netfilter-persistent) netfilter-persistent start ;;
    systemd-sysctl) /lib/systemd/systemd-sysctl --prefix=/net ;;
    *) echo "Unit $1.service not found." >&2; exit 5 ;;
    esac
    touch "/run/units/$1"
}

stop() {
    [ -e "/run/units/$1" ] || return 0
    case $1 in
    ufw) /lib/ufw/ufw-init stop ;;
    nftables) nft flush ruleset ;;
    esac
    if read -r pid <"/run/units/$1"; then
        kill "$pid"
        while kill -0 "$pid" 2>/dev/null; do sleep 0.1; done
    fi
    rm "/run/units/$1"
}

reload() {
    case $1 in
    firewalld) firewall-cmd -q --reload ;;
    ufw) ufw reload ;;
    nftables) nft -f /etc/nftables.conf ;;
    *) stop "$1"; start "$1" ;;
    esac
}

verb='' units='' now=false
for word; do
    case $word in
    -q | --quiet) exec >/dev/null ;;
    --now) now=true ;;
    -*) ;;
    *) if [ "$verb" ]; then units="$units ${word%.service}"; else verb=$word; fi ;;
    esac
done

status=0
case $verb in is-active | status | is-enabled) status=3 ;; esac
for unit in $units; do
    case $verb in
    is-active | status) if [ -e "/run/units/$unit" ]; then echo active; status=0; else echo inactive; fi ;;
    is-enabled) if [ -e "/etc/units/$unit" ]; then echo enabled; status=0; else echo disabled; fi ;;
    start) start "$unit" ;;
    stop) stop "$unit" ;;
    reload | reload-or-restart) reload "$unit" ;;
    restart) stop "$unit"; start "$unit" ;;
    try-restart) if [ -e "/run/units/$unit" ]; then stop "$unit"; start "$unit"; fi ;;
    enable) touch "/etc/units/$unit"; if $now; then start "$unit"; fi ;;
    disable) rm -f "/etc/units/$unit"; if $now; then stop "$unit"; fi ;;
    *) echo "Unknown command verb $verb." >&2; exit 1 ;;
    esac
done
exit $status
