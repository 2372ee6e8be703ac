-- money, pg_lsn, xid8, hashes, and what many types have alike
select t::money, t::money::numeric, cash_words(t::money), cash_send(t::money) from unnest(array['0', '1', '$1,234.565', '(12.3)', '-$.01', '115 -', '1000020',
  '92233720368547758.07', '-92233720368547758.08']) t order by 1;
select '92233720368547758.075'::money;
select '1x'::money;
select m + m, m - '1', m * 3, 0.5::float8 * m, m / 7, m / 7::float4, m / '2'::money, 5::money, 1.005::money from (select '10.01'::money) x(m);
select sum(n::money), max(n::money) from generate_series(1, 9) n;
select '92233720368547758.07'::money + '0.01';
select '1'::money / 0;
create table positions (p pg_lsn primary key, x xid8);
insert into positions values ('0/10', '1'), ('ffffffff/FFFFFFEF', '18446744073709551615'), ('80000000/0', '9223372036854775808');
select p, x, p + 16, p - 1.5, p - '1/0', x::xid, pg_lsn_send(p) from positions order by p desc;
select min(p), max(x) from positions;
select '0/1'::pg_lsn - 2;
select '1/'::pg_lsn;
select hashtext(t), hashtextextended(t, n), hashbpchar(t || ' '), hashint4(-n), hashint8(n * -3000000000), hashint8extended(n, -n), hashfloat8(n / 3.0),
  interval_hash(n * interval '1 mon 1 s') from generate_series(0, 30) n, left('the quick brown fox jumps over it', n) t;
select hashinet('::1/9'), hashmacaddr('1:2:3:4:5:6'), uuid_hash('00112233-4455-6677-8899-aabbccddeeff'), timetz_hash('1:00+03'), hashoid(4000000000);
select int4send(1), numeric_send(1.5), array_send(array[1, null]), btint4cmp(1, 2), date_cmp('2020-01-02', '2020-01-01'), float8larger(1, 'nan');
select width_bucket(n, array[1, 3, 3, 5]) from generate_series(0, 6) n;
select width_bucket(1, array[1, null]);
select typname, typinput::text, typoutput::text, typreceive::text, typsend::text from pg_type
  where typname in ('bool', 'int4', '_int4', 'text', 'numeric', 'timestamptz', 'uuid', 'inet', 'point', 'record', 'void', 'int4range', 'datemultirange', 'int2vector');
select int4in('12'), numeric_in('1.55', 0, -1), textin(point_out('1,2')), textin(range_out(int4range(1, 2))), byteain('\x01'), boolsend(true), pg_column_size(1::int2);
select * from pg_get_keywords();
select a *= b, a *< b, a *>= b from (values (row(1, 1.0, point '1,1'), row(1, 1.0, point '1,1')), (row(1, 1.0, null::point), row(2, 1.0, point '1,1'))) v(a, b);
select s, pg_snapshot_xmin(s), pg_snapshot_xmax(s), array(select pg_snapshot_xip(s)), pg_visible_in_snapshot('14', s), pg_snapshot_send(s),
  txid_visible_in_snapshot(15, s::text::txid_snapshot) from unnest(array['12:13:', '12:18:12,14,14,16', '20:9223372036854775809:']::pg_snapshot[]) s;
select '13:12:'::pg_snapshot;
select '12:16:14,13'::txid_snapshot;
select to_regprocedure('abs(numeric)'), to_regprocedure('abs(text)'), to_regoperator('+(int4,int4)'), to_regoper('||/'), to_regcollation('"C"');

-- Powers of numbers next to 1, with exponents beyond a double.
select round(((1 - 1.25e-1000) ^ 2e1002) * 1e110), round((1 + 1e-30) ^ 1e29, 20), round((1 + 1e-30) ^ -1e30, 20), round((1e-40 - 1) ^ (1e40 + 1), 20);
select (1 - 1e-1000) ^ 1e5000 = 0, 1.000 ^ 1e400 = 1, 2.5 ^ 1.5;
select (1 + 1e-1000) ^ 1e5000;
-- A simple query has no parameters, even where none would be computed.
select $1::int where false;
select $2::int;
-- Integers at the ends of their range, and quotients that need several steps of long division.
select t::int8 from unnest(array['9223372036854775807', '-9223372036854775808', ' +0000000000000000000000007 ', '-0', '999999999999999999']) t;
select '9223372036854775808'::int8;
select '-9223372036854775809'::int8;
select '18446744073709551617'::int8;
select '- 1'::int8;
select '+'::int8;
select '1 1'::int8;
select md5(string_agg((a::numeric / b)::text || (a || 'e-' || i % 23)::numeric / (b || 'e-' || i % 17)::numeric, ',' order by i))
    from (select i, hashint8extended(i, 1) >> i % 63 a, hashint8extended(i, 2) >> i / 7 % 63 | 1 b from generate_series(1, 5000) i) s;
