# ../monitoring for OpenShift, whose Prometheus ignores the namespaceSelector and honorLabels of a monitor.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: netchecker
resources:
  - ../monitoring
patches:
  - target: {kind: RoleBinding}
    patch: |
      - {op: replace, path: /subjects/0/namespace, value: netchecker}
  - target: {kind: ServiceMonitor}
    patch: |
      - op: add
        path: /spec/endpoints/0/metricRelabelings
        value:
          - {action: replace, sourceLabels: [exported_service], regex: (.+), targetLabel: service}
          - {action: labeldrop, regex: exported_service}
