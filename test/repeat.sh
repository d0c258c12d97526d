#!/usr/bin/env bash
# repeat.sh FOLDERS COUNT JOBS [FLAG...] runs the tests of some packages COUNT times, JOBS at once, and counts the
# failures. FOLDERS are separated by spaces and may end in "/...". Unlike go test -count, each run is a process of its
# own with an order of its own, and a panic ends only that run. The output of failed runs stays in .cache/repeat.
set -euo pipefail
cd "$(dirname "$0")/.."

read -ra folders <<<"$1"
count=$2 jobs=$3
shift 3
out=$PWD/.cache/repeat
status=0

# once PROGRAM LOG [FLAG...] is one run; it keeps the log if that fails.
once() {
    if "$1" -test.shuffle=on "${@:3}" >"$2" 2>&1; then rm "$2"; fi
}

# repeat FOLDER [FLAG...] runs one package, and names the tests that failed.
repeat() {
    local name=${1#"$PWD"/} i logs
    local kept=$out/${name//\//-}
    rm -rf "$kept"
    mkdir -p "$kept"
    go test -C "$1" -c -o "$kept/tests"
    for ((i = 1; i <= count; i++)); do
        ((i <= jobs)) || wait -n || true
        (cd "$1" && once "$kept/tests" "$kept/$i.log" "${@:2}") &
    done
    wait
    rm "$kept/tests"
    mapfile -t logs < <(find "$kept" -name '*.log')
    echo "$name: ${#logs[@]} of $count runs failed"
    if ((${#logs[@]} > 0)); then
        status=1
        sed -nE 's/^--- FAIL: ([^ ]+).*/\1/p; /^panic: /p' "${logs[@]}" | sort | uniq -c | sort -rn
        echo "        see ${kept#"$PWD"/}"
    fi
}

# Bash makes its background jobs ignore Ctrl-C.
trap 'kill 0' INT

for folder in "${folders[@]}"; do
    pattern=.
    [[ $folder != */... ]] || folder=${folder%/...} pattern=./...
    # From within the folder, since it may belong to another module.
    list=$(go list -C "$folder" -f '{{if or .TestGoFiles .XTestGoFiles}}{{.Dir}}{{end}}' "$pattern")
    mapfile -t packages <<<"$list"
    for package in "${packages[@]}"; do
        [[ -z $package ]] || repeat "$package" "$@"
    done
done
exit "$status"
