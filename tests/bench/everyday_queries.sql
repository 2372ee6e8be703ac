-- The queries of tests/bench/everyday. Each follows a line with its name, and has exactly one right answer.

-- find-by-id
select issue.* from issue where issue.id = 4242 and issue.deleted_at is null limit 1;
-- find-by-uuid
select * from issue where uid = md5('u777')::uuid;
-- find-by-email
select * from account where lower(email) = lower('Person.77@mail37.example') order by id limit 1;
-- find-by-login-or-email
select id, login from account where login = 'user90' or lower(email) = 'user90';
-- validate-uniqueness
select 1 as one from repo where owner_id = 50 and name = 'project-7' and id <> 8 limit 1;
-- find-with-parents
select i.id, i.title, r.name, o.login, a.login, s.login from issue i join repo r on r.id = i.repo_id join account o on o.id = r.owner_id
  join account a on a.id = i.author_id left join account s on s.id = i.assignee_id where i.repo_id = 1 and i.number = 3000;
-- preload-by-array
select * from account where id = any (array(select generate_series(7, 3500, 7)));
-- preload-children
select * from comment where issue_id in (11, 52, 93, 134, 175, 216, 257, 298, 339, 380, 421, 462, 503, 544, 585, 626, 667, 708, 749, 790) order by id;
-- preload-polymorphic
select * from attachment where record_type = 'Issue' and record_id in (1, 34, 67, 100, 133, 166, 199, 232, 265, 298, 331, 364);
-- preload-by-pairs
select * from member where (repo_id, account_id) in ((1, 115), (2, 128), (3, 141), (4, 255), (5, 369), (6, 1));
-- preload-many-to-many
select l.*, il.issue_id from label l join issue_label il on il.label_id = l.id where il.issue_id between 500 and 550 order by il.issue_id, l.name;

-- page-first
select * from issue where deleted_at is null order by created_at desc limit 25;
-- page-of-large-parent
select * from issue where repo_id = 1 and state = 'open' order by updated_at desc, id desc limit 20 offset 40;
-- page-of-small-parent
select * from issue where repo_id = 77 order by updated_at desc, id desc limit 20;
-- page-deep
select * from comment order by id limit 50 offset 20000;
-- page-deep-filtered
select * from issue where deleted_at is null and priority < 6 order by created_at limit 25 offset 15000;
-- page-deep-joined
select i.id, i.title, a.login from issue i join account a on a.id = i.author_id order by i.created_at limit 25 offset 5000;
-- page-keyset
select id, title from issue where (updated_at, id) < ('2025-06-01', 0) order by updated_at desc, id desc limit 25;
-- page-unindexed-order
select id, login, last_login from account where is_active order by last_login desc nulls last, id limit 30;
-- page-with-total
select id, title, count(*) over () from issue where repo_id = 1 and state = 'open' order by id desc limit 20;
-- page-distinct-ids
select distinct i.id, i.created_at from issue i left join issue_label il on il.issue_id = i.id left join label l on l.id = il.label_id
  where l.name in ('label-7', 'label-9') order by i.created_at desc limit 20;
-- page-with-counts
select r.id, r.name, count(i.id) from repo r left join issue i on i.repo_id = r.id group by r.id order by r.updated_unix desc, r.id limit 20;
-- page-with-subqueries
select i.id, (select count(*) from comment c where c.issue_id = i.id), (select max(created_at) from comment c where c.issue_id = i.id),
  exists (select from attachment a where a.record_type = 'Issue' and a.record_id = i.id) from issue i order by i.id desc limit 50 offset 5000;
-- page-by-case
select id from issue where assignee_id = 40 and state = 'open' order by case priority when 0 then 9 else priority end, id limit 20;
-- page-of-tenant
select i.id, i.title from issue i join account a on a.id = i.author_id where a.tenant_id = 17 order by i.id desc limit 20;
-- page-of-feed
select * from activity where author_id = 321 order by created_at desc, kind, id limit 20;
-- batch-by-key
select * from invoice where id > 9000 and status = 'paid' order by id limit 1000;

