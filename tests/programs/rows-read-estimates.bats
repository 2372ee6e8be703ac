#!/usr/bin/env bats
# Wrong or missing estimates, and parameters, must not make a statement read or compare far more rows than it needs.
# bats file_tags=fast
# shellcheck disable=SC2016 # $1 is a parameter of SQL
load common

setup() {
    start_node
    q "create table big (id int primary key, k int, kind text, at timestamptz, pad text); create index on big (k); create index on big (at)"
    q "insert into big select g, g % 2000, case when g % 20 = 0 then 'rare' else 'usual' end, now() - (8000 - g) * interval '1 hour' from generate_series(1, 6000) g"
    await_answer "select reltuples from pg_class where relname = 'big'" 6000
}

rows_read() { q "select sum(seq_tup_read + coalesce(idx_tup_fetch, 0)) from pg_stat_user_tables where relname like '$1'"; }

# reads_at_most ROWS TABLE SQL: the statements read no more rows of the table. Their output is in $output.
reads_at_most() {
    local before count
    before=$(rows_read "$2")
    output=$(psql -X -q -At -v ON_ERROR_STOP=1 <<<"$3")
    count=$(($(rows_read "$2") - before))
    [ "$count" -le "$1" ] || { echo "$count rows were read by: $3" && return 1; }
}

# compares_at_most ROWS SQL: no operator in the plan of the last statement, an EXPLAIN, returns more rows in all its loops together.
compares_at_most() {
    output=$(q "${2/EXPLAIN/explain (analyze, format json)}")
    jq -e --argjson most "$1" '[.. | select(."Actual Loops"?) | ."Actual Loops" * ."Actual Rows"] | max <= $most' <<<"$output" >/dev/null ||
        { echo "$output" && return 1; }
}

# estimate SQL: the estimated rows of the last statement, an EXPLAIN.
estimate() { q "${1/EXPLAIN/explain (format json)}" | jq '.[0].Plan."Plan Rows"'; }
is_between() { (($1 >= $2 && $1 <= $3)) || { echo "$1 is not between $2 and $3" && return 1; }; }

# Both views have all rows, and are estimated at one.
misleading_views() {
    q 'create view a as select * from big where id * 0 = k * 0 and id % 1 + k % 1 = 0; create view b as select * from a'
}

@test "a nested loop on an equality becomes a hash join, in each kind of join and statement" {
    local sql
    misleading_views
    for sql in 'select count(*) from a join b on a.id + 1 = b.id + 2' \
        'select a.id from a left join b on a.id + 1 = b.id + 2 and a.k <> b.k order by a.id' \
        'select from a where exists (select from b where a.id + 1 = b.id + 2)' \
        'select from a where not exists (select from b where a.id + 1 = b.id + 2 and a.k <> b.k)' \
        'select from a join b on a.at::date + a.id = b.at::date + b.id + interval $$0$$ for update' \
        'with w as (select id, k * 0 z, k % 1 y from big) select from w x join w y on y.id = x.id + 1 where x.z = 0 and x.y = 0 and y.z = 0 and y.y = 0' \
        'update a set pad = b.kind from b where a.id + 1 = b.id + 2'; do
        compares_at_most 60000 "begin; EXPLAIN $sql; rollback"
        [[ $output == *'changed to Hash Join'* ]]
    done
}

@test "lookups that each read a large part of an index become a hash join" {
    misleading_views
    reads_at_most 40000 big 'select count(*) from a join b on a.id + 1 = b.id + 2 and a.k > b.k'
    [ "$output" = 5996 ]
    reads_at_most 60000 big 'select count(b.kind) from a left join b on a.id + 2 = b.id + 1 and a.at < b.at'
    [ "$output" = 5999 ]
}

@test "a nested loop becomes a hash join that spills, unless its order is needed" {
    start_node "$BATS_TEST_TMPDIR/store"
    q 'create table big (id int primary key, k int); insert into big select g, g from generate_series(1, 3000) g'
    misleading_views
    compares_at_most 30000 "set work_mem = '64kB'; EXPLAIN select a.id, b.k from a join b on a.id + 1 = b.id + 2"
    [[ $output == *'changed to Hash Join'* ]]
    run q "set work_mem = '64kB'; select a.id from a join b on a.id + 1 = b.id + 2 and a.k <> b.k where a.id < 200 order by a.id"
    [ "$output" = "$(seq 2 199)" ]
}

