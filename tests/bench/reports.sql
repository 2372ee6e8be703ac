-- Reporting queries over TPC-H's tables, shaped like those of TPC-DS: the second suite of compare-tpch.
-- Each follows a comment with its name, has a total order, and runs unchanged on PostgreSQL and DuckDB.

-- rollup-4
select p_mfgr, p_brand, p_container, p_name, avg(l_quantity) as quantity
from lineitem, part
where l_partkey = p_partkey and l_shipdate between date '1995-01-01' and date '1996-12-31'
group by rollup (p_mfgr, p_brand, p_container, p_name)
order by quantity, 1, 2, 3, 4 limit 100;

-- rollup-averages
select r_name, n_name, c_mktsegment, l_shipmode, avg(l_quantity), avg(l_extendedprice), avg(l_discount), avg(l_tax), avg(c_acctbal), avg(o_custkey)
from lineitem, orders, customer, nation, region
where l_orderkey = o_orderkey and o_custkey = c_custkey and c_nationkey = n_nationkey and n_regionkey = r_regionkey and o_orderdate >= date '1994-01-01'
group by rollup (r_name, n_name, c_mktsegment, l_shipmode)
order by 1, 2, 3, 4 limit 100;

-- rank-over-rollup-8
select * from (
    select *, rank() over (partition by p_mfgr order by sales desc) as place
    from (select p_mfgr, p_brand, p_type, p_name, year, quarter, month, s_name, sum(coalesce(l_extendedprice * l_quantity, 0)) as sales
          from (select l_partkey, l_suppkey, l_extendedprice, l_quantity, extract(year from l_shipdate)::int as year,
                       extract(quarter from l_shipdate)::int as quarter, extract(month from l_shipdate)::int as month
                from lineitem where l_shipdate between date '1995-01-01' and date '1995-12-31') l, part, supplier
          where l_partkey = p_partkey and l_suppkey = s_suppkey
          group by rollup (p_mfgr, p_brand, p_type, p_name, year, quarter, month, s_name)) totals) ranked
where place <= 100
order by 1, 2, 3, 4, 5, 6, 7, 8, 9 limit 100;

-- rank-in-hierarchy
select sum(l_extendedprice * l_discount) / sum(l_extendedprice) as margin, p_mfgr, p_brand, grouping(p_mfgr) + grouping(p_brand) as level,
       rank() over (partition by grouping(p_mfgr) + grouping(p_brand), case when grouping(p_brand) = 0 then p_mfgr end
                    order by sum(l_extendedprice * l_discount) / sum(l_extendedprice)) as place
from lineitem, part, supplier
where l_partkey = p_partkey and l_suppkey = s_suppkey and s_nationkey < 20
group by rollup (p_mfgr, p_brand)
order by level desc, 2, 3 limit 100;

-- rollup-of-channels
select channel, id, sum(sales), sum(refunds)
from (select 'supplier' as channel, s_name as id, sales, refunds
      from supplier, (select l_suppkey, l_extendedprice as sales, 0.00 as refunds from lineitem where l_returnflag = 'N'
                      union all select l_suppkey, 0.00, l_extendedprice from lineitem where l_returnflag = 'R') moves
      where l_suppkey = s_suppkey and s_nationkey < 5
      union all
      select 'clerk', o_clerk, sum(o_totalprice), 0 from orders group by o_clerk) channels
group by rollup (channel, id)
order by 1, 2 limit 100;

-- share-of-class
select p_name, p_brand, p_type, p_retailprice, sum(l_extendedprice) as revenue,
       sum(l_extendedprice) * 100 / sum(sum(l_extendedprice)) over (partition by p_type) as share
from lineitem, part
where l_partkey = p_partkey and l_shipdate >= date '1996-01-01'
group by p_name, p_brand, p_type, p_retailprice
order by p_brand, p_type, p_name limit 100;

