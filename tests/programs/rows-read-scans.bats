#!/usr/bin/env bats
# Everyday statements use their indexes, and fetch or recheck no more rows than necessary. tests/diff/sql/index-shortcuts.sql checks their results.
# bats file_tags=fast
bats_require_minimum_version 1.5.0
load common

# reads_at_most ROWS STATEMENT: all its scans together, before their filters. The statement is rolled back.
reads_at_most() {
    local plan rows
    plan=$(q "begin; explain (analyze, format json) $2; rollback")
    rows=$(jq '[.. | objects | select(has("Relation Name") and ."Node Type" != "ModifyTable")
                | ((."Actual Rows" // 0) + (."Rows Removed by Filter" // 0)) * (."Actual Loops" // 0) + (."Rows Removed by Join Keys" // 0)] | add' <<<"$plan")
    ((rows > 0 && rows <= $1)) || { echo "$rows rows: $2"$'\n'"$plan"; return 1; }
}

jobs_table() {
    start_node
    q "create table job (id bigint primary key, queue int, state varchar(9), at int, unique (queue, id));
       insert into job select i, i % 3, case when i % 4 = 0 then 'new' else 'done' end, -i from generate_series(1, 4000) i;
       create index on job (at) where state = 'new'; analyze"
}

@test "a statement that claims jobs by IN (... FOR UPDATE) reads only these jobs" {
    jobs_table
    local next="from job where state = 'new' order by at limit 5 for update skip locked"
    reads_at_most 30 "update job set state = 'running' where id in (select id $next)"
    reads_at_most 30 "delete from job where (queue, id) in (select queue, id $next) returning *"
    reads_at_most 30 "select * from job where id in (select id $next)"
}

@test "a partial index needs no table rows to check its own predicate" {
    jobs_table
    [[ $(q "explain select count(*) from job where state = 'new'") == *"Index Only Scan using job_at_idx"* ]]
    [[ $(q "explain select * from job where state = 'new' order by at offset 900 limit 5") != *Filter* ]]
    [[ $(q "explain select at from job where state = 'new' and queue = 1 order by at limit 5") == *"Index Scan"*"Filter: (queue = 1)"* ]]
    reads_at_most 1000 "select count(*) from job where state = 'new'"
}

@test "lookups are preferred to scans that cannot read column blocks" {
    start_node
    q "create table post (id int primary key, forum int, at int, body text);
       create table tag (id int primary key, post_id int, name int, unique (post_id, name));
       insert into post select i, i % 10, i, repeat(md5(i::text), 10) from generate_series(1, 12000) i;
       insert into tag select i, i * 16, i % 20 from generate_series(1, 700) i;
       insert into tag select 1000 + i, i / 2, 20 + i % 9 from generate_series(1, 6000) i;
       create index on post (at); analyze"
    reads_at_most 1000 'select * from post where forum = 3 order by at desc limit 20 offset 40'
    reads_at_most 1400 'select max(p.forum) from tag t join post p on p.id = t.post_id where t.id <= 700'
    [[ $(q 'explain select count(*) from tag where name = 21') == *"Seq Scan"* ]]
}

@test "a text search computes its index expression again only for phrases, weights, negations and a user's configuration" {
    start_node
    # Each call of to_tsvector() reports the long word.
    q "create text search configuration own (copy = english); create table doc (id int primary key, body text);
       insert into doc values (1, 'red foxes ' || repeat('x', 3000)), (2, 'grey wolves');
       create index on doc using gin (to_tsvector('english', body)); create index on doc using gin (to_tsvector('own', body))" 2>/dev/null
    notices() { q "set enable_seqscan = off; select id from doc where to_tsvector('${2:-english}', body) @@ '$1'" 2>&1 | grep -c 'NOTICE' || true; }
    for query in fox 'red & fox' 'fo:* | wolv'; do
        [ "$(notices "$query")" = 0 ]
    done
    for query in 'red <-> fox' fox:D 'fox & !blue'; do
        [ "$(notices "$query")" = 1 ]
    done
    [ "$(notices fox own)" = 1 ]
}

@test "a large OFFSET with a filter or a join sorts only keys, and fetches only the rows of its page" {
    start_node
    q "create table post (id int primary key, forum int, at int, title text, body text);
       create table forum (id int primary key, name text);
       insert into post select i, i % 10, i * 7 % 6000, i, repeat(md5(i::text), 7) from generate_series(1, 6000) i;
       insert into forum select i, i from generate_series(0, 9) i; analyze"
    # With all columns, the sort would spill.
    spills() { q "set work_mem = '1MB'; explain analyze $1 order by at offset 5000 limit 9" | grep -c 'Disk' || true; }
    [ "$(spills 'select * from post where forum > 0')" = 0 ]
    [ "$(spills 'select p.*, f.name from post p join forum f on f.id = p.forum')" = 0 ]
    [ "$(spills 'select *, 1 / id from post where forum > 0')" = 1 ]
    reads_at_most 6009 'select * from post where forum > 0 order by at offset 5000 limit 9'
}

@test "an OR of hundreds of equalities on two columns uses their indexes" {
    start_node
    q "create table post (id int primary key, author int, title text); create index on post (author);
       insert into post select i, -i, i from generate_series(1, 10000) i; analyze"
    reads_at_most 800 "select * from post where $(for i in {1..150}; do echo "id = $i or author = -$((i + 500)) or"; done) id = 0"
}
