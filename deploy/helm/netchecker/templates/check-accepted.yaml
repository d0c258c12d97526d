{{- /* Refuses unknown kinds and causes. It reads them as leniently as the server does, which checks all other keys. */ -}}
{{- range $i, $entry := get .Values.server "acceptedFindings" | default list }}
  {{- $names := $.Files.Get "files/finding-names.yaml" | fromYaml }}
  {{- $where := printf "server.acceptedFindings: entry %d (%.40q)" (add1 $i) (toString $entry.reason) }}
  {{- $hasName := false }}
  {{- range $givenKey, $value := $entry }}
    {{- $key := regexReplaceAll "[^a-z]" (lower $givenKey) "" | trimSuffix "s" }}
    {{- if hasKey $names $key }}
      {{- $items := regexFindAll `[^,;'"\s\pZ\pC]+` (join "," $value) -1 }}
      {{- /* The page shows a name with spaces. */}}
      {{- $whole := regexFindAll `[^'"\s\pZ\pC]+` (join "," $value) -1 | join "_" }}
      {{- if has (lower $whole | replace "-" "_") (get $names $key) }}
        {{- $items = list $whole }}
      {{- end }}
      {{- range $items }}
        {{- $hasName = true }}
        {{- $name := lower . | replace "-" "_" }}
        {{- $otherKey := eq $key "kind" | ternary "cause" "kind" }}
        {{- if not (has $name (get $names $key)) }}
          {{- if has $name (get $names $otherKey) }}
            {{- fail (printf "%s: %s %q is a %s: want it under the key %s" $where $key . $otherKey $otherKey) }}
          {{- end }}
          {{- fail (printf "%s: %s %q is unknown: want a name as netcheck findings prints it" $where $key .) }}
        {{- end }}
      {{- end }}
    {{- end }}
  {{- end }}
  {{- if not $hasName }}
    {{- fail (printf "%s: want a kind or a cause" $where) }}
  {{- end }}
{{- end }}
