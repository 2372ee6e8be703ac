-- Dates: the year in front, short years before Christ, days of the year.
select date 'January 8, 99 BC', date '1999 Jan 08', date 'Jan-08-1999', date '1999.008', date_trunc('century', date '0055-08-10 BC');
select timestamptz '2024-07-01 09:00 GMT+9', timestamptz '1999-01-08 04:05:06 MSK', timestamp '20240229T240000';
select date '2023-02-29';
select timestamp '2024-01-01 24:00:01';
-- Time zones: the system's, rules of POSIX, whose offsets count to the west, and times that come twice or never.
select timestamptz '2024-07-01 00:00Z' at time zone 'America/Mexico_City', timestamptz '2024-07-01 00:00Z' at time zone 'GMT-03:00', timestamptz '2020-01-01 00:00Z' at time zone '+02:00';
select timestamp '2024-03-31 02:30' at time zone 'Europe/Berlin', timestamp '2024-10-27 02:30' at time zone 'Europe/Berlin', timestamp '2150-07-01' at time zone 'Europe/Berlin';
select make_timestamptz(1973, 07, 15, 08, 15, 55.33, '+2') at time zone 'UTC';
set time zone interval '-03:30' hour to minute; show timezone; select timestamptz '2024-07-01 00:00Z';
set timezone = '<+0330>-3:30'; select timestamptz '2024-07-01 00:00Z';
set timezone = 'nowhere';
reset timezone;
select abbrev, utc_offset, is_dst from pg_timezone_abbrevs where abbrev in ('PDT', 'CET', 'NPT') order by 1;
-- Intervals: SQL's short forms, ISO 8601, and units that come twice.
select interval '1 -2:03' minute to second, interval '1 2:03.4567' day to second(2), interval 'P1.1Y0M3DT4H5M6S', interval '1.5 weeks ago';
select interval '1 second 2 seconds';
select interval '123 11';
select interval '200000000 years';
-- Arrays of arrays: one with a dimension more.
select array(select array['Hello', i::text] from generate_series(9, 11) i), array(select array[i] from generate_series(1, 0) i);
select array['[2:3]={5,6}'::int[]], array[null::int[]], array(select '1 2'::int2vector);
select array(select array_fill(i, array[i]) from generate_series(1, 2) i);
select array(select null::int[]);
select array[null::int[], '{1}'];
-- Words for today, and what settings change of a text that was planned before.
select 'now'::timestamptz = now(), timestamp 'now' = localtimestamp, date 'now' = current_date, time 'now' = localtime, 'now'::timetz is not null;
select to_timestamp('-Infinity'::float), interval '4 millenniums';
select interval '-23 hours 45 min 12.34 sec';
set intervalstyle = sql_standard;
select interval '-23 hours 45 min 12.34 sec';
-- Ends of ranges, and texts that are read generously.
reset intervalstyle;
select '010'::xid, '0xffffffff'::xid, ''::xid, 'asdf'::xid, '-1'::xid, '(-1,0)'::tid;
select round(4.4e131071, -131071) = 4e131071, round(4.5e131071, -131072), round(5e-16383, 1000000) = 5e-16383, trunc(9.9e131071, -131071) = 9e131071, trunc(5e-16383, 16382);
select round(5.5e131071, -131072);
select (i / (10::numeric ^ 131071))::numeric(1,0) from generate_series(6 * (10::numeric ^ 131071), 9 * (10::numeric ^ 131071), 10::numeric ^ 131071) as a(i);
select timestamp 'Jan 1, 4713 BC' + interval '107000000 days', timestamp 'Jan 1, 4713 BC' + interval '109203489 days';
select timestamp 'Jan 1, 4713 BC' + interval '109203490 days';
select date_bin('365000 days', timestamp '4400-01-01 BC', timestamp '4000-01-01 BC');
set intervalstyle = postgres_verbose;
select interval '-2147483648 months -2147483648 days -9223372036854775808 us';
select to_regrole('foo.bar');
select to_regclass('a.');
select to_regclass('1259'), to_regclass('-'), 'postgres'::regrole;
select array['11 22 33'::int2vector], '{"1 2","3 4"}'::int2vector[], array['1 2'::oidvector] || '3'::oidvector;
select unnest(array['11 22 33'::int2vector]), array[1,2]::int2vector;
select array[]::int2vector;
select regcollation('"POSIX"'), 'pg_catalog."C"'::regcollation, 950::regcollation, 100::oid::regcollation;
select 'nocollation'::regcollation;
select regexp_matches('llmmmfff', r) from (values ('^(l*){1,1}(.*)(f*)$'), ('^(l*){1,1}?(.*)(f*)$'), ('^(l*?){1,1}(.*)(f*)$'), ('^(l*?){1,1}?(.*)(f*)$'), ('^(l*?){1,1}?(.*){1,1}?(f*)$')) v(r);
select substring('abcdefg' similar 'a#"%#"g' escape '#'), substring('abcdefg' similar 'a*#"%#"g*' escape '#'), substring('foobar' from 'o(.)b');
-- Intermediate results may exceed the limits of numeric.
select variance(7e131071 + i), stddev_pop(7e131071 + i) from generate_series(1, 4) i;
select trim_scale(var_pop(x) * 1e1000) from (values (0), (0), (1e-500 - 1e-16000), (1e-16000 - 1e-500)) t (x);
select variance(x) from (values (1.5), (1e18), (0.000000000000000001), (2e18)) t (x);
select variance(x), sum(x) from (values (1e30), ('infinity'), (2)) t (x);
select sum(7e131071) from generate_series(1, 2);
select ln(3e450), log(2e999), ln(1e-450) = -ln(1e450), power(1e400, 0.005);
select power(100.0, 0.5), power(10000.0, 0.5), power(1e6, 0.5), power(0.01, 1.5), power(1e10, 0.3), power(7.0, 2.5);
select power('-infinity'::numeric, -0.5);
-- Backtracking alone would not end.
select 'Pack my box with five dozen liquor jugs and send it home!' ~ '^(\w+\s?)*$', repeat('a', 40) || '!' ~ '^([a-z]+ ?)*$|!';
select regexp_replace(repeat('a', 40) || '!', '^([a-z]+ ?)*$', '');