-- deviation-from-average
select * from (
    select p_brand, s_name, extract(month from l_shipdate) as month, sum(l_extendedprice) as sales,
           avg(sum(l_extendedprice)) over (partition by p_brand, s_name) as average
    from lineitem, part, supplier
    where l_partkey = p_partkey and l_suppkey = s_suppkey and l_shipdate between date '1994-01-01' and date '1995-12-31'
    group by p_brand, s_name, extract(month from l_shipdate)) months
where case when average <> 0 then abs(sales - average) / average end > 0.1
order by sales - average, 1, 2, 3 limit 100;

-- cumulative
with air as (select l_partkey as item, l_shipdate as day, sum(sum(l_extendedprice)) over (partition by l_partkey order by l_shipdate
                                                                                          rows between unbounded preceding and current row) as sales
             from lineitem where l_shipmode in ('AIR', 'MAIL') group by l_partkey, l_shipdate),
     ground as (select l_partkey as item, l_shipdate as day, sum(sum(l_extendedprice)) over (partition by l_partkey order by l_shipdate
                                                                                             rows between unbounded preceding and current row) as sales
                from lineitem where l_shipmode in ('RAIL', 'TRUCK') group by l_partkey, l_shipdate)
select * from (
    select item, day, max(by_air) over w as air_total, max(by_ground) over w as ground_total
    from (select coalesce(air.item, ground.item) as item, coalesce(air.day, ground.day) as day, air.sales as by_air, ground.sales as by_ground
          from air full join ground on air.item = ground.item and air.day = ground.day) both_ways
    window w as (partition by item order by day rows between unbounded preceding and current row)) totals
where air_total > ground_total
order by 1, 2 limit 100;

-- adjacent-months
with months as (
    select p_brand, n_name, extract(year from l_shipdate) as year, extract(month from l_shipdate) as month, sum(l_extendedprice) as sales,
           avg(sum(l_extendedprice)) over (partition by p_brand, n_name, extract(year from l_shipdate)) as average,
           rank() over (partition by p_brand, n_name order by extract(year from l_shipdate), extract(month from l_shipdate)) as position
    from lineitem, part, supplier, nation
    where l_partkey = p_partkey and l_suppkey = s_suppkey and s_nationkey = n_nationkey and l_shipdate between date '1994-12-01' and date '1997-01-31'
    group by 1, 2, 3, 4)
select m.p_brand, m.n_name, m.year, m.month, m.average, m.sales, before.sales, after.sales
from months m, months before, months after
where m.p_brand = before.p_brand and m.p_brand = after.p_brand and m.n_name = before.n_name and m.n_name = after.n_name
  and m.position = before.position + 1 and m.position = after.position - 1 and m.year = 1995 and abs(m.sales - m.average) / m.average > 0.1
order by m.sales - m.average, 1, 2, 3, 4 limit 100;

-- period-over-period-6
with totals as (
    select c_name as id, c_address, c_phone, c_comment, l_linenumber as period, sum((l_extendedprice - l_tax + l_quantity) / 2) as total,
           'a' as channel
    from customer, orders, lineitem where c_custkey = o_custkey and o_orderkey = l_orderkey and l_shipmode in ('AIR', 'REG AIR') group by 1, 2, 3, 4, 5
    union all
    select c_name, c_address, c_phone, c_comment, l_linenumber, sum((l_extendedprice - l_tax + l_quantity) / 2), 'g'
    from customer, orders, lineitem where c_custkey = o_custkey and o_orderkey = l_orderkey and l_shipmode in ('RAIL', 'TRUCK') group by 1, 2, 3, 4, 5
    union all
    select c_name, c_address, c_phone, c_comment, l_linenumber, sum((l_extendedprice - l_tax + l_quantity) / 2), 's'
    from customer, orders, lineitem where c_custkey = o_custkey and o_orderkey = l_orderkey and l_shipmode in ('SHIP', 'FOB') group by 1, 2, 3, 4, 5)
