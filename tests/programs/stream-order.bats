#!/usr/bin/env bats
# A stream has a transaction's changes in the order of their execution. tests/diff/streams tries random transactions.
bats_require_minimum_version 1.5.0
load common
load replication

setup() { cd "$BATS_TEST_TMPDIR" || return; }

CREATE_SLOT="select from pg_create_logical_replication_slot('s', 'test_decoding')"
CHANGES="select data from pg_logical_slot_get_changes('s', null, null, 'include-xids', 'off', 'skip-empty-xacts', 'on')"

write_script() {
    cat >script.sql <<SQL
create table parent (k int primary key, v int); create table child (k int primary key, parent int references parent on delete cascade);
create table other (k int primary key, parent int references parent on delete set null); create table outbox (id text primary key, event text);
create table r (k int primary key) partition by hash (k);
create table r0 partition of r for values with (modulus 2, remainder 0); create table r1 partition of r for values with (modulus 2, remainder 1);
create table audited (k int primary key);
create function audit() returns trigger language plpgsql as \$\$ begin
    insert into outbox values (md5(tg_when || new.k), 'first'); insert into outbox values (md5(new.k || tg_when), 'second'); return new; end \$\$;
create trigger a after insert on audited for each row execute function audit();
create trigger b before insert on audited for each row execute function audit();
$CREATE_SLOT;
insert into parent select i * 7 % 23 from generate_series(1, 22) i;
insert into child select 30 - i, i from generate_series(1, 22) i \; insert into other select 30 - i, i from generate_series(1, 22) i;
update parent set v = 1 where k = 5 \; delete from child where k = 8 \; update parent set v = 1 where k = 3 \; insert into r values (0);
delete from parent where k = 4;
insert into r select i * 7 % 23 from generate_series(1, 22) i;
insert into audited select i * 7 % 23 from generate_series(1, 22) i;
insert into parent values (40, 1), (2, 1), (30, 1), (1, 1) on conflict (k) do update set v = 2;
begin; insert into r values (59), (58); savepoint s; insert into r values (57), (56); rollback to s; insert into r values (55), (57); commit;
begin; insert into r values (69), (68); delete from r where k = 68; insert into r values (67); alter table parent add w int; insert into r values (66); commit;
do \$\$ begin for i in reverse 120..100 loop begin insert into r values (i); perform 1 / (i % 3); exception when others then end; end loop; end \$\$;
begin; insert into r values (79), (78); savepoint s;
insert into outbox select md5(i::text), 'lost' from generate_series(1, 3000) i; rollback to s;
insert into outbox select md5(i::text), 'kept' from generate_series(3000, 1, -1) i; commit;
copy outbox from stdin;
$(for i in {1..3000}; do printf '%s\tcopied\n' $((i * 7919 % 10007)); done)
\.
$CHANGES;
SQL
}

@test "statements, rows, triggers and loads keep the order that they have in PostgreSQL" {
    write_script
    replicating_postgres
    at "$POSTGRES" <script.sql >expected
    [ "$(wc -l <expected)" -gt 6000 ]
    for knobs in '' ORDER_RECORD_SIZE=20 ORDER_PENDING_SIZE=30; do
        LINERA_KNOBS=$knobs start_node
        at "host=127.0.0.1 port=$SQL_PORT user=postgres" <script.sql | diff expected - | head -20 >differences
        stop_node
        cat differences
        [ ! -s differences ]
    done
}

@test "a database's first slot waits for open writers, and a later one gets all their changes" {
    replicating_node
    for write in 'insert into t values (1)' "select pg_logical_emit_message(true, 'p', 'text')"; do
        export PGDATABASE=${write%% *}
        at "$LINERA dbname=postgres" "create database \"$PGDATABASE\""
        at "$LINERA" 'create table t (k int primary key)' begin "$write" \
            "\\! psql -X -c 'set lock_timeout = 100' -c \"$CREATE_SLOT\" 2>error || true" commit
        grep 'lock timeout' error
    done
    q "${CREATE_SLOT/\'s\'/\'first\'}"
    at "$LINERA" begin 'insert into t values (3), (2)' "\\! psql -X -c \"$CREATE_SLOT\"" 'insert into t values (1)' commit
    [ "$(q "$CHANGES" | grep -o '[0-9]$' | xargs)" = '3 2 1' ]
}
