# List this directory under "components" in an overlay for a cluster with Karpenter. The canary then
# prefers the server's node, and keeps no empty node alive.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
patches:
  - target: {kind: CronJob, name: netchecker-canary}
    patch: |
      - op: add
        path: /spec/jobTemplate/spec/template/spec/affinity/podAffinity/preferredDuringSchedulingIgnoredDuringExecution
        value:
          - weight: 100
            podAffinityTerm:
              topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels:
                  app: netchecker-server
