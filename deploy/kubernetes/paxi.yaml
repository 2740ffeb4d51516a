# Three replicas of paxos that also serve clients of etcd. docs/operations/deploy.md has the steps.
apiVersion: v1
kind: ConfigMap
metadata:
  # A container that restarts reads the current file with its pod's old arguments. If a change of the file needs other
  # arguments or another image, change this name too.
  name: paxi-config
data:
  cluster.hocon: |
    paxi {
      algorithm = paxos
      http-address = "http://${HOSTNAME}.paxi.${NAMESPACE}.svc:8080"
      etcd-address = "http://${HOSTNAME}.paxi.${NAMESPACE}.svc:2379"
    }
    akka.remote.dot-netty.tcp { public-hostname = "${HOSTNAME}.paxi.${NAMESPACE}.svc", port = 4211 }
    # A new pod has a new IP address, and DNS may still have the old one. "::" includes IPv4.
    akka.remote.dot-netty.tcp.hostname = "::"
    # A pod with an empty volume joins the cluster of these pods, or waits until paxi bootstrap creates it.
    akka.cluster.seed-nodes = [
      "akka.tcp://paxi@paxi-0.paxi.${NAMESPACE}.svc:4211"
      "akka.tcp://paxi@paxi-1.paxi.${NAMESPACE}.svc:4211"
      "akka.tcp://paxi@paxi-2.paxi.${NAMESPACE}.svc:4211"
    ]
---
# Gives each pod its name. The names must resolve before the pods are ready, because being ready takes a quorum.
apiVersion: v1
kind: Service
metadata:
  name: paxi
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: paxi
  ports:
    - {name: replicas, port: 4211}
    - {name: rest, port: 8080}
    - {name: etcd, port: 2379}
---
# One address for all ready pods.
apiVersion: v1
kind: Service
metadata:
  name: paxi-client
spec:
  selector:
    app.kubernetes.io/name: paxi
  ports:
    - {name: rest, port: 8080}
    - {name: etcd, port: 2379}
---
# The configuration has no users, so the labels of the pods in this namespace decide who may connect.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: paxi
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: paxi
  ingress:
    # Without users, port 4211 cannot tell a caller from a replica, so these pods can do anything.
    - from:
        - podSelector:
            matchLabels:
              app.kubernetes.io/name: paxi
        - podSelector:
            matchLabels:
              paxi-trusted: "true"
    # These pods may use all keys, but cannot administer the cluster.
    - from:
        - podSelector:
            matchLabels:
              paxi-client: "true"
      ports:
        - {port: rest}
        - {port: etcd}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: paxi
spec:
  maxUnavailable: 1
  # A pod that is not ready may still vote, so it too is evicted only while all others are ready.
  # Without a quorum, that blocks the drain of a node, but not the deletion of a pod.
  unhealthyPodEvictionPolicy: IfHealthyBudget
  selector:
    matchLabels:
      app.kubernetes.io/name: paxi
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: paxi
spec:
  serviceName: paxi
  replicas: 3
  # By default the second pod would wait until the first is ready, which needs the second.
  podManagementPolicy: Parallel
  # A rolling update would delete a pod even while another is down. Run the script rolling-restart instead.
  updateStrategy:
    type: OnDelete
    # Clears the default of an existing StatefulSet, which is invalid with OnDelete. A server-side apply cannot
    # clear it, so run a plain kubectl apply once.
    rollingUpdate: null
  minReadySeconds: 10
  selector:
    matchLabels:
      app.kubernetes.io/name: paxi
  template:
    metadata:
      labels:
        app.kubernetes.io/name: paxi
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels:
                  app.kubernetes.io/name: paxi
      securityContext:
        runAsNonRoot: true
        runAsUser: 1654
        runAsGroup: 1654
        fsGroup: 1654
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: paxi
          # Replace this with the image that you built from the Dockerfile.
          image: YOUR-REGISTRY/paxi:YOUR-TAG
          args:
            - server
            - --id=1.hostname
            - --config=/etc/paxi/cluster.hocon
            - --data=/var/lib/paxi
          env:
            - name: NAMESPACE
              valueFrom:
                fieldRef: {fieldPath: metadata.namespace}
            # A failed replica exits and is restarted, so no liveness probe is needed.
            - {name: PAXI_EXIT_ON_FAILURE, value: "1"}
            # Without users, every pod that the NetworkPolicy admits may use all keys. Delete this when you add users.
            - {name: PAXI_ANONYMOUS, value: "read,write"}
            # For commands under kubectl exec. With TLS or users, give them --config /etc/paxi/cluster.hocon.
            - {name: PAXI_AT, value: "http://localhost:8080"}
          ports:
            - {name: replicas, containerPort: 4211}
            - {name: rest, containerPort: 8080}
            - {name: etcd, containerPort: 2379}
          readinessProbe:
            httpGet: {path: /health, port: rest}
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 5
          resources:
            requests: {cpu: "1", memory: 4Gi}
            # The quota of the store follows from this limit.
            limits: {memory: 4Gi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          volumeMounts:
            - {name: data, mountPath: /var/lib/paxi}
            - {name: config, mountPath: /etc/paxi, readOnly: true}
            - {name: secrets, mountPath: /etc/paxi-secrets, readOnly: true}
            - {name: tmp, mountPath: /tmp}
      volumes:
        - name: config
          configMap: {name: paxi-config}
        # The certificate, its key, the CA and the tokens, once the configuration has TLS and users.
        - name: secrets
          secret: {secretName: paxi-secrets, optional: true, defaultMode: 0440}
        - name: tmp
          emptyDir: {}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 20Gi}
