{{- if .Values.networkPolicy.create }}
# For clusters that deny by default: without it the agents would report the policy as a fault.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: netchecker-agent
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "netchecker.labels" . | nindent 4 }}
spec:
  podSelector:
    matchLabels:
      app: netchecker-agent
  policyTypes: [Ingress, Egress]
  # From everybody, since the agents of the host network have the addresses of nodes, which no
  # selector matches; every port, since a rule with ports leaves out ICMP. The agent itself listens
  # on two ports only and answers nobody without a key.
  ingress:
    - {}
  egress:
    - {}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: netchecker-server
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "netchecker.labels" . | nindent 4 }}
spec:
  podSelector:
    matchLabels:
      app: netchecker-server
  policyTypes: [Ingress, Egress]
  ingress:
    - ports:
        - protocol: TCP
          port: {{ .Values.server.port }}
        - protocol: TCP
          port: {{ .Values.agent.gossipPort }}
        - protocol: UDP
          port: {{ .Values.agent.gossipPort }}
    {{- if include "netchecker.isRestricted" . }}
    {{- $isOpenShift := eq (include "netchecker.platform" .) "openshift" }}
      # The kubelet's probes and a port-forward need no rule.
      from:
        - podSelector:
            matchLabels:
              app.kubernetes.io/part-of: netchecker
        {{- range get .Values.networkPolicy "nodeCIDRs" | default list }}
        - ipBlock: {cidr: {{ quote . }}}
        {{- end }}
        {{- if $isOpenShift }}
        - namespaceSelector:
            matchLabels:
              policy-group.network.openshift.io/host-network: ""
        {{- end }}
    {{- if include "netchecker.isMonitored" . }}
    - ports:
        - protocol: TCP
          port: {{ .Values.server.port }}
      from:
        - namespaceSelector:
            matchLabels:
              kubernetes.io/metadata.name: {{ include "netchecker.monitoringNamespace" . | quote }}
        {{- if $isOpenShift }}
        - namespaceSelector:
            matchLabels:
              kubernetes.io/metadata.name: openshift-user-workload-monitoring
        {{- end }}
    {{- end }}
    {{- with get .Values.networkPolicy "ingress" }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
    {{- end }}
  egress:
    - {}
{{- end }}
