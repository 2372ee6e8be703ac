#!/usr/bin/env bats
# An undo brings back all the data that its rows need, or fails.
bats_require_minimum_version 1.5.0
load common
load as-of

@test "UNDROP refuses a table that its last transaction had rewritten or truncated, and says how to get the rows" {
    start_node
    local change
    for change in 'alter table s.t alter k type bigint' 'truncate s.t'; do
        q 'create schema s; create table s.t as select generate_series(1, 100) k'
        q "begin; $change; drop schema s cascade; commit"
        answers <<<'undrop schema s ;; undrop schema s as other ;; create schema s ;; undrop table s.t ;; drop schema s => 55000 55000 55000'
        q 'create schema s'
        run -1 q 'undrop table s.t'
        [[ $output =~ ALLOW\ EMPTY.*(TO\ SYSTEM\ TIME\ \'[0-9.]+\') ]]
        q 'undrop table s.t allow empty'
        q "restore table s.t ${BASH_REMATCH[1]}"
        answers <<<'select sum(k) from s.t ;; drop schema s cascade purge => 5050'
    done
}

@test "RESTORE TABLE and UNDROP bring back the large objects that the rows name" {
    start_node
    q "create role ann; create role ben; grant create on schema public to ann; create domain file as oid; set role ann;
       create table t (id int primary key, one file, more oid[]);
       insert into t values (1, lo_from_bytea(70001, repeat('x', 5000)::bytea), array[lo_from_bytea(70002, 'two'), null, 70002, 5]);
       comment on large object 70001 is 'note'; grant select on large object 70001 to ben"
    local t unlink='select count(lo_unlink(oid)) from pg_largeobject_metadata'
    local ask="select length(lo_get(one)), encode(lo_get(more[1]), 'escape'), obj_description(one, 'pg_largeobject') from"
    t=$(now)
    answers <<SQL
set role ann ;; delete from t ;; $unlink ;; restore table t to system time $t ;; $ask t               => 2 WARNING:  01000 5000|two|note
set role ben ;; select lo_get(70001)                                                                  => 42501
set role ann ;; $unlink ;; restore table t to system time $t as copied ;; $ask copied                 => 2 WARNING:  01000 5000|two|note
set role ann ;; drop table t ;; $unlink ;; undrop table t ;; $ask t                                   => 2 WARNING:  01000 5000|two|note
alter large object 70002 owner to ben ;; drop table t ;; $unlink ;; set role ann ;; undrop table t    => 2 42501
SQL
}

@test "a partition that RESTORE TABLE attaches again keeps its own settings of triggers" {
    start_node
    q "create table p (k int) partition by range (k); create table mid partition of p for values from (0) to (10) partition by list (k);
       create table leaf partition of mid default; create table direct partition of p for values from (10) to (20);
       create table plain partition of p default; create function f() returns trigger language plpgsql as 'begin return null; end';
       create trigger one before insert on p for each row execute function f(); create trigger two before update on p for each row execute function f();
       alter table leaf disable trigger one; alter table direct enable replica trigger one; alter table mid disable trigger two"
    local t modes="select tgrelid::regclass::text || tgenabled::text from pg_trigger order by tgrelid, tgname" before
    t=$(now)
    before=$(q "$modes")
    q 'alter table p detach partition mid; alter table p detach partition direct; alter table p detach partition plain; alter trigger one on p rename to first'
    q "restore table p to system time $t"
    [ "$(q "$modes")" = "$before" ]
    answers <<<'insert into p values (1), (11), (21) ;; select k from p order by k => 1 11'
}

@test "a query whose AS OF SYSTEM TIME seems to cover only a part of it is refused" {
    start_node
    q 'create table t (k int); insert into t values (1), (2); create table u as table t'
    local past
    past="as of system time $(now)"
    q 'delete from t where k = 1'
    answers <<SQL
table t except table t $past ;; select k from u except select k from t where k > 0 $past ;; table t $past except table u => 0A000 0A000 0A000
select from t a, public.t b $past where a.k = b.k ;; select from t $past where k not in (select k from only "t")        => 0A000 0A000
with c as (table t) select from t $past where k not in (table c) ;; copy (table t except table t $past) to stdout        => 0A000 0A000
select from (table t) s $past where not exists (select from t where k = s.k)                                             => 0A000
(table t intersect table u) $past order by 1 ;; table t $past union table u $past order by 1                             => 1 2 1 2
table t union table u order by 1 $past ;; select 0 union select min(k) from t $past order by 1                           => 1 2 0 1
select count(*) from t, u $past ;; select count(*) from t a, t b where a.k = b.k $past                                   => 4 2
with recursive r as (select 1 n union select k from r join t on k = n + 1) select max(n) from r $past                    => 2
select (select min(k) from t) + (select max(k) from t) from (select) s $past                                             => 3
select count(*) from t a join t b using (k) $past ;; select count(*) from t $past where k in (table t $past)             => 2 2
SQL
}
