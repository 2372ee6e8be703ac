-- Ranges and multiranges: all pairs of all ranges over a few bounds.
select t::int4range, t::numrange, range_send(t::int8range) from unnest(array['[1,3]', ' (1,3) ', '(1,2)', '[1,1]', '[1,1)', '(,)', '[,5]', '["1",\2)', ' EMPTY ']) t;
select '[2,1]'::int4range;
select '[1,2147483647]'::int4range;
select '[1,2'::int4range;
select '[1,2,3]'::int4range;
select '[1,2] x'::int4range;
select '{[1,2],}'::int4multirange;
select '{[1,2] [3,4]}'::int4multirange;
select int4range(1, 2, '[[');
select int4range(1, 2, null);
select daterange('2020-02-28', '2020-02-29', '(]'), daterange('-infinity', 'infinity', '[]'), tsrange('2020-01-01', null), array[tstzrange(null, 'epoch')];
select ' { [1,2] , empty, [3,4), (7,) } '::int4multirange, nummultirange(), nummultirange(numrange(1, 2), numrange(2, 3), numrange(5, 6)),
  int8range(1, 2)::int8multirange, multirange(numrange(1.0, 1.50)), multirange_send('{[1,2),[5,)}'::int4multirange);
select int4multirange(int4range(1, 2), null);
create table spans (r numrange primary key);
insert into spans select distinct numrange(a, b, f) from unnest(array[null, 1, 2, 3]) a, unnest(array[null, 1, 2, 3]) b,
  unnest(array['[]', '[)', '(]', '()']) f where (a <= b) is not false;
select r, lower(r), upper(r), lower_inc(r), upper_inc(r), lower_inf(r), upper_inf(r), isempty(r), r @> 2.0, 1.0 <@ r from spans order by r;
select r from spans where r > '[1.0,2.00)' order by r desc;
select a.r, b.r, a.r < b.r, a.r = b.r, a.r && b.r, a.r @> b.r, a.r <@ b.r, a.r << b.r, a.r >> b.r, a.r &< b.r, a.r &> b.r, a.r -|- b.r, a.r * b.r,
  range_merge(a.r, b.r) from spans a, spans b;
select a.r + b.r from spans a, spans b where a.r && b.r or a.r -|- b.r;
select a.r - b.r from spans a, spans b where a.r &< b.r;
select numrange(1, 2) + numrange(3, 4);
select numrange(1, 4) - numrange(2, 3);
create table sets (m nummultirange primary key);
insert into sets select distinct multirange(a.r) - multirange(b.r) from spans a, spans b where not lower_inf(a.r) and not upper_inc(a.r);
select m, lower(m), upper(m), upper_inf(m), range_merge(m), m @> 2.0, array(select unnest(m)) from sets order by m;
select a.m, b.m, a.m < b.m, a.m && b.m, a.m @> b.m, a.m << b.m, a.m &> b.m, a.m -|- b.m, a.m + b.m, a.m - b.m, a.m * b.m from sets a, sets b;
select m, r, m && r, m @> r, r @> m, m <@ r, r << m, m << r, r &< m, m &> r, m -|- r, r -|- m from sets, spans;
select lower(r), range_agg(r), range_intersect_agg(r) from spans group by 1;
select upper(m), range_agg(m), range_intersect_agg(m) from sets group by 1;
select range_agg(r), range_intersect_agg(r) from spans where false;
select count(*) from spans a join spans b on a.r = b.r * numrange(1.00, 3.00);

-- subtype_diff may be a function of the user's.
CREATE FUNCTION seconds_between(a time, b time) RETURNS float8 IMMUTABLE RETURN extract(epoch FROM a - b);
CREATE FUNCTION unstable_difference(time, time) RETURNS float8 LANGUAGE sql AS 'SELECT random()';
CREATE FUNCTION integer_difference(time, time) RETURNS int IMMUTABLE RETURN 1;
CREATE TYPE opening_hours AS RANGE (subtype = time, subtype_diff = unstable_difference);
CREATE TYPE opening_hours AS RANGE (subtype = time, subtype_diff = integer_difference);
CREATE TYPE opening_hours AS RANGE (subtype = timetz, subtype_diff = seconds_between);
CREATE TYPE opening_hours AS RANGE (subtype = time, subtype_diff = public.seconds_between);
SELECT rngsubdiff, opening_hours('9:00', '17:00') @> '12:00'::time FROM pg_range WHERE rngtypid = 'opening_hours'::regtype;
DROP FUNCTION seconds_between;
DROP FUNCTION seconds_between CASCADE;
SELECT to_regtype('opening_hours');
CREATE FUNCTION minutes_between(a time, b time) RETURNS float8 IMMUTABLE RETURN extract(epoch FROM a - b) / 60;
CREATE TYPE shift_hours AS RANGE (subtype = time, subtype_diff = minutes_between);
