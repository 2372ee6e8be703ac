#!/usr/bin/env bats
# Values that are stored apart from their rows. tests/diff/sql/large-values.sql has the answers of statements, and tests/sim/test_documents.c
# has concurrency and faults.
bats_require_minimum_version 1.5.0
load common
load cluster
load purge

setup() { STORE=$BATS_TEST_TMPDIR/store; }

# 40 rows with values of 64 KiB, which are 8 blocks each.
documents() {
    start_node "$STORE" "$@"
    export LINERA_HTTP=http://127.0.0.1:$HTTP_PORT
    q "create table doc (id int primary key, owner int, name text, n int default 0, body text); create index on doc (owner);
       insert into doc select i, i % 4, md5(i::text), 0, (select string_agg(md5(i || '.' || j), '') from generate_series(1, 2048) j)
       from generate_series(1, 40) i; analyze"
}

# blocks read|written STATEMENT
blocks() { q "explain (analyze, buffers) $2" | sed -n "s/^Blocks:.* $1=\([0-9]*\).*/\1/p"; }
at_most() { (($(blocks "$2" "$3") <= $1)) || { q "explain (analyze, buffers) $3" && false; }; }
log_bytes() { curl -s "$LINERA_HTTP/metrics" | awk '$1 == "linera_storage_log_bytes_total" { print $2 }'; }
checksum() { q "select md5(string_agg(d::text, '' order by id)) from ${1:-doc} d"; }

@test "an UPDATE does not write an unchanged value again" {
    documents
    q 'create index on doc (md5(body)); alter table doc add check (length(body) > 0)'
    local statement before
    for statement in 'update doc set n = n + 1 where id = 1' "update doc set body = body || '', owner = 9 where id = 1" \
        'insert into doc select * from doc where id = 1 on conflict (id) do update set n = 5, body = excluded.body' \
        'merge into doc using (select 1 k) s on id = k when matched then update set n = 7'; do
        at_most 1 written "$statement"
    done
    (($(blocks written "update doc set body = body || 'x' where id = 1") >= 8))
    # Background work writes to the log too, so the best of several attempts counts.
    logs_little() { before=$(log_bytes) && q 'update doc set n = n + 1 where id = 1' && (($(log_bytes) - before <= 1000)); }
    until_true 30 logs_little
    linera-admin range check
}

@test "a statement reads only the values that it uses" {
    documents
    local statement
    for statement in 'select count(name) from doc where owner = 1' 'select id, name from doc order by name limit 20' \
        'select sum(octet_length(body)) from doc where body is not null' 'select count(body) from doc' 'update doc set n = n + 1' \
        'select id from doc for update' 'delete from doc where id > 38'; do
        at_most 4 read "$statement"
    done
    at_most 20 read "select md5(body) from doc where name like 'c4%'"
    at_most 30 read 'select * from doc order by name limit 3'
    at_most 30 read 'select * from doc order by id desc limit 3'
    PGOPTIONS='-c enable_nestloop=off' at_most 20 read "select d.body from doc d join (values (md5('7'))) v (name) using (name)"
    (($(blocks read 'select max(md5(body)) from doc') >= 38 * 8))
}

@test "a write holds the values of few rows at a time" {
    start_node "$STORE" --sql-memory 64MiB
    linera-admin --http "127.0.0.1:$HTTP_PORT" settings set node.worker_reads 0 # each read is a call, as from another node
    q 'create table t (id int primary key, n int, b text); create table s (id int primary key); insert into s select generate_series(1, 400)'
    for i in 0 1 2 3; do q "insert into t select id, 0, repeat(md5(id::text), 8192) from s where id % 4 = $i"; done
    q "create function keep() returns trigger language plpgsql as 'begin return new; end'; analyze"
    local statement
    for statement in 'update t set n = ascii(b) from s where s.id = t.id' 'insert into t (id) table s on conflict (id) do update set n = ascii(t.b)' \
        "merge into t using s on s.id = t.id when matched and b <> '' then update set n = 2" 'delete from t returning ascii(b)' \
        "alter table t add check (b <> '') not valid; update t set n = 1" \
        'create trigger keep before update on t for each row execute function keep(); update t set n = 1'; do
        q "begin; $statement; rollback"
    done
}

@test "SET STORAGE decides where new values go, and is inherited and dumped" {
    documents
    q 'create table main (like doc including all); alter table main alter body set storage main; insert into main table doc'
    (($(blocks written 'update main set n = 1 where id = 1') >= 8))
    q 'create table heir () inherits (main); create table twin (like main including storage); create table plain (like main)'
    storages() { q "select string_agg(attstorage::text, '' order by attrelid::regclass::text) from pg_attribute where attname = 'body' and attrelid >= 16384"; }
    [ "$(storages)" = xmmxm ]
    q 'alter table main alter body set storage external; update main set n = 2'
    at_most 1 written 'update main set n = 1 where id = 1'
    [ "$(storages)" = xeexm ]
    q 'create database copy'
    linera-dump sql | psql -Xq -v ON_ERROR_STOP=1 -d copy
    [ "$(PGDATABASE=copy storages)" = xeexm ]
}

