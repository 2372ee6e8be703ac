-- The data of tests/bench/everyday: a code forge with a job queue, billing and monitoring. :n is the number of issues.
create extension pg_trgm;
create table account (id bigint primary key, tenant_id int not null, login varchar(40) not null unique, email varchar(254) not null, full_name text,
  is_active boolean not null, settings jsonb not null, last_login timestamptz, created_at timestamptz not null);
create table repo (id bigint primary key, owner_id bigint not null, name varchar(100) not null, description text, is_private boolean not null,
  topics text[] not null, stars int not null, open_issues int not null default 0, updated_unix bigint not null, unique (owner_id, name));
create table member (repo_id bigint, account_id bigint, mode smallint not null, primary key (repo_id, account_id));
create table issue (id bigint primary key, uid uuid not null, repo_id bigint not null, number int not null, author_id bigint not null,
  assignee_id bigint, state varchar(10) not null, priority smallint not null, title varchar(255) not null, body text not null,
  created_at timestamptz not null, updated_at timestamptz not null, deleted_at timestamptz);
create table label (id int primary key, name text not null, color char(6) not null);
create table issue_label (id bigint primary key, issue_id bigint not null, label_id int not null, unique (issue_id, label_id));
create table comment (id bigint primary key, issue_id bigint not null, author_id bigint not null, parent_id bigint, body text not null,
  created_at timestamptz not null);
create table attachment (id bigint primary key, record_type varchar(20) not null, record_id bigint not null, name text not null, size bigint not null);
create table folder (id int primary key, parent_id int, name text not null, path text not null);
create table job (id bigint primary key, queue text not null, state text not null, priority int not null, attempt int not null, args jsonb not null,
  run_at timestamptz not null, locked_by text);
create table invoice (id bigint primary key, account_id bigint not null, status text not null, currency char(3) not null,
  amount numeric(12, 2) not null, issued_on date not null, paid_on date);
create table history (item_id bigint, clock int, value float8 not null, primary key (item_id, clock));
create table item (id bigint primary key, host_id int not null, key varchar(255) not null, status int not null);
create table audit (id bigint, at timestamptz, account_id bigint not null, action text not null, address inet not null, detail jsonb not null,
  primary key (id, at)) partition by range (at);
create table audit_1 partition of audit for values from ('2025-01-01') to ('2025-04-01');
create table audit_2 partition of audit for values from ('2025-04-01') to ('2025-07-01');
create table audit_3 partition of audit for values from ('2025-07-01') to ('2025-10-01');
create table audit_4 partition of audit for values from ('2025-10-01') to ('2026-02-01');
create table counter (name text, day date, hits bigint not null, primary key (name, day));

create function moment(i bigint, n bigint) returns timestamptz language sql immutable
  return to_timestamp(1735689600 + i * 31536000 / n);
insert into account select i, case when i % 3 = 0 then 1 else 2 + i % 200 end, 'user' || i, 'Person.' || i || '@mail' || i % 40 || '.example',
  initcap(left(md5('f' || i), 7) || ' ' || left(md5('l' || i), 9)), i % 12 > 0,
  jsonb_build_object('theme', (array['light', 'dark', 'auto'])[1 + i % 3], 'sso', 'id-' || i, 'mail', jsonb_build_object('digest', i % 7 = 0)),
  case when i % 5 > 0 then moment(i * 7919 % :n, :n) end, moment(i, :n / 5) from generate_series(1::bigint, :n / 5) i;
insert into repo select i, 1 + i * i % (:n / 20), 'project-' || i, 'A tool for ' || md5('r' || i), i % 4 = 0, array['lang' || i % 12, 'area' || i % 150],
  100000 / (1 + i * 37 % 5000), 0, 1735689600 + i * 104729 % 31536000 from generate_series(1::bigint, :n / 20) i;
insert into member select r, 1 + (r * 13 + k * 101) % (:n / 5), 1 + k % 3 from generate_series(1, :n / 20) r, generate_series(1, 6) k;
insert into issue select i, md5('u' || i)::uuid, case when i % 5 = 0 then 1 else 2 + i * 31 % (:n / 20 - 1) end, i, 1 + i * 7919 % (:n / 5 - 100),
  case when i % 3 = 0 then 1 + i % 499 end, 'open', i % 7, 'Crash in ' || left(md5('t' || i), 12) || ' when saving',
  'The component part' || i % 400 || ' fails after an upgrade. ' || repeat('Steps to reproduce ' || left(md5('b' || i), 8) || ' are attached. ', 5),
  moment(i, :n), moment(i, :n), null from generate_series(1::bigint, :n) i;
insert into label select i, 'label-' || i, left(md5(i::text), 6) from generate_series(1, 60) i;
insert into issue_label select i, 1 + i / 2, 1 + i % 2 * 5 + i / 2 % (5 + i % 2 * 48) from generate_series(0::bigint, :n * 3 / 2) i;
insert into comment select i, 1 + i * 7 % (:n * 9 / 10), 1 + i * 104729 % (:n / 5), case when i > 1000 and i % 4 > 0 then i / 3 end,
  'Seen here too: ' || md5('c' || i), moment(i, :n * 2) from generate_series(1::bigint, :n * 2) i;
