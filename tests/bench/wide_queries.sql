-- The queries of wide-rows. Each is valid in LineraDB and in DuckDB, and has one right answer.
-- count
select count(*) from events;
-- count, filtered
select count(*) from events where campaign <> 0;
-- sums
select sum(campaign), count(*), round(avg(screen_width), 3) from events;
-- average of large numbers
select floor(avg(visitor) / 1e12) from events;
-- first and last day
select min(day), max(day) from events;
-- 30 sums
select sum(n1), sum(n2), sum(n3), sum(n4), sum(n5), sum(n6), sum(n7), sum(n8), sum(n9), sum(n10), sum(n11), sum(n12), sum(n13), sum(n14), sum(n15),
       sum(n1 + 1), sum(n2 + 2), sum(n3 + 3), sum(n4 + 4), sum(n5 + 5), sum(n6 + 6), sum(n7 + 7), sum(n8 + 8), sum(n9 + 9), sum(n10 + 10),
       sum(n11 + 11), sum(n12 + 12), sum(n13 + 13), sum(n14 + 14), sum(n15 + 15) from events;
-- distinct numbers
select count(distinct visitor) from events;
-- distinct strings
select count(distinct phrase) from events;
-- few groups
select campaign, count(*) from events where campaign <> 0 group by campaign order by 2 desc, 1;
-- distinct in groups
select region, count(distinct visitor) from events group by region order by 2 desc, 1 limit 10;
-- distinct and sums in groups
select region, sum(campaign), count(*), max(screen_width), count(distinct visitor) from events group by region order by 3 desc, 1 limit 10;
-- distinct by string
select device, count(distinct visitor) from events where device <> '' group by device order by 2 desc, 1 limit 10;
-- top phrases
select phrase, count(*) from events where phrase <> '' group by phrase order by 2 desc, 1 limit 10;
-- top phrases by visitors
select phrase, count(distinct visitor) from events where phrase <> '' group by phrase order by 2 desc, 1 limit 10;
-- top visitors
select visitor, count(*) from events group by visitor order by 2 desc, 1 limit 10;
-- number and string
select visitor, phrase, count(*) from events group by visitor, phrase order by 3 desc, 1, 2 limit 10;
-- number, minute and string
select visitor, extract(minute from moment)::int, phrase, count(*) from events group by 1, 2, 3 order by 4 desc, 1, 2, 3 limit 10;
-- a group for each row
select id, address, count(*), sum(is_reload), max(screen_width) from events group by id, address order by 3 desc, 1 limit 10;
-- dependent keys
select address, address - 1, address - 2, count(*) from events group by 1, 2, 3 order by 4 desc, 1 limit 10;
-- top addresses
select url, count(*) from events group by url order by 2 desc, 1 limit 10;
-- one visitor
select count(*) from events where visitor = 435090932899640449;
-- substring
select count(*) from events where url like '%shop7%';
-- substring and groups
select phrase, min(url), count(*) from events where url like '%shop7%' and phrase <> '' group by phrase order by 3 desc, 1 limit 10;
-- two substrings
select phrase, min(title), count(*), count(distinct visitor) from events where title like '%Offer 12%' and url not like '%.shop7.%' and phrase <> ''
group by phrase order by 3 desc, 1 limit 10;
-- lengths
select site, round(avg(length(url)), 3), count(*) from events where url <> '' group by site having count(*) > 1000 order by 2 desc, 1 limit 25;
-- regular expression
select regexp_replace(referrer, '^https?://(?:www\.)?([^/]+)/.*$', '\1'), count(*) from events where referrer <> '' group by 1 order by 2 desc, 1 limit 25;
-- whole rows by time
select * from events where url like '%shop7%' order by moment, id limit 10;
-- whole rows by a number
select * from events order by address desc, id limit 10;
-- whole rows of one visitor
select * from events where visitor = 435090932899640449;
-- phrases by time
select phrase from events where phrase <> '' order by moment, id limit 10;
-- phrases in order
select phrase from events where phrase <> '' order by phrase limit 10;
-- pages of a site
select url, count(*) from events where site = 3 and day between '2024-07-01' and '2024-07-31' and is_reload = 0 and url <> ''
group by url order by 2 desc, 1 limit 10;
-- sources of a site
select campaign, case when campaign = 0 then referrer else '' end, url, count(*) from events where site = 3 and is_reload = 0
group by 1, 2, 3 order by 4 desc, 1, 2, 3 limit 10 offset 100;
-- minutes of a site
select date_trunc('minute', moment), count(*) from events where site = 3 and day between '2024-07-14' and '2024-07-15' group by 1 order by 1 limit 10;
