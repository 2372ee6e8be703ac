-- Where no column or routine uses an ICU collation, its limits do not apply to the records of routines.
create collation unused (provider = icu, locale = 'und-u-ks-level2', deterministic = false);
create function pair(n int) returns record language plpgsql as $$ begin return row(n % 2, 'x'::text); end $$;
select array_agg(pair(i) order by pair(i)), array_agg(distinct pair(i)), mode() within group (order by pair(i)) from generate_series(1, 3) i;
select x, (select x) from (select pair(i) x from generate_series(1, 3) i) s group by x;
select count(*) from generate_series(1, 3) i group by rollup (pair(i));
