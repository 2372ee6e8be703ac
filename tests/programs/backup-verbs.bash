# What the tests of linera-admin backup and restore share. Load it after common and cluster.
# shellcheck disable=SC2154 # bats sets them

setup() {
    cd "$BATS_TEST_TMPDIR" || return
    mkdir backups scratch
    URL=$PWD/backups/a
    export TMPDIR=$PWD/scratch
    openssl rand -hex 32 >key
}

# new_node [STORE [FLAG...]]: replace the previous node.
new_node() {
    end_node
    start_node "${1:-mem:}" --backup-to "$PWD/backups" "${@:2}"
    export LINERA_HTTP=http://127.0.0.1:$HTTP_PORT
}

shop() { PGDATABASE=shop q "$1"; }
make_shop() {
    q 'create database shop'
    shop "create table orders (id serial primary key, note text); create index on orders (note); create table empty (k int);
          insert into orders (note) select md5(i::text) from generate_series(1, 5000) i"
}
json() { linera-admin "${@:2}" --format json | jq -r "$1"; } # FILTER VERB...
create() { json .backup.id backup create "$URL" "$@"; }
kinds() { linera-admin backup list "$URL" | cut -f 2 | xargs; }
rules() { json '[.findings[].rule] | join(" ")' doctor; }
has() { [ "$("${@:2}")" = "$1" ]; }                          # OUTPUT COMMAND...
soon() { until_true 30 slowly "$@"; }
slowly() { "$@" || { sleep 0.05; false; }; }
largest_file() { find "$URL" -name '~*' -prune -o -type f -printf '%s %p\n' | sort -n | tail -1 | cut -d ' ' -f 2; }
is_archived() { [[ ! $(json '[.places[].archived_commit_time] | max // 0' backup status) < $1 ]]; }

# fails CODE TEXT VERB...
fails() {
    run --separate-stderr linera-admin "${@:3}"
    echo "${*:3}: $status $output $stderr"
    [ "$status" -eq "$1" ] && [[ "$output$stderr" == *"$2"* ]]
}
