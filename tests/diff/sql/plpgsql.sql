-- PL/pgSQL: variables, control, SQL, cursors, errors and results.
CREATE TABLE item (id int PRIMARY KEY, name varchar(5) NOT NULL, price numeric(6, 2) CHECK (price > 0));
INSERT INTO item VALUES (1, 'nut', 1.5), (2, 'bolt', 2.25), (3, 'gear', 10);
CREATE TABLE said (n int, what text);
CREATE TYPE pair AS (a int, b text);
CREATE DOMAIN positive AS int NOT NULL CHECK (VALUE > 0);

-- Variables and scopes.
CREATE FUNCTION scopes(x int, int) RETURNS text LANGUAGE plpgsql AS $$
<<top>>
DECLARE
    second ALIAS FOR $2;
    x CONSTANT int := x * 10;
    "Name" item.name%TYPE DEFAULT 'ab';
    price item.price%TYPE = 1.005;
    copy price%TYPE NOT NULL := price / 3;
    words text COLLATE "C" := E'a\tb';
BEGIN
    DECLARE x text := 'inner'; y int;
    BEGIN
        y=-1;
        RETURN concat_ws(' ', x, top.x, scopes.x, $1, second, "Name", price, copy, y, words);
    END;
END top $$;
SELECT scopes(1, 2);
DO $$ DECLARE v item.name%TYPE; BEGIN v := 'too long'; END $$;
DO $$ DECLARE v int NOT NULL := 1; BEGIN v := NULL; END $$;
DO $$ DECLARE v positive; BEGIN END $$;
DO $$ DECLARE v positive := 1; BEGIN v := v - 1; END $$;
DO $$ DECLARE v CONSTANT int := 1; BEGIN v := 2; END $$;
DO $$ DECLARE v int; v text; BEGIN END $$;
DO $$ DECLARE v nothing; BEGIN END $$;
DO $$ DECLARE v nothing%ROWTYPE; BEGIN END $$;
DO $$ DECLARE v anyelement; BEGIN END $$;
DO $$ BEGIN nobody := 1; END $$;
DO $$ DECLARE id int := 1; BEGIN PERFORM id FROM item; END $$;
CREATE FUNCTION conflict() RETURNS bigint LANGUAGE plpgsql AS $$
#variable_conflict use_column
DECLARE id int := 100; BEGIN RETURN (SELECT sum(id) FROM item); END $$;
SELECT conflict();
CREATE FUNCTION aliased() RETURNS text LANGUAGE plpgsql AS $$
DECLARE s text := 'abcdef'; t text; n int := '12'; d date := '2020-02-03'::text;
BEGIN
    t := s; s := substr(s, 3); s := s; n := 2.6; s := s || n || d;
    RETURN s || t;
END $$;
SELECT aliased();

-- Records, rows and arrays.
CREATE FUNCTION records() RETURNS SETOF text LANGUAGE plpgsql AS $$
DECLARE r record; i item; p pair; ps pair[]; m int[] := '{{1,2},{3,4}}'; j jsonb := '{}';
BEGIN
    RETURN NEXT i IS NULL; RETURN NEXT i.id;
    i.name := 'x'; RETURN NEXT i::text;
    SELECT * INTO i FROM item WHERE id = 2; i.price := i.price / 7; RETURN NEXT i::text;
    SELECT 1 AS one, 'b' AS two INTO r; r.two := r.two || r.one; RETURN NEXT to_json(r);
    r := i; RETURN NEXT r.name || pg_typeof(r);
    SELECT r.* INTO p; RETURN NEXT p::text;
    SELECT id, name INTO r FROM item WHERE false; RETURN NEXT r::text; RETURN NEXT found;
    p := (7, 'seven'); ps[2] := p; ps[2].a := 8; ps[1].b := 'one'; RETURN NEXT ps;
    p := '(9,nine)'; RETURN NEXT (p).b;
    m[2][1] := 30; RETURN NEXT m;
    j['a']['b'] := '1'; RETURN NEXT j;
    SELECT 5, 6 INTO p.a, i.id; RETURN NEXT p.a + i.id;
    FOR r IN SELECT 'a' AS v UNION ALL SELECT 'b' LOOP RETURN NEXT r; END LOOP;
    FOR k IN 1..2 LOOP
        IF k = 1 THEN SELECT 'x'::text AS w, 1 AS v INTO r; ELSE SELECT 2 AS v INTO r; END IF;
        RETURN NEXT r.v;
    END LOOP;
