-- The queries of tests/bench/joins. Each has a total order, so that two systems give the same answer.

-- a star join
select d.year, p.brand, sum(s.price) from shop_sales s join days d on d.id = s.day_id join products p on p.id = s.product_id
where d.month = 11 and p.category = 'toys' group by 1, 2 order by 1, 3 desc, 2 limit 100;

-- orders that exceeded the stock of their week
select p.name, k.depot_id, ordered.week, count(*) from shop_sales s join stock k on k.product_id = s.product_id
    join products p on p.id = s.product_id join customers c on c.id = s.customer_id join days ordered on ordered.id = s.day_id
    join days counted on counted.id = k.day_id join days shipped on shipped.id = s.shipped_id
    left join web_returns r on r.order_id = s.order_id and r.line = s.line
where ordered.week = counted.week and k.units < s.quantity and shipped.day > ordered.day + 5 and ordered.year = 2020 and c.segment = 3
group by 1, 2, 3 order by 4 desc, 1, 2, 3 limit 100;

-- later purchases of the same product on the web
select count(*), sum(w.price) from shop_sales s join web_sales w on w.customer_id = s.customer_id and w.product_id = s.product_id
where w.day_id > s.day_id and w.price < s.price;

-- orders from several depots, without returns
select count(distinct a.order_id), sum(a.price) from web_sales a join days d on d.id = a.shipped_id join customers c on c.id = a.customer_id
where d.day between '2020-02-01' and '2020-04-01' and c.country = 'country 7'
    and exists (select 1 from web_sales b where b.order_id = a.order_id and b.depot_id <> a.depot_id)
    and not exists (select 1 from web_returns r where r.order_id = a.order_id);

-- orders from several depots, with returns
with split as (select a.order_id, a.depot_id one, b.depot_id other from web_sales a, web_sales b where a.order_id = b.order_id and a.depot_id <> b.depot_id)
select count(distinct w.order_id), sum(w.price) from web_sales w join days d on d.id = w.shipped_id join customers c on c.id = w.customer_id
where d.day between '2020-02-01' and '2020-04-01' and c.country = 'country 7' and w.order_id in (select order_id from split)
    and w.order_id in (select r.order_id from web_returns r, split where r.order_id = split.order_id);

-- the dearest line of each order
select count(*), sum(a.quantity) from shop_sales a where not exists (select 1 from shop_sales b where b.order_id = a.order_id and b.price > a.price);

-- weekdays of both channels, against the year before
with weeks as (
    select week, sum(case when weekday = 'Monday' then price end) monday, sum(case when weekday = 'Tuesday' then price end) tuesday,
        sum(case when weekday = 'Wednesday' then price end) wednesday, sum(case when weekday = 'Thursday' then price end) thursday,
        sum(case when weekday = 'Friday' then price end) friday, sum(case when weekday = 'Saturday' then price end) saturday,
        sum(case when weekday = 'Sunday' then price end) sunday
    from (select day_id, price from web_sales union all select day_id, price from shop_sales) s join days on id = day_id group by week)
select a.week, a.monday - b.monday, a.tuesday - b.tuesday, a.wednesday - b.wednesday, a.thursday - b.thursday, a.friday - b.friday,
    a.saturday - b.saturday, a.sunday - b.sunday
from weeks a join weeks b on b.week = a.week - 52 where a.week between 104 and 155 order by 1;

-- both channels by category
select channel, category, year, count(*), sum(case when quantity > 50 then price else 0 end), sum(case when quantity <= 50 then discount else 0 end)
from (select 'web' channel, * from web_sales union all select 'shop', * from shop_sales) s join days d on d.id = day_id join products p on p.id = product_id
group by 1, 2, 3 order by 1, 2, 3;

-- makers with certain products
select distinct name from products p where id < 2000 and (select count(*) from products q
    where (q.maker = p.maker and ((category = 'toys' and color = 'red' and size = 'S') or (category = 'food' and color = 'tan' and size = 'L')))
        or (q.maker = p.maker and ((category = 'tools' and color = 'blue' and size = 'M') or (category = 'books' and color = 'pink' and size = 'XL')))) > 0
order by 1 limit 100;

-- customers of either channel
select segment, count(*) from customers c where country < 'country 2'
    and ((select count(*) from web_sales w where w.customer_id = c.id and w.day_id < 200) > 9
        or exists (select 1 from shop_sales s join days d on d.id = s.day_id where s.customer_id = c.id and d.year = 2021 and d.month < 3))
group by 1 order by 1;

-- customers who moved to the web
with totals as (
    select code, name, email, country, year, sum(price - discount) total, 'shop' channel
    from customers c join shop_sales s on s.customer_id = c.id join days d on d.id = s.day_id group by code, name, email, country, year
    union all
    select code, name, email, country, year, sum(price - discount), 'web'
    from customers c join web_sales s on s.customer_id = c.id join days d on d.id = s.day_id group by code, name, email, country, year)
select s2.code, s2.name, s2.email from totals s1, totals s2, totals w1, totals w2
where s2.code = s1.code and w1.code = s1.code and w2.code = s1.code and s1.channel = 'shop' and s2.channel = 'shop' and w1.channel = 'web'
    and w2.channel = 'web' and s1.year = 2020 and s2.year = 2021 and w1.year = 2020 and w2.year = 2021 and s1.total > 0 and w1.total > 0
    and w2.total * s1.total > s2.total * w1.total
order by 1 limit 100;

-- months of a brand beside their neighbours
with months as (
    select category, brand, depot_id, year, month, sum(price) total, rank() over (partition by category, brand, depot_id order by year, month) n
    from shop_sales s join products p on p.id = s.product_id join days d on d.id = s.day_id
    where year = 2020 or (year = 2019 and month = 12) or (year = 2021 and month = 1) group by category, brand, depot_id, year, month)
select m.category, m.brand, m.depot_id, m.month, m.total, earlier.total, later.total from months m, months earlier, months later
where earlier.category = m.category and earlier.brand = m.brand and earlier.depot_id = m.depot_id and earlier.n = m.n - 1
    and later.category = m.category and later.brand = m.brand and later.depot_id = m.depot_id and later.n = m.n + 1 and m.year = 2020
order by m.total - earlier.total, 1, 2, 3, 4 limit 100;

-- unsteady stock in two months
with stocks as (
    select depot_id, product_id, month, max(units) - min(units) spread, sum(units) total from stock join days on id = day_id where year = 2021
    group by 1, 2, 3)
select a.depot_id, a.product_id, a.spread, b.spread from stocks a join stocks b using (depot_id, product_id)
where a.month = 1 and b.month = 2 and a.spread * 2 > a.total and b.spread * 2 > b.total order by 1, 2;

-- customers of both channels on one day
select count(*) from (
    select name, country, day from shop_sales join days d on d.id = day_id join customers c on c.id = customer_id where year = 2020
    intersect
    select name, country, day from web_sales join days d on d.id = day_id join customers c on c.id = customer_id where year = 2020) both_channels;

-- a rollup
select category, brand, color, sum(units) from stock join days d on d.id = day_id join products p on p.id = product_id where year = 2021
group by rollup (category, brand, color) order by 4, 1, 2, 3 limit 100;

-- discounts above their product's average
select sum(discount) from shop_sales s join products p on p.id = s.product_id
where maker = 'maker 77' and day_id between 400 and 490
    and discount * (select count(*) from shop_sales t where t.product_id = p.id) > (select sum(discount) from shop_sales t where t.product_id = p.id);
