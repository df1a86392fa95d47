# Helpers for make_postgres and opens_postgres_test, which run under tests/postgres/server.py. The cluster has one member.
variant=postgres
. "${0%/*}/lib.sh"
QUORATE_ADDRESS=$(address 1)
PATH=$(pg_config --bindir):$PATH
database=(--postgres "$POSTGRES_URL")
late_orders=(late-{1..5})

sql() { psql -XqAt -v ON_ERROR_STOP=1 "$@" "$POSTGRES_URL"; }

# count SET FIELD: prints a count of what the store has of the set.
count() { "$quorate" entity ls --json | jq --arg set "$1" ".sets[] | select(.name == \$set) | .$2"; }
