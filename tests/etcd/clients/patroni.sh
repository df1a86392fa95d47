# Two PostgreSQL servers that Patroni manages through $ETCDCTL_ENDPOINTS.
. "${0%/*}/lib.sh"
chmod 755 "$where" # PostgreSQL doesn't run as root.
binaries=/usr/lib/postgresql/15/bin

# The address of Patroni's REST API and the SQL port of server I.
rest() { echo "127.0.0.1:$((port + 15 + $1))"; }
sql_port() { echo $((port + 17 + $1)); }
# Patroni lists the members before it logs in, unless it treats the endpoints as proxies.
settings() {
  cat <<END
scope: pair
name: p$1
restapi: {listen: "$(rest "$1")", connect_address: "$(rest "$1")"}
etcd3: {hosts: "$ETCDCTL_ENDPOINTS"${LOGIN:+, username: ${LOGIN%:*}, password: ${LOGIN#*:}, use_proxies: true}}
bootstrap:
  dcs: {ttl: 10, loop_wait: 2, retry_timeout: 4}
  initdb: [{encoding: UTF8}]
postgresql:
  listen: 127.0.0.1:$(sql_port "$1")
  connect_address: 127.0.0.1:$(sql_port "$1")
  data_dir: $where/p$1/data
  bin_dir: $binaries
  pgpass: $where/p$1/passwords
  authentication: {replication: {username: copier, password: p}, superuser: {username: postgres, password: p}}
  parameters: {unix_socket_directories: "$where/p$1"}
  pg_hba: ["local all all trust", "host all all 127.0.0.1/32 trust", "host replication all 127.0.0.1/32 trust"]
END
}
server() {
  install -d -o postgres "p$1"
  settings "$1" >"p$1.yml"
  setpriv --reuid postgres --regid postgres --clear-groups env HOME="$where/p$1" \
    "$python" /usr/bin/patroni "$where/p$1.yml" >"p$1.log" 2>&1 &
  process[p$1]=$!
}
postgres_of() { head -n 1 "p$1/data/postmaster.pid"; }
finish() {
  local i
  for i in 1 2; do [[ ! -e p$i/data/postmaster.pid ]] || others+=("$(postgres_of "$i")"); done
  end_all
  cd / && rm -rf "$where"
}
trap finish EXIT

has() { curl -sf -m 2 "http://$(rest "$1")/$2"; }
sql() { "$binaries/psql" -h 127.0.0.1 -p "$(sql_port "$1")" -U postgres -Atc "$2"; }

# two_servers: starts both servers. The first is the primary and has a table.
two_servers() {
  server 1
  within 60 has 1 leader || wrong "the first server doesn't lead"
  server 2
  within 60 has 2 replica || wrong "the second server doesn't follow"
  sql 1 "create table seen (x int); insert into seen values (1)" >/dev/null || wrong "the first server takes no write"
}
