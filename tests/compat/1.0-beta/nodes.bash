# The stores n1, n2, ... of the working directory. They remember their ports, so they run in a network namespace of their own.
set -Eeuo pipefail
FOURTH=$(realpath "$(dirname "$0")")
ROOT=$FOURTH/../../.. pids=()
# shellcheck source=tests/programs/shifted-clock.bash
. "$ROOT/tests/programs/shifted-clock.bash"
# shellcheck source=tests/compat/ef58dbba/checks.bash
. "$ROOT/tests/compat/ef58dbba/checks.bash"
PATH=$PATH:/usr/sbin
ip link set lo up
trap 'echo "failed: $BASH_COMMAND"; tail -n 5 log?' ERR
trap 'stop KILL' EXIT
export PGHOST=127.0.0.1 PGPORT=21810 PGUSER=postgres PGDATABASE=postgres LINERA_HTTP=127.0.0.1:21812

soon() {
    local end=$((SECONDS + 120))
    until "$@" &>/dev/null; do
        [ "$SECONDS" -lt "$end" ]
        sleep 0.1
    done
}
answers() { [ "$(ask "$1" "$2")" = "$3" ]; }
with_key() { if [ -e key ]; then "$@" --key key; else "$@"; fi; }

start() {
    local store port=21810 flags=()
    [ ! -e key ] || flags=(--store-key key)
    for store in n?; do
        shifted exec linera-node --store "$store" --sql 127.0.0.1:$port --rpc 127.0.0.1:$((port + 1)) --http 127.0.0.1:$((port + 2)) \
            --backup-to "$PLACES" --subscribe-from 127.0.0.1 --user postgres --log-level warn "${flags[@]}" &>>"log${store#n}" &
        pids+=($!) port=$((port + 3))
        [ "$store" != n1 ] || flags+=(--join 127.0.0.1:21811)
    done
    soon curl -sf "http://$LINERA_HTTP/ready?nodes=${#pids[@]}"
}
stop() { [ ${#pids[@]} -eq 0 ] || { kill "-$1" "${pids[@]}" && wait; pids=(); }; }
