#!/usr/bin/env bats
# Queries with a LIMIT read few rows if an index provides their order. tests/diff/sql/ordered.sql checks their results.
# bats file_tags=fast
bats_require_minimum_version 1.5.0
load common
load cluster

# Orders have 5 rows for each user and 2 for each time. A plan that reads a whole table reads at least 4,000 rows.
shop() {
    start_node
    q "create table users (id int primary key, at int, name text);
       create table orders (id int primary key, user_id int, at int, shop int, total int, note text);
       create table events (id int, at int, note text, primary key (id, at)) partition by range (at);
       create table events_0 partition of events for values from (0) to (4000);
       create table events_1 partition of events for values from (4000) to (8000);
       insert into users select i, i * 3, md5(i::text) from generate_series(0, 3999) i;
       insert into orders select i, i * 7 % 4000, i * 13 % 10000, i % 2, i % 97, repeat('n', 400) from generate_series(0, 19999) i;
       insert into events select i, i * 7 % 8000, repeat('n', 400) from generate_series(0, 7999) i;
       create index on users (at); create index on orders (user_id, at desc); create index on orders (at); create index on orders (shop);
       create index on events (at);
       create view feed as select id, at from orders union all select id, at from users union all select id, at from events;
       create view totals as select user_id, sum(total) from orders group by user_id;
       create view ranked as select *, row_number() over (partition by user_id order by at desc) as rn from orders;
       analyze"
}

# reads_at_most ROWS QUERY [SETUP]: the scans of the query return or filter no more rows than that.
reads_at_most() {
    local plan rows
    plan=$(q "${3:-}; explain (analyze, format json) $2")
    rows=$(jq '[.. | objects | select(has("Relation Name")) | (."Actual Rows" + (."Rows Removed by Filter" // 0)) * ."Actual Loops"] | add' <<<"$plan")
    ((rows > 0 && rows <= $1)) || { echo "$rows rows: $2"$'\n'"$plan"; return 1; }
}

# blocks_read QUERY [SETUP]: the size of all keys and rows that it reads, in units of 8 kB.
blocks_read() { q "${2:-}; explain (analyze, buffers, format json) $1" | jq '.[0].Plan."Shared Hit Blocks"'; }

@test "a sort by the results of a set-returning function is incremental after an indexed key" {
    shop
    reads_at_most 100 'select id, generate_series(1, total % 3) n from orders order by at, n desc limit 10'
    reads_at_most 100 'select * from (select at, unnest(array[id, total]) from orders) s order by at desc limit 10'
}

@test "groups that may all be dropped are not fetched row by row" {
    shop
    q 'create table narrow as select id, user_id, total from orders; create index on narrow (user_id); analyze narrow'
    [[ $(q 'explain select user_id from narrow group by 1 having sum(total) > 999 order by 1 limit 5') != *'Index Scan'* ]]
    [[ $(q 'explain select user_id, sum(total) from narrow where user_id > 3990.5 group by 1 order by 1 limit 1') != *'Index Scan'* ]]
    reads_at_most 100 'select user_id, sum(total) from narrow group by 1 order by 1 limit 5'
}

@test "first groups that hold most of the table are not fetched row by row" {
    local query
    start_node
    q 'create table e (id int primary key, g int, at int);
       insert into e select i, case when i % 10 < 8 then i % 7 else 10 + i / 10 end, i % 97 from generate_series(1, 50000) i;
       create index on e (g); analyze e'
    for query in 'distinct on (g) * from e @ order by g, at' 'g, sum(at) from e @ group by g order by g' \
        '* from (select g, rank() over (partition by g order by at) from e @) s where rank = 1 order by g'; do
        [[ $(q "explain select ${query/@/} limit 10") == *'Seq Scan'* ]]
        reads_at_most 500 "select ${query/@/where g > 9} limit 10"
    done
    reads_at_most 100 'select g, sum(at) from e group by g order by g desc limit 10'
}

@test "GROUP BY, DISTINCT and DISTINCT ON over an index stop at the LIMIT" {
    shop
    reads_at_most 100 'select user_id, sum(total) from orders group by 1 order by 1 limit 10'
    reads_at_most 100 'select user_id, sum(total) from orders group by 1 order by 1 desc limit 10'
    reads_at_most 100 'select user_id, sum(total) from orders group by 1 limit 10'
    reads_at_most 150 'select user_id, shop, count(*) from orders group by 2, 1 order by 1, 2 limit 10'
    reads_at_most 100 'select * from totals order by user_id limit 10'
    reads_at_most 400 'select u.*, sum(o.total) from users u left join orders o on o.user_id = u.id group by u.id order by u.at desc limit 10'
    reads_at_most 100 'select distinct user_id from orders limit 10'
    reads_at_most 400 'select distinct u.* from users u join orders o on o.user_id = u.id order by u.id limit 10'
    reads_at_most 100 'select distinct on (user_id) * from orders order by user_id, at desc limit 10'
    reads_at_most 150 'select distinct on (user_id) * from orders order by user_id, total limit 10'
}