@test "the size of a table includes its large values" {
    documents
    sizes_are_known() { [ "$(q "select pg_table_size('doc') > 1000000 and pg_total_relation_size('doc') >= pg_table_size('doc')")" = t ]; }
    until_true 60 sizes_are_known
}

@test "history, copies and backups keep the values of their time" {
    documents --backup-to "$BATS_TEST_TMPDIR/backups"
    local old new time place=$BATS_TEST_TMPDIR/backups/all
    old=$(checksum) time=$(q 'select clock_timestamp()')
    linera-admin backup create "$place"
    q "update doc set body = 'short' where id < 5; update doc set body = reverse(body), id = -id where id > 30; delete from doc where id = 9"
    new=$(checksum)
    linera-admin backup create "$place" --incremental
    linera-admin restore "$place" --database postgres --into restored
    [ "$(PGDATABASE=restored checksum)" = "$new" ]
    q "create database past template postgres as of system time '$time'"
    [ "$(PGDATABASE=past checksum)" = "$old" ]
    q "restore table doc to system time '$time' as earlier"
    [ "$(checksum earlier)" = "$old" ]
    q 'alter table doc alter n type int8'
    q 'drop table doc'
    q 'undrop table doc'
    [ "$(checksum)" = "$new" ]
    linera-admin range check
}

@test "PURGE erases large values" {
    documents
    local i
    q 'create table other (id int primary key, body text); create table cut (id int primary key, body text)'
    for i in 1 2 3; do q "update doc set body = '$(mark $i)' || body where id = $i"; done
    q "insert into other select 1, '$(mark 4)' || body from doc where id = 9; insert into cut select 1, '$(mark 5)' || body from doc where id = 9"
    files_with -F "$(mark 1 | cut -c 9-)" "$STORE"
    q "update doc set body = null where id = 2; update doc set id = -3, body = substr(body, 41) where id = 3"
    q 'delete from doc where id = 1 purge'
    q 'drop table other purge'
    q 'alter table cut drop body purge'
    await_answer "$(erasures "bool_and(state = 'succeeded')")" t
    for i in 1 2 3 4 5; do run -1 files_with -F "$(mark $i | cut -c 9-)" "$STORE"; done
    [ "$(q 'select count(*), sum(length(body)) from doc')" = "39|$((38 * 65536))" ]
}

# The keys of the rows 1, 2 and 99.
find_keys() { for id in 1 2 99; do ROWS[id]=$(linera-admin range split doc $id --format ndjson | jq -r .start_key); done; }

# In a stopped store, replace the value of row 1, remove that of row 2, and add one for the absent row 99.
damage_values() {
    local build=${LINERA_BIN:-$ROOT/build/test/bin}
    plant() { "${build%/bin}/tests/sim/test_compare" plant "$STORE" "${ROWS[$1]/\/1\//\/2147483647\/}0005" "${@:2}"; }
    plant 1 other
    plant 2
    plant 99 orphan
}

@test "a damaged value fails only its readers; range check names it, and values without a row" {
    documents
    find_keys
    end_node
    damage_values
    start_node "$STORE"
    LINERA_HTTP=http://127.0.0.1:$HTTP_PORT
    [ "$(q 'select count(name) from doc')" = 40 ]
    run -1 q 'select body from doc where id = 1'
    [[ $output == *'a large value in column 5 of relation "doc" is missing or damaged'* ]]
    run -5 --separate-stderr linera-admin range check --format ndjson
    diff - <(jq -r '"\(.problem) \(.index): \(.what)"' <<<"$output") <<'END'
damaged null: the table has undecodable bytes in row (id)=(1)
damaged null: the table has undecodable bytes in row (id)=(2)
surplus (large values): the index has a surplus entry for a row
END
    q "update doc set body = null where id = 1; delete from doc where id = 2"
    [ "$(q 'select count(md5(body)) from doc')" = 38 ]
}

@test "after a loss of quorum, rows get the values that are left" {
    three_nodes
    export LINERA_HTTP
    LINERA_HTTP=http://$(field_of 1 http)
    on 1 "create table doc (id int primary key, owner int, name text, n int, body text); create index on doc (length(body));
          insert into doc select i, 0, '', 0, repeat(i::text, 5000) from generate_series(1, 3) i"
    find_keys
    await_replicas
    for n in 2 3 1; do linera-cluster kill "$n" --dir "$LINERA_CLUSTER"; done
    STORE=$(field_of 1 dir) damage_values
    linera-cluster restart 1 --dir "$LINERA_CLUSTER" 3>&- &
    recovers() { read -rt 0.5 <> <(:) || linera-admin recover 2 3 --yes; }
    until_true 60 recovers
    wait $!
    is_repaired() { [ "$(on 1 "select string_agg(coalesce(left(body, 5), '-'), ' ' order by id) from doc")" = 'other - 33333' ]; }
    until_true 60 is_repaired
    until_true 60 linera-admin range check --table doc
}
