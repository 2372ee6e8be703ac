#!/usr/bin/env bats
# Joins, views and subqueries read only the rows that they need. tests/diff/sql/join-rewrites.sql checks their answers.
bats_require_minimum_version 1.5.0
load common

# A user has 4 orders, and an order has 2 items. An organization has 4 users.
setup() {
    start_node
    q "create table users (id bigint primary key, org int, name text unique);
       create table orders (id bigint primary key, user_id bigint, shop int, total int, note text);
       create table items (id int primary key, order_id bigint, qty int);
       insert into users select g, g % 500, 'n' || g from generate_series(1, 2000) g;
       insert into orders select g, 1 + g % 2000, g % 3, g, 'n' || g from generate_series(1, 8000) g;
       insert into items select g, (g + 1) / 2, g % 5 from generate_series(1, 16000) g;
       create index on users (org); create index on orders (user_id); create index on items (order_id);
       create view totals as select user_id, sum(total) total from orders group by user_id;
       create view ranked as select *, rank() over (partition by user_id order by id) from orders;
       create view latest as select distinct on (user_id) * from orders order by user_id, id desc;
       create view feed as select id, user_id from orders union all select id, id from users;
       create view counted as select *, (select count(*) from orders where user_id = u.id) n from users u;
       create view wide as select o.id, u.name, t.total from orders o left join users u on u.id = o.user_id left join totals t on t.user_id = u.id;
       analyze"
}

