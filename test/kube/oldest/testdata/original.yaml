# What the script of k8s-netchecker-server leaves, in the API versions that Kubernetes has converted it to.
apiVersion: apps/v1
kind: Deployment
metadata: {name: netchecker-server, labels: {app: netchecker-server}}
spec:
  selector: {matchLabels: {app: netchecker-server}}
  template:
    metadata: {labels: {app: netchecker-server}}
    spec:
      affinity: {}
      containers:
        - name: netchecker-server
          image: mirantis/k8s-netchecker-server:v1.2.2
          ports: [{containerPort: 8081}]
          args: [-v=5, -logtostderr, "-endpoint=0.0.0.0:8081", -kubeproxyinit]
---
apiVersion: v1
kind: Service
metadata: {name: netchecker-service, labels: {app: netchecker-server}}
spec:
  type: NodePort
  selector: {app: netchecker-server}
  ports: [{name: http-metrics, port: 8081, targetPort: 8081, nodePort: 31555}]
---
apiVersion: apps/v1
kind: DaemonSet
metadata: {name: netchecker-agent, labels: {app: netchecker-agent}}
spec:
  selector: {matchLabels: {app: netchecker-agent}}
  template:
    metadata: {labels: {app: netchecker-agent}}
    spec:
      containers:
        - name: netchecker-agent
          image: mirantis/k8s-netchecker-agent:v1.2.2
          args: [-v=5, -logtostderr, "-serverendpoint=netchecker-service:8081", -reportinterval=60]
