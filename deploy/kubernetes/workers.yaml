# Application processes, which never vote. Replace the image and the command with your service's.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: quorate-worker
spec:
  replicas: 2
  selector:
    matchLabels: {app: quorate-worker}
  template:
    metadata:
      labels: {app: quorate-worker}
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
      containers:
        - name: worker
          image: quorate:local
          command: [quorate, serve]
          args:
            - --name=$(POD_NAME)
            - --role=worker
            - --seeds=quorate-0.$(DOMAIN):7400,quorate-1.$(DOMAIN):7400,quorate-2.$(DOMAIN):7400
            - --listen=:7400
            - --advertise=$(POD_IP):7400 # With IPv6, put the address in brackets.
            - --http=:7401
            - --metrics-without-auth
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
          resources:
            requests: {cpu: 100m, memory: 256Mi}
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
      volumes:
        - name: cluster-secret
          secret: {secretName: quorate-cluster, defaultMode: 0440}
