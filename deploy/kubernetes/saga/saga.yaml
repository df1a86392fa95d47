# A durable service: the order saga, as workers of ../servers.yaml. docs/kubernetes.md creates its Secret.
apiVersion: v1
kind: Service
metadata:
  name: saga
spec:
  selector: {app: saga}
  ports:
    - {name: api, port: 8080, appProtocol: https}
    - {name: queues, port: 7402, appProtocol: https}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: saga
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app: saga}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: saga
spec:
  replicas: 3
  strategy:
    rollingUpdate: {maxUnavailable: 0, maxSurge: 1}
  selector:
    matchLabels: {app: saga}
  template:
    metadata:
      labels: {app: saga}
    spec:
      enableServiceLinks: false
      automountServiceAccountToken: false
      terminationGracePeriodSeconds: 75 # The delay, the drain and the shard hand-off.
      securityContext:
        runAsNonRoot: true
        runAsUser: 7400
        fsGroup: 7400
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      topologySpreadConstraints:
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {app: saga}
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {app: saga}
      containers:
        - name: saga
          image: saga:local
          command: [saga]
          args:
            - --name=$(POD_NAME)
            - --role=worker
            - --seeds=quorate-0.$(DOMAIN):7400,quorate-1.$(DOMAIN):7400,quorate-2.$(DOMAIN):7400
            - --listen=:7400
            - --advertise=$(POD_IP):7400 # With IPv6, put the address in brackets.
            - --http=:7401
            - --metrics-without-auth
            - --log-format=json
            - --access-log
            - --call-history=32MiB
            - --shutdown-delay=5s # Replaces a preStop hook that sleeps.
            - --api=:8080
            - --api-ca=/etc/quorate/api/ca.crt
            - --api-cert=/etc/quorate/api/tls.crt
            - --api-key=/etc/quorate/api/tls.key
            - --queue-http=:7402
            - --queue-http-ca=/etc/quorate/api/ca.crt
            - --queue-http-cert=/etc/quorate/api/tls.crt
            - --queue-http-key=/etc/quorate/api/tls.key
          env:
            - name: POD_NAME
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - name: NAMESPACE
              valueFrom: {fieldRef: {fieldPath: metadata.namespace}}
            - {name: DOMAIN, value: "quorate-peers.$(NAMESPACE).svc"}
            - {name: QUORATE_TLS_SECRET, value: /etc/quorate/cluster/secret}
            - name: POD_IP
              valueFrom: {fieldRef: {fieldPath: status.podIP}}
          ports:
            - {name: quorate, containerPort: 7400}
            - {name: http, containerPort: 7401}
            - {name: api, containerPort: 8080}
            - {name: queues, containerPort: 7402}
          resources:
            requests: {cpu: 500m, memory: 512Mi}
          startupProbe:
            httpGet: {path: /livez, port: http}
            periodSeconds: 2
            failureThreshold: 150
          livenessProbe:
            httpGet: {path: /livez, port: http}
            timeoutSeconds: 5
          readinessProbe:
            httpGet: {path: /readyz, port: http}
            periodSeconds: 2
            timeoutSeconds: 3
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: cluster-secret, mountPath: /etc/quorate/cluster, readOnly: true}
            - {name: api-tls, mountPath: /etc/quorate/api, readOnly: true}
      volumes:
        - name: api-tls
          secret: {secretName: saga-tls, defaultMode: 0440}
        - name: cluster-secret
          secret: {secretName: quorate-cluster, defaultMode: 0440}
