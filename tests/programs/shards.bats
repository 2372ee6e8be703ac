#!/usr/bin/env bats
# Hash-sharded keys, as users and operators see them. tests/diff/shards compares their answers with those of plain keys.
bats_require_minimum_version 1.5.0
load common
load cluster

setup() { export LINERA_CLUSTER LINERA_HTTP; }

one_node() {
    start_node "$@"
    LINERA_HTTP=127.0.0.1:$HTTP_PORT
}

fails_with() { # SQLSTATE SQL
    [[ $(psql -X -v VERBOSITY=sqlstate -c "$2" 2>&1) == "ERROR:  $1" ]]
}

@test "the catalogs show shards as a storage parameter and no column, and a dump restores them" {
    one_node
    q "create table t (id serial, a int unique with (shards = 3) deferrable, b text, primary key (id) with (shards = 8));
       create index t_b on t (lower(b) desc) with (shards = 4, fillfactor = 90) where a > 0;
       create table log (at int) with (shards = 5); create table copy with (shards = 2) as select 1 n;
       create materialized view m with (shards = 6) as select 1 n; create table twin (like t including all);
       create table keyed (k int) with (shards = 7); alter table keyed add primary key (k);
       insert into t (a, b) select i, i from generate_series(1, 99) i; insert into log select generate_series(1, 99)"
    local options="select string_agg(relname || reloptions::text, ' ' order by relname) from pg_class where relname !~ 'twin_[al]'"
    [ "$(q "$options")" = 'copy{shards=2} keyed_pkey{shards=7} log{shards=5} m{shards=6} t_a_key{shards=3} t_b{shards=4,fillfactor=90} t_pkey{shards=8} twin_pkey{shards=8}' ]
    [ "$(q "select string_agg(attname, ' ') from pg_attribute where attrelid in ('t'::regclass, 't_pkey'::regclass) and attnum > 0")" = 'id a b id' ]
    [ "$(q "select pg_get_constraintdef(oid) from pg_constraint where conname = 't_a_key'")" = "UNIQUE (a) WITH (shards='3') DEFERRABLE" ]
    [ "$(q "select pg_get_indexdef('t_pkey'::regclass)")" = "CREATE UNIQUE INDEX t_pkey ON public.t USING btree (id) WITH (shards='8')" ]
    q 'create database again'
    pg_dump | psql -X -q -v ON_ERROR_STOP=1 -d again
    [ "$(PGDATABASE=again q "$options")" = "$(q "$options")" ]
    [ "$(PGDATABASE=again q 'select sum(id), sum(at) from t join log on at = id')" = '4950|4950' ]
    linera-admin range check
}

@test "EXPLAIN says which shards are read" {
    one_node
    q 'create table t (id int primary key with (shards = 8), n int)'
    [ "$(q 'explain (costs off) select * from t where id in (1, 2)' | tail -1)" = '  Shards: 8  Read: one for each key' ]
    [ "$(q 'explain (costs off) select * from t where id > 5' | tail -1)" = '  Shards: 8  Read: all' ]
    [ "$(q 'explain (costs off) select * from t order by id limit 1' | xargs)" = 'Limit -> Index Scan using t_pkey on t Shards: 8 Read: all, merged' ]
    [ "$(q 'explain (format json) select max(id) from t' | jq -r '.. | objects | .["Shards Read"] // empty')" = 'all, merged' ]
}

@test "shards are refused where they are wrong, and a failed change leaves the table as it was" {
    one_node
    q 'create table t (id int primary key, tags int[]); insert into t select generate_series(1, 9); create role other'
    for value in 0 65 -1 1.5 "'x'" "'nan'"; do fails_with 22023 "alter index t_pkey set (shards = $value)"; done
    fails_with 22023 'create index on t using gin (tags) with (shards = 2)'
    fails_with 22023 'alter table t set (toast.shards = 2)'
    fails_with 0A000 'alter table t add exclude (id with =) with (shards = 2)'
    fails_with 42P16 'create table u (id int primary key with (shards = 2)) with (shards = 3)'
    [[ $(q 'set role other; alter index t_pkey set (shards = 2)' 2>&1) == *'must be owner'* ]]
    [[ $(q 'begin; declare c cursor for table t; alter index t_pkey set (shards = 2)' 2>&1) == *'active queries'* ]]
    [ "$(q 'begin; alter index t_pkey set (shards = 2); table t order by id limit 1; rollback; select count(*) from t')" = $'1|\n9' ]
    [ "$(q "select count(reloptions) from pg_class where relname = 't_pkey'")" = 0 ]
}

