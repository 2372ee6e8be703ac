#!/usr/bin/env bats
# Indexes on expressions for which 1.0-rc computed other values (lib/sql/table/corrected_exprs.h).
load common

admin() { linera-admin --http "127.0.0.1:$HTTP_PORT" "$@"; }
# The store's own indexes depend on the ICU of this machine.
reported() { admin doctor | grep -oP 'REINDEX INDEX public\.\K(changed|kept)_\w+' | sort -u | xargs; }
uses_index() { [[ $(q "set enable_seqscan = off; explain select from t where $1") == *'Index Cond'* ]]; }

@test "an index that 1.0-rc may have written serves no query until REINDEX if its results were corrected, and others stay in use" {
    local digits="regexp_replace(s, '\D', '', 'g')" index outdated
    zstd -dqc "$ROOT/tests/compat/1.0-rc/clean.tar.zst" | tar --warning=no-timestamp -C "$BATS_TEST_TMPDIR" -xf -
    start_node "$BATS_TEST_TMPDIR/n1"
    psql -X -q -v ON_ERROR_STOP=1 <<SQL
create table t (s text, p text, doc jsonb);
create index changed_class on t ($digits);
create index changed_column on t (s) where s ~ any (array[p]);
create index changed_flag on t (regexp_count(s, 'a+', 1, 'e'));
create index changed_group on t (substring(s from '^(http|https)'));
create index changed_headline on t (ts_headline('simple', s, 'a | a', 'MaxFragments=2'));
create index changed_path on t (s) where doc @? '\$ ? (@ LIKE_REGEX "\\\\d")';
create function scheme(text) returns text immutable language sql as 'select (REGEXP_MATCH(\$1, ''^(http|https)''))[1]';
create function outer_text(text) returns text immutable language plpgsql as 'begin return Scheme(\$1); end';
create function outer_stored(text) returns text immutable return scheme(\$1);
create function plain(text) returns text immutable language sql as 'select btrim(\$1)';
create index changed_routine on t (scheme(s));
create index changed_routine_stored on t (outer_stored(s));
create index changed_routine_text on t (outer_text(s));
create index kept_routine on t (plain(s));
create index changed_similar on t (s) where s similar to '[[:alpha:]_]';
create index kept_float on t ((length(s)::float8::text));
create index kept_match on t (s) where s ~ '^(a|b)+\.c';
create index kept_path on t (jsonb_path_query_first(doc, '\$.timestamp'));
create index kept_range on t (regexp_replace(s, '[^0-9]', 'x', 'g'));
SQL
    [ "$(reported)" = 'changed_class changed_column changed_flag changed_group changed_headline changed_path changed_routine changed_routine_stored changed_routine_text changed_similar' ]
    [[ $(admin doctor) == *'built-in functions (5, not 6)'* ]]
    if uses_index "$digits = '1'"; then false; fi
    uses_index "regexp_replace(s, '[^0-9]', 'x', 'g') = '1'"
    uses_index "length(s)::float8::text = '1'"

    outdated=$(reported)
    stop_rebuilds
    admin upgrade finalize
    for index in $outdated; do q "reindex index $index"; done
    [ "$(reported)" = '' ]
    uses_index "$digits = '1'"
}

@test "finalizing gives old definitions a context, and rebuilds the indexes that other settings have written" {
    zstd -dqc "$ROOT/tests/compat/1.0-rc/clean.tar.zst" | tar --warning=no-timestamp -C "$BATS_TEST_TMPDIR" -xf -
    start_node "$BATS_TEST_TMPDIR/n1"
    q "alter database postgres set timezone = 'Asia/Tokyo';
        create function day(t timestamptz) returns date immutable language plpgsql as 'begin return t; end';
        create table t (at timestamptz, d date generated always as (day(at)) stored); create unique index on t (day(at));
        create table p (at timestamptz) partition by list (day(at));
        create table p1 partition of p for values in ('2020-01-01'); create table p2 partition of p default"
    PGTZ=UTC q "insert into t values ('2020-01-01 20:00Z'); insert into p values ('2020-01-01 20:00Z')"
    admin upgrade finalize
    is_rebuilt() { admin job list | grep -q 'succeeded.*rebuild the outdated index.*t_day_idx'; }
    until_true 60 is_rebuilt
    export PGTZ=UTC
    uses_index "day(at) = '2020-01-02'"
    [ "$(q "set enable_seqscan = off; select d from t where day(at) = '2020-01-02'")" = 2020-01-01 ]
    [ "$(q "insert into t values ('2020-02-01 20:00Z') returning d")" = 2020-02-02 ]
    until_true 60 has_answer "select count(*) from p where day(at) = '2020-01-02'" 1
    admin range check
}

@test "the doctor lists an outdated index in each database that has it" {
    local database
    zstd -dqc "$ROOT/tests/compat/1.0-rc/clean.tar.zst" | tar --warning=no-timestamp -C "$BATS_TEST_TMPDIR" -xf -
    start_node "$BATS_TEST_TMPDIR/n1"
    for database in one two; do
        q "create database $database"
        PGDATABASE=$database q "create table t (s text); create index same on t (substring(s from '^(http|https)'))"
    done
    [ "$(admin doctor | grep -c 'REINDEX INDEX public.same')" = 2 ]
}
