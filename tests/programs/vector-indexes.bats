#!/usr/bin/env bats
# Vector indexes in SQL. The searches use the highest effort on a few hundred rows, so they must return the exact answer.
# shellcheck disable=SC2016 # $1 is a parameter of SQL
bats_require_minimum_version 1.5.0
load common
load cluster
stable_leases

Q="'[0.3,-0.7,0.1,0.9,-0.2,0.5,-0.4,0.8]'"
NEAREST="select k from t order by v <-> $Q limit 5"
SCAN='Vector Index Scan'

# fill: the table t, and point(), which returns the vector of a key.
fill() {
    q "create extension vector; alter role postgres set hnsw.ef_search = 1000; alter role postgres set ivfflat.probes = 99;
       create function point(k int, size int = 8) returns vector immutable
           return (select array_agg(sin(k::float8 * k * (j + 0.3)) order by j) from generate_series(1, size) j);
       create table t (k int primary key, v vector(8)); insert into t select k, point(k) from generate_series(1, 500) k"
}
indexed_table() { start_node && fill && q 'create index i on t using hnsw (v vector_l2_ops)'; }

forced() { q "set enable_seqscan = off; $1"; }

# agrees QUERY [SETUP]: the query uses a vector index, and returns the same rows as without it, at least one.
agrees() {
    local plan exact got
    plan=$(forced "${2:-}; explain $1") && got=$(forced "${2:-}; $1") && exact=$(q "set enable_indexscan = off; ${2:-}; $1") || return
    [[ $plan == *"$SCAN"* && -n $exact && $got == "$exact" ]] || { printf '%s\n' "$1" "$plan" "got: $got" "exact: $exact"; return 1; }
}