@test "a nested loop raises no error for a key that another condition excludes" {
    misleading_views
    q 'create table few (id int); insert into few values (1); analyze few'
    # The first key that fails is in the first batch, or in a later one.
    for first in 1 3000; do
        run q "select count(*), count(few.id) from a left join few on a.id < $first and few.id = 1 + 0 / (a.id - $first)"
        [ "$output" = "6000|$((first - 1))" ]
    done
}

@test "a hash join that runs many times reads an unchanging side only a few times" {
    q 'create table chain as select g id, g - 1 parent from generate_series(1, 2000) g; analyze chain'
    reads_at_most 16000 chain 'with recursive r as (select 1800 id union all select c.id from chain c join r on c.parent = r.id) select count(*) from r'
    [ "$output" = 201 ]
    reads_at_most 2000 chain 'select sum((select count(*) from big join chain on chain.id = big.id + g where big.pad is null)) from generate_series(1, 20) g'
}

@test "an optional parameter uses the index, in prepared statements, literals and functions" {
    local condition
    for condition in 'P is null or k = P' 'P = 0 or k = P' 'k = coalesce(P, k)' 'case when P is null then true else k = P end' \
        'k = case P when 0 then k else P end' 'P < 0 and k is null or k = P' 'P is null or exists (select from big o where o.id = P and o.k = big.k)'; do
        local sql="select count(*) from big where $condition"
        q "create or replace function in_sql(p int) returns int8 language sql as \$\$ $sql \$\$;
           create or replace function in_pl(p int) returns int8 language plpgsql as \$\$ begin return ($sql); end \$\$"
        reads_at_most 10 big "prepare s (int) as ${sql//P/\$1}; execute s (7); execute s (8);"
        [ "$output" = $'3\n3' ]
        reads_at_most 10 big "${sql//P/7}; ${sql//P/8};"
        reads_at_most 100 big 'select sum(in_sql(g) + in_pl(g)) from generate_series(1, 10) g'
        [ "$output" = 60 ]
    done
    # The first call gets a plan that reads all rows. Later calls do not use it.
    reads_at_most 6100 big 'select in_pl(null); select sum(in_pl(g)) from generate_series(1, 10) g;'
}

@test "a lookup by a unique key has one plan for all values" {
    run q 'prepare s (int, int) as select pad from big where id = $1 and ($2 is null or k = $2); explain execute s (1, null)'
    [[ $output == *'IS NULL'* ]]
    run q 'prepare s (int, int) as select pad from big where id > $1 and ($2 is null or k = $2); explain execute s (1, null)'
    [[ $output != *'IS NULL'* ]]
}

@test "EXPLAIN ANALYZE runs a prepared statement with a plan for its own values" {
    run psql -X -q -At <<'SQL'
prepare s (int) as select id from big where $1 is null or k = $1;
execute s (1);
explain (analyze) create table made as execute s (null);
select count(*) from made;
SQL
    [ "${lines[-1]}" = 6000 ]
}

@test "an index serves the sort key that a parameter selects" {
    reads_at_most 100 big "prepare s (text) as select pad from big order by case when \$1 = 'k' then k end, case when \$1 = 'at' then at end limit 3;
        execute s ('k'); execute s ('at');"
}

@test "a short array or series is joined by lookups" {
    reads_at_most 100 big "prepare s (int[]) as select count(y.pad) from unnest(\$1) a join big x on x.k = a join big y on y.k = x.id; execute s ('{1,2}');"
    reads_at_most 100 big 'select count(y.pad) from generate_series(1, 3) a join big x on x.k = a join big y on y.k = x.id'
}

