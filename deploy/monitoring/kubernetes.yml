# A Prometheus job for the pods of deploy/kubernetes. Prometheus must be allowed to list and watch pods.
scrape_configs:
  - job_name: quorate
    kubernetes_sd_configs:
      - role: pod
        namespaces: {names: [default]}
    relabel_configs:
      - source_labels: [__meta_kubernetes_pod_label_app, __meta_kubernetes_pod_container_port_name]
        regex: (quorate-server|quorate-worker|saga);http
        action: keep
      - source_labels: [__meta_kubernetes_pod_name]
        target_label: instance
