#!/usr/bin/env bats
# What EXPLAIN shows, and the settings that change plans and what they may use.
# bats file_tags=fast
bats_require_minimum_version 1.5.0
load common
load cluster

@test "enable_hashjoin, enable_mergejoin and enable_nestloop choose among the ways to join" {
    start_node
    q 'create table a (id int primary key, x int); create table b (id int primary key, y int)'
    run q 'explain (costs off) select * from a join b on a.x = b.y'
    [[ "$output" == "Hash Join"* ]]
    run q 'set enable_hashjoin = off; explain (costs off) select * from a join b on a.x = b.y'
    [[ "$output" == "Merge Join
  Merge Cond: (a.x = b.y)"* ]]
    run q 'set enable_hashjoin = off; set enable_mergejoin = off; explain (costs off) select * from a join b on a.x = b.y'
    [[ "$output" == "Nested Loop"* ]]
    # A cached plan of the same text is not what the settings now ask for.
    run q 'select * from a join b on a.x = b.y; set enable_hashjoin = off; select * from a join b on a.x = b.y; show enable_hashjoin'
    [ "$output" = off ]
}

@test "a queue is read by its partial index, whether it was full or nearly empty at the last ANALYZE" {
    start_node
    q 'create table job (id int primary key, worker int, payload text); create index waiting on job (id) where worker is null'
    q 'insert into job select generate_series(1, 5000)'
    await_statistics job 5000
    [[ "$(q 'explain select min(id) from job where worker is null')" == *"using waiting"* ]]
    [[ "$(q 'explain select * from job where worker is null order by id limit 1 for update skip locked')" == *"using waiting"* ]]
    [[ "$(q 'explain select * from job where worker is null')" == "Seq Scan"* ]]
    q 'update job set worker = 1 where id <= 4990; analyze'
    [[ "$(q 'explain select * from job where worker is null')" == *"using waiting"* ]]
    [ "$(q 'select count(payload), min(id) from job where worker is null')" = '0|4991' ]
}

@test "EXPLAIN (FORMAT JSON) has PostgreSQL's field names" {
    start_node
    q "create table a (id int primary key, x int, t text); create table b (id int primary key, a int)"
    q "insert into a select g, g % 5, 'x' from generate_series(1, 20) g; insert into b select g, g % 7 from generate_series(1, 50) g"
    run q 'explain (format json) select * from a where id = 1 and x > 3'
    [ "$status" -eq 0 ]
    [ "$(jq -r '.[0].Plan | ."Node Type", ."Scan Direction", ."Index Name", ."Relation Name", .Alias, ."Plan Rows", ."Index Cond", .Filter' <<<"$output" | paste -sd,)" = \
        "Index Scan,Forward,a_pkey,a,a,1,(id = 1),(x > 3)" ]
    jq -e '.[0].Plan."Total Cost" > 0 and (.[0] | has("Planning Time") | not)' <<<"$output"
    run q 'explain (format json, analyze) select a.x, count(*) from a join b on a.x = b.a where a.t = $$"$$ or a.x > 0 group by a.x order by 2 desc'
    [ "$status" -eq 0 ]
    [ "$(jq -c '[.. | ."Node Type"? // empty]' <<<"$output")" = '["Sort","Aggregate","Hash Join","Seq Scan","Hash","Seq Scan"]' ]
    [ "$(jq -c '[.. | ."Parent Relationship"? // empty]' <<<"$output")" = '["Outer","Outer","Outer","Inner","Outer"]' ]
    jq -e '.[0] | ."Planning Time" > 0 and ."Execution Time" > 0 and .Triggers == []' <<<"$output"
    jq -e '.[0].Plan | ."Actual Rows" == 4 and ."Actual Loops" == 1 and ."Actual Total Time" >= ."Actual Startup Time"' <<<"$output"
    jq -e '.[0].Plan."Sort Key" == ["(count(*)) DESC"]' <<<"$output"
    jq -e '.. | select(."Hash Cond"? == "(a.x = b.a)" and ."Join Type" == "Inner")' <<<"$output"
    jq -e '.. | select(.Strategy? == "Hashed" and ."Partial Mode" == "Simple" and ."Group Key" == ["a.x"])' <<<"$output"
    [ "$(psql -X -q -At <<<'explain (format json) select 1 \gdesc')" = 'QUERY PLAN|json' ]
    run q 'explain (analyze) select * from a'
    [[ "$output" == *"Planning Time: "*" ms"*"Execution Time: "*" ms" ]]
}

@test "EXPLAIN names the plan of a subquery that planning has taken apart, and an index serves a row that is compared with one" {
    start_node
    q 'create table t (a int, b int, primary key (a, b))'
    run q 'explain with w as materialized (select 1 x) select from t o where a = (select x from w) or b in (select 1 union select o.a)'
    [[ "$output" == *"(o.a = (InitPlan 2)) OR (o.b IN (SubPlan 3))"* ]]
    q 'explain select from t o where a = (with w as (select o.b from t) select max(b) from w)'
    q 'explain with w as (select 1 x) select from t having 1 = (select max((select x from w where x = t.a)))'
    run q 'set enable_seqscan = off; explain select from t where (a, b) = (select 1, 2)'
    [[ "$output" == *"Index Cond: ((t.a = (column 1 of InitPlan 1)) AND (t.b = (column 2 of InitPlan 1)))"* ]]
}

@test "EXPLAIN counts what each node reads and writes, and lists the settings that bear on the plan" {
    start_node "$BATS_TEST_TMPDIR/db"
    q 'create table wide (id int primary key, pad text)'
    run q "explain (analyze, buffers, wal) insert into wide select n, repeat('p', 1000) from generate_series(1, 820) n"
    [[ "$output" == *"Buffers: shared dirtied=10"[0-9]$'\n'*"WAL: records=820 bytes=8"* ]]
    run q "set work_mem = '64kB'; set enable_hashjoin = off; explain (analyze, buffers, settings) select * from wide order by pad, -id"
    [[ "$output" == "Sort"*"Buffers: shared hit=10"[0-9]", temp read="*" written="*"Seq Scan"*"Buffers: shared hit=10"[0-9]$'\n'* ]]
    [[ "$output" == *"Settings: enable_hashjoin = 'off', work_mem = '64kB'"* ]]
    q 'explain (analyze, buffers, wal, format json) select * from wide where id = 5' |
        jq -e '.[0].Plan | ."Shared Hit Blocks" == 1 and ."WAL Records" == 0'
    q 'create role reader; grant select on wide to reader; alter table wide enable row level security; create policy one on wide using (id = 1)'
    [[ "$(q 'set role reader; explain (analyze, buffers) select count(*) from wide')" != *Buffers* ]]
}

@test "a prepared search changes its plan between a frequent term and a rare one" {
    start_node
    q 'create table post (id int primary key, tags int[]); insert into post select n, array[0, n] from generate_series(1, 5000) n'
    q 'create index on post using gin (tags)'
    q 'analyze post'
    # The sequence counts the rows that the plans read.
    run q "create sequence seen;
           prepare latest (int[]) as select id from post where nextval('seen') is not null and tags @> \$1 order by id desc limit 1;
           execute latest ('{0}'); execute latest ('{7}'); execute latest ('{0}'); execute latest ('{8}'); select currval('seen') < 100"
    [ "$(xargs <<<"$output")" = "5000 7 5000 8 t" ]
}

@test "a hash join that spills does not fail for a row that it never reaches" {
    local spill="set work_mem = '64kB'; set enable_nestloop = off; set enable_mergejoin = off" sql condition
    start_node "$BATS_TEST_TMPDIR/db"
    q "create table t as select g as n, g::text as s from generate_series(1, 20000) g; insert into t values (0, 'word');
       create table u as select g as n from generate_series(1, 60000) g"
    q 'analyze t, u'
    # The last row of the build side fails, then the last row of the probe side.
    for sql in 'select from u where n % 20000 + 1 in (select s::int from t)' \
        'select from u a join t on t.s = (a.n / (a.n < 60000)::int)::text limit 3'; do
        [[ $(q "$spill; explain analyze $sql") =~ Batches:\ ([0-9]+) ]]
        ((BASH_REMATCH[1] > 1))
    done
    # Every kind of join raises the error once it reaches the row, whichever side has it.
    for condition in 't.s::int = u.n' 't.s = (u.n / (u.n < 60000)::int)::text'; do
        for sql in {'u join t','u left join t','u right join t','u full join t'}" on $condition" \
            {'u where exists (select from t','u where not exists (select from t'}" where $condition)" \
            {'t where exists (select from u','t where not exists (select from u'}" where $condition)"; do
            run q "$spill; select count(*) from $sql"
            echo "$sql: $output"
            [[ $output == *'invalid input syntax'* || $output == *'division by zero'* ]]
        done
    done
}

@test "rows beyond work_mem go to temporary files that nothing leaves behind" {
    start_node "$BATS_TEST_TMPDIR/db"
    q "create table t (id int primary key, s text); insert into t select g, repeat('x', g % 50) || g from generate_series(1, 20000) g"
    run q "set work_mem = '64kB'; explain (analyze, costs off, timing off, summary off) select * from t order by s"
    [[ "$output" == *"Sort Method: external merge  Disk: "*"kB"* ]]
    run q "set work_mem = '64MB'; explain (analyze, costs off, timing off, summary off) select * from t order by s"
    [[ "$output" == *"Sort Method: quicksort  Memory: "*"kB"* ]]
    run q "explain (analyze, costs off, timing off, summary off) select * from t order by s limit 3"
    [[ "$output" == *"Sort Method: top-N heapsort  Memory: "*"kB"* ]]
    run q "set work_mem = '64kB'; explain (analyze, costs off, timing off, summary off) select s, count(*) from t group by s"
    [[ "$output" == *"Batches: "*"Memory Usage: "*"kB  Disk Usage: "*"kB"* ]]
    run q "set work_mem = '64kB'; explain (analyze, costs off, timing off, summary off) select * from t a join t b on a.s = b.s"
    [[ "$output" =~ Batches:\ ([0-9]+) ]]
    [ "${BASH_REMATCH[1]}" -gt 1 ]
    run q "set work_mem = '64kB'; explain (analyze, format json) select * from t order by s"
    jq -e '.[0].Plan | ."Sort Method" == "external merge" and ."Sort Space Type" == "Disk" and ."Sort Space Used" > 64' <<<"$output"
    [ "$(q "set work_mem = '64kB'; select md5(string_agg(s, ',')) from (select s from t order by s offset 0) x")" = \
        "$(q "select md5(string_agg(s, ',')) from (select s from t order by s offset 0) x")" ]
    run psql -X -v VERBOSITY=verbose -c "set work_mem = '64kB'" -c "set temp_file_limit = '100kB'" -c 'select * from t order by s'
    [[ "$output" == *"53400: temporary file size exceeds temp_file_limit (100kB)"* ]]
    run q "set statement_timeout = '300ms'; set work_mem = '64kB'; select count(*) from (select a.s from t a, t b order by b.s, a.s offset 0) x"
    [[ "$output" == *"canceling statement due to statement timeout"* ]]
    [ -d "$BATS_TEST_TMPDIR/db/tmp" ]
    [ -z "$(ls "$BATS_TEST_TMPDIR/db/tmp")" ]
    # No open file is left either, and what a crash left goes at the next start.
    [ -z "$(find "/proc/$NODE_PID/fd" -lname '*linera-spill*')" ]
    stop_node KILL
    touch "$BATS_TEST_TMPDIR/db/tmp/linera-spill-0123456789abcdef"
    start_node "$BATS_TEST_TMPDIR/db"
    [ -z "$(ls "$BATS_TEST_TMPDIR/db/tmp")" ]
    [ "$(q 'select count(*) from t')" = 20000 ]
}

@test "the node takes statistics of a table whose indexes use extensions" {
    start_node
    q "create extension citext; create extension pgcrypto; create table t (id int primary key, s text);
       create index on t ((s::citext)); create index on t (digest(s, 'md5'))"
    q 'insert into t select g, g from generate_series(1, 2000) g'
    await_statistics t 2000
}

@test "ANALYZE and enough changes take statistics, which outlive a restart" {
    start_node "$BATS_TEST_TMPDIR/db"
    q 'create table t (id int primary key, k int); create table u (id int primary key)'
    q 'insert into u values (1), (2)'
    [ "$(q "select reltuples from pg_class where relname = 'u'")" = -1 ]
    q 'analyze u'
    [ "$(q "select reltuples from pg_class where relname = 'u'")" = 2 ]
    # Nobody asks for these: the node takes them after the commit.
    q 'insert into t select g, g % 5 from generate_series(1, 3000) g'
    await_statistics t 3000
    [ "$(q "select most_common_vals, most_common_freqs from pg_stats where tablename = 't' and attname = 'k'")" = \
        '{0,1,2,3,4}|{0.2,0.2,0.2,0.2,0.2}' ]
    stop_node KILL
    start_node "$BATS_TEST_TMPDIR/db"
    [ "$(q "select n_distinct from pg_stats where tablename = 't' and attname = 'k'")" = 5 ]
    q 'vacuum analyze'
    q 'analyze'
    run psql -X -c 'analyze missing'
    [[ "$output" == *'relation "missing" does not exist'* ]]
}

@test "a long chain of windows finds its results again, on disk and for each outer row" {
    local calls=
    start_node
    for k in $(seq 70); do
        calls+="${calls:+, }row_number() over (order by (id + $k) % n) - 1 - (id + $k) % n"
    done
    run q "set work_mem = '64kB'; select sum(s.right) from (values (600), (1), (50)) v (n), lateral (select count(*) filter (where
        offsets <@ '{0}') as right from (select array[$calls] offsets from generate_series(1, n) id) w) s"
    [ "$output" = 651 ]
}

