#!/usr/bin/env bats
# ICU changes its results and keeps its versions.
bats_require_minimum_version 1.5.0
load common
load shifted-clock

ENGLISH="template template0 locale_provider icu icu_locale 'en-US'"
MAIL="create table mail (address text primary key, n int); insert into mail select 'u' || i || '@x', i from generate_series(1, 50) i"
RANGED="create table ranged (w text) partition by range (w); create table early partition of ranged for values from (minvalue) to ('m');
    create table late partition of ranged for values from ('m') to (maxvalue); insert into ranged values ('@'), ('b'), ('n')"

setup() {
    [[ ${LINERA_BIN:-} != */san-* ]] || skip "a sanitizer must be the first library"
    cd "$BATS_TEST_TMPDIR" || return
}

other_icu() { ${CC:-cc} -shared -fPIC "-D$1='@'" -o other-icu.so "$BATS_TEST_DIRNAME/other-icu.c" -ldl; }
state_of() { psql -X -q -At -v VERBOSITY=sqlstate -c "$1" 2>&1 >/dev/null | sed -n 's/^ERROR: *//p'; }
admin() { linera-admin "$@" --http "http://127.0.0.1:$HTTP_PORT"; }
findings() { admin doctor -F json | jq -r --arg rule "$1" '.findings[] | select(.rule == $rule) | .what'; }
outdated() { findings index-outdated | cut -d ' ' -f 2 | sed 's/public.//' | sort | xargs; }
uses() { [[ $(q "set enable_seqscan = off; explain $2") == *"$1"* ]]; }

# updated CHANGE SQL: run the SQL in a database with an ICU default collation, and restart the node with another ICU.
updated() {
    other_icu "$1"
    start_node store
    stop_rebuilds
    q "create database english $ENGLISH"
    PGDATABASE=english q "$2"
    [ -z "$(outdated)" ]
    stop_node
    LD_PRELOAD=$PWD/other-icu.so start_node store
    export PGDATABASE=english
}

