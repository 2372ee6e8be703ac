# What the tests of dumps share: samples, pg_dump as the judge, and a PostgreSQL 15 beside the node.

# A dump without what changes from one to the next: the server's version and the key of \restrict.
dump() { # PG_DUMP_ARGUMENT...
    pg_dump "$@" | sed -E '/^\\(un)?restrict /d; /^-- Dumped (from|by) /d'
}

load_samples() {
    psql -X -q -v ON_ERROR_STOP=1 -c 'create database every'
    psql -X -q -v ON_ERROR_STOP=1 -d every -f "$ROOT/tests/programs/sql/every-object.sql" >/dev/null
    psql -X -q -v ON_ERROR_STOP=1 -d every -f "$ROOT/tests/programs/sql/text-objects.sql" >/dev/null
    load_bikes
}

# The sample, without the options that PostgreSQL lacks.
load_bikes() { sed -E 's/ WITH \((shards|gc_window) = [^)]*\)//' "$ROOT/examples/bikes.sql" | restore_plain bikes -; }

restore_plain() { # DATABASE FILE
    psql -X -q -v ON_ERROR_STOP=1 -c "create database $1"
    psql -X -q -v ON_ERROR_STOP=1 -d "$1" -f "$2" >/dev/null
}

# shellcheck disable=SC2120 # most tests need no options
start_postgres() { # [OPTIONS]
    needs_postgres
    PG_DIR=$(mktemp -d)
    if [ "$(id -u)" -eq 0 ]; then chown postgres "$PG_DIR"; fi
    # The tests of one scripts/run-tests share the result of initdb, as in tests/diff/servers.py.
    local template=${LINERA_TEST_CACHE:-$BATS_FILE_TMPDIR}/initdb
    if [ -e "$template" ]; then
        cp -a "$template" "$PG_DIR/data"
    else
        as_postgres "$PG_BIN/initdb --no-sync -D $PG_DIR/data -A trust -U postgres --locale=C.UTF-8 -E UTF8" >/dev/null
        cp -a "$PG_DIR/data" "$template.$$"
        mv -T "$template.$$" "$template" 2>/dev/null || true # another test was first
    fi
    as_postgres "$PG_BIN/pg_ctl -D $PG_DIR/data -w -o '-p 5432 -k $PG_DIR -c listen_addresses= -c fsync=off -c jit=off ${1:-}' -l $PG_DIR/log start" \
        >/dev/null 3>&-
}

as_postgres() { if [ "$(id -u)" -eq 0 ]; then su postgres -c "$*"; else bash -c "$*"; fi; }

stop_postgres() {
    [ -n "${PG_DIR:-}" ] || return 0
    as_postgres "$PG_BIN/pg_ctl -D $PG_DIR/data -m immediate stop" >/dev/null 2>&1 || true
    rm -rf "$PG_DIR"
    PG_DIR=
}

teardown() {
    stop_postgres
    stop_node KILL
    end_all
}

# Lines sorted: a heap gives its rows in an order of its own.
# PostgreSQL reads ARRAY[...]::text[] of varchars as a cast of each element, and prints it so.
comparable() {
    sed -E "s/\('([a-z]+)'::character varying\)::text/'\1'::character varying/g; s/\(ARRAY\[([^]]*)\]\)::text\[\]/ARRAY[\1]/g" "$1" | sort
}

in_postgres() { PGHOST=$PG_DIR PGPORT=5432 "$@"; }

run_sql() { psql -X -q -v ON_ERROR_STOP=1 "$@" >/dev/null; }

# restores_from_plain_dumps DATABASE: with COPY as DATABASE2, and with INSERT as DATABASE3.
restores_from_plain_dumps() {
    dump "$1" >"$1.sql"
    restore_plain "${1}2" "$1.sql"
    dump "${1}2" >"$1.again"
    diff "$1.sql" "$1.again"
    dump --inserts --rows-per-insert=7 "$1" >"$1.inserts"
    restore_plain "${1}3" "$1.inserts"
    dump "${1}3" >"$1.again"
    diff "$1.sql" "$1.again"
}