END $$;
SELECT array_agg(r) FROM records() r;
DO $$ DECLARE r record; BEGIN PERFORM r.x; END $$;
DO $$ DECLARE r item; BEGIN r.x := 1; END $$;
DO $$ DECLARE r item; BEGIN r.name := 'too long'; END $$;

-- Control.
CREATE FUNCTION control() RETURNS text LANGUAGE plpgsql AS $$
DECLARE s text := ''; n int := 0; row int[]; a int; b text;
BEGIN
    <<outer_loop>>
    FOR i IN REVERSE 10..1 BY 3 LOOP
        FOR j IN 1..i LOOP
            CONTINUE outer_loop WHEN j > 2;
            EXIT outer_loop WHEN i = 4;
            s := s || i || '.' || j || ' ';
        END LOOP;
    END LOOP outer_loop;
    WHILE n < 5 LOOP n := n + 2; END LOOP;
    LOOP EXIT WHEN n > 7; n := n + 1; END LOOP;
    <<skip>> BEGIN EXIT skip; n := 0; END;
    FOR i IN 2147483646..2147483647 LOOP s := s || i % 10; END LOOP;
    FOR i IN 2..1 LOOP NULL; END LOOP;
    s := s || found;
    FOREACH a IN ARRAY ARRAY[[1, NULL], [3, 4]] LOOP
        CASE a WHEN 1, 3 THEN s := s || 'odd'; WHEN 4 THEN s := s || 'four'; ELSE s := s || '?'; END CASE;
        IF a = 1 THEN s := s || 'a'; ELSIF a = 3 THEN s := s || 'b'; ELSE s := s || 'c'; END IF;
    END LOOP;
    FOREACH row SLICE 1 IN ARRAY ARRAY[[1, 2], [3, 4]] LOOP s := s || row::text; END LOOP;
    FOREACH a, b IN ARRAY ARRAY[(1, 'x'), (2, 'y')]::pair[] LOOP s := s || b || a; END LOOP;
    CASE WHEN n = 8 THEN RETURN s; END CASE;
END $$;
SELECT control();
DO $$ BEGIN CASE 1 WHEN 2 THEN NULL; END CASE; END $$;
DO $$ BEGIN FOR i IN 1..NULL LOOP END LOOP; END $$;
DO $$ BEGIN FOR i IN 1..2 BY 0 LOOP END LOOP; END $$;
DO $$ DECLARE a int; BEGIN FOREACH a IN ARRAY 1 LOOP END LOOP; END $$;
DO $$ BEGIN EXIT; END $$;
DO $$ <<b>> BEGIN LOOP CONTINUE b; END LOOP; END $$;
DO $$ BEGIN IF true THEN END; END $$;
CREATE FUNCTION broken() RETURNS int LANGUAGE plpgsql AS $$ BEGIN RETURN 1 +; END $$;
CREATE FUNCTION endless(n int) RETURNS int LANGUAGE plpgsql AS $$ BEGIN RETURN endless(n + 1); END $$;
SELECT endless(0);
SET statement_timeout = 200;
DO $$ BEGIN LOOP BEGIN LOOP END LOOP; EXCEPTION WHEN OTHERS THEN END; END LOOP; END $$;
RESET statement_timeout;

-- SQL.
CREATE FUNCTION statements() RETURNS SETOF text LANGUAGE plpgsql AS $$
DECLARE n bigint; t text; r record;
BEGIN
    UPDATE item SET price = price + 1 WHERE id > 1; GET DIAGNOSTICS n = ROW_COUNT; RETURN NEXT n || ' ' || found;
    INSERT INTO item VALUES (4, 'cog', 4) RETURNING name INTO STRICT t; RETURN NEXT t;
    SELECT INTO n count(*) FROM item; RETURN NEXT n;
    PERFORM FROM item WHERE id = 9; RETURN NEXT found;
    CREATE TEMP TABLE made AS SELECT n AS v;
    EXECUTE format('SELECT v + $1, $2 FROM %I', 'made') INTO n, t USING 10, 'x'; RETURN NEXT n || t;
    DROP TABLE made;
    FOR r IN DELETE FROM item WHERE id = 4 RETURNING * LOOP RETURN NEXT r::text; END LOOP;
    FOR n, t IN EXECUTE 'SELECT id, name FROM item WHERE id < $1 ORDER BY 1' USING 3 LOOP
        INSERT INTO item VALUES (n + 10, t, 1);
    END LOOP;
    RETURN QUERY SELECT name::text FROM item WHERE id > 10 ORDER BY id;
    RETURN QUERY EXECUTE 'DELETE FROM item WHERE id > $1 RETURNING ''gone''::text' USING 10;
