#!/usr/bin/env bats
# Statements that PostgreSQL accepts, and that fail here instead of giving another result.
# bats file_tags=fast
bats_require_minimum_version 1.5.0
load common

refuses() { # STATEMENT PART-OF-THE-MESSAGE
    run -1 psql -X -q -v VERBOSITY=verbose -c "$1"
    echo "$output"
    [[ $output == *"ERROR:  0A000"*"$2"* ]]
}

@test "a foreign key action that would skip a rule fails" {
    start_node mem:
    q 'create table owner (id int primary key); insert into owner values (1), (2), (3);
       create table pet (owner int references owner on delete cascade on update cascade);
       create table toy (owner int references owner on delete set null) partition by list (owner);
       create table any_toy partition of toy default;
       insert into pet values (1); insert into toy values (2);
       create rule keep as on delete to pet do instead nothing;
       create rule freeze_toys as on update to toy do instead nothing'
    refuses 'delete from owner where id = 1' 'rule "keep" of table "pet"'
    refuses 'delete from owner where id = 2' 'rule "freeze_toys" of table "toy"'
    q 'delete from owner where id = 3; update owner set id = 4 where id = 1'
    q 'alter table pet disable rule keep; delete from owner where id = 4'
    [ "$(q 'select (select count(*) from pet), (select owner from toy)')" = '0|2' ]
}