select a2.id, a2.c_address, a2.c_phone
from totals a1, totals a2, totals g1, totals g2, totals s1, totals s2
where a2.id = a1.id and a1.id = g2.id and a1.id = g1.id and a1.id = s1.id and a1.id = s2.id
  and a1.channel = 'a' and a2.channel = 'a' and g1.channel = 'g' and g2.channel = 'g' and s1.channel = 's' and s2.channel = 's'
  and a1.period = 1 and a2.period = 1 + 1 and g1.period = 1 and g2.period = 1 + 1 and s1.period = 1 and s2.period = 1 + 1
  and a1.total > 0 and g1.total > 0 and s1.total > 0
  and case when g1.total > 0 then g2.total / g1.total end > case when a1.total > 0 then a2.total / a1.total end
  and case when g1.total > 0 then g2.total / g1.total end > case when s1.total > 0 then s2.total / s1.total end
order by 1 limit 100;

-- year-over-year-of-union
with sales as (
    select year, p_brand, p_size, p_container, sum(quantity) as quantity, sum(amount) as amount
    from (select extract(year from l_shipdate) as year, p_brand, p_size, p_container, l_quantity as quantity, l_extendedprice as amount
          from lineitem join part on p_partkey = l_partkey where p_mfgr = 'Manufacturer#1'
          union
          select extract(year from l_receiptdate), p_brand, p_size, p_container, l_quantity, l_extendedprice - l_tax
          from lineitem join part on p_partkey = l_partkey where p_mfgr = 'Manufacturer#1') details
    group by 1, 2, 3, 4)
select this.p_brand, this.p_size, this.p_container, this.quantity - previous.quantity as change, this.amount - previous.amount
from sales this, sales previous
where this.p_brand = previous.p_brand and this.p_size = previous.p_size and this.p_container = previous.p_container
  and this.year = 1996 and previous.year = 1995 and this.quantity / previous.quantity < 0.9
order by change, 1, 2, 3 limit 100;

-- weekdays
with weeks as (
    select (l_shipdate - date '1992-01-05') / 7 as week, l_suppkey,
           sum(case when l_shipmode = 'AIR' then l_extendedprice end) as air, sum(case when l_shipmode = 'RAIL' then l_extendedprice end) as rail,
           sum(case when l_shipmode = 'SHIP' then l_extendedprice end) as ship, sum(case when l_shipmode = 'MAIL' then l_extendedprice end) as mail
    from lineitem group by 1, 2)
select s_name, x.week, x.air / y.air, x.rail / y.rail, x.ship / y.ship, x.mail / y.mail
from (select * from weeks, supplier where l_suppkey = s_suppkey and week between 100 and 151) x,
     (select * from weeks where week between 152 and 203) y
where x.l_suppkey = y.l_suppkey and x.week = y.week - 52
order by 1, 2 limit 100;

-- intersect
select count(*) from (
    select distinct c_name, c_phone, o_orderdate from lineitem, orders, customer
    where l_orderkey = o_orderkey and o_custkey = c_custkey and l_shipmode in ('AIR', 'REG AIR')
    intersect
    select distinct c_name, c_phone, o_orderdate from lineitem, orders, customer
    where l_orderkey = o_orderkey and o_custkey = c_custkey and l_shipmode in ('RAIL', 'TRUCK')
    intersect
    select distinct c_name, c_phone, o_orderdate from lineitem, orders, customer
    where l_orderkey = o_orderkey and o_custkey = c_custkey and l_shipmode in ('SHIP', 'FOB')) everywhere;

-- except
select count(*) from (
    select distinct c_name, c_phone, o_orderdate from orders, customer where o_custkey = c_custkey
    except
    select distinct c_name, c_phone, o_orderdate from lineitem, orders, customer
    where l_orderkey = o_orderkey and o_custkey = c_custkey and l_returnflag = 'R') kept;

-- common-items
with common as (
    select p_partkey as item
    from part, (select p_brand as brand, p_size as size, p_container as container from lineitem, part where l_partkey = p_partkey and l_quantity < 15
                intersect
                select p_brand, p_size, p_container from lineitem, part where l_partkey = p_partkey and l_quantity > 35
                intersect
                select p_brand, p_size, p_container from partsupp, part where ps_partkey = p_partkey and ps_availqty < 2000) kinds
    where p_brand = brand and p_size = size and p_container = container),
     average as (select avg(amount) as amount
                 from (select l_quantity * l_extendedprice as amount from lineitem union all select o_totalprice from orders) amounts)
