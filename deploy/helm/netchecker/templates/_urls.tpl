{{- /*
A URL can hold a token, and more people may read a pod's spec than a Secret. The flags that have such a URL therefore
reach the programs as variables from a Secret. Each template here takes (list . "server") or (list . "agent").
*/}}

{{- /* The variable of an argument, such as NETCHECKER_WEBHOOK_URL for -webhook-url=URL. */}}
{{- define "netchecker.variableOf" -}}
NETCHECKER_{{ regexFind "[^-=][^=]*" . | upper | replace "-" "_" }}
{{- end }}

{{- /* Those variables, as a map in YAML. An argument with a $ stays one, since only there does the kubelet expand it. */}}
{{- define "netchecker.urls" -}}
{{- $values := (first .).Values }}
{{- $args := list }}
{{- if eq (last .) "server" }}
  {{- with $values.notifications.alertmanager.urls }}{{ $args = append $args (join "," . | print "-alertmanager-urls=") }}{{ end }}
  {{- with $values.notifications.webhook.url }}{{ $args = append $args (print "-webhook-url=" .) }}{{ end }}
  {{- with $values.notifications.otlp.endpoint }}{{ $args = append $args (print "-otlp-endpoint=" .) }}{{ end }}
{{- end }}
{{- $urls := dict }}
{{- range concat $args ((index $values (last .)).args | default list) }}
  {{- $isReceiver := regexMatch "^--?(alertmanager-urls|webhook-url|otlp-endpoint)=." . }}
  {{- $isTargetWithToken := regexMatch "^--?(services|probeurls)=.*[?@]" . }}
  {{- if and (or $isReceiver $isTargetWithToken) (not (contains "$" .)) }}
    {{- $_ := set $urls (include "netchecker.variableOf" .) (splitn "=" 2 .)._1 }}
  {{- else }}
    {{- $_ := unset $urls (include "netchecker.variableOf" .) }}
  {{- end }}
{{- end }}
{{- toYaml $urls }}
{{- end }}

{{- /* The other arguments of server.args or agent.args. */}}
{{- define "netchecker.plainArgs" -}}
{{- $urls := include "netchecker.urls" . | fromYaml }}
{{- range (index (first .).Values (last .)).args }}
{{- if not (hasKey $urls (include "netchecker.variableOf" .)) }}
- {{ quote . }}
{{- end }}
{{- end }}
{{- end }}

{{- /* A checksum of the variables, or empty if there are none. As a pod's annotation, it restarts the pod when they change. */}}
{{- define "netchecker.urlsChecksum" -}}
{{- $lines := "" }}
{{- range $name, $value := include "netchecker.urls" . | fromYaml }}{{ $lines = printf "%s%s=%s\n" $lines $name $value }}{{ end }}
{{- with $lines }}{{ sha256sum . }}{{ end }}
{{- end }}
