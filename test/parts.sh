#!/usr/bin/env bash
# Makes targets one after the other, also after one has failed, and ends with the result and the time of each.
# They never overlap: labs and clusters detect timeouts, which any other load on the machine can cause.
#
#   test/parts.sh TARGET...
set -u
cd "$(dirname "$0")/.." || exit
trap 'exit 130' INT

status=0
summary=()
for target in "$@"; do
    echo "=== make $target"
    began=$SECONDS result=passed
    "${MAKE:-make}" --jobs=1 "$target" || result=FAILED status=1
    summary+=("$(printf '%-20s %s %5d s' "make $target" "$result" $((SECONDS - began)))")
done
printf '%s\n' "" "${summary[@]}" "exit status $status after $SECONDS s"
exit "$status"
