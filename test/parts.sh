#!/usr/bin/env bash
# Makes targets one after the other, also after one has failed, and ends with the result and the times of each.
# They never overlap: labs and clusters detect timeouts, which any other load on the machine can cause.
#
#   test/parts.sh TARGET...
set -u
cd "$(dirname "$0")/.." || exit
trap 'exit 130' INT

if (($# == 0)); then
    echo "parts.sh: want at least one target" >&2
    exit 2
fi

# cpu_seconds prints the CPU time of all children that have ended.
cpu_seconds() { awk -v ticks="$(getconf CLK_TCK)" '{ print int(($16 + $17) / ticks) }' /proc/$$/stat; }

status=0
summary=()
for target in "$@"; do
    echo "=== make $target"
    began=$SECONDS cpu=$(cpu_seconds) result=passed
    "${MAKE:-make}" --jobs=1 "$target" || result=FAILED status=1
    summary+=("$(printf '%-20s %s %5d s, %5d s of CPU' "make $target" "$result" $((SECONDS - began)) $(($(cpu_seconds) - cpu)))")
done
printf '%s\n' "" "${summary[@]}" "exit status $status after $SECONDS s, $(cpu_seconds) s of CPU"
exit "$status"
