# What the bats files share: a node on free ports, psql against it, and an end to everything afterwards.

ROOT=$(cd "$BATS_TEST_DIRNAME/../.." && pwd)
# LINERA_BIN: the programs of another build, such as build/san-thread/bin; from here on a whole path, if it is set.
[[ -z ${LINERA_BIN:-} || $LINERA_BIN == /* ]] || LINERA_BIN=$ROOT/$LINERA_BIN
PG_BIN=${PGBIN:-/usr/lib/postgresql/15/bin}
# Debian's /usr/bin/psql is a Perl wrapper that costs several times as much as psql itself.
PATH=${LINERA_BIN:-$ROOT/bin}:$PG_BIN:$PATH
export PGCONNECT_TIMEOUT=10

# bats records a stack trace before every command, because bash 4 reports wrong line numbers in an ERR trap. That takes a millisecond each time,
# so record it only on failure. A trace that points into bats means that the test's last command failed. `bats --trace` keeps the original traps.
if ((BASH_VERSINFO[0] >= 5 && ${BATS_TRACE_LEVEL:-0} == 0)) && declare -F bats_check_status_from_trap bats_capture_stack_trace >/dev/null; then
    bats_debug_trap() { trap - DEBUG; }
    bats_error_trap() {
        bats_check_status_from_trap
        [ -n "${BATS_DEBUG_LAST_STACK_TRACE_IS_VALID:-}" ] || bats_capture_stack_trace
        BATS_DEBUG_LAST_STACK_TRACE_IS_VALID=1
    }
fi

# Four ports that were free a moment ago, for programs that cannot choose their own.
# They are below the ephemeral range and linera-cluster's, so no outgoing connection takes one before its server starts.
free_ports() {
    python3 -c 'import itertools, random, socket
def is_free(port):
    try:
        return socket.create_server(("127.0.0.1", port)).close() is None
    except OSError:
        return False
print(*itertools.islice(filter(is_free, random.sample(range(10000, 26000), 100)), 4))'
}

# on_bad_disk COMMAND...: run the command with bad-disk.c preloaded. The BAD_DISK_* variables select the faults.
on_bad_disk() {
    local library=$BATS_TEST_TMPDIR/bad-disk.so
    [ -e "$library" ] || ${CC:-cc} -shared -fPIC -o "$library" "$ROOT/tests/programs/bad-disk.c" -ldl
    # By default, ASan refuses to start if a library is loaded before its runtime.
    LD_PRELOAD=$library ASAN_OPTIONS=${ASAN_OPTIONS:+$ASAN_OPTIONS:}verify_asan_link_order=0 "$@"
}

# start_node [STORE] [FLAG...]: waits for the ready line; sets NODE_PID, SQL_PORT, HTTP_PORT, READY.
# With LINERA_WORKERS=N the node has N workers.
start_node() {
    local store=${1:-mem:}
    shift || true
    [ -z "${LINERA_WORKERS:-}" ] || set -- --workers "$LINERA_WORKERS" "$@"
    local fifo rpc_host=127.0.0.1
    # A restarted node refuses to run if anything is silent at its former address, so no other test may be able to take that address.
    [[ $store == mem: || $* == *--certs* ]] || rpc_host=127.$((1 + ($$ >> 16))).$(($$ >> 8 & 255)).$(($$ & 255))
    fifo=$(mktemp -d -p "$BATS_TEST_TMPDIR")/ready
    mkfifo "$fifo"
    linera-node --store "$store" --sql 127.0.0.1:0 --http 127.0.0.1:0 --rpc "$rpc_host:0" --user postgres --log-level warn "$@" \
        >"$fifo" 2>"$BATS_TEST_TMPDIR/node.err" 3>&- &
    NODE_PID=$!
    STARTED_NODES+=("$NODE_PID")
    read -r -t 60 READY <"$fifo" || { cat "$BATS_TEST_TMPDIR/node.err" >&2; return 1; }
    [[ $READY =~ \"sql\":\"[^\"]*:([0-9]+)\".*\"http\":\"[^\"]*:([0-9]+)\" ]] || { echo "not a ready line: $READY" >&2; return 1; }
    # shellcheck disable=SC2034 # the tests read it
    SQL_PORT=${BASH_REMATCH[1]} HTTP_PORT=${BASH_REMATCH[2]}
    export PGHOST=127.0.0.1 PGPORT=$SQL_PORT PGUSER=postgres PGDATABASE=postgres
}

# stop_node [SIGNAL]: TERM by default; the exit code is in NODE_EXIT.
stop_node() {
    [ -n "${NODE_PID:-}" ] || return 0
    kill "-${1:-TERM}" "$NODE_PID" 2>/dev/null || true
    NODE_EXIT=0
    wait "$NODE_PID" 2>/dev/null || NODE_EXIT=$?
    NODE_PID=
}

# The node must exit cleanly: sanitizers report leaks, and coverage is written, only at exit.
end_node() {
    [ -n "${NODE_PID:-}" ] || return 0
    local pid=$NODE_PID
    # A program of its own: a subshell would share bats's traps, and a child sleep() outlive it.
    bash -c 'read -rt 30 <> <(:) || kill -KILL "$0"' "$pid" >/dev/null 2>&1 3>&- &
    local watchdog=$!
    stop_node TERM
    # Not TERM: a child that has not yet begun its program would run bats's traps, and report the test again.
    { kill -KILL "$watchdog" && wait "$watchdog"; } 2>/dev/null || true
    [ "$NODE_EXIT" -eq 0 ] || { echo "the node ended with $NODE_EXIT"; cat "$BATS_TEST_TMPDIR/node.err"; return 1; } >&2
}

# Kill the nodes that a later start_node has replaced in NODE_PID. Only running children of this shell
# count: the id of a node that has ended may belong to another process.
kill_earlier_nodes() {
    local pid
    for pid in $(jobs -p); do
        [[ " ${STARTED_NODES[*]} " == *" $pid "* ]] || continue
        kill -KILL "$pid" 2>/dev/null && wait "$pid" 2>/dev/null
    done
    return 0
}

# End the sessions of connect (dialogue.bash).
disconnect_all() {
    local pid
    for pid in "${SESSIONS[@]}"; do kill "$pid" 2>/dev/null || true; done
}

# End whatever the test has started: sessions, cluster and nodes. A file that has a teardown of its own
# calls this last, so that a test may start any of them in any file.
end_all() {
    local failed=0
    disconnect_all
    [ ! -e "$BATS_TEST_TMPDIR/cluster/cluster.json" ] || linera-cluster stop --dir "$BATS_TEST_TMPDIR/cluster" || failed=1
    end_node || failed=1
    kill_earlier_nodes
    return "$failed"
}

teardown() { end_all; }

q() { psql -X -q -At -v ON_ERROR_STOP=1 -c "$1"; }

# The node's time on a processor so far, of all threads. The ticks of /proc/PID/stat are rounded twice, by up to 0.7 % of three seconds.
cpu_us() { awk '{ sum += $1 } END { printf "%d", sum / 1000 }' "/proc/$NODE_PID"/task/*/schedstat; }

# Bounds on speed hold only for the programs that users get.
is_release_build() { [[ ${LINERA_BIN:-} != */build/* || $LINERA_BIN == */build/release/* ]]; }

# short_or_full FEW ALL: a number of seeds or rounds. `make check` runs few, and the stage "full" of `make check-release` all.
short_or_full() { if [ -n "${LINERA_SHORT:-}" ]; then echo "$1"; else echo "$2"; fi; }

needs_crash_handler() { [[ ${LINERA_BIN:-} != */san-* ]] || skip "a sanitizer handles crashes itself"; }

needs_postgres() { [ -x "$PG_BIN/postgres" ] || skip "PostgreSQL 15 is not installed"; }
needs_psql_15() { [[ $(psql --version) == *' 15.'* ]] || skip "the client programs are not those of PostgreSQL 15"; }

# needs_node_modules DIR: install the modules of DIR/package-lock.json, once for each lock file. A wrong lock file fails the test.
needs_node_modules() {
    local errors
    type node npm &>/dev/null || skip "Node.js or npm is not installed"
    cmp -s "$1/package-lock.json" "$1/node_modules/installed-lock.json" && return
    if ! errors=$(npm ci --prefix "$1" --ignore-scripts --no-audit --no-fund --prefer-offline --loglevel error 2>&1); then
        [[ ! $errors =~ code\ (ENOTFOUND|EAI_AGAIN|ECONN|ENETUNREACH|ETIMEDOUT|ENOTCACHED|SELF_SIGNED_CERT|UNABLE_TO_) ]] ||
            skip "npm cannot reach its registry"
        echo "$errors" >&2
        return 1
    fi
    cp "$1/package-lock.json" "$1/node_modules/installed-lock.json"
}

# until_true SECONDS COMMAND...: poll, with pauses that double from 10 to 320 ms. Slower builds than the release get 30 s more.
until_true() {
    # shellcheck disable=SC2034 # on() reads it: one attempt must not use up the deadline
    local poll_end=$((SECONDS + $1)) poll_pause=101 LINERA_STATEMENT_TIMEOUT=5s
    is_release_build || poll_end=$((poll_end + 30))
    shift
    until "$@"; do
        [ "$SECONDS" -lt "$poll_end" ] || { echo "still not: $*" >&2; return 1; }
        sleep "0.${poll_pause#1}"
        poll_pause=$((poll_pause < 132 ? 2 * poll_pause - 100 : poll_pause))
    done
}

# await_answer SQL VALUE
await_answer() { until_true 60 has_answer "$@"; }
has_answer() { [ "$(q "$1")" = "$2" ]; }

# has_exited PID: unlike with kill -0, a zombie counts.
has_exited() { ! grep -qsE '^State:\s+[^ZX[:space:]]' "/proc/$1"/task/*/status; }

# files_with GREP_ARGUMENT...: the files that match, in folders that a node may be writing to. The status is grep's. A search that meets a removed
# file is repeated, because the contents may have moved to a file that it has not listed.
files_with() {
    local found code
    for _ in {1..20}; do
        found=$(grep -rla "$@" 2>&1) && code=0 || code=$?
        ((code > 1)) || break
    done
    [ -z "$found" ] || echo "$found"
    return "$code"
}

# copy_stopped PID FROM TO: copy the store of a node that has been sent SIGSTOP. Each thread first finishes its system call.
copy_stopped() {
    until_true 30 refute grep -qsE '^State:\s+[^Tt[:space:]]' "/proc/$1"/task/*/status
    cp -a "$2" "$3"
}

# refute COMMAND...: "! COMMAND" fails a test only as its last line.
refute() { ! "$@"; }


# For a test that looks at outdated indexes, which a job would otherwise rebuild at any moment.
stop_rebuilds() { linera-admin --http "127.0.0.1:$HTTP_PORT" settings set index.auto_rebuild 0; }

# For an old store whose indexes on ICU collations must not be rebuilt first.
needs_icu_of_debian_12() {
    [ "$(q "select pg_collation_actual_version('\"und-x-icu\"'::regcollation)")" = 153.120 ] || skip "the store was written with another ICU"
}
