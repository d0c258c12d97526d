#!/usr/bin/env bash
# Prints a directory with a current Prometheus, VictoriaMetrics and vmalert. The first call on a machine builds them
# from their makers' Go modules, which takes minutes: Debian's builds are years older.
set -euo pipefail

prometheus=v0.316.0 # the module's version of Prometheus 3.16
victoria=v1.151.0
dir=${XDG_CACHE_HOME:-$HOME/.cache}/netchecker/evaluators-$prometheus-$victoria

# build PACKAGE VERSION installs a program unless it is there.
build() {
    [[ ! -x $dir/${1##*/} ]] || return 0
    echo "building $1@$2" >&2
    CGO_ENABLED=0 GOFLAGS=-trimpath GOBIN=$dir go install -tags remove_all_sd -ldflags '-s -w' "$1@$2" >&2
}

build github.com/prometheus/prometheus/cmd/prometheus $prometheus
build github.com/VictoriaMetrics/VictoriaMetrics/app/victoria-metrics $victoria
build github.com/VictoriaMetrics/VictoriaMetrics/app/vmalert $victoria
echo "$dir"
