# Helpers for make_postgres and opens_postgres_test, which run under tests/postgres/server.py. The cluster has one member.
variant=postgres
. "${0%/*}/lib.sh"
QUORATE_ADDRESS=$(address 1)
PATH=$(pg_config --bindir):$PATH
database=(--postgres "$POSTGRES_URL")
late_orders=(late-{1..5})

sql() { psql -XqAt -v ON_ERROR_STOP=1 "$@" "$POSTGRES_URL"; }
start_saga() { start_example "$1" "${database[@]}" --evict-after 200ms; }

# count SET FIELD: prints a count of what the store has of the set.
count() { "$quorate" entity ls --json | jq --arg set "$1" ".sets[] | select(.name == \$set) | .$2"; }
has_counts() { [[ $(count orders entities)/$(count stock entities)/$(count orders with_reminders) == "0/0/$1" ]]; }

# await_eviction COUNT: waits until the store has no states, and the reminders of that many orders.
await_eviction() {
  within 60 has_counts "$1" || wrong "the store doesn't have just $1 lists of reminders: $("$quorate" entity ls --json 2>&1)"
}
