{{- /* "true" if the chart creates roles, otherwise empty. */}}
{{- define "netchecker.rbac" -}}
{{- if ne (toString (.Values.rbac).create) "false" }}true{{ end }}
{{- end }}

{{- /* The service account of (list . "server") or (list . "agent"). */}}
{{- define "netchecker.account" -}}
{{- $account := get (index (first .).Values (last .)) "serviceAccount" | default dict }}
{{- get $account "name" | default (printf "netchecker-%s" (last .)) | toYaml }}
{{- end }}

{{- /* "true" if the chart keeps the reports as objects of Kubernetes, otherwise empty. */}}
{{- define "netchecker.reportObjects" -}}
{{- $store := .Values.store }}
{{- if not (or $store.etcd.endpoints $store.data.existingClaim $store.data.hostPath (include "netchecker.network" .)) }}true{{ end }}
{{- end }}

{{- /*
The optional rights that the server uses, separated by spaces. server.args and server.extraEnv can turn on a feature
too. rbac_values in deploy.sh does the same.
*/}}
{{- define "netchecker.rights" -}}
{{- $flags := include "netchecker.givenFlags" . }}
{{- $hasVolume := or .Values.store.data.existingClaim .Values.store.data.hostPath }}
{{- $hasEtcd := .Values.store.etcd.endpoints }}
{{- $hasObjects := or (include "netchecker.reportObjects" .) (contains "kubeproxyinit" $flags) }}
{{- $hasConfigMap := and (not $hasEtcd) (or $hasObjects (not $hasVolume)) }}
{{- $hasLeader := or $hasConfigMap $hasEtcd .Values.server.nodeConditions .Values.notifications.webhook.url }}
{{- if $hasObjects }} reports{{ end }}
{{- if $hasConfigMap }} checkpoint{{ end }}
{{- if or $hasLeader (regexMatch "etcd-endpoints|node-conditions|webhook-url" $flags) }} lease{{ end }}
{{- if or (eq .Values.auth "kubernetes") (regexMatch "-auth[=\"]" $flags) }} tokens{{ end }}
{{- end }}
