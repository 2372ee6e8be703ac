-- The fast paths of PL/pgSQL: integers, arrays and strings that change in place, the rows of a loop.

CREATE FUNCTION compute(expression text, a bigint, b bigint) RETURNS text LANGUAGE plpgsql AS $$
BEGIN
    RETURN CASE expression
        WHEN 'small' THEN small(a::int2, b::int2) WHEN 'usual' THEN usual(a::int4, b::int4) ELSE large(a, b) END;
EXCEPTION WHEN data_exception THEN
    RETURN SQLSTATE;
END $$;
CREATE FUNCTION small(a int2, b int2) RETURNS text LANGUAGE plpgsql AS $$
DECLARE v int2; t text := '';
BEGIN
    FOR k IN 1..7 LOOP
        BEGIN
            CASE k WHEN 1 THEN v := a + b; WHEN 2 THEN v := a - b; WHEN 3 THEN v := a * b; WHEN 4 THEN v := a / b; WHEN 5 THEN v := a % b;
                WHEN 6 THEN v := -a; ELSE v := a + 1; END CASE;
            t := t || coalesce(v::text, 'null') || ' ';
        EXCEPTION WHEN data_exception THEN t := t || SQLSTATE || ' ';
        END;
    END LOOP;
    RETURN t;
END $$;
CREATE FUNCTION usual(a int4, b int4) RETURNS text LANGUAGE plpgsql AS $$
DECLARE v int8; w bool; t text := '';
BEGIN
    FOR k IN 1..7 LOOP
        BEGIN
            CASE k WHEN 1 THEN v := a + b; WHEN 2 THEN v := a - b; WHEN 3 THEN v := a * b; WHEN 4 THEN v := a / b; WHEN 5 THEN v := mod(a, b);
                WHEN 6 THEN v := -a; ELSE v := a::int8 * b; END CASE;
            t := t || coalesce(v::text, 'null') || ' ';
        EXCEPTION WHEN data_exception THEN t := t || SQLSTATE || ' ';
        END;
    END LOOP;
    w := a < b; t := t || w;
    w := a <= b AND NOT w; t := t || w;
    w := a > b OR w OR a <> 7; t := t || w;
    w := b <> 0 AND a::int8 / b >= 1; t := t || w;
    RETURN t;
END $$;
CREATE FUNCTION large(a int8, b int8) RETURNS text LANGUAGE plpgsql AS $$
DECLARE v int8; n int4; t text := '';
BEGIN
    FOR k IN 1..7 LOOP
        BEGIN
            CASE k WHEN 1 THEN v := a + b; WHEN 2 THEN v := a - b; WHEN 3 THEN v := a * b; WHEN 4 THEN v := a / b; WHEN 5 THEN v := a % b;
                WHEN 6 THEN v := -a; ELSE n := a; v := n; END CASE;
            t := t || coalesce(v::text, 'null') || ' ';
        EXCEPTION WHEN data_exception THEN t := t || SQLSTATE || ' ';
        END;
    END LOOP;
    RETURN t;
END $$;
WITH edge (n) AS (VALUES (0), (-1), (7), (-7), (32767), (-32768), (2147483647), (-2147483648), (4294967296), (9223372036854775807),
    (-9223372036854775808), (NULL))
SELECT kind, a.n, b.n, compute(kind, a.n::int8, b.n::int8) FROM edge a, edge b, unnest('{small,usual,large}'::text[]) kind;

-- Arrays.
CREATE FUNCTION sieve(n int, OUT primes int[], OUT marks text) LANGUAGE plpgsql AS $$
DECLARE is_prime bool[] := array_fill(true, ARRAY[n]);
BEGIN
    FOR i IN 2..array_upper(is_prime, 1) LOOP
        CONTINUE WHEN NOT is_prime[i];
        primes := primes || i;
        FOR k IN i * i..cardinality(is_prime) BY i LOOP is_prime[k] := false; END LOOP;
    END LOOP;
    marks := md5(is_prime::text);