@test "windows stop at the LIMIT, and at a filter on their rank" {
    shop
    reads_at_most 60 'select id, lag(total) over (order by at, id) from orders order by at, id limit 20'
    reads_at_most 100 'select id, lead(total) over (order by at, id) from orders order by at, id limit 20'
    reads_at_most 150 'select id, sum(total) over (partition by user_id) from orders order by user_id, id limit 20'
    reads_at_most 60 'select * from (select id, dense_rank() over (order by at desc) as r from orders) s where r <= 10'
    reads_at_most 60 'execute page (21, 40)' \
        "prepare page (int, int) as select * from (select *, row_number() over (order by at) as rn from orders) s where rn between \$1 and \$2"
    reads_at_most 150 'select * from ranked where rn = 1 order by user_id limit 10'
}

@test "without a LIMIT, windows and DISTINCT ON sort instead of fetching every row through an index" {
    shop
    [[ "$(q 'explain select * from ranked where rn = 1')" == *"Sort"*"Seq Scan on orders"* ]]
    [[ "$(q 'explain select distinct on (user_id) * from orders order by user_id, at desc')" == *"Sort"*"Seq Scan on orders"* ]]
}

@test "ORDER BY with LIMIT, min() and max() use the indexes below a UNION ALL" {
    shop
    reads_at_most 100 'select * from feed order by at desc limit 20'
    reads_at_most 150 'select * from feed where at > 5000 order by at, id desc limit 20'
    reads_at_most 100 'select at from orders union all select at from users order by 1 limit 20'
    reads_at_most 200 'select f.id, u.name from feed f left join users u on u.id = f.id order by f.at limit 20'
    reads_at_most 200 'select at, count(*) from feed group by at order by at limit 10'
    reads_at_most 20 'select min(at), max(at) from feed'
    reads_at_most 10 'select max(at) from feed where at < 3000'
    [[ "$(q 'explain (costs off) select * from feed order by at desc limit 20')" == *"Merge Append"*"Sort Key: at DESC"* ]]
}

@test "an index that provides a prefix of the order limits the rows that are sorted" {
    shop
    reads_at_most 60 'select * from orders order by user_id, total limit 20'
    reads_at_most 100 'select * from orders order by user_id, total fetch first 20 rows with ties'
    reads_at_most 60 'select * from orders order by user_id, total limit 20 for update'
    reads_at_most 20 'select * from orders order by shop desc, id desc limit 20'
    reads_at_most 100 'select * from (select at, (select name from users where id = user_id) from orders) s order by at limit 20'
    reads_at_most 200 'execute page (20)' \
        "prepare page (int) as select u.name from orders o join users u on u.id = o.user_id order by o.at, u.name limit \$1"
}

@test "keyset pagination that is written with OR starts at its key" {
    shop
    reads_at_most 60 'select * from orders where at > 8000 or (at = 8000 and id > 5) order by at, id limit 20'
    reads_at_most 60 'select * from orders where at < 2000 or (at = 2000 and id < 5) order by at desc, id desc limit 20'
    reads_at_most 60 'select * from orders where at > 10 and (at > 8000 or (at = 8000 and id > 5)) order by at, id limit 20'
    reads_at_most 60 'select * from orders where user_id > 3000 or (user_id = 3000 and at < 5) order by user_id, at desc limit 20'
    reads_at_most 60 'select * from orders where (shop, id) > (0, 15000) order by shop, id limit 20'
    reads_at_most 60 'execute page (0, 0, 15000)' \
        "prepare page (int, int, int) as select * from orders where shop > \$1 or (shop = \$2 and id > \$3) order by shop, id limit 20"
}

@test "a page of wide rows is sorted without its other columns, with any key or none" {
    local key
    start_node
    for key in 'primary key (id)' 'primary key (name)' 'check (true)'; do
        q "drop table if exists wide; create table wide (id int, name text, n int, $(printf 'c%d int, ' {1..30}) $key);
           insert into wide select i, i, i * 7919 % 6007 from generate_series(1, 6000) i; analyze"
        [[ $(q 'explain select * from wide order by n limit 5') == *'Nested Loop'*Limit*Sort*'Seq Scan on wide'* ]]
        [[ $(q 'explain select * from wide order by n limit 500') != *'Nested Loop'* ]]
    done
}

# 5,000 rows have 260 blocks, and their index entries have about 15.
@test "OFFSET does not fetch the rows that it skips, unless a target can fail" {
    shop
    [ "$(blocks_read 'select * from orders order by at, id offset 5000 limit 20')" -le 40 ]
    [ "$(blocks_read 'select * from orders where at > 9 or (at = 9 and id > 5) order by at, id offset 5000 limit 20')" -le 40 ]
    [ "$(blocks_read 'select * from (select * from orders order by at desc) s offset 5000 limit 20')" -le 40 ]
    [ "$(blocks_read 'select * from events order by at offset 5000 limit 20')" -le 40 ]
    [ "$(blocks_read 'execute page (5000)' "prepare page (int) as select * from orders order by at offset \$1 limit 20")" -le 40 ]
    run ! q 'select 1 / total from orders order by at, id offset 5000 limit 1'
    [[ "$output" == *"division by zero"* ]]
}