# Each line is "STATEMENT => its SQLSTATE, or its rows".
answers() {
    local line got wanted failed=0
    while read -r line; do
        got=$(psql -X -q -At -v VERBOSITY=sqlstate -c 'set client_min_messages = error' -c "${line% =>*}" 2>&1 | sed 's/^ERROR: *//' | paste -sd ' ')
        wanted=${line##* =>}
        [ "$got" = "${wanted# }" ] || { echo "$line, not $got"; failed=1; }
    done
    return "$failed"
}

is_intact() { linera-admin range check --http "http://127.0.0.1:$HTTP_PORT"; }

@test "CREATE INDEX has pgvector's errors" {
    start_node
    answers <<'END'
create table b (b bit(8), n bit varying(8)) =>
create index on b using hnsw (b bit_hamming_ops) => 42704
create extension vector; create table t (k int, v vector(3), h halfvec(3), s sparsevec(3), loose vector) =>
create index on t using hnsw (v) => 42704
create index on t using ivfflat (h) => 42704
create index on t using hnsw (k) => 42704
create index on t using hnsw (v halfvec_l2_ops) => 42804
create index on t using ivfflat (v vector_l1_ops) => 42704
create index on t using ivfflat (s sparsevec_l2_ops) => 42704
create index on t (v vector_l2_ops) => 42704
create index on t using hnsw (loose vector_l2_ops) => 22023
create index on b using hnsw (n bit_hamming_ops) => 0A000
create unique index on t using hnsw (v vector_l2_ops) => 0A000
create index on t using hnsw (v vector_l2_ops, h halfvec_l2_ops) => 0A000
create index on t using hnsw (v vector_l2_ops) include (k) => 0A000
create index on t using hnsw (v vector_l2_ops desc) => 0A000
alter table t add exclude using hnsw (v vector_l2_ops with =) => 0A000
create index on t using hnsw (v vector_l2_ops) with (m = 1) => 22023
create index on t using hnsw (v vector_l2_ops) with (m = 40) => 22023
create index on t using hnsw (v vector_l2_ops) with (lists = 1) => 22023
create index on t using hnsw (v vector_l2_ops) with (shards = 4) => 22023
create index on t using ivfflat (v) with (lists = 0) => 22023
create index i on t using ivfflat (v) with (lists = 7) =>
alter index i set (m = 8) => 22023
alter index i set (lists = 9); select reloptions from pg_class where relname = 'i' => {lists=9}
cluster t using i => 0A000
alter table t alter v type vector => 22023
alter table t alter v type text => 42704
alter table t alter v type vector(4097) => 54000
END
}

@test "the catalogs and psql describe the indexes" {
    start_node
    answers <<'END'
select count(*) from pg_am where amname in ('hnsw', 'ivfflat') => 0
create schema x; create extension vector schema x; create table t (v x.vector(3)) =>
create index h on t using hnsw (v x.vector_cosine_ops) with (m = 8); create index f on t using ivfflat (v) =>
select amname, count(*) from pg_am a join pg_opclass on opcmethod = a.oid where amname in ('hnsw', 'ivfflat') group by 1 order by 1 => hnsw|14 ivfflat|7
select pg_get_indexdef('h'::regclass) => CREATE INDEX h ON public.t USING hnsw (v x.vector_cosine_ops) WITH (m='8')
select pg_get_indexdef('f'::regclass) => CREATE INDEX f ON public.t USING ivfflat (v)
select amname, opcname from pg_index, pg_opclass c, pg_am a where indexrelid = 'h'::regclass and c.oid = indclass[0] and a.oid = opcmethod => hnsw|vector_cosine_ops
select pg_index_column_has_property('h'::regclass, 1, 'distance_orderable'), pg_index_has_property('h'::regclass, 'bitmap_scan') => t|f
select pg_indexam_has_property(oid, 'can_order') from pg_am where amname = 'hnsw' => f
END
    [[ $(psql -X -c '\d t') == *'"f" ivfflat (v)'*"\"h\" hnsw (v x.vector_cosine_ops) WITH (m='8')"* ]]
    [[ $(q '\dA') == *'hnsw|Index'*'ivfflat|Index'* ]]
    [[ $(q '\dx+ vector') == *'access method hnsw'*'operator class '*'vector_l2_ops for access method ivfflat'* ]]
    agrees "select v from t order by v operator(x.<=>) '[1,2,3]' limit 1" "begin; insert into t values ('[1,1,1]')"
}

@test "every operator class returns the nearest rows" {
    start_node
    fill
    q "create table c as select k, v as vector, v::halfvec(8) as halfvec, v::sparsevec(8) as sparsevec, binary_quantize(point(k, 64))::bit(64) as bit from t"
    local -A operators=([l2]='<->' [ip]='<#>' [cosine]='<=>' [l1]='<+>' [hamming]='<~>' [jaccard]='<%>')
    local method type metric value count=0
    while IFS='|_' read -r method type metric _; do
        value=$Q::vector::$type
        [ "$type" != bit ] || value='binary_quantize(point(1000, 64))'
        q "create index i on c using $method (\"$type\" ${type}_${metric}_ops)"
        agrees "select \"$type\" ${operators[$metric]} $value from c order by 1 limit 5"
        q 'drop index i'
        count=$((count + 1))
    done < <(q "select amname, opcname from pg_am a join pg_opclass on opcmethod = a.oid where amname in ('hnsw', 'ivfflat')")
    [ "$count" = 21 ]
}

@test "filters, joins and policies do not shorten the result" {
    indexed_table
    q "create table owner (k int primary key, name text); insert into owner select k, 'n' || k % 50 from t;
       create role ann; grant select on t to ann; alter table t enable row level security; create policy p on t using (k % 70 = 0)"
    agrees "select k from t where k % 10 = 0 order by v <-> $Q limit 20"
    agrees "select k from t where k % 200 = 0 order by v <-> $Q limit 20"
    agrees "select k from t where v <-> $Q > 2 order by v <-> $Q limit 5"
    agrees "select k, name from t join owner using (k) where name like '%7' order by v <-> $Q limit 8" 'set enable_hashjoin = off; set enable_sort = off'
    agrees "select k from t where not exists (select from owner o where o.k = t.k and name <> 'n7') order by v <-> $Q limit 8" 'set enable_hashjoin = off'
    agrees "$NEAREST" 'set role ann'
    [ "$(forced "set role ann; select count(*) from (select from t order by v <-> $Q limit 100) s")" = 7 ]
}

@test "no expression of a search sees a row that a policy hides" {
    start_node
    fill
    q "create role ann; create schema ann authorization ann; create function no() returns bool language plpgsql as 'begin return false; end';
       create function g(v vector) returns vector immutable return v;
       create function f(v vector) returns vector immutable language plpgsql as 'begin return g(v); end';
       create index on t using hnsw (v vector_l2_ops); create index on t using hnsw ((f(v)::vector(8)) vector_cosine_ops);
       create view barrier with (security_barrier) as select k from t where k % 1000 = 0 order by f(v)::vector(8) <=> $Q limit 1;
       create table p (k int, v vector) partition by range (k); create table p0 partition of p for values from (0) to (1000);
       create table p1 partition of p default; insert into p select k % 1000, point(k) from generate_series(1, 12000) k where k % 1000 <> 7 or k = 7;
       insert into p values (1000, '[1]');
       create index on p0 using hnsw ((v::vector(8)) vector_l2_ops); analyze p;
       alter table t enable row level security; create policy o on t using (k % 1000 = 0);
       alter table p enable row level security; create policy o on p using (k = 7 or no()); grant select on t, p, barrier to ann"
    q "set role ann; create function ann.g(v vector) returns vector immutable language plpgsql as 'begin raise ''saw %'', v; end'"
    answers <<END
set role ann; set enable_seqscan = off; prepare s as select k from t where (v <-> $Q) * 1e308::float8 * 1e308::float8 < 0 order by v <-> $Q limit 1; execute s =>
set role ann; set enable_seqscan = off; select k from t order by f(v)::vector(8) <=> $Q limit 1 =>
set role ann; set enable_seqscan = off; table barrier =>
set role ann; set enable_seqscan = off; select k from p order by v::vector(8) <-> $Q limit 1 => 7
END
    q 'alter policy o on p using (k < 1000)'
    agrees "select k from p order by v::vector(8) <-> $Q limit 3" 'set role ann'
}

@test "a bound on the distance ends the search" {
    indexed_table
    local d="(v <-> $Q)" bound
    for bound in "$d < 1.3" "1.3 >= $d" "1 - $d > -0.3" "$d * -1 > (select -1.3)" "-$d + 1 >= -0.3"; do
        agrees "select k from t where $bound order by $d limit 100"
        [[ $(forced "explain analyze select k from t where $bound order by $d limit 10 offset 5") == *'Table Scans: 0'* ]]
    done
    for bound in "$d > 3" "1 - $d < -2" "$d * -1 < -3" "$d < k / 100" "$d < 1 or k = 7"; do
        agrees "select k from t where $bound order by $d limit 5"
    done
}

@test "a search finds the nearest rows before their leaf is split, although they are far from zero" {
    start_node
    q 'create extension vector; create table t (k int primary key, v vector(2)); create index on t using hnsw (v vector_l2_ops)'
    [ "$(forced "begin; insert into t select k, array[48000 + k % 50, 2000 + k / 50] from generate_series(0, 2499) k;
                 select k from t order by v <-> '[48020.1,2030.2]' limit 3; rollback" | paste -sd ' ')" = '1520 1570 1521' ]
}

@test "rows of tight clusters find themselves, while their leaf drains and afterwards" {
    LINERA_KNOB_SEED=0 start_node
    q 'create extension vector; create table t (k int primary key, v vector(2)); create index on t using hnsw (v vector_l2_ops)'
    q 'insert into t select k, array[k % 5 * 20 + sin(k * 1.1 * k) / 30, k % 5 % 3 * 40 + sin(k * 1.7 * k) / 30] from generate_series(1, 10000) k'
    for _ in {1..10}; do
        [ "$(forced 'select count(*) from t a, lateral (select v from t order by v <-> a.v limit 1) b where a.k % 499 = 0 and a.v = b.v')" = 20 ]
    done
}

@test "outliers do not lower the recall" {
    LINERA_KNOB_SEED=0 start_node
    fill
    q 'insert into t select k, point(k) from generate_series(501, 6000) k;
       update t set v = v * array_fill(1e6, array[8])::vector where k % 97 = 0'
    q 'create index on t using hnsw (v vector_l2_ops)'
    local found='from generate_series(7001, 7020) i, lateral (select k from t order by v <-> point(i) limit 10) n'
    q "set enable_indexscan = off; create table exact as select i, k $found"
    (($(forced "set hnsw.ef_search = 40; select count(*) $found where (i, k) in (table exact)") >= 180))
}

@test "PURGE does not deadlock with a writer of other rows" {
    indexed_table
    q 'delete from t where k <= 400'
    coproc WRITER { psql -X -q -At -v ON_ERROR_STOP=1 2>&1; }
    echo 'begin isolation level read committed; delete from t where k > 480; select 1;' >&"${WRITER[1]}"
    local line purger
    read -r line <&"${WRITER[0]}"
    psql -X -q -c 'delete from t where k = 401 purge' 2>"$BATS_TEST_TMPDIR/notice" &
    purger=$!
    until_true 60 grep -q 'erases the history' "$BATS_TEST_TMPDIR/notice"
    echo 'delete from t where k > 401; commit; select 2;' >&"${WRITER[1]}"
    read -r line <&"${WRITER[0]}"
    [ "$line" = 2 ]
    wait "$purger"
    [ "$(q 'select count(*) from t')" = 0 ]
}

is_split() { (($(forced "set hnsw.ef_search = 1; explain analyze $NEAREST" | sed -n 's/.*Entries Read: \([0-9]*\).*/\1/p') < 2000)); }

@test "a slow index expression delays neither other tables nor a schema change" {
    LINERA_KNOB_SEED=0 start_node mem: --workers 1
    fill
    q "create function f(v vector) returns vector immutable language plpgsql as
           'begin perform pg_sleep(case when current_setting(''app.client'', true) is null then 3600 else 0 end); return v; end';
       create table slow (like t); create index on slow using hnsw ((f(v)::vector(8)) vector_l2_ops);
       create index on t using hnsw (v vector_l2_ops)"
    q "set app.client = 1; insert into slow table t"
    q 'insert into t select k, point(k) from generate_series(501, 4000) k'
    until_true 60 is_split
    timeout 60 psql -X -q -c 'drop table slow'
}

@test "rows without a distance come last" {
    indexed_table
    q "delete from t where k > 3; insert into t values (4, null), (5, '[0,0,0,0,0,0,0,0]'); create index on t using ivfflat (v vector_cosine_ops)"
    agrees "select k from t order by v <-> $Q limit 9"
    agrees "select k from t order by v <=> $Q limit 9"
    [ "$(forced "select k from t order by v <=> $Q offset 3 limit 9" | xargs)" = '5 4' ]
    agrees "select v <=> '[0,0,0,0,0,0,0,0]' from t order by 1 limit 9"
    agrees 'select v <-> (select v from t where k = 4), 1 from t order by 1 limit 9'
    run ! forced "select k from t order by v <-> '[1,2]' limit 1"
    [[ $output == *'different vector dimensions'* ]]
    q 'create index on t using hnsw (v vector_cosine_ops)'
    agrees "select k from t order by v <=> '[0,0,0,0,0,0,0,0]', k desc limit 3"
}

@test "the vector and the limit may come from parameters, subqueries and outer rows" {
    indexed_table
    agrees "select k from t order by $Q <-> v limit 5 offset 30"
    agrees "select k from t order by v <-> $Q, k desc fetch first 5 rows only"
    agrees 'select k from t where k <> 7 order by v <-> (select v from t where k = 7) limit 5'
    agrees 'select a.k, b.k from t a, lateral (select k from t order by v <-> a.v limit 3) b where a.k < 5 order by 1, 2'
    agrees 'select (select k from t where k <> a.k order by v <-> a.v limit 1) from t a where k < 5 order by k'
    local prepare='prepare p(vector, int, int) as select k from t order by v <-> $1 limit $2 offset $3'
    agrees "execute p($Q, 5, 2)" "$prepare"
    [ "$(forced "$prepare; execute p($Q, 5, 2); execute p($Q, null, null)" | wc -l)" = 505 ]
    q 'create function near(q vector, n int) returns setof int language plpgsql as $$
       begin return query select k from t order by v <-> q limit n; end $$'
    [ "$(forced "select near($Q, 5)")" = "$(q "set enable_indexscan = off; $NEAREST")" ]
    [ "$(forced "select count(*) from (values (0), (3), (null)) l(n), near($Q, n)")" = 503 ]
}

@test "the vector may come from a row in FROM, and the limit from an outer query" {
    indexed_table
    agrees "with q as (select $Q::vector e) select k from t, q order by v <-> q.e limit 5"
    agrees "select (select k from t, (select x::vector w where x <> '') q order by v <-> w limit 1) from unnest(array['', $Q]) x
            union all ($NEAREST)"
    agrees "select k, d from t, lateral (select v <-> $Q d) x order by d limit 5"
    agrees "select k from (select k from t order by v <-> $Q) s limit 5 offset 2"
    [[ $(forced "explain select k from t left join (select $Q::vector e) q on k < 9 order by v <-> q.e limit 5") != *"$SCAN"* ]]
    [ "$(forced "select count(*) from (select k from (select k from t order by v <-> $Q) s where k % 100 = 0 limit 5) u")" = 5 ]
}

@test "the planner keeps the index under policies, guessed filters, pruning and parameters of any width" {
    LINERA_KNOB_SEED=0 start_node
    fill
    q "create table w (k int primary key, kind bigint, note text, v vector(100));
       insert into w select k, k % 2, 'a', point(k, 100) from generate_series(1, 12000) k;
       create table p (like w) partition by list (kind); create table p0 partition of p for values in (0);
       create table p1 partition of p for values in (1); insert into p table w;
       create index on w using hnsw (v vector_l2_ops); create index on p using hnsw (v vector_l2_ops);
       create index partial on w using hnsw (v vector_cosine_ops) where kind = 1;
       create role reader; grant select on w to reader; alter table w enable row level security; create policy o on w using (k > 9)"
    q analyze
    local near='order by v <-> point(1, 100) limit 10' query
    for query in "set role reader; explain select k from w $near" "explain select k from w where lower(note) = 'a' $near" \
        "explain select k from p where kind = 0 $near" "explain select k from p where kind = 1 $near" \
        'prepare s (int2) as select k from w where kind = $1 order by v <=> point(1, 100) limit 10; explain execute s (1)'; do
        [[ $(q "$query") == *"$SCAN"* ]] || { echo "$query"; return 1; }
    done
    [[ $(q 'prepare s (int2) as select k from w where kind = $1 order by v <=> point(1, 100) limit 10; explain execute s (0)') != *"$SCAN"* ]]
}

@test "further sort keys order the rows that have the same distance" {
    indexed_table
    agrees "select k, x from t, generate_series(1, 5) x order by v <-> $Q, x desc limit 7"
    [[ $(forced "explain analyze select k from t order by v <-> $Q, k limit 5") == *'Index Searches: 1 '*'Table Scans: 0'* ]]
    q "update t set v = $Q where k % 5 = 0"
    agrees "select k from t order by v <-> $Q, k desc limit 3 offset 2"
    agrees "select k, rank() over (order by v <-> $Q) from t order by v <-> $Q, k desc limit 3"
    agrees "select k, row_number() over (order by v <-> $Q, k desc) from t order by v <-> $Q, k desc limit 3"
    agrees "select k from t order by v <-> (select v from t where k = 0), k desc limit 3"
}

@test "ranks use the index, and queries that need all rows do not" {
    indexed_table
    agrees "select k, rank() over (order by v <-> $Q) from t order by v <-> $Q limit 5"
    agrees "with near as (select k, row_number() over (order by v <-> $Q) r from t order by v <-> $Q limit 9),
                 low as (select k, k as r from t order by k limit 9)
            select k from near full join low using (k) order by coalesce(1.0 / (60 + near.r), 0) + coalesce(1.0 / (60 + low.r), 0) desc, k"
    local query
    for query in "select k from t order by v <-> $Q" "select k from t order by v <-> $Q desc limit 5" "select k from t order by v <=> $Q limit 5" \
        "select distinct v <-> $Q from t order by 1 limit 5" "$NEAREST for update" "select count(*) over () from t order by v <-> $Q limit 5" \
        "select k from t order by v <-> $Q fetch first 5 rows with ties"; do
        run -0 forced "explain $query"
        [[ $output != *"$SCAN"* ]]
    done
}

@test "partitioned, temporary and materialized relations have vector indexes" {
    indexed_table
    q "create table p (like t) partition by range (k); create table p1 partition of p for values from (0) to (200);
       create index on p using hnsw (v vector_l2_ops); create table p2 (like t); insert into p2 select * from t where k >= 200;
       alter table p attach partition p2 default; insert into p select * from t where k < 200;
       create materialized view m as table t; create index on m using ivfflat (v); delete from t where k % 2 = 0; refresh materialized view m"
    agrees "select k from p order by v <-> $Q limit 20"
    agrees "select k from p where k % 40 = 0 order by v <-> $Q limit 9"
    agrees "select k from p where k < 100 order by v <-> $Q limit 5"
    q 'update p set k = 501 - k'
    agrees "select k from p order by v <-> $Q limit 20"
    agrees "select k from m order by v <-> $Q limit 5"
    agrees "select k from tmp order by v <-> $Q limit 5" 'create temp table tmp (like t including indexes); insert into tmp table p'
    is_intact
}

@test "partial and expression indexes serve the queries that match them" {
    start_node
    fill
    q "create index on t using hnsw (v vector_ip_ops) where k % 3 = 0; create index on t using hnsw ((v::halfvec(8)) halfvec_l2_ops);
       create index on t using hnsw ((binary_quantize(v)::bit(8)) bit_hamming_ops); create index on t using hnsw ((v::vector(8)) vector_l1_ops);
       create table mixed as select k, point(k, 2 + k % 2) v from t;
       create index on mixed using hnsw ((v::vector(3)) vector_l2_ops) where vector_dims(v) = 3"
    agrees "select k from t where k % 3 = 0 order by v <#> $Q limit 200"
    [[ $(forced "explain select k from t order by v <#> $Q limit 5") != *"$SCAN"* ]]
    agrees "select k from t order by v::halfvec(8) <-> $Q limit 5"
    agrees "select binary_quantize(v)::bit(8) <~> binary_quantize($Q::vector) from t order by 1 limit 9"
    agrees "select k from t order by v <+> $Q limit 5"
    agrees "select k from mixed where vector_dims(v) = 3 order by v::vector(3) <-> '[1,0,1]' limit 300"
}

@test "a transaction searches its own rows, also in an index that it has created" {
    start_node
    fill
    local changes="insert into t values (0, $Q); delete from t where k % 2 = 1; update t set v = point(k + 1000) where k % 4 = 2"
    local create='create index on t using hnsw (v vector_l2_ops)'
    agrees "$NEAREST" "begin; $changes; $create"
    agrees "$NEAREST" "begin; $create; $changes"
    agrees "$NEAREST" "begin; $create; savepoint s; $changes; rollback to s"
    q "begin; $changes; $create; insert into t select k, point(k) from generate_series(501, 900) k; commit"
    agrees "$NEAREST"
    is_intact
}

@test "the index survives rewrites of its table" {
    indexed_table
    local change
    for change in 'reindex index i' 'reindex table concurrently t' 'vacuum full t' 'alter table t alter k type bigint' \
        'alter table t add r float8 default random()' 'alter index t_pkey set (shards = 4)' 'alter table t drop constraint t_pkey' \
        'alter table t add primary key (k)' 'alter table t alter v type vector(8) using v * v' 'update t set k = -k' \
        'truncate t; insert into t select k, point(k) from generate_series(600, 900) k' \
        'insert into t select k, point(k + 9) from generate_series(800, 999) k on conflict (k) do update set v = excluded.v' \
        'alter table t rename to old; create table t (like old including indexes); insert into t table old; drop table old'; do
        echo "$change"
        q "$change"
        agrees "$NEAREST"
    done
    q 'alter table t alter v type vector(40) using point(k::int, 40)'
    agrees 'select k from t order by v <-> point(1, 40) limit 5'
    is_intact
    q 'alter table t drop v'
    [ "$(q "select count(*) from pg_indexes where indexdef ~ 'hnsw'")" = 0 ]
}

@test "linera-dump and pg_dump restore the indexes with their options" {
    indexed_table
    q 'create index on t using ivfflat ((v::halfvec(8)) halfvec_cosine_ops) with (lists = 3) where k > 5'
    psql -X -q -c 'create database ours' -c 'create database theirs'
    linera-dump sql postgres | linera-dump restore --database ours
    pg_dump | psql -X -q -v ON_ERROR_STOP=1 theirs
    local database definitions="select indexdef from pg_indexes where tablename = 't' order by 1"
    for database in ours theirs; do
        [ "$(PGDATABASE=$database q "$definitions")" = "$(q "$definitions")" ]
        PGDATABASE=$database agrees "$NEAREST"
    done
}

@test "an index on bit strings depends on the extension" {
    start_node
    answers <<'END'
create extension vector; create table t (b bit(3)); insert into t values ('101'); create index i on t using hnsw (b bit_hamming_ops) =>
drop extension vector => 2BP01
drop extension vector cascade; select to_regclass('i') is null, b from t => t|101
create extension vector; create index i on t using ivfflat (b bit_hamming_ops); drop table t =>
drop extension vector =>
undrop table t => 55000
END
}

# entries SETTINGS: how many entries a search reads.
entries() { forced "$1; explain (analyze, format json) $NEAREST" | jq -e '.. | ."Entries Read"? // empty'; }

@test "the settings determine the effort, and EXPLAIN shows it" {
    LINERA_KNOB_SEED=0 start_node
    fill
    q 'insert into t select k, point(k) from generate_series(501, 6000) k'
    q 'create index i on t using hnsw (v vector_l2_ops)'
    q 'analyze t'
    [[ $(q "reset hnsw.ef_search; explain $NEAREST") == *"$SCAN using i on t"*'Order By: (v <-> '* ]]
    [[ $(q "explain analyze $NEAREST") == *'Index Searches: 1  Entries Read: '*'Table Scans: 0'* ]]
    [[ $(q "explain select k from t where k < 20 order by v <-> $Q limit 5") != *"$SCAN"* ]]
    (($(entries 'set hnsw.ef_search = 1') < $(entries 'set hnsw.ef_search = 1000')))
    q 'drop index i; create index i on t using ivfflat (v) with (lists = 10)'
    (($(entries 'set ivfflat.probes = 1') < $(entries 'set ivfflat.probes = 9')))
    [[ $(forced "set ivfflat.probes = 10; explain analyze $NEAREST") == *'Entries Read: 0  Table Scans: 1'* ]]
    answers <<'END'
set hnsw.ef_search = 1001 => 22023
set ivfflat.probes = 0 => 22023
set ivfflat.iterative_scan = strict_order => 22023
set hnsw.iterative_scan = strict_order; set hnsw.max_scan_tuples = 1; set hnsw.scan_mem_multiplier = 2; set ivfflat.max_probes = 1 =>
begin; set local hnsw.ef_search = 7; show hnsw.ef_search; commit; show hnsw.ef_search => 7 1000
select setting, max_val from pg_settings where name = 'hnsw.ef_search' => 1000|1000
select count(*) from pg_settings where name like 'pg_trgm.%' => 0
END
    [[ $(q 'set hnsw.ef_serch = 7' 2>&1) == 'ERROR:  invalid configuration parameter name "hnsw.ef_serch"'* ]]
    [ -z "$(q 'set pg_trgm.other = 7' 2>&1)" ]
}

@test "the result cache does not mix the results of different efforts" {
    LINERA_KNOB_SEED=0 LINERA_FORCE_RESULT_CACHE=1 LINERA_WORKERS=1 start_node
    fill
    q 'create table u as select k, point(k, 32)::vector(32) v from generate_series(1, 3000) k'
    q 'create index on u using hnsw (v vector_l2_ops)'
    q 'create table queries as select point(k, 32) v from generate_series(5001, 5200) k'
    local query='select sum(k) from queries a, lateral (select k from u order by v <-> a.v limit 10) b' low
    for _ in 1 2 3; do
        low=$(psql -X -q -At -c 'set hnsw.ef_search = 1' -c "$query")
        [ "$(q "$query")" -ne "$low" ]
    done
    curl -s "http://127.0.0.1:$HTTP_PORT/metrics" | grep -E '^linera_sql_result_cache.*"hit".* [1-9]'
}

@test "a forwarded transaction searches with the settings of its session" {
    LINERA_KNOB_SEED=0 three_nodes
    lead_from 1
    export PGHOST=127.0.0.1 PGPORT PGUSER=postgres PGDATABASE=defaultdb
    PGPORT=$(port_of 1)
    q 'drop table t'
    fill
    q 'insert into t select k, point(k) from generate_series(501, 3000) k'
    q 'create index on t using ivfflat (v) with (lists = 10)'
    PGPORT=$(port_of 2)
    local probes counts=()
    for probes in 1 9; do
        run -0 psql -X -q -At -c "set linera.shipping = always; set enable_seqscan = off; set ivfflat.probes = $probes" \
            -c "select current_setting('linera.transaction_node') from t limit 1; explain analyze $NEAREST"
        [[ ${lines[0]} == 1 && $output =~ Entries\ Read:\ ([0-9]+) ]]
        counts+=("${BASH_REMATCH[1]}")
    done
    ((counts[0] < counts[1]))
    agrees "select k from t where k % 10 = 0 order by v <-> $Q limit 20" 'set linera.shipping = off'
}

@test "an index takes 4,096 dimensions, and searches of long sparse vectors and bit strings are exact" {
    start_node
    fill
    q "create table w as select k, point(k, 4096)::vector(4096) v, format('{%s:1,%s:2}/1000000', k, 1000 * k)::sparsevec(1000000) s,
           binary_quantize(point(k, 5000))::bit(5000) b from t where k <= 30;
       create index on w using hnsw (v vector_l2_ops); create index on w using hnsw (s sparsevec_ip_ops); create index on w using hnsw (b bit_hamming_ops)"
    agrees 'select k from w order by v <-> (select v from w where k = 7) limit 1'
    for order in "s <#> '{7000:1}/1000000'" 'b <~> (select b from w where k = 7)'; do
        [[ $(PGOPTIONS='-c enable_sort=off' q "explain select k from w order by $order limit 1") != *"$SCAN"* ]]
        agrees "select k from w order by $order limit 1"
    done
    answers <<'END'
create table x (v vector(4097), h halfvec(4097)) =>
create index on x using hnsw (v vector_l2_ops) => 54000
create index on x using ivfflat (h halfvec_l2_ops) => 54000
END
}

@test "a table that is regional by row is searched in all its regions, from any node" {
    three_regions
    q 'create database d primary region eu regions us, ap'
    export PGDATABASE=d
    fill
    q "create table r (k int primary key, v vector(8)) locality regional by row; create index on r using hnsw (v vector_l2_ops);
       insert into r (k, v, linera_region) select k, v, ('{eu,us,ap}'::text[])[1 + k % 3] from t"
    agrees "select k from r order by v <-> $Q limit 20"
    agrees "select k from r where linera_region = 'us' order by v <-> $Q limit 20"
    q "update r set linera_region = 'ap' where k % 2 = 0"
    PGPORT=$(port_of 2) agrees "select k from r order by v <-> $Q limit 20"
    q 'reindex table r'
    q "update r set linera_region = 'eu' where linera_region = 'us'"
    q 'alter database d drop region us' # with its tree
    is_intact
}
