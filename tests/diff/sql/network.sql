-- inet, cidr, macaddr, macaddr8
select t, t::inet, host(t::inet), text(t::inet), abbrev(t::inet), inet_send(t::inet) from unnest(array['1.2.3.4', '1.2.3.4/9', '10/8', '010.1/16',
  '::', '::1', '1::', '::2:3', '::ffff:9.8.7.6/120', '1:0:0:2:0:0:0:3', '1:0:2:3:4:5:6:7/64', 'ABCD::ef/0', '1:2:3:4:5:6:7.8.9.10', '1:2:3:4:5:6:7::']) t;
select t, t::cidr, abbrev(t::cidr), cidr_send(t::cidr) from unnest(array['10', '128', '192.168', '224', '225', '240', '0/0', '10.1.2.3', '0x0a1', '::/0', '1::/16',
  '1:2::/48', '1:0:3::/48', '1:2:3:4::/64', '::ffff:1.2.3.0/120', '::1.2.3.4', '1::8000/113', '::/64']) t;
select '1.2.3'::inet;
select '1.2.3.256'::inet;
select '1.2.3.4/33'::inet;
select '1.2.3.4.5'::inet;
select ' 1.2.3.4'::inet;
select ''::inet;
select ':1::2'::inet;
select '1::2::3'::inet;
select '1:2:3:4:5:6:7:8:9'::inet;
select '1:2:3:4::5:6:7:8'::inet;
select '1::12345'::inet;
select '1::2:'::inet;
select '::1/08'::inet;
select '10.0.0.1/8'::cidr;
create table hosts (a inet primary key, net cidr generated always as (network(a)) stored);
insert into hosts select distinct set_masklen(b + n * 37, n % 33) from unnest(array['9.255.250.0', '200.1.1.1', '::ff00', '8000::']::inet[]) b,
  generate_series(0, 40, 3) n;
create index on hosts (net desc);
select a, net, broadcast(a), netmask(a), hostmask(a), masklen(a), family(a), ~a, a::cidr, a::text, a::varchar from hosts order by a;
select distinct net from hosts where net > '9.0.0.0/8' order by net desc;
select x.a, y.a, x.a < y.a, x.a << y.a, x.a <<= y.a, x.a >> y.a, x.a >>= y.a, x.a && y.a from hosts x, hosts y;
select x.a & y.a, x.a | y.a, inet_merge(x.a, y.a) from hosts x join hosts y on inet_same_family(x.a, y.a);
select x.a from hosts x join hosts y on x.a = y.net;
select net, count(*), min(a), max(a) from hosts group by net;
select inet '1.0.0.0' - inet '2.0.0.0', 5 + inet '::ffff', inet '1::' - 1, set_masklen(cidr '10.1.2.0/24', 9), set_masklen(inet '::1/3', -1);
select inet '255.255.255.255' + 1;
select inet '::' - 1;
select inet '1::' - inet '::';
select inet '1.1.1.1' & inet '::';
select set_masklen(inet '1.1.1.1', 33);
select t::macaddr, t::macaddr8, ~t::macaddr, trunc(t::macaddr8), macaddr8_set7bit(t::macaddr8), t::macaddr8::macaddr, macaddr_send(t::macaddr)
  from unnest(array['0a:1B:2c:3d:4e:5f', '0a-1b-2c-3d-4e-50', '0a1b2c:3d4e51', '0a1b.2c3d.4e52', ' 0a1b2c3d4e53 ']) t order by 1 desc;
select macaddr '1:2:3:4:5:6' & 'ff:0:ff:0:ff:0', macaddr8 '0102030405060708' | '1000000000000000';
select macaddr '1:2:3:4:5:100';
select macaddr '1:2:3:4:5';
select macaddr8 '01:02-03:04:05:06';
select macaddr8 '0102030405060708'::macaddr;
