#!/usr/bin/env bats
# linera-admin restore: what comes back from a backup, under which names and rights, and what is refused.
bats_require_minimum_version 1.5.0
load common
load cluster
load restore

@test "every kind of object is restored alongside its original and in a new cluster, and needs none of the old ids" {
    needs_psql_15
    new_node
    load_objects every every-object text-objects every-id
    in_db every "create table thin (k int, span ids.moods, mood ids.mood, v int); insert into thin values (1, '[sad,glad)', 'calm', 2);
        alter table thin drop span, drop mood; create table spans as select array['[sad,glad)'::ids.moods] v"
    dump every >"$BATS_TEST_TMPDIR/before"
    admin backup create "$BACKUPS/all"
    admin backup create "$BACKUPS/one" --database every
    admin restore "$BACKUPS/one" --into beside
    q 'drop database every'
    dump beside | diff -u "$BATS_TEST_TMPDIR/before" -
    works beside

    new_node
    load_objects other every-id # the old ids mean other things here
    dump other >"$BATS_TEST_TMPDIR/other"
    admin restore "$BACKUPS/all"
    dump every | diff -u "$BATS_TEST_TMPDIR/before" -
    dump other | diff -u "$BATS_TEST_TMPDIR/other" -
    works every
    [ "$(q "select role_name from linera_catalog.ddl_log where command = 'RESTORE FROM BACKUP'")" = postgres ]
}

@test "a cluster comes back with roles, settings, tokens, jobs and paused schedules, and its operator stays in" {
    new_node --user founder
    PGUSER=founder q "create role staff; create role ann login password 'secret' in role staff, pg_monitor; create role boss login; grant boss to ann;
        alter role ann set work_mem = '7MB'; alter role ann in database postgres set search_path = mine; alter role all set timezone = 'Asia/Tokyo';
        alter database postgres set lock_timeout = '3s'; alter default privileges grant select on tables to staff;
        revoke execute on function pg_sleep(float8) from public; grant set on parameter work_mem to staff;
        create table t (id serial primary key, who regrole); insert into t (who) values ('ann'), ('founder'); grant insert on t to ann"
    admin token create ann
    admin token create boss
    admin settings set history.gc_window_ms 7200000
    admin settings set range.pin_leases 1
    admin settings set range.merge_kib 100
    admin backup schedule create nightly "$BACKUPS/nightly" --every 1d
    admin backup archive "$BACKUPS/log"
    admin backup create "$BACKUPS/first" --database postgres
    admin backup create "$BACKUPS/all"

    new_node
    q 'create role boss login superuser'
    admin settings set range.merge_kib 200
    coproc EARLY { psql -X -q -At 3>&-; }
    echo 'select 1;' >&"${EARLY[1]}" && read -r -u "${EARLY[0]}"
    run -0 admin restore "$BACKUPS/all"
    [[ $output == *'role "boss" exists'*'"ann" does not become a member of role "boss"'*'"range.merge_kib" is not restored'*'"range.pin_leases" is not'* ]]
    echo "insert into t (who) values ('boss') returning id > 2;" >&"${EARLY[1]}" && read -r -u "${EARLY[0]}"
    echo '\q' >&"${EARLY[1]}"
    [ "$REPLY" = t ]
    [ "$(q "select string_agg(who::text, ' ' order by id), (select tableowner from pg_tables where tablename = 't') from t")" = 'ann founder boss|founder' ]
    [ "$(PGUSER=ann PGPASSWORD=secret q "select current_setting('work_mem'), current_setting('search_path'), current_setting('timezone'), current_setting('lock_timeout'),
        pg_has_role('pg_monitor', 'usage'), pg_has_role('boss', 'member'), has_table_privilege('public.t', 'select'),
        has_function_privilege('pg_sleep(float8)', 'execute'), has_parameter_privilege('work_mem', 'set')")" = '7MB|mine|Asia/Tokyo|3s|t|f|t|f|t' ]
    [ "$(q "select rolpassword like 'SCRAM%', (select count(*) from pg_default_acl) from pg_authid where rolname = 'ann'")" = 't|1' ]
    [ "$(admin token list -F json | jq -r '[.tokens[].role] | join(" ")')" = ann ]
    [ "$(admin settings -F json | jq -r '[.settings[] | select(.name | test("gc_window|merge_kib|pin_leases")).value] | join(" ")')" = '7200000 200 0' ]
    [[ $(admin backup schedule list) == *nightly*paused* ]]
    [ "$(q "select state from linera_catalog.jobs where statement like '%/first%'")" = succeeded ]
    [ "$(q "select state from linera_catalog.jobs where kind = 'archive'")" = paused ]
    refused 'database "postgres" already exists, and has' "$BACKUPS/all"
}

