#!/bin/sh
# Builds the root of a sandbox in the directory $1, prints "ready", and stays as its first process.
# It must be started in new mount and PID namespaces.
set -eu
[ $$ = 1 ]
mount -t tmpfs -o mode=755 sandbox "$1"
cd "$1"
mkdir upper work root
mount -t overlay -o lowerdir=/,upperdir=upper,workdir=work sandbox root
mount -t tmpfs -o mode=755 sandbox root/run
mount -t tmpfs -o mode=755 sandbox root/dev
mount -t sysfs -o ro sandbox root/sys
mount -t proc sandbox root/proc
# Only the sysctls of the network namespace can be written.
mount --bind root/proc/sys/net root/proc/sys/net
mount -o remount,bind,ro root/proc
cp -a /dev/null /dev/zero /dev/random /dev/urandom /dev/fd /dev/stdin /dev/stdout /dev/stderr root/dev
cp ../systemctl ../resolv.conf root/run

# This machine's own configuration must not apply to the node. The shell stays, to reap the daemons that end.
exec chroot root sh -ec '
rm -rf /etc/firewalld /etc/ufw /etc/iptables /etc/resolv.conf /etc/sysctl.conf /etc/sysctl.d/* /usr/lib/sysctl.d/* \
    /etc/systemd/network/* /etc/systemd/networkd.conf.d /usr/share/dbus-1/system-services/*
mkdir -p /run/lock /run/units /etc/units /usr/local/sbin
mv /run/resolv.conf /etc
mv /run/systemctl /usr/local/sbin
echo ready
sleep infinity'