select channel, p_brand, p_size, sum(sales), sum(orders)
from (select 'air' as channel, p_brand, p_size, sum(l_quantity * l_extendedprice) as sales, count(*) as orders
      from lineitem, part where l_partkey = p_partkey and l_partkey in (select item from common) and l_shipmode = 'AIR'
      group by 2, 3 having sum(l_quantity * l_extendedprice) > (select amount from average)
      union all
      select 'rail', p_brand, p_size, sum(l_quantity * l_extendedprice), count(*)
      from lineitem, part where l_partkey = p_partkey and l_partkey in (select item from common) and l_shipmode = 'RAIL'
      group by 2, 3 having sum(l_quantity * l_extendedprice) > (select amount from average)) channels
group by rollup (channel, p_brand, p_size)
order by 1, 2, 3 limit 100;

-- variation
with stock as (
    select * from (select l_suppkey, p_mfgr, l_linenumber as period, stddev_samp(o_custkey) as deviation, avg(o_custkey) as mean
                   from lineitem, orders, part where l_orderkey = o_orderkey and l_partkey = p_partkey group by 1, 2, 3) periods
    where case mean when 0 then 0 else deviation / mean end > 0.6)
select x.l_suppkey, x.p_mfgr, x.mean, x.deviation, y.mean, y.deviation
from stock x, stock y
where x.l_suppkey = y.l_suppkey and x.p_mfgr = y.p_mfgr and x.period = 1 and y.period = 2
order by 1, 2 limit 100;

-- statistics
select p_brand, l_shipmode, count(l_quantity), avg(l_quantity), stddev_samp(l_quantity), stddev_samp(l_extendedprice) / avg(l_extendedprice),
       var_samp(l_linenumber)
from lineitem, part where l_partkey = p_partkey
group by 1, 2 order by 1, 2 limit 100;

-- count-distinct
select * from (select avg(l_extendedprice), count(l_extendedprice), count(distinct l_extendedprice) from lineitem
               where l_quantity between 1 and 10 and (l_discount between 0.02 and 0.04 or l_tax between 0.01 and 0.03)) a,
              (select avg(l_extendedprice), count(l_extendedprice), count(distinct l_extendedprice) from lineitem
               where l_quantity between 11 and 20 and (l_discount between 0.05 and 0.07 or l_tax between 0.04 and 0.06)) b,
              (select avg(l_extendedprice), count(l_extendedprice), count(distinct l_extendedprice) from lineitem
               where l_quantity between 21 and 30 and (l_discount between 0.08 and 0.10 or l_tax between 0.00 and 0.02)) c;

-- several-suppliers
with shared as (select a.l_orderkey, a.l_suppkey as first, b.l_suppkey as second from lineitem a, lineitem b
                where a.l_orderkey = b.l_orderkey and a.l_suppkey <> b.l_suppkey)
select count(distinct o_orderkey), sum(o_totalprice)
from orders, customer
where o_custkey = c_custkey and c_nationkey = 3 and o_orderdate between date '1995-02-01' and date '1995-04-01'
  and o_orderkey in (select l_orderkey from shared)
  and o_orderkey in (select r.l_orderkey from lineitem r, shared where r.l_orderkey = shared.l_orderkey and r.l_returnflag = 'R');

-- above-average
with refunds as (select o_custkey as customer, l_suppkey % 50 as store, sum(l_extendedprice) as total
                 from lineitem, orders where l_orderkey = o_orderkey and l_returnflag = 'R' and o_orderdate < date '1992-04-01' group by 1, 2)
select c_name, store
from refunds r, customer
where r.total > (select avg(total) * 1.2 from refunds other where other.store = r.store) and r.customer = c_custkey and c_mktsegment = 'BUILDING'
order by 1, 2 limit 100;