@test "a table comes back with what it needs: matched by name, brought along, or refused" {
    new_node
    load_objects every every-id
    dump every -t ids.holder >"$BATS_TEST_TMPDIR/before"
    admin backup create "$BACKUPS/all"
    admin backup create "$BACKUPS/simple" --database every --table ids.simple
    refused 'relation "simple" already exists' "$BACKUPS/simple"
    refused 'the backup has no table ids.none' "$BACKUPS/all" --table ids.none
    run -0 admin restore "$BACKUPS/simple" --into public.again
    [[ $output == *'foreign key "simple_target_fkey" is left out: the table has another name now'* ]]
    run -0 admin restore "$BACKUPS/simple" --into public.simple
    [[ $output == *'"simple_target_fkey" is left out'* ]]
    [ "$(in_db every "select count(*), (select string_agg(conname, ' ' order by conname) from pg_constraint where conrelid = 'again'::regclass)
        from again join ids.simple using (mood, word)")" = '2|again_pkey again_word_key' ]
    in_db every 'drop table ids.holder cascade'
    admin restore "$BACKUPS/all" --table ids.holder
    dump every -t ids.holder | diff -u "$BATS_TEST_TMPDIR/before" -

    new_node
    refused 'it needs table "target", which does not exist' "$BACKUPS/all" --table holder
    refused 'database "nowhere" does not exist' "$BACKUPS/all" --table ids.log --into nowhere.ids.log
    refused 'schema "nowhere" does not exist' "$BACKUPS/all" --table ids.log --into postgres.nowhere.log
    q "create schema ids; create type ids.mood as enum ('glad', 'calm', 'fine', 'sad')"
    refused 'it needs type "mood", which lacks a label' "$BACKUPS/all" --table ids.log --into postgres.ids.log
    admin restore "$BACKUPS/all" --table ids.log
    admin restore "$BACKUPS/all" --table ids.target
    admin restore "$BACKUPS/all" --database every --table holder
    dump every -t ids.holder | diff -u "$BATS_TEST_TMPDIR/before" -
    [ "$(in_db every "select string_agg(extname, ' ' order by extname) from pg_extension")" = 'hstore pg_trgm plpgsql' ]
    in_db every "delete from ids.target where id = 2"
    run ! admin restore "$BACKUPS/simple"
    [[ $output == *'violates foreign key constraint "simple_target_fkey"'* ]]
    admin range check >/dev/null
    in_db every 'drop schema ids cascade'
}

@test "a restore of a part widens no access, and no sequence gives a value that a row has" {
    local time
    new_node
    q "create role owner; create role reader; create role stays; create sequence shared;
        create table kept (id serial primary key, n bigint unique default nextval('shared'), g int generated always as identity unique);
        insert into kept select from generate_series(1, 100); grant select on kept to reader, stays;
        alter table kept enable row level security; create policy p on kept to reader using (true);
        create table orphan as select 1 v; alter table orphan owner to owner; grant select on orphan to public"
    admin backup create "$BACKUPS/all"
    refused 'the backup has no database "none"' "$BACKUPS/all" --database none
    refused 'a cluster cannot get a new name' "$BACKUPS/all" --into other

    new_node
    q 'create role stays login; create sequence shared'
    time=$(q 'select clock_timestamp()')
    run -0 admin restore "$BACKUPS/all" --database postgres --table kept
    [[ $output == *'role "reader" does not exist'* ]]
    q 'insert into kept select from generate_series(1, 100)'
    [ "$(PGUSER=stays q 'select count(*) from kept')" = 0 ]
    refute q "select from kept as of system time '$time'"
    admin restore "$BACKUPS/all" --database postgres --into copy
    [ "$(in_db copy "select tableowner like 'lost_owner_%', has_table_privilege('stays', 'orphan', 'select') from pg_tables where tablename = 'orphan'")" = 't|f' ]
    [ "$(q "select count(*) from pg_roles where rolname in ('owner', 'reader')")" = 0 ]
}