END $$;
SELECT * FROM sieve(1500);
CREATE FUNCTION shuffle(a text[], rounds int) RETURNS text LANGUAGE plpgsql AS $$
DECLARE before text[] := a; seen text := ''; k int;
BEGIN
    FOR i IN 1..rounds LOOP
        k := i * 7919 % (array_length(a, 1) + 1) + array_lower(a, 1);
        a[k] := CASE WHEN i % 11 <> 0 THEN left(concat(a[k - 1], i, repeat('x', i % 300)), 400) END;
        IF i % 97 = 0 THEN seen := md5(seen || a::text); END IF;
        IF i % 201 = 0 THEN a[array_upper(a, 1) + 3] := a[2]; a[array_lower(a, 1) - 2] := a[3]; END IF;
        IF i % 333 = 0 THEN a[2:3] := ARRAY['p', 'q']; a := array_append(a, a[2]); END IF;
    END LOOP;
    RETURN concat_ws(' ', seen, md5(a::text), md5(before::text), array_dims(a), a[NULL], a[1][1], a[100000], array_ndims(a));
END $$;
SELECT shuffle(array_agg(i::text), 1500), shuffle('{a}', 400) FROM generate_series(1, 200) i;
CREATE FUNCTION grid() RETURNS text LANGUAGE plpgsql AS $$
DECLARE g numeric(4, 1)[] := array_fill(0.0, '{20,20}', '{0,-5}'); names varchar(3)[] := array_fill('abc'::text, '{100}'); said text := '';
BEGIN
    FOR i IN 1..19 LOOP FOR k IN -4..14 LOOP g[i][k] := g[i - 1][k] + g[i][k - 1] / 7 + 1.26; END LOOP; END LOOP;
    BEGIN g[20][0] := 1; EXCEPTION WHEN others THEN said := said || SQLSTATE; END;
    BEGIN g[1] := 1; EXCEPTION WHEN others THEN said := said || SQLSTATE; END;
    BEGIN g[1][NULL] := 1; EXCEPTION WHEN others THEN said := said || SQLSTATE; END;
    BEGIN g[1][1] := 1000; EXCEPTION WHEN others THEN said := said || SQLSTATE; END;
    BEGIN g := g || 1.0; EXCEPTION WHEN others THEN said := said || SQLSTATE; END;
    BEGIN names[5] := 'de'; names[6] := 'long'; EXCEPTION WHEN others THEN said := said || SQLSTATE; END;
    RETURN said || ' ' || md5(g::text) || (SELECT string_agg(n, '') FROM unnest(names[4:7]) n) || array_length(g, 2);
END $$;
SELECT grid();
CREATE DOMAIN short_list AS int[] CHECK (cardinality(VALUE) <= 300);
CREATE DOMAIN positive AS int CHECK (VALUE > 0);
DO $$ DECLARE a short_list := '{}'; BEGIN FOR i IN 1..301 LOOP a[i] := i; END LOOP; END $$;
DO $$ DECLARE a short_list := '{}'; BEGIN FOR i IN 1..301 LOOP a := a || i; END LOOP; END $$;
DO $$ DECLARE a positive[]; BEGIN FOR i IN 1..301 LOOP a[i] := 301 - i; END LOOP; END $$;
DO $$ DECLARE a int[] := array_fill(1, '{300}', '{2147483340}'); BEGIN FOR i IN 1..10 LOOP a := a || i; END LOOP; EXCEPTION
    WHEN numeric_value_out_of_range OR program_limit_exceeded THEN NULL; END $$;
CREATE TYPE cell AS (n int, t text);
CREATE FUNCTION cells(n int) RETURNS SETOF cell LANGUAGE plpgsql AS $$
DECLARE a cell[]; c cell;
BEGIN
    FOR i IN 1..n LOOP a[i] := (i, 'cell ' || i); END LOOP;
    FOR i IN 2..n LOOP a[i].n := (a[i - 1]).n + i; END LOOP;
    FOREACH c IN ARRAY a LOOP a[1] := c; RETURN NEXT a[1]; END LOOP;
END $$;
SELECT * FROM cells(40);