-- best-customers
with frequent as (select substr(p_name, 1, 30) as name, p_partkey as item, l_shipdate, count(*) from lineitem, part
                  where l_partkey = p_partkey and l_shipdate < date '1996-01-01' group by 1, 2, 3 having count(*) > 1),
     highest as (select max(total) as total from (select sum(o_totalprice) as total from orders, customer where o_custkey = c_custkey group by c_custkey) t),
     best as (select c_custkey from orders, customer where o_custkey = c_custkey
              group by c_custkey having sum(o_totalprice) > 0.5 * (select total from highest))
select sum(sales)
from (select l_quantity * l_extendedprice as sales from lineitem, orders
      where l_orderkey = o_orderkey and l_shipmode = 'AIR' and l_partkey in (select item from frequent) and o_custkey in (select c_custkey from best)
      union all
      select l_quantity * l_extendedprice from lineitem, orders
      where l_orderkey = o_orderkey and l_shipmode = 'RAIL' and l_partkey in (select item from frequent) and o_custkey in (select c_custkey from best)) s;

-- buckets
select case when (select count(*) from lineitem where l_quantity between 1 and 15) > 1000
            then (select avg(l_discount) from lineitem where l_quantity between 1 and 15)
            else (select avg(l_tax) from lineitem where l_quantity between 1 and 15) end,
       case when (select count(*) from lineitem where l_quantity between 16 and 30) > 100000000
            then (select avg(l_discount) from lineitem where l_quantity between 16 and 30)
            else (select avg(l_tax) from lineitem where l_quantity between 16 and 30) end,
       case when (select count(*) from lineitem where l_quantity between 31 and 50) > 1000
            then (select avg(l_discount) from lineitem where l_quantity between 31 and 50)
            else (select avg(l_tax) from lineitem where l_quantity between 31 and 50) end
from region where r_regionkey = 1;

-- alternative-joins
select avg(l_quantity), avg(l_extendedprice), sum(l_tax)
from lineitem, part, supplier
where (p_partkey = l_partkey and p_mfgr = 'Manufacturer#1' and p_size < 20 and l_extendedprice between 10000 and 30000
       or p_partkey = l_partkey and p_mfgr = 'Manufacturer#2' and p_size > 30 and l_extendedprice between 20000 and 50000)
  and (s_suppkey = l_suppkey and s_nationkey in (1, 2, 3) and l_discount between 0.01 and 0.05
       or s_suppkey = l_suppkey and s_nationkey in (7, 8, 9) and l_discount between 0.04 and 0.09);

-- either-channel
select c_mktsegment, c_nationkey, count(*), min(c_acctbal), max(c_acctbal), avg(c_acctbal)
from customer
where exists (select * from orders where o_custkey = c_custkey and o_orderdate between date '1995-01-01' and date '1995-06-30')
  and (exists (select * from orders, lineitem where o_custkey = c_custkey and l_orderkey = o_orderkey and l_shipmode = 'AIR' and l_quantity > 45)
       or exists (select * from orders, lineitem where o_custkey = c_custkey and l_orderkey = o_orderkey and l_shipmode = 'RAIL' and l_quantity > 45))
group by 1, 2 order by 1, 2 limit 100;

-- overlap
with air as (select o_custkey as customer, l_partkey as item from lineitem, orders where l_orderkey = o_orderkey and l_shipmode < 'N' group by 1, 2),
     ground as (select o_custkey as customer, l_partkey as item from lineitem, orders where l_orderkey = o_orderkey and l_shipmode > 'S' group by 1, 2)
select sum(case when air.customer is not null and ground.customer is null then 1 else 0 end),
       sum(case when air.customer is null and ground.customer is not null then 1 else 0 end),
       sum(case when air.customer is not null and ground.customer is not null then 1 else 0 end)
from air full join ground on air.customer = ground.customer and air.item = ground.item;

