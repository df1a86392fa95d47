# Three voting servers. docs/kubernetes.md creates the two Secrets that they need.
apiVersion: v1
kind: Service
metadata:
  name: quorate-peers
spec:
  clusterIP: None
  publishNotReadyAddresses: true # The pods must find each other before they become ready.
  selector: {app: quorate-server}
  ports:
    - {name: quorate, port: 7400}
---
apiVersion: v1
kind: Service
metadata:
  name: quorate
spec:
  selector: {app: quorate-server}
  ports:
    - {name: quorate, port: 7400}
    - {name: etcd, port: 2379}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: quorate
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app: quorate-server}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: quorate
spec:
  serviceName: quorate-peers
  replicas: 3
  podManagementPolicy: Parallel # The first pod isn't ready until the others run.
  # With Parallel, a rolling update may delete a pod while another is down. docs/kubernetes.md
  # updates the pods by evictions instead, which respect the disruption budget.
  updateStrategy: {type: OnDelete}
  selector:
    matchLabels: {app: quorate-server}
  template:
    metadata:
      labels: {app: quorate-server}
    spec:
      enableServiceLinks: false
      automountServiceAccountToken: false
      terminationGracePeriodSeconds: 45 # Longer than a shard hand-off, by default 30 s at most.
      securityContext:
        runAsNonRoot: true
        runAsUser: 7400
        fsGroup: 7400
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {app: quorate-server}
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {app: quorate-server}
      containers:
        - name: quorate
          image: quorate:local
          command: [quorate, serve]
          args:
            - --name=$(POD_NAME)
            - --initial-nodes=quorate-0=quorate-0.$(DOMAIN):7400,quorate-1=quorate-1.$(DOMAIN):7400,quorate-2=quorate-2.$(DOMAIN):7400
            - --listen=:7400
            - --advertise=$(POD_NAME).$(DOMAIN):7400
            - --data-dir=/var/lib/quorate/data
            - --http=:7401
            - --metrics-without-auth
            - --console=127.0.0.1:7403 # For kubectl port-forward.
            - --etcd=:2379
            - --etcd-advertise=$(POD_NAME).$(DOMAIN):2379
            - --etcd-ca=/etc/quorate/etcd/ca.crt
            - --etcd-cert=/etc/quorate/etcd/tls.crt
            - --etcd-key=/etc/quorate/etcd/tls.key
          env:
            - name: POD_NAME
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - name: NAMESPACE
              valueFrom: {fieldRef: {fieldPath: metadata.namespace}}
            - {name: DOMAIN, value: "quorate-peers.$(NAMESPACE).svc"}
            - {name: QUORATE_TLS_SECRET, value: /etc/quorate/cluster/secret}
            - name: QUORATE_ZONE
              valueFrom: {fieldRef: {fieldPath: "metadata.labels['topology.kubernetes.io/zone']"}}
          ports:
            - {name: quorate, containerPort: 7400}
            - {name: http, containerPort: 7401}
            - {name: etcd, containerPort: 2379}
          resources:
            requests: {cpu: 500m, memory: 1Gi}
            limits: {memory: 1Gi}
          startupProbe:
            httpGet: {path: /livez, port: http}
            periodSeconds: 2
            failureThreshold: 150
          livenessProbe:
            httpGet: {path: /livez, port: http}
            timeoutSeconds: 5
          readinessProbe:
            httpGet: {path: /readyz, port: http}
            periodSeconds: 5
            timeoutSeconds: 3
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: cluster-secret, mountPath: /etc/quorate/cluster, readOnly: true}
            - {name: etcd-tls, mountPath: /etc/quorate/etcd, readOnly: true}
            - {name: data, mountPath: /var/lib/quorate}
            - {name: tmp, mountPath: /tmp} # For `etcdctl snapshot save`.
      volumes:
        - name: tmp
          emptyDir: {}
        - name: cluster-secret
          secret: {secretName: quorate-cluster, defaultMode: 0440}
        - name: etcd-tls
          secret: {secretName: quorate-etcd-tls, defaultMode: 0440}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 10Gi}