@test "an index that depends on no id is copied, although its expression fails today" {
    new_node
    q "create type mood as enum ('sad'); create domain small as int; create table t (k int primary key, moods mood[], v int);
        create index on t ((v::small)); create index on t (v) include (moods); insert into t values (1, '{sad}', 9);
        alter domain small add check (value < 5) not valid"
    admin backup create "$BACKUPS/all"
    new_node
    admin restore "$BACKUPS/all"
    q 'alter domain small drop constraint small_check'
    [ "$(q 'set enable_seqscan = off; select moods from t where v::small = 9 union all select moods from t where v = 9' | xargs)" = '{sad} {sad}' ]
    admin range check >/dev/null
}

@test "the next incremental backup has the rows of a restore" {
    new_node
    q 'create table t as select generate_series(1, 1000) v'
    admin backup create "$BACKUPS/all"
    admin restore "$BACKUPS/all" --table t --into u
    admin backup create "$BACKUPS/all" --incremental
    new_node
    admin restore "$BACKUPS/all"
    [ "$(q 'select sum(v) from u')" = 500500 ]
}

@test "a restore that the nodes have no disk space for does not start" {
    new_node
    q 'create table small as select 1; create table big as select gen_random_uuid() a, gen_random_uuid() b from generate_series(1, 100000)'
    admin backup create "$BACKUPS/all"
    BAD_DISK_LEFT=1048576 on_bad_disk new_node
    refused 'it needs at least' "$BACKUPS/all"
    admin restore "$BACKUPS/all" --table small
}

@test "a backup in format 1 is intact, and restores to each of its restore points" {
    local url=$BACKUPS/repository key=(--key "$BACKUPS/key") sums='select count(*), sum(v), (table gone) from ledger'
    new_node
    zstd -dqc "$COMPAT/backup-1/backup.tar.zst" | tar -C "$BACKUPS" -xf -
    [ "$(admin backup list "$url" -F json | jq -r '[(.backups | map(.kind) | sort[]), (.archives | length), (.faults | length)] | join(" ")')" = \
        'full incremental 1 0' ]
    admin backup verify "$url" "${key[@]}"
    drop_template
    admin restore "$url" "${key[@]}"
    prints backup-1/check.out backup-1/check.sql
    [ "$(admin token list -F json | jq -r '[.tokens[].role] | join(" ")')" = alice ]
    [ "$(admin settings -F json | jq -r '.settings[] | select(.name == "history.gc_window_ms").value')" = 7200000 ]
    [[ $(admin backup schedule list) == *nightly*paused* ]]
    [ "$(q "select count(*) filter (where state = 'failed'), min(state) filter (where kind = 'archive') from linera_catalog.jobs")" = '1|paused' ]
    q 'drop database later'
    passes_checks_of_1f179565

    admin restore "$url" "${key[@]}" --database later --into at_full --backup "$(<"$BACKUPS/full")"
    admin restore "$url" "${key[@]}" --database later --into at_increment --backup "$(<"$BACKUPS/increment")"
    admin restore "$url" "${key[@]}" --database later --into at_time --as-of "$(<"$BACKUPS/time")"
    [ "$(in_db at_full "$sums") $(in_db at_increment "$sums") $(in_db at_time "$sums")" = '1000|1000|1 900|1200|1 900|2100|1' ]
}
