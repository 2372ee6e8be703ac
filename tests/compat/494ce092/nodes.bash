# For a `check` of stores whose subscriptions remember their ports: 21700 for one node, and 21810 to 21816 for three.
# shellcheck disable=SC2034 # for those scripts
set -Eeuo pipefail
HERE=$(realpath "$(dirname "$0")")
ROOT=$HERE/../../.. kind=$1 pids=() store_key=() backup_key=()
# shellcheck source=tests/programs/shifted-clock.bash
. "$ROOT/tests/programs/shifted-clock.bash"
# shellcheck source=tests/compat/ef58dbba/checks.bash
. "$ROOT/tests/compat/ef58dbba/checks.bash"
PATH=$PATH:/usr/sbin
ip link set lo up
trap 'echo "failed: $BASH_COMMAND"; tail -n 5 log-*' ERR
trap 'stop KILL' EXIT
export PGHOST=127.0.0.1 PGPORT=21700 PGUSER=postgres PGDATABASE=postgres LINERA_HTTP=127.0.0.1:21701
[ ! -e key ] || store_key=(--store-key key) backup_key=(--key backup.key)

soon() {
    local end=$((SECONDS + 120))
    until "$@" &>/dev/null; do
        [ "$SECONDS" -lt "$end" ] || { "$@"; return; }
        sleep 0.1
    done
}
answers() { diff <(echo "$3") <(ask "$1" "$2" 2>&1); }
outputs() { psql -X -f - <"$HERE/$1.sql" 2>&1 | diff -u "$HERE/$1.out" -; }

# start STORE SQL_PORT RPC_PORT HTTP_PORT [FLAG...]
start() {
    shifted exec linera-node --store "$1" --sql "127.0.0.1:$2" --rpc "127.0.0.1:$3" --http "127.0.0.1:$4" --user postgres --cache 16MiB \
        --subscribe-from 127.0.0.1 --log-level warn "${@:5}" &>>"log-$1" &
    pids+=($!)
}
start_one() {
    start "$1" 21700 21702 21701 "${@:2}"
    soon ask postgres 'select 1'
}
stop() { [ ${#pids[@]} -eq 0 ] || { kill "-$1" "${pids[@]}" && wait; pids=(); }; }