END $$;
SELECT array_agg(s) FROM statements() s;
DO $$ DECLARE n int; BEGIN SELECT id INTO STRICT n FROM item; END $$;
DO $$ DECLARE n int; BEGIN SELECT id INTO STRICT n FROM item WHERE false; END $$;
DO $$ DECLARE n int; BEGIN UPDATE item SET price = price RETURNING id INTO n; END $$;
DO $$ BEGIN SELECT 1; END $$;
DO $$ BEGIN EXECUTE NULL; END $$;
DO $$ BEGIN EXECUTE 'SELECT 1 INTO fresh'; END $$;
DO $$ BEGIN SAVEPOINT s; END $$;

-- Cursors.
CREATE FUNCTION cursors() RETURNS SETOF text LANGUAGE plpgsql AS $$
DECLARE
    c SCROLL CURSOR (low int, high int) FOR SELECT id FROM item WHERE id BETWEEN low AND high ORDER BY id;
    rows CURSOR FOR SELECT * FROM item FOR UPDATE;
    free refcursor; n int;
BEGIN
    OPEN c (high := 3, low := 1);
    FETCH LAST FROM c INTO n; RETURN NEXT n;
    MOVE BACKWARD 2 IN c; FETCH c INTO n; RETURN NEXT n;
    FETCH RELATIVE 5 FROM c INTO n; RETURN NEXT found;
    CLOSE c;
    FOR r IN c (2, 3) LOOP RETURN NEXT r.id; END LOOP;
    rows := 'another name';
    FOR r IN rows LOOP UPDATE item SET name = upper(r.name) WHERE CURRENT OF rows; END LOOP;
    OPEN free FOR EXECUTE 'SELECT $1 * 2' USING 21; FETCH free INTO n; RETURN NEXT n;
END $$;
SELECT array_agg(s) FROM cursors() s;
CREATE FUNCTION opened(c refcursor) RETURNS refcursor LANGUAGE plpgsql AS $$
BEGIN OPEN c FOR SELECT name FROM item ORDER BY id; RETURN c; END $$;
BEGIN;
SELECT opened('names');
FETCH ALL names;
SELECT opened('names');
ROLLBACK;
DO $$ DECLARE c refcursor; BEGIN CLOSE c; END $$;
PREPARE above (int) AS SELECT id FROM item WHERE id > $1 ORDER BY id;
DO $$ DECLARE c refcursor; id int; BEGIN OPEN c FOR EXECUTE 'EXECUTE above (1)'; FETCH c INTO id; ASSERT id = 2; END $$;

-- Errors.
CREATE FUNCTION fails(code text) RETURNS int LANGUAGE plpgsql AS $$
BEGIN
    INSERT INTO said VALUES (0, 'undone');
    RAISE 'it is % at 100%%', code USING ERRCODE = code, DETAIL = 'd', HINT = 'h', COLUMN = 'c', TABLE = 't';
END $$;
CREATE FUNCTION caught(code text) RETURNS text LANGUAGE plpgsql AS $$
DECLARE d text; h text; c text; x text; kept int := 1;
BEGIN
    kept := 2;
    PERFORM fails(code);
EXCEPTION
    WHEN division_by_zero OR integrity_constraint_violation THEN RETURN 'class ' || SQLSTATE;
    WHEN SQLSTATE 'U0001' THEN RAISE;
    WHEN OTHERS THEN
        GET STACKED DIAGNOSTICS d = PG_EXCEPTION_DETAIL, h = PG_EXCEPTION_HINT, c = COLUMN_NAME, x = PG_EXCEPTION_CONTEXT;
        RETURN concat_ws('|', SQLSTATE, SQLERRM, d, h, c, kept, x);