-- count-all
select count(*) from comment;
-- count-not-deleted
select count(*) from issue where deleted_at is null;
-- count-of-large-parent
select state, count(*) from issue where repo_id = 1 group by state;
-- count-capped
select count(*) from (select 1 as one from issue where state = 'open' limit 1001) subquery_for_count;
-- count-distinct-joined
select count(distinct i.id) from issue i join issue_label il on il.issue_id = i.id where il.label_id in (7, 8) and i.state = 'open';
-- count-of-tenant
select count(*) from account where tenant_id = 1 and is_active;
-- count-by-label
select l.name, count(*) from label l join issue_label il on il.label_id = l.id join issue i on i.id = il.issue_id
  where i.repo_id = 1 and i.state = 'open' group by l.name order by 2 desc, 1;
-- next-number
select coalesce(max(number), 0) + 1 from issue where repo_id = 1;
-- first-and-last
select min(created_at), max(created_at), min(id), max(id) from issue;
-- distinct-values
select distinct action from audit order by 1;

-- exists-any
select exists (select 1 from comment where author_id = 99 and created_at > '2025-03-01');
-- visible-repos
select id, name from repo where not is_private or owner_id = 115 or id in (select repo_id from member where account_id = 115)
  order by updated_unix desc, id limit 20;
-- issues-of-my-repos
select count(*) from issue where state = 'open' and repo_id in (select repo_id from member where account_id = 154 union select id from repo where owner_id = 154);
-- involves-me
select id from issue i where author_id = 40 or assignee_id = 40 or exists (select from comment c where c.issue_id = i.id and c.author_id = 40)
  order by id desc limit 50;
-- has-both-labels
select id from issue i where exists (select from issue_label where issue_id = i.id and label_id = 2)
  and exists (select from issue_label where issue_id = i.id and label_id = 9) order by id limit 20;
-- has-all-labels
select issue_id from issue_label where label_id in (3, 11) group by issue_id having count(*) = 2;
-- without-children
select count(*) from issue i where not exists (select from comment c where c.issue_id = i.id);
-- missing-by-left-join
select a.id from account a left join issue i on i.author_id = a.id where i.id is null order by a.id limit 50;
-- not-in
select count(*) from account where tenant_id = 9 and id not in (select assignee_id from issue where assignee_id is not null);
-- permission-function
select id from repo where can_read(115, id) order by id limit 200;
-- duplicates
select lower(full_name), count(*) from account group by 1 having count(*) > 1;

-- lateral-latest
select i.id, c.id from issue i left join lateral (select id from comment where issue_id = i.id order by created_at desc limit 1) c on true
  where i.repo_id = 33;
-- lateral-top-three
select a.id, v.id, v.amount from account a cross join lateral
  (select id, amount from invoice where account_id = a.id order by issued_on desc, id limit 3) v where a.tenant_id = 5;
-- lateral-with-join
select r.id, s.* from repo r, lateral (select count(*), max(c.created_at) from issue i join comment c on c.issue_id = i.id where i.repo_id = r.id) s
  where r.id between 10 and 60;
-- distinct-on-some
select distinct on (account_id) account_id, at, action from audit where account_id < 200 order by account_id, at desc;
-- distinct-on-all
select count(*), sum(amount) from (select distinct on (account_id) amount from invoice order by account_id, issued_on desc, id) s;
-- rank-in-parent
select id from (select id, row_number() over (partition by issue_id order by created_at desc) as n from comment where issue_id < 300) s where n <= 2;
-- latest-by-max
select v.id from invoice v where v.account_id < 100 and v.issued_on = (select max(issued_on) from invoice where account_id = v.account_id);

