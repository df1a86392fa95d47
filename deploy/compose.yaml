# Three members for development, without TLS: docker compose -f deploy/compose.yaml up --build
# etcd clients connect to 127.0.0.1:2371 to 2373. The dashboard is at http://127.0.0.1:7421.
name: quorate

x-member: &member
  build:
    context: ..
    dockerfile: deploy/Containerfile
  restart: unless-stopped
  stop_grace_period: 45s
  environment:
    ETCD_DATA_DIR: /var/lib/quorate/data
    ETCD_INITIAL_CLUSTER: n1=http://n1:2380,n2=http://n2:2380,n3=http://n3:2380
    ETCD_LISTEN_PEER_URLS: http://0.0.0.0:2380
    ETCD_LISTEN_CLIENT_URLS: http://0.0.0.0:2379
    QUORATE_HTTP: 0.0.0.0:7401
  healthcheck:
    test: [CMD, etcdctl, endpoint, health]
    interval: 10s

services:
  n1:
    <<: *member
    command: [quorate, etcd, --name=n1, "--advertise-client-urls=http://n1:2379"]
    ports: ["127.0.0.1:2371:2379", "127.0.0.1:7421:7401"]
    volumes: ["n1:/var/lib/quorate"]
  n2:
    <<: *member
    command: [quorate, etcd, --name=n2, "--advertise-client-urls=http://n2:2379"]
    ports: ["127.0.0.1:2372:2379", "127.0.0.1:7422:7401"]
    volumes: ["n2:/var/lib/quorate"]
  n3:
    <<: *member
    command: [quorate, etcd, --name=n3, "--advertise-client-urls=http://n3:2379"]
    ports: ["127.0.0.1:2373:2379", "127.0.0.1:7423:7401"]
    volumes: ["n3:/var/lib/quorate"]

volumes:
  n1:
  n2:
  n3:
