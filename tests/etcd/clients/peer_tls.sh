# Helpers for the cases with etcd's peer TLS. Member I has the address 127.0.0.1I. Keys use P-256, because generating
# RSA keys is slow; a case sets `key` where it needs RSA.
. "${BASH_SOURCE[0]%/*}/lib.sh"
key=(ec -pkeyopt ec_paramgen_curve:P-256)
# shellcheck disable=SC2034 # Used by the cases.
both_usages=extendedKeyUsage=serverAuth,clientAuth
printf '[req]\ndistinguished_name=none\n[none]\n' >no-defaults.cnf

ip() { echo "127.0.0.1$1"; }
peer_url() { echo "https://$(ip "$1"):$((port + 1))"; }
client_url() { echo "https://$(ip "$1"):$((port + 6))"; }
loopback_url() { echo "${2:-https}://127.0.0.1:$((port + 6 + $1))"; }

# members_named PREFIX: prints the initial cluster of three members.
members_named() { echo "${1}1=$(peer_url 1),${1}2=$(peer_url 2),${1}3=$(peer_url 3)"; }

# make_certificate FILE SUBJECT EXTENSION...: writes FILE.pem and FILE.key, signed by $signer if it is set.
make_certificate() {
  local options=() extension
  for extension in "${@:3}"; do options+=(-addext "$extension"); done
  [[ -z ${signer:-} ]] || options+=(-CA "$signer.pem" -CAkey "$signer.key")
  openssl req -config no-defaults.cnf -x509 -newkey "${key[@]}" -nodes -keyout "$1.key" -out "$1.pem" -subj "$2" \
    -days "${days:-30}" "${options[@]}" 2>openssl.log || wrong "openssl can't create $1.pem"
}
authority() { signer='' make_certificate "$1" "$2" basicConstraints=critical,CA:TRUE "${@:3}"; }
issue() { signer=${signer:-ca} make_certificate "$@"; }

# member I FLAG...: starts member I, with its log in nI.log.
member() {
  "$quorate" etcd "${@:2}" 2>>"n$1.log" &
  process[$1]=$!
}

# as CERTIFICATE ARGUMENT...: runs etcdctl against member 1.
as() { etcdctl --endpoints "$(client_url 1)" --cacert ca.pem --cert "$1.pem" --key "$1.key" "${@:2}"; }

# at_peer_port CERTIFICATE ARGUMENT...: runs the quorate command against member 1.
at_peer_port() {
  "$quorate" "${@:2}" --address "${peer:-$(peer_url 1)}" --tls-ca "${trusted:-ca.pem}" --tls-cert "$1.pem" --tls-key "$1.key"
}

# serves CERTIFICATE: waits until three members are healthy, and writes a key.
serves() {
  all_are_healthy() { [[ $(as "$1" endpoint health --cluster 2>&1 | grep -c 'is healthy') == 3 ]]; }
  within 30 all_are_healthy "$1" || wrong "not all members are healthy: $(as "$1" endpoint health --cluster 2>&1)"
  is OK as "$1" put key value
}