END $$;
SELECT caught('22012'), caught('unique_violation'), caught('P0001'), caught('40001'), caught('02000'), caught('XX001');
SELECT caught('U0001');
SELECT caught('P0004');
SELECT caught('nonsense');
SELECT count(*) FROM said;
DO $$
DECLARE name text;
BEGIN
    FOR i IN 0..4 LOOP
        BEGIN
            INSERT INTO said VALUES (i, 'before');
            BEGIN
                INSERT INTO item VALUES (i, 'new', i - 0.5);
                DELETE FROM item WHERE id = i;
            EXCEPTION WHEN check_violation THEN
                GET STACKED DIAGNOSTICS name = CONSTRAINT_NAME;
                INSERT INTO said VALUES (i, name);
            END;
        EXCEPTION WHEN unique_violation THEN
            INSERT INTO said VALUES (i, SQLERRM);
        END;
    END LOOP;
END $$;
SELECT * FROM said ORDER BY 1, 2;
DO $$ BEGIN RAISE NOTICE '% % %', 1, NULL, ARRAY[true]; RAISE WARNING division_by_zero; RAISE INFO USING MESSAGE = 'm'; END $$;
DO $$ BEGIN RAISE '% %', 1; END $$;
DO $$ BEGIN RAISE; END $$;
DO $$ BEGIN ASSERT 1 > 2, 'one is ' || 1; END $$;
DO $$ BEGIN EXCEPTION WHEN nonsense THEN END $$;

-- Results.
CREATE FUNCTION outs(INOUT a int, OUT b text) LANGUAGE plpgsql AS $$ BEGIN b := a; a := a + 1; END $$;
SELECT outs(1), * FROM outs(2);
CREATE FUNCTION numbers(n int) RETURNS TABLE (i int, square int) LANGUAGE plpgsql AS $$
BEGIN FOR k IN 1..n LOOP i := k; square := k * k; RETURN NEXT; END LOOP; RETURN QUERY VALUES (0, 0); END $$;
SELECT * FROM numbers(3) ORDER BY 1;
CREATE FUNCTION twice(x anyelement) RETURNS anyarray LANGUAGE plpgsql AS $$ BEGIN $0 := ARRAY[x, x]; RETURN $0; END $$;
SELECT twice(1), twice('a'::text);
CREATE FUNCTION row_of(kind int) RETURNS pair LANGUAGE plpgsql AS $$
BEGIN IF kind = 1 THEN RETURN (1, 'a'::text); ELSIF kind = 2 THEN RETURN (1, 2); ELSIF kind = 3 THEN RETURN 3; END IF; END $$;
SELECT * FROM row_of(1);
SELECT row_of(2);
SELECT row_of(3);
SELECT row_of(4);
CREATE FUNCTION wrong_rows() RETURNS SETOF int LANGUAGE plpgsql AS $$ BEGIN RETURN QUERY SELECT count(*) FROM item; END $$;
SELECT wrong_rows();
CREATE FUNCTION no_set() RETURNS int LANGUAGE plpgsql AS $$ BEGIN RETURN NEXT 1; END $$;
CREATE FUNCTION nothing() RETURNS void LANGUAGE plpgsql AS $$ BEGIN END $$;
SELECT nothing(), nothing() IS NULL;

-- Procedures.
TRUNCATE said;
CREATE PROCEDURE count_up(INOUT total int, step int DEFAULT 1) LANGUAGE plpgsql AS $$
DECLARE r record;
BEGIN
    FOR r IN SELECT id FROM item ORDER BY id LOOP
        INSERT INTO said VALUES (r.id, 'counted');
        total := total + step;
        IF r.id = 2 THEN ROLLBACK; ELSE COMMIT; END IF;
    END LOOP;
END $$;
CALL count_up(0);
DO $$ DECLARE n int := 5; BEGIN CALL count_up(n, step => 10); INSERT INTO said VALUES (n, 'total'); COMMIT; RAISE 'late'; END $$;
SELECT * FROM said ORDER BY 1, 2;
DO $$ BEGIN CALL count_up(1); END $$;
DO $$ BEGIN BEGIN COMMIT; EXCEPTION WHEN division_by_zero THEN END; END $$;
BEGIN;
CALL count_up(0);
ROLLBACK;
