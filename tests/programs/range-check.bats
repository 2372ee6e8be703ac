#!/usr/bin/env bats
# linera-admin range check: silent on sound data, and exact about differences that are planted in stopped stores.
bats_require_minimum_version 1.5.0
load common
load cluster

setup() { export LINERA_CLUSTER LINERA_HTTP; }

teardown() {
    [ -z "${WRITER:-}" ] || kill "$WRITER" 2>/dev/null || true
    end_all
}

one_node() {
    start_node "$@"
    LINERA_HTTP=http://127.0.0.1:$HTTP_PORT
}


# plant DIR KEY [VALUE]
plant() {
    local build=${LINERA_BIN:-$ROOT/build/test/bin}
    "${build%/bin}/tests/sim/test_compare" plant "$@"
}

# key_of TABLE VALUE: the key of a row, or of an entry of a unique index.
key_of() { linera-admin range split "$@" --format ndjson | jq -r .start_key; }

@test "range check finds nothing in sound indexes of every kind" {
    one_node
    q "create table t (k numeric primary key, a int, b text, c float8, d timestamptz);
       create unique index on t (a) include (b); create index on t (lower(b) desc, c) where a > 5;
       create index on t ((d at time zone 'Europe/Berlin')); create unique index on t (k, a);
       create table bare (a int unique, b int);
       insert into t select i * 1.50, nullif(i, 3), 'B' || i % 7, '-0', now() from generate_series(1, 100) i;
       insert into bare values (1, 1), (null, 2), (null, 3)"
    q "alter table t add e int default 7; alter table bare drop b; create index on t (e)"
    q "update t set b = null where a < 20; delete from t where a > 90"
    run -0 --separate-stderr linera-admin range check
    [ "$output" = '' ]
    [ "$stderr" = 'checked 0 ranges, 0 keys, 6 indexes, 93 rows: no differences' ]
    [ "$(linera-admin range check --table t_e_idx --format json)" = \
        '{"version":1,"findings":[],"truncated":false,"ranges":0,"keys":0,"indexes":1,"rows":90}' ]
}

@test "range check refuses wrong arguments" {
    one_node
    run -2 linera-admin range check x
    run -2 linera-admin range check 1 --table t
    run -1 linera-admin range check 99
    run -1 linera-admin range check --table nothing
    [[ "$output" == *'there is no table "nothing"' ]]
    for body in '{"cursor": "'{,r,rzz,t,t1x,x}'"}' '{"range": 1, "table": "t"}'; do
        [ "$(curl -s -d "$body" "$LINERA_HTTP/api/v1/ranges/check" | jq .status)" = 400 ]
    done
}

@test "range check names missing, wrong and surplus entries, and damaged rows" {
    local store=$BATS_TEST_TMPDIR/store
    one_node "$store"
    q 'create table t (k int primary key, a int unique); insert into t select i, 10 * i from generate_series(1, 1000) i'
    local keys=("$(key_of t_a_key 10)" "$(key_of t_a_key 20)" "$(key_of t 3)" "$(key_of t 4)" "$(key_of t 5)")
    end_node
    plant "$store" "${keys[0]}"
    plant "$store" "${keys[1]}" nonsense
    plant "$store" "${keys[2]}"
    plant "$store" "${keys[3]}" nonsense
    plant "$store" "${keys[4]}" $'\x02' # a row of two columns, both absent: a is null
    one_node "$store"
    run -5 --separate-stderr linera-admin range check --format ndjson
    diff - <(jq -r '"\(.problem) \(.index): \(.what)"' <<<"$output") <<'END'
damaged null: the table has undecodable bytes in a row
missing t_a_key: the index has no entry for row (k)=(1)
wrong t_a_key: the index has a wrong entry for row (k)=(2)
missing t_a_key: the index has no entry for row (k)=(5)
surplus t_a_key: the index has a surplus entry for row (k)=(3)
surplus t_a_key: the index has a surplus entry for row (k)=(5)
END
    [[ "$stderr" == 'checked 6 ranges, '*' keys, 1 index, 999 rows: 6 differences' ]]
    for format in table csv tsv json markdown vertical unaligned html; do
        run -5 linera-admin range check --table t --format "$format"
        [[ "$output" == *postgres.public.t*"${keys[0]}"* ]]
    done
    run -0 linera-admin range check 1 2
}

all_live() { [ "$(linera-admin node list --format json | jq '[.nodes[].live] | all')" = true ]; }

@test "range check is silent while clients write, and names a replica that is down or differs" {
    three_nodes
    LINERA_HTTP=http://$(field_of 2 http)
    on 1 'create table u (k int primary key, a int); create index on u (a); insert into u select i, i from generate_series(1, 500) i' 60s
    local key dir address
    key=$(key_of t 50) dir=$(field_of 3 dir) address=$(field_of 1 sql)
    until_true 30 linera-admin range lease "$(linera-admin range split u_a_idx | cut -f 1)" --to 3
    psql -Xq "postgresql://postgres@$address/defaultdb" < <(yes 'update u set a = a + 1 where k % 50 = 0;' 3>&-) &>/dev/null 3>&- &
    WRITER=$!
    for _ in 1 2 3 4 5; do linera-admin range check; done
    kill "$WRITER"

    linera-cluster kill "${dir##*/n}"
    run -1 --separate-stderr linera-admin range check 1
    [ "$(cut -f 1-3 <<<"$output")" = $'unchecked\t1\t3' ]
    plant "$dir" "${key}00" surplus
    linera-cluster restart "${dir##*/n}" 3>&-
    until_true 60 all_live
    run -5 --separate-stderr linera-admin range check --format csv --no-header
    [[ "$output" == "surplus,2,3,defaultdb.public.t,,${key}00,the replica has a key that does not exist on node "[12] ]]
}