@test "switches turn off statistics of terms, searches for regular expressions, walks and bulk deletes, with the same answers" {
    start_node
    q "create extension pg_trgm; create table t (x int, y int, tags int[], s text, primary key (x, y));
       insert into t select i, i, '{0}', md5(i::text) from generate_series(1, 3000) i;
       create index tagged on t using gin (tags); create index spelled on t using gin (s gin_trgm_ops); analyze t"
    local common="select * from t where tags @> '{0}'" regex="select x from t where s ~ 'c4ca42'"
    local lists='select count(*) from t where x = any (array(select generate_series(1, 99))) and y = any (array(select generate_series(1, 99)))'
    [[ "$(q "explain $common")" == *rows=3000* ]]
    [[ "$(q "set linera.enable_term_statistics = off; explain $common")" == *tagged*rows=15\ * ]]
    [[ "$(q "explain $regex")" == *spelled* ]]
    [[ "$(q "set linera.enable_regex_search = off; explain $regex")" == "Seq Scan"* ]]
    [ "$(q "set linera.enable_regex_search = off; $regex")" = 1 ]
    [ "$(q "set enable_seqscan = off; set linera.enable_list_walks = off; $lists")" = 99 ]
    [ "$(q "set linera.enable_bulk_deletes = off; delete from t where x > 5; set enable_seqscan = off; select count(*) from ($common) s")" = 5 ]
}

@test "EXPLAIN prints the values of a correlated subquery and of the conditions next to it" {
    start_node
    q 'create table r (a int, b int)'
    run q 'explain (costs off) select * from r o where exists (select from r where r.a < o.b + 7 limit 3 offset 2) and a <= 42'
    [[ $output == *'(r.a < (o.b + 7))'* && $output == *"LIMIT '3'"* && $output == *'(o.a <= 42)'* ]]
}

@test "groups by a part of a date, a remainder or a quotient are estimated from their column" {
    start_node
    q "create table t as select i, date '2020-01-01' + i % 700 as day from generate_series(1, 5000) i; analyze t"
    groups() { q "explain select count(*) from t group by $1" | sed -nE '1s/.* rows=([0-9]+) .*/\1/p'; }
    [ "$(groups 'extract(quarter from day)')" = 4 ]
    [ "$(groups 'extract(month from day), i % 3')" = 36 ]
    [ "$(groups "(day - date '2020-01-01') / 7")" = 100 ]
}