@test "the estimate of a table includes the rows that were written after its last ANALYZE" {
    local fill='insert into big (id) select generate_series(10001, 16000)'
    [ "$(estimate 'begin; create table t as select generate_series(1, 5000) id; EXPLAIN table t; rollback')" = 5000 ]
    [ "$(estimate 'begin; create temp table t (id int); insert into t select generate_series(1, 3000); EXPLAIN table t; rollback')" = 3000 ]
    [ "$(estimate 'begin; create table t (id int); insert into t values (1); EXPLAIN table t; rollback')" = 1000 ]
    [ "$(estimate "begin; $fill; analyze big; insert into big values (0); EXPLAIN table big; commit")" = 12001 ]
    [ "$(estimate 'begin; create table p (id int) partition by hash (id); create table p0 partition of p for values with (modulus 1, remainder 0);
        insert into p select generate_series(1, 4000); EXPLAIN table p; rollback')" = 4000 ]
}

@test "a table that CREATE TABLE AS has filled is analyzed automatically" {
    q 'create table t as select generate_series(1, 700) id'
    await_answer "select reltuples from pg_class where relname = 't'" 700
}

@test "a large table without statistics is still searched by its indexes" {
    reads_at_most 100 t 'begin; create table t as select g id, g k, 0 pad from generate_series(1, 30000) g; create index on t (k);
        select sum(pad) from t where k between 5 and 9; select sum(b.pad) from t a join t b on b.k = a.id where a.k = 7; commit;'
}

@test "a cached plan is replaced when its table grows within a transaction" {
    q 'create table t (id int primary key, k int, pad int); create index on t (k); analyze t'
    reads_at_most 200000 t 'do $$ begin for i in 1..2000 loop insert into t values (i, i); perform pad from t where k = i; end loop; end $$'
}

@test "keys and times above the histogram are estimated from the growth of the table" {
    local fill="begin; insert into big select g, 1, 'new', now() - (8000 - g) * interval '1 hour' from generate_series(6001, 8000) g; EXPLAIN select from big where"
    local condition least most
    while IFS='|' read -r condition least most; do
        is_between "$(estimate "$fill $condition; rollback")" "$least" "$most"
        q 'analyze big'
    done <<'CASES'
id > 6500|1400|1600
id between 7000 and 7100|80|120
id < 3000|2800|3200
id > 9000|1|2
at > now() - interval '1000 hours'|900|1100
at > now() - interval '2 hours'|1|5
kind = 'new'|5|100
CASES
}

@test "a correlated aggregate of a WITH query does not run for each key" {
    compares_at_most 20000 'EXPLAIN with w as materialized (table big) select count(*) from w x where id > (select avg(id) from w where k = x.k)'
    jq -e '[.. | select(."Node Type"? == "CTE Scan") | ."Actual Loops"] | max < 20' <<<"$output"
}

@test "a WITH query that another one reads once does not store its table" {
    reads_at_most 10 big 'with a as (table big), b as (select kind, count(*) from a where k = 7 group by 1) table b'
    reads_at_most 10 big 'with a as (table big) select id from a where id = 7 union select 8'
    reads_at_most 6000 big 'with a as (select pad, id % 99 n from big group by 1, 2) select (select pad from a where n = g) from generate_series(1, 9) g'
}

@test "an index on lower() is expected to find as many rows as one on its column" {
    q "update big set pad = 'Name' || id; create index on big (lower(pad)); analyze big"
    [ "$(estimate "EXPLAIN select from big where lower(pad) = 'name7'")" = 1 ]
}

@test "the columns of WITH queries and subqueries have the statistics of their table" {
    local with='EXPLAIN with w as materialized (select * from big)'
    is_between "$(estimate "$with select from w where kind = 'usual'")" 5600 5800
    is_between "$(estimate "$with select from w x join w y using (k)")" 15000 21000
    is_between "$(estimate "$with, v as materialized (select kind from w) select distinct kind from v")" 2 2
    is_between "$(estimate "EXPLAIN select from (select * from big limit 1000) x where kind = 'rare'")" 45 55
    is_between "$(estimate "EXPLAIN select from (table big union all table big) x join big y using (k)")" 30000 42000
    # The frequencies of hidden rows stay hidden.
    q 'create view barrier with (security_barrier) as select * from big limit 6000'
    [ "$(estimate "EXPLAIN select from barrier where kind = 'usual'")" = "$(estimate "EXPLAIN select from barrier where kind = 'rare'")" ]
}
