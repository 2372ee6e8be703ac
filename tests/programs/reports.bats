#!/usr/bin/env bats
# Reporting queries over a star schema: their estimates, and the rows that they compute. tests/diff/sql/reports.sql checks results.
# bats file_tags=fast
load common

# The calendar has 100 years, and the sales have two of them.
setup() {
    start_node
    q "create table days (id int primary key, year int, week int); insert into days select g, g / 100, g / 5 from generate_series(0, 9999) g;
       create table sales (item int, ticket int, day int, primary key (item, ticket));
       insert into sales select g % 50, g / 5, 5000 + g / 20 from generate_series(0, 3999) g;
       create table refunds (item int, ticket int, primary key (item, ticket));
       insert into refunds select item, ticket from sales where (item + ticket) % 10 = 0"
    q analyze
}

# estimates SQL: the estimate is within a factor of three of the rows.
estimates() {
    q "explain (analyze, format json) $1" | jq -e '.[0].Plan | [."Plan Rows", ."Actual Rows"] | debug | max <= 3 * min'
}

# stored_rows SQL: the rows that its WITH query has computed.
stored_rows() { q "explain (analyze, format json) $1" | jq '.. | select(."Subplan Name"? == "CTE w") | ."Actual Rows"'; }

@test "joins with a calendar, on several columns, and for unmatched rows are estimated" {
    estimates 'select from sales, days where day = id and year = 50'
    estimates 'select from sales, days where day = id'
    estimates 'select from sales, days x, days y where day = x.id and x.week = y.week and y.year = 50'
    estimates 'select from sales join refunds using (item, ticket)'
    estimates 'select from sales left join refunds r using (item, ticket) where r.ticket is null'
    estimates 'select from sales join (select item, ticket, day from sales intersect select * from sales) i using (item, ticket, day)'
    estimates 'select from sales, days where day = id and item < 25 group by item, day / 2, ticket'
}

@test "a WITH query computes only the rows that some reference wants" {
    local query='(select year, week, count(*) from days group by 1, 2) select from w x, w y where x.week = y.week - 20 and x.year = 5'
    [ "$(stored_rows "with w as $query and y.year = 5 + 1")" = 40 ]
    [ "$(stored_rows "with w as $query")" = 2000 ]
    [ "$(stored_rows "with w as materialized $query and y.year = 6")" = 2000 ]
}

@test "INTERSECT hashes the rows of a DISTINCT operand once" {
    run q 'explain select distinct id, week from days intersect select distinct week, id from days'
    [[ $output == *HashSetOp* && $output != *Aggregate* ]]
}