-- json-nested
select json_build_object('id', r.id, 'issues', (select coalesce(json_agg(json_build_object('title', i.title, 'comments',
  (select coalesce(json_agg(json_build_object('body', c.body, 'by', (select login from account where id = c.author_id)) order by c.id), '[]')
  from comment c where c.issue_id = i.id)) order by i.id), '[]') from issue i where i.repo_id = r.id))::text from repo r where r.id between 20 and 24;
-- json-rows
select coalesce(json_agg(t), '[]')::text from (select i.*, row_to_json(a) as author from issue i
  left join lateral (select id, login from account where id = i.author_id) a on true order by i.id limit 100) t;
-- json-computed-column
select to_jsonb(i) - 'body', issue_comment_count(i) from issue i where repo_id = 12 order by id;
-- array-of-children
select i.id, array_agg(l.name order by l.name), string_agg(l.color, ',' order by l.id) from issue i join issue_label il on il.issue_id = i.id
  join label l on l.id = il.label_id where i.author_id between 10 and 30 group by i.id;
-- jsonb-contains-rare
select id from account where settings @> '{"sso": "id-1234"}';
-- jsonb-contains-common
select count(*) from account where settings @> '{"theme": "dark", "mail": {"digest": true}}';
-- jsonb-indexed-field
select id, login from account where settings ->> 'sso' = 'id-999';
-- jsonb-unindexed-field
select count(*) from job where args ->> 'class' = 'Worker3' and (args ->> 'account')::int < 100;
-- jsonb-group
select detail ->> 'path', count(*), round(avg((detail ->> 'ms')::int), 2) from audit where at >= '2025-11-01' group by 1 order by 2 desc, 1 limit 10;
-- array-overlap
select id from repo where topics && '{area7,area8}' order by stars desc, id limit 20;
-- array-facets
select topic, count(*) from repo, unnest(topics) topic where not is_private group by 1 order by 2 desc, 1 limit 15;

-- like-prefix
select login from account where login like 'user12%' order by login limit 10;
-- ilike-trigram
select id, title from issue where title ilike '%abc1%' order by id desc limit 20;
-- ilike-several-columns
select id from account where upper(login::text) like upper('%r123%') or upper(email::text) like upper('%r123%') or full_name ilike '%r123%';
-- ilike-unindexed
select count(*) from comment where body ilike '%BEEF%';
-- text-search
select id from issue where to_tsvector('english', body) @@ plainto_tsquery('english', 'part17 upgrades');
-- text-search-prefix
select count(*) from issue where to_tsvector('english', body) @@ to_tsquery('english', 'part23:*') and state = 'open';
-- text-search-ranked
select id from issue where to_tsvector('english', body) @@ websearch_to_tsquery('english', 'part5 or part6')
  order by ts_rank(to_tsvector('english', title), to_tsquery('english', 'crash')) desc, id limit 10;

-- tree-ancestors
with recursive up as (select * from folder where id = 1500 union all select f.* from folder f join up on f.id = up.parent_id) select id, name from up;
-- tree-descendants
with recursive down as (select id, 0 as depth, array[id] as trail from folder where id = 6
  union all select f.id, depth + 1, trail || f.id from folder f join down d on f.parent_id = d.id) select id, depth from down order by trail;
-- tree-by-path
select count(*) from folder where path like '/1/3/%';
-- thread-of-comments
with recursive t as (select id from comment where id = 500 union select c.id from comment c, t where c.parent_id = t.id) select count(*) from t;

-- chart-by-day
select date_trunc('day', created_at), count(*) from issue where created_at >= '2025-12-01' group by 1 order by 1;
-- chart-by-month
select to_char(issued_on, 'YYYY-MM'), currency, sum(amount), count(*) filter (where status = 'due') from invoice group by 1, 2 order by 1, 2;
-- chart-with-gaps
select d::date, count(v.id) from generate_series(date '2025-03-01', date '2025-03-31', interval '1 day') d
  left join invoice v on v.issued_on = d::date and v.status = 'void' group by 1 order by 1;
