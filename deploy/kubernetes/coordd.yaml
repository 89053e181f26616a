# Generated from deploy/helm/coordd by deploy/kubernetes/generate. Change the chart, not this file.
#
# Three nodes with TLS and users. Before you apply it, replace the image with your own and create
# the Secret "coordd", as docs/install.md describes. Clients connect to coordd:7379 with TLS.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: coordd}
spec:
  podSelector: {matchLabels: {app: coordd}}
  policyTypes: [Ingress]
  ingress:
    # The nodes may use every port.
    - from:
        - podSelector: {matchLabels: {app: coordd}}
    # Clients and Prometheus.
    - ports: [{port: 7379}, {port: 7480}]
    # Workers that take part in gossip.
    - ports: [{port: 7680}, {port: 7680, protocol: UDP}]
      from:
        - podSelector: {}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: coordd}
spec:
  maxUnavailable: 1
  selector: {matchLabels: {app: coordd}}
---
# Clients connect here, and reach only ready nodes.
apiVersion: v1
kind: Service
metadata:
  name: coordd
  labels:
    app: coordd
spec:
  type: ClusterIP
  selector: {app: coordd}
  ports:
    - {name: redis, port: 7379}
    - {name: http, port: 7480}
---
# This Service gives each node a name. Nodes must find each other before they are ready.
apiVersion: v1
kind: Service
metadata: {name: coordd-nodes, labels: {app: coordd, service: nodes}}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app: coordd}
  ports:
    - {name: redis, port: 7379}
    - {name: http, port: 7480}
    - {name: peer, port: 7580}
    - {name: gossip, port: 7680}
    - {name: gossip-udp, port: 7680, protocol: UDP}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: coordd, labels: {app: coordd}}
spec:
  serviceName: coordd-nodes
  replicas: 3
  podManagementPolicy: Parallel # no node is ready until all have started
  minReadySeconds: 10
  selector: {matchLabels: {app: coordd}}
  template:
    metadata:
      labels:
        app: coordd
    spec:
      terminationGracePeriodSeconds: 25
      automountServiceAccountToken: false
      enableServiceLinks: false # their COORDD_ variables would look like settings
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        seccompProfile: {type: RuntimeDefault}
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector: {matchLabels: {app: coordd}}
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector: {matchLabels: {app: coordd}}
      containers:
        - name: coordd
          image: "coordd"
          env:
            - {name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {name: POD_NAMESPACE, valueFrom: {fieldRef: {fieldPath: metadata.namespace}}}
            - {name: POD_IP, valueFrom: {fieldRef: {fieldPath: status.podIP}}}
            - name: COORDD_GOSSIP_KEY
              valueFrom: {secretKeyRef: {name: coordd, key: gossip-key}}
            - {name: COORDD_AUTO_REPLACE, value: "true"}
            - name: COORDD_ZONE # empty unless Kubernetes copies this label from the machine
              valueFrom: {fieldRef: {fieldPath: "metadata.labels['topology.kubernetes.io/zone']"}}
            # The endpoint and the authority are for commands under "kubectl exec".
            - {name: COORDD_ENDPOINTS, value: "$(POD_NAME).coordd-nodes.$(POD_NAMESPACE).svc:7379"}
            - {name: COORDD_SHUTDOWN_DELAY, value: "5s"}
            - {name: COORDD_TLS_CA, value: "/etc/coordd/ca.pem"}
          args:
            - serve
            # A subdirectory, because the node must own its data directory.
            - --data-dir=/var/lib/coordd/data
            - --bootstrap-expect=3
            - --join=coordd-0.coordd-nodes:7680,coordd-1.coordd-nodes:7680,coordd-2.coordd-nodes:7680
            - --redis-addr=0.0.0.0:7379
            - --http-addr=0.0.0.0:7480
            - --peer-addr=0.0.0.0:7580
            - --gossip-addr=0.0.0.0:7680
            - --advertise-redis-addr=$(POD_NAME).coordd-nodes.$(POD_NAMESPACE).svc:7379
            - --advertise-http-addr=$(POD_NAME).coordd-nodes.$(POD_NAMESPACE).svc:7480
            - --advertise-peer-addr=$(POD_NAME).coordd-nodes:7580
            # DNS caches keep a pod's previous address for a while. The brackets allow IPv6.
            - --advertise-gossip-addr=[$(POD_IP)]:7680
            - --users-file=/etc/coordd/users
            - --tls-cert=/etc/coordd/server.pem
            - --tls-key=/etc/coordd/server.key
            - --peer-tls-cert=/etc/coordd/node.pem
            - --peer-tls-key=/etc/coordd/node.key
            - --peer-tls-ca=/etc/coordd/nodes-ca.pem
          ports:
            - {name: redis, containerPort: 7379}
            - {name: http, containerPort: 7480}
            - {name: peer, containerPort: 7580}
            - {name: gossip, containerPort: 7680}
            - {name: gossip-udp, containerPort: 7680, protocol: UDP}
          # A node may take ten minutes to load its state before the liveness probe applies.
          startupProbe:
            httpGet: {path: /livez, port: http, scheme: HTTPS}
            periodSeconds: 2
            failureThreshold: 300
          # Never use /readyz here: a new cluster is not ready during its grant-after.
          livenessProbe:
            httpGet: {path: /livez, port: http, scheme: HTTPS}
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: {path: /readyz, port: http, scheme: HTTPS}
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 2
          terminationMessagePolicy: FallbackToLogsOnError # shows that a member was removed
          resources: {"limits":{"memory":"2Gi"},"requests":{"cpu":"500m","memory":"2Gi"}}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /var/lib/coordd}
            - {name: secrets, mountPath: /etc/coordd, readOnly: true}
      volumes:
        - name: secrets
          secret: {secretName: coordd, defaultMode: 0400}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        resources: {requests: {storage: "10Gi"}}
