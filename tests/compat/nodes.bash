# For a release's `make` and `check`: the stores n1, n2, ... of the working directory. They remember their ports, and so need a network namespace.
set -Eeuo pipefail
HERE=$(realpath "$(dirname "$0")")
ROOT=$HERE/../../.. pids=()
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
answers() { diff <(echo "$3") <(ask "$1" "$2" 2>&1); }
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

# create clean|encrypted|three-nodes: start new stores in a new working directory.
create() {
    cd "$(mktemp -d)"
    mkdir n1 backups
    [ "$1" != three-nodes ] || mkdir n2 n3
    [ "$1" != encrypted ] || (umask 077 && openssl rand -hex 32 >key)
    shift_clock 0
    start
    linera-admin settings set history.gc_window_ms $((3000 * 86400000))
}
load() { for file; do PGOPTIONS='-c client_min_messages=error' psql -Xq -f "$file" >/dev/null; done; }

# pack NAME: move the working directory into that archive.
pack() {
    date +%s >made
    rm -f n?/{addresses.json,ballast,reserve} log? shifted-clock.so clock-shift
    tar --sparse --owner=0 --group=0 --numeric-owner -cf - . | zstd -q -12 --long=26 -f -o "$HERE/$1.tar.zst"
    rm -r "$PWD"
}

# Replace the stores by one that is restored from their backup.
restore_backup() {
    rm -r n?
    mkdir n1
    start
    with_key linera-admin restore "$PLACES/main"
}
