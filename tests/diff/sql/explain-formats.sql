-- The layout of EXPLAIN's documents, for plans that both servers choose.
-- The harness may have changed these two, and SETTINGS would list them.
set linera.distribution = auto;
set linera.shipping = auto;
create table shelf (n int, label text);
explain (format yaml, costs off) select * from shelf where label > '<a&"b">' order by n, label desc;
explain (format xml, costs off) select * from shelf where label > '<a&"b">' order by n, label desc;
explain (format json, costs off, settings) select * from shelf order by n;
set enable_mergejoin = off;
set work_mem = '128kB';
explain (costs off, settings, buffers off) select 1;
explain (format yaml, costs off, settings) select 1;
explain (format xml, costs off, settings) select 1;
explain (format json, costs off, buffers) select 1;
explain (format yaml, analyze, wal, costs off, timing off, summary off) select 1;
explain (format xml, analyze, wal, costs off, timing off, summary off) select 1;
explain (costs 'OFF', verbose 0) select 1;
explain (wal) select 1;
explain (analyze maybe) select 1;
explain (format) select 1;
explain (format html) select 1;