@test "indexes that depend on a changed order are neither read nor written until REINDEX" {
    updated MOVED "$MAIL; create table child (address text references mail);
        create collation blind (provider = icu, locale = 'und-u-ks-level2', deterministic = false);
        create table named (w text collate blind unique); insert into named values ('a@');
        create table partial (w text collate \"de-x-icu\", n int); create index some_n on partial (n) where w < 'm'; insert into partial values ('@', 1);
        create table retyped (w int); create index by_text on retyped ((w::text collate \"C\"), w); alter table retyped alter w type text;
        create table plain (n int unique, w text collate \"C\" unique)"
    [ "$(outdated)" = 'by_text mail_pkey named_w_key some_n' ]
    [[ $(findings index-outdated) == *'mail_pkey '*'no query uses it: sort keys for en-US ('*'refuses writes to it'* ]]
    [ "$(q "select n from mail where address = 'u7@x'") $(q "select count(*) from named where w = 'A@'")" = '7 1' ]
    for sql in "insert into mail values ('u7@x')" "insert into child values ('u7@x')" "insert into named values ('A@')" 'delete from partial' \
        "insert into retyped values ('@')"; do
        [ "$(state_of "$sql")" = 55000 ]
    done
    q "insert into plain values (1, '@'); reindex index mail_pkey"
    q 'reindex database english'
    [ "$(state_of "insert into mail values ('u7@x')") $(state_of "insert into named values ('A@')") $(outdated)" = '23505 23505 ' ]
    uses mail_pkey "select n from mail where address = 'u7@x'"
    admin range check >/dev/null
}

@test "a job rebuilds the indexes that depend on a changed order" {
    updated MOVED "$MAIL; create table booked (w text, exclude (w with =)); insert into booked values ('@')"
    admin settings set index.auto_rebuild 1
    is_rebuilt() { [ -z "$(outdated)" ]; }
    until_true 60 is_rebuilt
    [ "$(state_of "insert into mail values ('u7@x')") $(state_of "insert into booked values ('@')")" = '23505 23P01' ]
}

@test "a changed case mapping is noticed in index expressions and partition keys" {
    updated LOWERED "create table icu (w text); create unique index of_icu on icu ((lower(w) collate \"C\"));
        create table simple (w text collate \"C.utf8\"); create unique index of_simple on simple (lower(w));
        create table hashed (w text) partition by hash (lower(w)); create table whole partition of hashed for values with (modulus 1, remainder 0); $MAIL"
    [ "$(outdated)" = 'hashed of_icu of_simple' ]
    for table in icu simple hashed; do [ "$(state_of "insert into $table values ('é@')")" = 55000 ]; done
    q "insert into mail values ('new@x')"
    q 'reindex database english'
    q "insert into icu values ('é@'); insert into simple values ('é@'); insert into hashed values ('é@')"
}

@test "partitions under a changed order are not pruned or written until REINDEX has verified them" {
    updated MOVED "$RANGED; alter table ranged add primary key (w); alter table ranged drop constraint ranged_pkey;
        create table listed (w text collate \"en-x-icu\") partition by list (w); create table sign partition of listed for values in ('@');
        create table letters partition of listed for values in ('a', 'b'); insert into listed values ('@'), ('a')"
    [ "$(outdated)" = 'listed ranged' ]
    [[ $(admin doctor) == *'REINDEX TABLE public.ranged'* ]]
    [ "$(q "select w from ranged where w = '@'") $(q "select w from listed where w = '@'") $(q "select count(*) from ranged where w > 'm'")" = '@ @ 2' ]
    for sql in "insert into ranged values ('a')" "insert into early values ('a')" "create table c partition of listed for values in ('c')"; do
        [ "$(state_of "$sql")" = 55000 ]
    done
    run ! q 'reindex table listed'
    [[ $output == *'"letters" of relation "listed" has a bound that is out of order'* ]]
    run ! q 'reindex table ranged'
    [[ $output == *'"early" of relation "ranged" has a row that belongs elsewhere'* ]]
    q "alter table ranged detach partition early; reindex table ranged;
       create table early2 partition of ranged for values from (minvalue) to ('m'); insert into ranged table early"
    [ "$(q "select tableoid::regclass from ranged where w = '@'") $(outdated)" = 'late listed' ]
    refute uses early2 "select from ranged where w = '@'"
}

@test "a backup restores under another ICU, and its indexes wait for REINDEX under any ICU" {
    other_icu MOVED
    start_node store --backup-to "$PWD/backups"
    stop_rebuilds
    q "create database english $ENGLISH"
    PGDATABASE=english q "$MAIL; create table tags (t regclass, w text, unique (t, w)); insert into tags values ('mail', '@'), ('mail', 'b')"
    admin backup create "$PWD/backups/a"
    stop_node
    LD_PRELOAD=$PWD/other-icu.so start_node restored --backup-to "$PWD/backups"
    stop_rebuilds
    timeout 120 linera-admin restore "$PWD/backups/a" --http "http://127.0.0.1:$HTTP_PORT"
    [ "$(outdated)" = 'mail_pkey tags_t_w_key' ]
    stop_node
    start_node restored
    export PGDATABASE=english
    [ "$(q "set enable_seqscan = off; select count(*) from tags where t = 'mail'::regclass and w = '@'")" = 1 ]
    [ "$(state_of "insert into tags values ('mail', '@')")" = 55000 ]
    q 'reindex database english'
    [ "$(state_of "insert into tags values ('mail', '@')") $(outdated)" = '23505 ' ]
    admin range check >/dev/null
}

# old_store ARCHIVE [LIBRARY]: the first start begins the verification.
old_store() {
    start_node
    needs_icu_of_debian_12
    stop_node
    zstd -dqc "$ROOT/tests/compat/unfinalized/$1.tar.zst" | tar --warning=no-timestamp -xf -
    shift_clock $(($(<made) + 60 - EPOCHSECONDS))
    start_shifted "${2:-}"
}
is_verified() { [ "$(admin job list -F json | jq -r '.jobs[] | select(.kind == "index verification") | .state' | sort -u)" = succeeded ]; }
start_shifted() {
    CLOCK_SHIFT_FILE=$PWD/clock-shift LD_PRELOAD="$PWD/shifted-clock.so $1" start_node store
    export PGDATABASE=english
}

@test "indexes of an older release stay writable while a job records what they depend on" {
    other_icu MOVED
    old_store 4-icu
    writes_until_verified() {
        q "insert into mail values (gen_random_uuid() || '@x'); insert into ranged values ('c')" || touch refused
        is_verified
    }
    until_true 60 writes_until_verified
    writes_until_verified
    [[ ! -e refused && -z $(outdated) ]]
    uses mail_pkey "select n from mail where address = 'u7@x'"
    stop_node
    start_shifted "$PWD/other-icu.so"
    [[ $(outdated) == *'by_lower '*'mail_pkey ranged '*'words_pkey words_v_key'* && $(outdated) != *by_n* ]]
    [ "$(state_of "insert into mail values ('u7@x')")" = 55000 ]
}

@test "an index of an older release that fails its verification is treated as changed" {
    other_icu MOVED
    old_store 4-icu "$PWD/other-icu.so"
    until_true 60 is_verified
    [ "$(outdated)" = 'by_lower mail_pkey ranged' ]
    [[ $(findings index-outdated) == *'the verification has failed'* ]]
    [ "$(q "select n from mail where address = 'u7@x'") $(state_of "insert into mail values ('u7@x')")" = '7 55000' ]
    q "insert into words values ('Three', 'c'); reindex table mail"
    [ "$(state_of "insert into mail values ('u7@x')") $(outdated)" = '23505 ranged' ]
}

@test "an index whose function fails or has changed is not blamed on ICU, and does not delay the others" {
    old_store 4-routines
    define() { q "create or replace function $1(t text) returns text immutable language plpgsql as \$\$begin return $2; end\$\$"; }
    until_true 60 is_verified
    [ "$(outdated)" = changed ]
    define fails t
    q "insert into notes values ('b')"
}

@test "the runbook's procedure updates ICU node by node" {
    local pids=() ports=() https=() join=() n
    other_icu MOVED
    start() {
        start_node "n$1" "${join[@]}"
        pids[$1]=$NODE_PID ports[$1]=$SQL_PORT https[$1]=$HTTP_PORT
        join=(--join "$(jq -r .rpc <<<"$READY")")
    }
    at() { PGPORT=${ports[$1]} PGDATABASE=english HTTP_PORT=${https[$1]} "${@:2}"; }
    update() {
        NODE_PID=${pids[$1]} stop_node
        LD_PRELOAD=$PWD/other-icu.so start "$1"
        until_true 60 at "$1" has_answer "select n from mail where address = 'u7@x'" 7
    }
    is_replicated() { [ "$(admin range list -F json | jq -c '[.ranges[].replicas | map(.type)] | unique')" = '[["voter","voter","voter"]]' ]; }
    has_mismatch() { [[ $(findings library-mismatch) == *'sort keys for und'* ]]; }
    for n in 1 2 3; do start $n; done
    until_true 60 is_replicated
    q "create database english $ENGLISH"
    at 1 q "$MAIL; alter database english set linera.shipping = off"
    update 1
    until_true 60 at 1 has_mismatch
    [ "$(at 1 state_of "insert into mail values ('a@x')") $(at 2 state_of "insert into mail values ('u7@x')")" = '55000 23505' ]
    at 2 q "insert into mail values ('a@x')"
    update 2
    at 3 q "insert into mail values ('b@x')"
    at 1 q 'reindex database english'
    [ "$(at 3 state_of "insert into mail values ('c@x')") $(at 2 state_of "insert into mail values ('b@x')")" = '55000 23505' ]
    [ "$(at 3 q "select count(*) from mail where address = 'b@x'")" = 1 ]
    update 3
    at 3 q "insert into mail values ('c@x'); alter database english reset linera.shipping"
    [ -z "$(findings library-mismatch)$(outdated)" ]
    admin range check >/dev/null
}