@test "the shard of a key never changes, and linera-dump shows it" {
    one_node "$BATS_TEST_TMPDIR/store"
    q 'create table t (id int primary key with (shards = 8))'
    q 'insert into t select generate_series(1, 8)'
    stop_node KILL
    [ "$(linera-dump log "$BATS_TEST_TMPDIR/store" --show operations | grep -oP '/shard\K\d+/\w+\t\d+' | sort -k2 | sed 's|/.*\t|:|' | xargs)" = '5:1 2:2 2:3 4:4 2:5 0:6 2:7 2:8' ]
}

@test "range split cuts a sharded table in each shard, and all gateways read and write it" {
    three_nodes
    LINERA_HTTP=$(field_of 1 http)
    on 1 'create table s (id serial primary key with (shards = 3), n int); insert into s (n) select generate_series(1, 300)'
    starts() { linera-admin range list --table s | cut -f 2 | cut -d / -f 5- | xargs; }
    linera-admin range split s
    [ "$(starts)" = 'shard1/ shard2/' ]
    linera-admin range split s 200
    [ "$(starts)" = 'shard0/19c8 shard1/ shard1/19c8 shard2/ shard2/19c8' ]
    run -1 linera-admin range split s 200
    linera-admin range split "$(linera-admin range list --table s | tail -1 | cut -f 2 | sed 's/19c8$/19ff/')"
    linera-admin range scatter s
    on 2 'update s set n = -n where id between 190 and 210'
    [ "$(on 3 'select n from s where id < 212 order by id desc limit 3' | xargs)" = '211 -210 -209' ]
    [ "$(on 1 'select min(id), max(id), count(*) from s where n < 0')" = '190|210|21' ]
}

@test "a large insert into a sharded table leaves its old rows unlocked, and reads its own rows in order" {
    one_node "$BATS_TEST_TMPDIR/store" --sql-memory 16MiB
    q 'create table t (id serial primary key with (shards = 4), n int, pad text); insert into t (n) select 0 from generate_series(1, 100)'
    run -0 psql -X -q -At -v ON_ERROR_STOP=1 <<'SQL'
begin;
insert into t (n, pad) select i, repeat('x', 300) from generate_series(1, 15000) i;
insert into t (n, pad) select -n, pad from t where id > 100 order by id;
\! psql -X -At -c "set lock_timeout = '30s'" -c 'update t set n = 1'
select count(*) from t where id = 15100 - n and n < 0;
SQL
    [ "$output" = $'SET\nUPDATE 100\n15000' ]
}

@test "inserts with a serial key get a warning at every gateway, and its statement lets their range split" {
    local node told=$BATS_TEST_TMPDIR/told
    three_nodes
    LINERA_HTTP=$(field_of 1 http)
    linera-admin settings set range.load_window_ms 300
    linera-admin settings set range.busy_cpu_us 1000
    on 1 'create schema "My"; create table "My".event (id bigserial primary key, n int)'
    echo 'insert into "My".event (n) values (1)' >"$BATS_TEST_TMPDIR/insert"
    load_all() {
        local clients=()
        for node in 1 2 3; do
            client_of "$node" pgbench -n -c 2 -T 1 -f "$BATS_TEST_TMPDIR/insert" >/dev/null 2>>"$told.$node" 3>&- &
            clients+=($!)
        done
        for node in "${clients[@]}"; do wait "$node" || return; done
    }
    all_are_told() { load_all && [ "$(grep -l 'WARNING: .* table "event" .* index "event_pkey" ascend' "$told".? | wc -l)" = 3 ]; }
    until_true 60 all_are_told
    local statement
    statement=$(grep -ohm 1 'ALTER .*)' "$told.1")
    [ "$statement" = 'ALTER INDEX "My".event_pkey SET (shards = 8)' ]
    is_advised() { # the finding ends soon after the load
        local load found=false
        load_all 3>&- &
        load=$!
        while ! $found && kill -0 "$load" 2>/dev/null; do
            [[ $(linera-admin doctor || true) != *"in database \"defaultdb\", run $statement"* ]] || found=true
        done
        wait "$load" && $found
    }
    until_true 60 is_advised
    on 2 "$statement" 60s
    is_split() { load_all && linera-admin range list --table event | grep -q /shard; }
    until_true 60 is_split
}