# reads_at_most ROWS QUERY: all its scans together, before their filters.
reads_at_most() {
    local plan rows
    plan=$(q "explain (analyze, format json) $2")
    rows=$(jq '[.. | objects | select(has("Relation Name")) | ((."Actual Rows" // 0) + (."Rows Removed by Filter" // 0)) * (."Actual Loops" // 0)
                + (."Rows Removed by Join Keys" // 0)] | add' <<<"$plan")
    [ "$rows" -le "$1" ] || { echo "$rows rows: $2"; q "explain analyze $2"; false; }
}

@test "a constant crosses equalities and outer joins into views" {
    q 'alter database defaultdb set enable_nestloop = off'
    reads_at_most 10 'select * from users u join totals t on t.user_id = u.id where u.id = 77'
    reads_at_most 10 'select * from users u left join ranked r on r.user_id = u.id where u.id = 77'
    reads_at_most 15 'select * from users u left join orders o on o.user_id = u.id left join feed f on f.user_id = o.user_id where u.id = 77'
    reads_at_most 15 'select * from users u left join (orders o join totals t using (user_id)) on o.user_id = u.id where u.id = 77'
    reads_at_most 2 'select * from users full join orders using (id) where id = 77'
}

@test "a few rows look up their keys in a view or a join" {
    for view in totals ranked latest feed; do
        reads_at_most 30 "select * from users u left join $view v on v.user_id = u.id where u.org = 3"
        reads_at_most 30 "select * from users u where org = 3 and not exists (select from $view where user_id = u.id)"
        reads_at_most 30 "select * from $view where user_id in (select id from users where org = 3)"
        reads_at_most 10 "select * from $view where user_id = (select id from users where name = 'n7')"
    done
    reads_at_most 10 'select * from wide where id = 7'
    reads_at_most 10 'select * from orders o left join counted c on c.id = o.user_id where o.id = 7'
    reads_at_most 60 'select * from users u left join (orders o join items i on i.order_id = o.id) on o.user_id = u.id where u.org = 3'
}

@test "many rows read a view once" {
    [[ "$(q 'explain select * from users u left join totals t on t.user_id = u.id')" != *"Nested Loop"* ]]
}

@test "EXPLAIN shows only the subqueries of the chosen plan" {
    for format in text json; do
        run q "explain (format $format) select * from orders o left join counted c on c.id = o.user_id where o.id = 7"
        [ "$(grep -c 'SubPlan [0-9]' <<<"$output")" -eq 1 ]
    done
}

@test "an outer join that nothing reads is removed" {
    reads_at_most 8000 'select count(*) from wide'
    for side in latest '(select distinct user_id from orders)' '(select id user_id, upper(name) from users)'; do
        reads_at_most 2000 "select u.name from users u left join $side x on x.user_id = u.id"
    done
}

@test "a left join waits for a selective inner join" {
    reads_at_most 3 'select * from orders o left join users u on u.id = o.user_id join items i on i.order_id = o.id where i.id = 77'
    reads_at_most 10 'select * from items i join wide w on w.id = i.order_id where i.id = 77'
}

@test "a subquery in the output runs only for the rows that are returned" {
    reads_at_most 2030 'select n + 1 from counted order by org + 1, id limit 5'
    reads_at_most 2030 "select n from counted join (values ('N7')) v (name) on upper(counted.name) = v.name"
    reads_at_most 8005 'select (select name from users where id = user_id) from orders group by user_id order by sum(total) limit 5'
}

@test "EXISTS under OR reads its table about once, or looks up a few keys" {
    reads_at_most 10000 'select count(*) from users u where org = 9 or exists (select from orders where total = u.id)'
    reads_at_most 30 'select * from users u where org = 3 and (id = 3 or exists (select from orders where user_id = u.id))'
    run q 'explain analyze select count(*) from orders o where id = 1 or exists (select from items where order_id = o.id and qty = 1)'
    [[ "$output" == *"Group Key: order_id"* && "$output" != *"loops="[0-9][0-9][0-9][0-9]* ]]
    # The pass over all keys meets a row that fails, but no key needs that row.
    [ "$(q 'select count(*) from orders o where id < 7000 and (id = 1 or exists (select from items where order_id = o.id and 1 / (id - 15000) < 9))')" = 6999 ]
}

@test "a correlated IN and a LATERAL subquery do not run for each row" {
    reads_at_most 10000 'select count(*) from users u where org = 9 or id in (select total from orders where note = u.name)'
    reads_at_most 26000 'select count(*) from users u join orders o on o.user_id = u.id and o.shop in (select qty from items where qty = u.org)'
    reads_at_most 10000 'select count(o.id) from users u left join lateral (select id from orders where note = u.name) o on true'
    reads_at_most 10000 'select sum(x) from users u left join lateral (select u.org + total x, note from orders) o on o.note = u.name'
    reads_at_most 30 'select x from users u left join lateral (select u.org + total x, user_id from orders) o on user_id = u.id where u.id = 3'
}

@test "a loop over a view stops early under LIMIT, and hashes the view if a filter rejects its rows" {
    local query='select u.id from users u left join (select item, buyer, count(*) n from sales group by 1, 2) t on t.item = u.org and t.buyer = u.id'
    q 'create table sales (item int, ticket int, buyer int, primary key (item, ticket));
       insert into sales select g % 100, g, g from generate_series(1, 30000) g; analyze sales'
    [[ "$(q "explain $query where coalesce(t.n, 0) < 5 order by u.id limit 3")" == *'Nested Loop'* ]]
    reads_at_most 10000 "$query where coalesce(t.n, 0) < 5 order by u.id limit 3"
    reads_at_most 100000 "$query where coalesce(t.n, 0) > 5 order by u.id limit 3"
    [ "$(q "$query where coalesce(t.n, 0) > 0 order by u.id limit 3")" = "$(q "set enable_nestloop = off; $query where coalesce(t.n, 0) > 0 order by u.id limit 3")" ]
}

@test "a correlated subquery computes a view that ignores the outer row only a few times" {
    reads_at_most 36000 'select count(*) from users u where not exists (
        select from totals t where t.total = u.id and (u.org = 5 or t.user_id in (select id from users where org = 3)))'
    reads_at_most 36000 'select (select count(*) from totals t where t.total < u.id * 10) from users u where id < 200'
}

@test "a function that takes a row uses the index of a column" {
    q "create function has_id(u users, wanted bigint) returns boolean immutable language sql as 'select u.id = wanted'"
    reads_at_most 100 'select (select name from users where has_id(users, g)) from generate_series(1, 100) g'
}