-- chart-running-total
select issued_on, sum(sum(amount)) over (order by issued_on) from invoice where issued_on >= '2025-10-01' group by 1 order by 1;
-- chart-active-users
select date_trunc('week', at at time zone 'Europe/Berlin'), count(distinct account_id) from audit where at >= '2025-09-01' group by 1 order by 1;
-- percentiles
select currency, percentile_cont(array[0.5, 0.95]) within group (order by paid_on - issued_on) from invoice where issued_on >= '2025-11-01' group by 1;
-- top-debtors
select a.login, b.due from account a join balance b on b.account_id = a.id where b.due > 0 order by b.due desc, a.id limit 10;
-- balance-of-tenant
select a.id, b.due, b.invoices from account a left join balance b on b.account_id = a.id where a.tenant_id = 8;
-- audit-of-network
select count(*) from audit where address << '10.0.7.0/24' and at between '2025-05-01' and '2025-08-01';
-- metric-graph
select item_id, round(100 * (clock - 1735689600) / 86400.0) as x, count(*), avg(value), min(value), max(value) from history
  where item_id in (7, 8, 9) and clock >= 1735689600 group by 1, 2;
-- metric-last-values
select i.id, (select value from history h where h.item_id = i.id order by clock desc limit 1) from item i where host_id in (3, 4) and status = 0;
-- metric-oldest
select item_id, min(clock) from history group by item_id;
-- metric-export
select clock, value, value / 7 from history where item_id between 100 and 120 order by item_id, clock;

-- queue-claim
update job set state = 'running', locked_by = 'w1', attempt = attempt + 1 where id in (select id from job
  where state = 'available' and queue = 'mail' and run_at <= now() + interval '10 years' order by priority, run_at, id limit 10 for update skip locked)
  returning id;
-- queue-oldest
select id from job where state = 'done' order by id limit 1;
-- queue-depth
select queue, state, count(*), min(run_at) from job group by 1, 2;
-- queue-purge
delete from job where id in (select id from job where state = 'done' and run_at < '2025-12-01' order by run_at limit 1000);
-- upsert-counters
insert into counter select 'page' || i, '2025-01-05', 1 from generate_series(50, 149) i
  on conflict (name, day) do update set hits = counter.hits + excluded.hits returning hits;
-- insert-from-arrays
insert into comment select id, issue_id, 1, null, 'Imported', '2026-01-01'
  from unnest(array(select generate_series(-200, -1)), array(select generate_series(1, 200))) as t (id, issue_id) on conflict do nothing;
-- update-from-values
update issue set priority = v.priority from (values (10, 1), (2000, 2), (3001, 3), (4002, 4)) v (id, priority) where issue.id = v.id;
-- update-counter-cache
update repo set open_issues = s.n from (select repo_id, count(*) as n from issue where state = 'open' group by 1) s where s.repo_id = repo.id and repo.id < 300;
-- delete-with-cascade
delete from issue where repo_id = 44;

-- catalog-columns
select a.attname, format_type(a.atttypid, a.atttypmod), pg_get_expr(d.adbin, d.adrelid), a.attnotnull from pg_attribute a
  left join pg_attrdef d on a.attrelid = d.adrelid and a.attnum = d.adnum where a.attrelid = 'issue'::regclass and a.attnum > 0 and not a.attisdropped
  order by a.attnum;
-- catalog-primary-key
select k.column_name from information_schema.table_constraints c join information_schema.key_column_usage k using (constraint_schema, constraint_name)
  where c.table_name = 'member' and c.constraint_type = 'PRIMARY KEY' order by k.ordinal_position;
-- catalog-function
select p.proname, pg_get_function_arguments(p.oid) from pg_proc p join pg_namespace n on n.oid = p.pronamespace
  where p.proname = 'can_read' and n.nspname = 'public';