-- Strings.
CREATE FUNCTION strings(s text, tail text) RETURNS text[] LANGUAGE plpgsql AS $$
DECLARE v varchar := s; short varchar(5) := 'a'; needed text NOT NULL := ''; e text := ''; said text[];
BEGIN
    FOR i IN 1..6 LOOP
        s := s || tail || i || true || 1.50 || 'c '::char(4);
        s := s || s || substr(s, 2, 3);
        v := v || right(v, 2) || ',';
        e := e || '';
    END LOOP;
    BEGIN FOR i IN 1..9 LOOP short := short || i; END LOOP; EXCEPTION WHEN others THEN said := said || SQLSTATE; END;
    BEGIN needed := needed || 'x'; needed := needed || tail; EXCEPTION WHEN others THEN said := said || SQLSTATE; END;
    BEGIN v := v || 'lost' || 1 / 0; EXCEPTION WHEN others THEN said := said || SQLSTATE; END;
    RETURN said || ARRAY[md5(s), v, short, needed, e];
END $$;
SELECT s, strings(s, tail), s FROM (VALUES ('a', 'b'), ('', ''), (NULL, 'b'), ('a', NULL)) v (s, tail);

-- The row of a loop outlives its batch, its loop and an error.
CREATE TABLE line (id int PRIMARY KEY, t varchar(20), n numeric(5, 1));
INSERT INTO line SELECT i, nullif('line ' || i, 'line 7'), i FROM generate_series(1, 2500) i;
CREATE FUNCTION walk(stop int, OUT r line, OUT seen text) LANGUAGE plpgsql AS $$
DECLARE q record; kept record;
BEGIN
    seen := '';
    FOR q IN SELECT * FROM line ORDER BY id LOOP
        IF q.id % 500 = 0 THEN kept := q; seen := seen || q::text; END IF;
        IF q.id % 700 = 0 THEN q.t := 'changed'; seen := seen || q.t || q.id; END IF;
        IF q.id % 900 = 0 THEN FOR q IN SELECT 1 AS x UNION ALL SELECT 2 LOOP END LOOP; seen := seen || q.x; END IF;
    END LOOP;
    seen := seen || q::text || kept::text;
    BEGIN
        FOR q IN SELECT t, id FROM line ORDER BY id LOOP PERFORM 1 / (q.id - stop) WHERE q.id > stop - 2; END LOOP;
    EXCEPTION WHEN division_by_zero THEN seen := seen || q.t;
    END;
    FOR r IN SELECT id, t, n + 0.26 FROM line WHERE id < 4 ORDER BY id LOOP seen := seen || r.n; END LOOP;
    FOR r IN SELECT * FROM line ORDER BY id LOOP
        IF r.id = stop THEN RETURN; END IF;
    END LOOP;
END $$;
SELECT * FROM walk(1100);
CREATE PROCEDURE commits(INOUT seen text) LANGUAGE plpgsql AS $$
DECLARE q record;
BEGIN
    FOR q IN SELECT * FROM line WHERE id < 6 ORDER BY id LOOP COMMIT; seen := seen || q.t; END LOOP;
    seen := seen || q.id;
END $$;
CALL commits('');
-- The cursor of a loop survives COMMIT and ROLLBACK, also those of a nested CALL, and ends with the loop.
CREATE TABLE visited (n int);
CREATE PROCEDURE visit(n int) LANGUAGE plpgsql AS $$ BEGIN INSERT INTO visited VALUES (100 / n); COMMIT; END $$;
CREATE PROCEDURE visit_all(last int) LANGUAGE plpgsql AS $$
DECLARE
    a CURSOR FOR SELECT generate_series(1, 3) AS n;
    b CURSOR (top int) FOR SELECT generate_series(top, last, -1) AS n;
BEGIN
    FOR x IN a LOOP
        INSERT INTO visited VALUES (-x.n);
        IF x.n = 1 THEN ROLLBACK; END IF;
        FOR y IN b(x.n) LOOP CALL visit(y.n); END LOOP;
    END LOOP;
END $$;
CALL visit_all(1);
CALL visit_all(0);
SELECT name FROM pg_cursors WHERE name IN ('a', 'b');
CALL visit_all(3);
SELECT n, count(*) FROM visited GROUP BY n ORDER BY n;
DO $$ DECLARE c CURSOR FOR SELECT 1; BEGIN FOR x IN c LOOP CLOSE c; END LOOP; END $$;
