# List this directory under "components" in an overlay of the monitors to scrape /metrics?detail=full.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
patches:
  - target: {kind: ServiceMonitor, name: netchecker-server}
    patch: |
      - {op: add, path: /spec/endpoints/0/params, value: {detail: [full]}}
  - target: {kind: PodMonitor, name: netchecker-agent}
    patch: |
      - {op: add, path: /spec/podMetricsEndpoints/0/params, value: {detail: [full]}}