-- short-stock
select p_brand, n_name, count(*) filter (where r_regionkey is null) as remote, count(r_regionkey) as near, count(*) as total
from lineitem
join orders on o_orderkey = l_orderkey
join partsupp on ps_partkey = l_partkey
join supplier on s_suppkey = ps_suppkey
join nation on n_nationkey = s_nationkey
join part on p_partkey = l_partkey
left join region on r_regionkey = n_regionkey and r_name = 'EUROPE'
where ps_availqty < l_quantity * 100 and l_shipdate > o_orderdate + 5 and o_orderpriority = '1-URGENT' and extract(year from o_orderdate) = 1996
group by 1, 2 order by total desc, 1, 2 limit 100;

-- bought-again
select p_brand, p_container, count(*), avg(first.l_quantity), stddev_samp(first.l_quantity), stddev_samp(again.l_quantity) / avg(again.l_quantity)
from lineitem first, orders o1, lineitem again, orders o2, part
where first.l_orderkey = o1.o_orderkey and again.l_orderkey = o2.o_orderkey and first.l_partkey = again.l_partkey and p_partkey = first.l_partkey
  and o1.o_orderdate between date '1995-01-01' and date '1995-03-31' and o2.o_orderdate > o1.o_orderdate and o2.o_orderdate < date '1996-01-01'
  and again.l_extendedprice < first.l_extendedprice
group by 1, 2 order by 1, 2 limit 100;

-- repeated-sales
with profitable as (select l_partkey from lineitem, partsupp where l_partkey = ps_partkey and l_suppkey = ps_suppkey
                    group by 1 having sum(l_extendedprice) > 2 * sum(ps_supplycost * l_quantity)),
     sales as (select p_name, s_name, cn.n_name as buyer, extract(year from o_orderdate) as year, count(*) as sold, sum(l_extendedprice) as amount
               from lineitem l, profitable f, orders, customer, supplier, nation cn, nation sn, part
               where l.l_partkey = f.l_partkey and l_orderkey = o_orderkey and o_custkey = c_custkey and l_suppkey = s_suppkey
                 and c_nationkey = cn.n_nationkey and s_nationkey = sn.n_nationkey and cn.n_regionkey <> sn.n_regionkey
                 and p_partkey = l.l_partkey and p_size between 10 and 14
               group by 1, 2, 3, 4)
select x.p_name, x.s_name, x.buyer, y.buyer, x.amount, y.amount
from sales x, sales y
where x.p_name = y.p_name and x.s_name = y.s_name and x.year = 1995 and y.year = 1996 and y.sold <= x.sold
order by 1, 2, 3, 4 limit 100;

-- spread
with months as (
    select l_suppkey % 5 as site, l_partkey, extract(quarter from l_shipdate) as quarter, stddev_samp(l_linenumber) as deviation,
           avg(l_linenumber) as mean
    from lineitem where l_shipdate >= date '1995-01-01' group by 1, 2, 3)
select x.site, x.l_partkey, x.mean, x.deviation / x.mean, y.mean, y.deviation / y.mean
from months x, months y
where x.site = y.site and x.l_partkey = y.l_partkey and x.quarter = 1 and y.quarter = 2 and x.deviation / x.mean > 0.8 and y.deviation / y.mean > 0.8
order by 1, 2 limit 100;

-- correlations
select l_shipmode, l_linenumber, round(corr(l_quantity, l_extendedprice)::numeric, 6), round(regr_slope(l_extendedprice, l_quantity)::numeric, 2),
       round(stddev_pop(l_discount::float8)::numeric, 6)
from lineitem group by 1, 2 order by 1, 2;

-- returned-nowhere
with kept as (select extract(year from l_shipdate) as year, l_partkey, l_suppkey, sum(l_quantity) as quantity, sum(l_extendedprice) as amount
              from lineitem left join orders on o_orderkey = l_orderkey and o_orderstatus = 'P' where o_orderkey is null group by 1, 2, 3)
select a.l_partkey, a.l_suppkey, round(a.quantity / b.quantity, 2) as ratio, a.amount, b.amount
from kept a join kept b on a.l_partkey = b.l_partkey and a.l_suppkey = b.l_suppkey and b.year = a.year - 1
where a.year = 1997 and b.quantity > 0
order by a.quantity desc, a.amount desc, 1, 2 limit 100;
