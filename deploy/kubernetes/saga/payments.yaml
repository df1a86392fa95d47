# The saga's payment worker, which takes jobs by HTTP and has no node. docs/kubernetes.md creates its Secret.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: payments
spec:
  replicas: 1 # Only because a local SQLite file stands in for the payment provider. Jobs wait while the pod is down.
  selector:
    matchLabels: {app: payments}
  template:
    metadata:
      labels: {app: payments}
    spec:
      enableServiceLinks: false
      automountServiceAccountToken: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 7400
        fsGroup: 7400
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: payments
          image: payments:local
          command: [python3, /opt/payments/payments_tls.py]
          args:
            - /var/lib/payments/charges.db
            - https://saga.$(NAMESPACE).svc:7402
          env:
            - name: NAMESPACE
              valueFrom: {fieldRef: {fieldPath: metadata.namespace}}
            - {name: TLS_DIRECTORY, value: /etc/payments}
          resources:
            requests: {cpu: 50m, memory: 64Mi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: tls, mountPath: /etc/payments, readOnly: true}
            - {name: data, mountPath: /var/lib/payments}
      volumes:
        - name: data
          emptyDir: {}
        - name: tls
          secret: {secretName: payments-tls, defaultMode: 0440}
