resources: [../../../../deploy/kustomize/monitoring]
components: [../../../../deploy/kustomize/detail-full]
