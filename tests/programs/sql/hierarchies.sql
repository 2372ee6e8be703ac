-- Partitions and inheritance for the tests of dumps, backups, templates and UNDROP. It loads into PostgreSQL too.
create schema old;
create type mood as enum ('sad', 'calm', 'glad');
create function pass() returns trigger language plpgsql as $$ begin return new; end $$;

create table shop (id int primary key, name text) partition by hash (id);
create table shop_0 partition of shop for values with (modulus 2, remainder 0);
create table shop_1 partition of shop for values with (modulus 2, remainder 1);
insert into shop select g, 'shop ' || g from generate_series(1, 6) g;

create table sale (
    day date, mood mood, id serial, shop int references shop, amount numeric default 1 check (amount > 0),
    primary key (day, mood, id), unique (id, mood, day)) partition by range (day);
create index on sale (shop) where amount > 5;
create trigger seen before update of amount on sale for each row when (new.amount > old.amount) execute function pass();
create table old.sale_past partition of sale for values from (minvalue) to ('2026-01-01');
create table sale_now partition of sale (amount default 2) for values from ('2026-01-01') to ('2027-01-01') partition by list (mood);
create table sale_good partition of sale_now for values in ('glad', 'calm');
create table sale_other partition of sale_now default;
create table sale_later (gone int, amount numeric, shop int, id int not null, mood mood not null, day date not null,
    constraint sale_amount_check check (amount > 0));
alter table sale_later drop gone;
alter table sale attach partition sale_later default;
alter table sale_good disable trigger seen;
insert into sale (day, mood, shop) values ('2020-02-02', 'sad', 1), ('2026-03-03', 'glad', 2), ('2026-04-04', 'sad', 3), ('2030-01-01', 'calm', 4);

create table word (text text) partition by range (lower(text) collate "C", length(text));
create table word_a partition of word for values from ('a', minvalue) to ('it''s', 3);
insert into word values ('Apple');

create table place (name text not null default 'nowhere', people int check (people >= 0), twice int generated always as (people * 2) stored);
create table seat (state text default 'none');
create table capital (name text, since date, primary key (name)) inherits (place, seat);
alter table only capital alter state drop default, alter people set not null, alter people set default 7;
alter table place add constraint few check (people < 10000) not valid;
insert into place values ('village', 10);
insert into capital (name, people) values ('city', 1000);

-- Indexes and keys that some partitions lack.
create table half (k int not null, v int) partition by list (k);
create table half_1 partition of half for values in (1);
create table half_2 partition of half for values in (2);
create index half_v on only half (v);
create index half_1_v on half_1 (v);
alter index half_v attach partition half_1_v;
alter table only half add primary key (k), add unique (k, v);
alter table half_2 add primary key (k);
alter index half_pkey attach partition half_2_pkey;
