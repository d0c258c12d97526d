{{- /* Not empty if the release has monitors and rules. monitoring.create is an alias of monitoring.enabled. */}}
{{- define "netchecker.isMonitored" -}}
{{- if or (get .Values.monitoring "enabled") (get .Values.monitoring "create") }}true{{ end }}
{{- end }}

{{- define "netchecker.detail" -}}
{{ get .Values.monitoring "detail" | default "pairs" }}
{{- end }}

{{- /* The namespace of monitors and rules. OpenShift's Prometheus confines each to the namespace that it is in. */}}
{{- define "netchecker.monitoringNamespace" -}}
{{- $m := .Values.monitoring }}
{{- $isConfined := and (get $m "enabled") (eq (include "netchecker.platform" .) "openshift") (eq $m.namespace "monitoring") }}
{{- if $isConfined }}{{ .Release.Namespace }}{{ else }}{{ $m.namespace }}{{ end }}
{{- end }}

{{- /* The Secret with Prometheus's user and password. Without a cluster, the generated password is not known. */}}
{{- define "netchecker.scrapeSecret" -}}
{{- if .Values.monitoring.authSecret }}{{ .Values.monitoring.authSecret }}
{{- else if include "netchecker.isConnected" . }}netchecker-monitor-password{{ include "netchecker.suffix" . }}
{{- end }}
{{- end }}

{{- /* The value of -alert-labels: what the rule NetCheckerFindingOpen gets, so that both alerts are one. */}}
{{- define "netchecker.alertLabels" -}}
{{- $labels := dict }}
{{- $rule := get (get .Values.monitoring "rules" | default dict) "NetCheckerFindingOpen" | default dict }}
{{- range list (get .Values.monitoring "alertLabels") (get $rule "labels") }}
{{- range $name, $value := default dict . }}{{ $_ := set $labels $name $value }}{{ end }}
{{- end }}
{{- $items := list }}
{{- range $name, $value := $labels }}{{ $items = append $items (printf "%s=%s" $name $value) }}{{ end }}
{{- join "," $items }}
{{- end }}

{{- /* The alert rules for this release's network. */}}
{{- define "netchecker.alertRules" -}}
{{- $network := include "netchecker.network" . }}
{{- $rules := .Files.Get "files/alerts.rules.yml" | replace "network_name=~\".*\"" (printf "network_name=%q" $network) }}
{{- replace "-n netchecker " (printf "-n %s " .Release.Namespace) $rules }}
{{- end }}

{{- /* A rule file with the labels and delays of the values, as (list . TEXT). Without any it keeps its comments. */}}
{{- define "netchecker.tunedRules" -}}
{{- $m := (first .).Values.monitoring }}
{{- if not (or (get $m "alertLabels") (get $m "rules")) }}
{{- last . }}
{{- else }}
{{- $file := fromYaml (last .) }}
{{- range $group := $file.groups }}
  {{- $kept := list }}
  {{- range $rule := $group.rules }}
    {{- $own := get (get $m "rules" | default dict) (get $rule "alert") | default dict }}
    {{- if get $rule "alert" }}
      {{- range list (get $m "alertLabels") (get $own "labels") }}
        {{- range $name, $value := default dict . }}{{ $_ := set $rule.labels $name $value }}{{ end }}
      {{- end }}
      {{- with get $own "for" }}{{ $_ := set $rule "for" . }}{{ end }}
    {{- end }}
    {{- if ne (toString (get $own "enabled")) "false" }}{{ $kept = append $kept $rule }}{{ end }}
  {{- end }}
  {{- $_ := set $group "rules" $kept }}
{{- end }}
{{- toYaml $file }}
{{- end }}
{{- end }}

{{- define "netchecker.interval" -}}
{{ get .Values.monitoring "interval" | default "15s" }}
{{- end }}

{{- /* The seconds of a duration such as 15s or 1m. */}}
{{- define "netchecker.seconds" -}}
{{ mul (regexFind "[0-9]+" . | atoi) (hasSuffix "m" . | ternary 60 1) }}
{{- end }}

{{- /* The optional settings of a monitor's endpoint, as (list . METRIC_RELABELINGS). The user's relabelings follow. */}}
{{- define "netchecker.scrape" -}}
{{- $m := (first .).Values.monitoring }}
{{- $settings := dict }}
{{- with get $m "scrapeTimeout" }}{{ $_ := set $settings "scrapeTimeout" . }}{{ end }}
{{- with get $m "relabelings" }}{{ $_ := set $settings "relabelings" . }}{{ end }}
{{- with concat (last .) (get $m "metricRelabelings" | default list) }}{{ $_ := set $settings "metricRelabelings" . }}{{ end }}
{{- with $settings }}{{ toYaml . }}{{ end }}
{{- end }}