insert into attachment select i, (array['Issue', 'Comment', 'Repo'])[1 + i % 3], 1 + i * 11 % :n, 'file' || i || '.png', i * 7919 % 5000000
  from generate_series(1::bigint, :n / 2) i;
insert into folder with recursive f (id, parent_id, path) as (
  select 1, null::int, '/1' union all select id * 4 + k, id, path || '/' || id * 4 + k from f, generate_series(-2, 1) k where id * 4 + k <= :n / 10)
  select id, parent_id, 'folder ' || id, path from f;
insert into job select i, (array['default', 'default', 'mail', 'export'])[1 + i % 4], 'available', i % 3, 0,
  jsonb_build_object('class', 'Worker' || i % 9, 'account', i % 5000), moment(i, :n), null from generate_series(1::bigint, :n) i;
insert into invoice select i, 1 + i * 31 % (:n / 10), case when i % 40 = 0 then 'due' when i % 97 = 0 then 'void' else 'paid' end,
  (array['EUR', 'USD', 'USD', 'GBP'])[1 + i % 4], i * 7919 % 100000 / 100.0, moment(i, :n)::date,
  case when i % 40 > 0 then moment(i, :n)::date + (i % 30)::int end from generate_series(1::bigint, :n) i;
insert into item select i, 1 + i / 20, 'system.metric[' || i % 20 || ']', (i % 25 = 0)::int from generate_series(1, 400) i;
insert into history select i, 1735689600 + t * 60, (i * 31 + t * t) % 1009 / 8.0 from generate_series(1, 400) i, generate_series(1, :n / 200) t;
insert into audit select i, moment(i, :n), 1 + i * 13 % (:n / 5), (array['login', 'login', 'push', 'view', 'view', 'view', 'grant'])[1 + i % 7],
  '10.0.0.0'::inet + i * 7919 % 60000, jsonb_build_object('ms', i % 811, 'path', '/r/' || i % 300) from generate_series(1::bigint, :n) i;
insert into counter select 'page' || i % 100, date '2025-01-01' + i / 100, i % 50 from generate_series(0, :n / 10) i;

create index on account (tenant_id);
create unique index on account (lower(email));
create index on account (login varchar_pattern_ops);
create index on account using gin (settings jsonb_path_ops);
create index on account ((settings ->> 'sso'));
create index on repo (updated_unix);
create index on repo using gin (topics);
create index on member (account_id);
create unique index on issue (uid);
create unique index on issue (repo_id, number);
create index on issue (author_id);
create index on issue (assignee_id) where state = 'open';
create index on issue (created_at);
create index on issue (updated_at desc, id desc);
create index on issue using gin (title gin_trgm_ops);
create index on issue using gin (to_tsvector('english', body));
create index on issue_label (label_id);
create index on comment (issue_id, created_at);
create index on comment (author_id);
create index on comment (parent_id);
create index on attachment (record_type, record_id);
create index on folder (parent_id);
create index on folder (path text_pattern_ops);
create index on job (queue, priority, run_at, id) where state = 'available';
create index on job (state, run_at);
create index on invoice (account_id, issued_on);
create index on invoice (issued_on);
create index on item (host_id);
create index on audit (at);
create index on audit (account_id, at);
alter table issue add foreign key (repo_id) references repo, add foreign key (author_id) references account;
alter table comment add foreign key (issue_id) references issue on delete cascade;
alter table issue_label add foreign key (issue_id) references issue on delete cascade, add foreign key (label_id) references label;
create view balance as select account_id, sum(amount) filter (where status = 'due') as due, count(*) as invoices from invoice group by account_id;
create view activity as select 'issue' as kind, id, author_id, created_at from issue union all select 'comment', id, author_id, created_at from comment;
create function issue_comment_count(i issue) returns bigint language sql stable as 'select count(*) from comment where issue_id = i.id';
create function can_read(a bigint, r bigint) returns boolean language plpgsql stable as $$
  begin return exists (select from repo where id = r and not is_private) or exists (select from member where repo_id = r and account_id = a); end $$;
analyze;

-- Age the data: most issues are closed, most jobs are done, and the oldest rows are purged.
update issue set state = 'closed', updated_at = updated_at + id % 200 * interval '1 hour' where id % 10 < 7 and id < :n * 0.95;
update issue set deleted_at = updated_at where id % 53 = 0;
delete from comment where id % 17 = 0;
update job set state = case when id % 200 = 0 then 'failed' else 'done' end, attempt = 1 + id % 3 where id <= :n * 0.97;
delete from job where id <= :n * 0.6 and state = 'done';
delete from history where clock < 1735689600 + :n / 1000 * 60;
update account set last_login = last_login + interval '1 day' where id % 4 = 0;
update counter set hits = hits + 1;
vacuum analyze;