# restores_from_custom_dump DATABASE: whole as DATABASE2, and by sections as DATABASE3.
restores_from_custom_dump() {
    dump "$1" >"$1.sql"
    pg_dump -Fc -f "$1.dump" "$1"
    psql -X -q -c "create database ${1}2" -c "create database ${1}3"
    pg_restore --exit-on-error -d "${1}2" "$1.dump"
    dump "${1}2" >"$1.again"
    diff "$1.sql" "$1.again"
    pg_restore --exit-on-error --section=pre-data -d "${1}3" "$1.dump"
    pg_restore --exit-on-error --section=data -d "${1}3" "$1.dump"
    pg_restore --exit-on-error --section=post-data -d "${1}3" "$1.dump"
    dump "${1}3" >"$1.again"
    diff "$1.sql" "$1.again"
    pg_restore --exit-on-error --clean --if-exists -d "${1}3" "$1.dump"
    dump "${1}3" >"$1.again"
    diff "$1.sql" "$1.again"
}

# returns_from_postgres DATABASE: its dump loads there, and the dump from there loads here as DATABASE2.
returns_from_postgres() {
    dump "$1" >"$1.sql"
    in_postgres restore_plain "$1" "$1.sql"
    in_postgres dump "$1" >"$1.pg"
    diff <(comparable "$1.sql") <(comparable "$1.pg")
    restore_plain "${1}2" "$1.pg"
    dump "${1}2" >"$1.again"
    diff <(sort "$1.pg") <(sort "$1.again")
}

# whole DATABASE: all that pg_dump knows of it, under the name "db".
whole() {
    dump --create "$1" | sed -E "/^--|^$/d; /^CREATE DATABASE/s/ LOCALE(_PROVIDER)? = [^ ;]+//g; s/(DATABASE|connect) $1\b/\1 db/"
}

# The same with the rows of each table sorted, and without LineraDB's own clauses and what PostgreSQL prints in another form.
portable() {
    whole "$1" | perl -0777 -pe 's/^(COPY .*? FROM stdin;\n)(.*?)^(\\\.)$/$1 . join("", sort split(m{^}, $2)) . $3/gems;
        s/^ALTER (DATABASE|ROLE) .* SET "?(gc_window|linera\.).*\n//gm;
        s/(, )?(shards|gc_window)=\x27[^\x27\n]+\x27(?(1)|(, )?)//g; s/\sWITH \(\)//g;
        s/\((\x27[a-z]+\x27::character varying)\)::text/$1/g; s/\((ARRAY\[[^]]*\])\)::text\[\]/$1/g'
}

# moves_to_postgres DATABASE: its dump loads there through psql, and pg_dump finds the same on both sides.
moves_to_postgres() {
    linera-dump sql "$1" --for postgresql --roles --jobs 2 >"$1.sql"
    [ "$1" = postgres ] || in_postgres run_sql -c "create database $1"
    in_postgres run_sql -d "$1" -f "$1.sql"
    portable "$1" >"$1.ours"
    in_postgres portable "$1" >"$1.theirs"
    grep -q '^CREATE TABLE' "$1.ours"
    diff "$1.ours" "$1.theirs"
}

# comes_back DATABASE: restored as DATABASE2, it is the same for pg_dump and for --diff.
comes_back() {
    q "create database ${1}2"
    linera-dump sql "$1" --jobs 2 | linera-dump restore --database "${1}2" --jobs 3
    whole "$1" | sort >"$1.before"
    whole "${1}2" | sort | diff "$1.before" -
    linera-dump schema --diff "$1" "${1}2"
}

in_copy() { PGDATABASE=copy "$@"; }

fails() { # STATUS TEXT ARGUMENT...
    run --separate-stderr linera-dump "${@:3}"
    echo "$status $stderr"
    [ "$status" -eq "$1" ] && [[ $stderr == *"$2"* ]]
}
