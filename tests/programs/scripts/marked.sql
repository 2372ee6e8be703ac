-- Each value is MARKED or 424242, and none may show in a trace. Two statements fail when they run, and two do not parse.
insert into t values (424242, 'MARKED');
insert into t values (424242, E'MARKED\n'); -- the error's detail has the key
select v::int from t where v = $tag$MARKED$tag$; -- the error's message has the value
select /* MARKED */ U&'MARKED', x'424242';
update t set v = 'MARKED' where k = 424242;
select 'MARKED' || repeat('ä', 424242) = '' \; select 'MARKED';
create role marten password 'MARKED';
alter role marten password MARKED;
set app.token = MARKED;
select 'MARKED;
