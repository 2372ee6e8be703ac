-- Rules: what they make of statements, how they are printed, and what depends on them.
CREATE TABLE stock (id int PRIMARY KEY, name text DEFAULT 'none', amount int);
CREATE TABLE journal (what text, id int, before int, after int DEFAULT -1);
CREATE RULE on_insert AS ON INSERT TO stock DO ALSO INSERT INTO journal (what, id, after) VALUES ('insert ' || new.name, new.id, new.amount);
CREATE RULE on_update AS ON UPDATE TO stock WHERE new.amount <> old.amount DO INSERT INTO journal VALUES ('update', old.id, old.amount, new.amount);
CREATE RULE on_delete AS ON DELETE TO stock DO (INSERT INTO journal VALUES ('delete', old.id, old.amount, DEFAULT); UPDATE
    journal j SET what = what || '!' WHERE j.id = old.id);
INSERT INTO stock VALUES (1, 'a', 10);
INSERT INTO stock (id, amount) VALUES (2, 20), (3, 30) RETURNING *;
INSERT INTO stock SELECT g, 'g', g FROM generate_series(4, 6) g;
UPDATE stock SET amount = greatest(amount, 10) RETURNING id, amount;
UPDATE stock s SET amount = v.x FROM (VALUES (1, 7)) v (id, x) WHERE v.id = s.id;
DELETE FROM stock WHERE id > 4 RETURNING id;
SELECT * FROM journal ORDER BY 1, 2, 3, 4;
PREPARE add (int, int) AS INSERT INTO stock VALUES ($1, 'p', $2);
EXECUTE add (8, 80);
EXECUTE add (8, 81);
EXECUTE add (9, 90);
SELECT * FROM journal WHERE id > 6 ORDER BY 2;
/* since 15.20 */ SELECT tablename, rulename, definition FROM pg_rules WHERE schemaname = 'public' ORDER BY 1, 2;
/* since 15.20 */ SELECT rulename, ev_type, ev_enabled, is_instead, pg_get_ruledef(oid, true) FROM pg_rewrite WHERE ev_class = 'stock'::regclass ORDER BY 1;
SELECT relhasrules FROM pg_class WHERE oid = 'stock'::regclass;

BEGIN;
DECLARE c CURSOR FOR SELECT * FROM stock WHERE id = 9 FOR UPDATE;
FETCH c;
UPDATE stock SET amount = 91 WHERE CURRENT OF c;
SELECT * FROM journal WHERE id = 9 ORDER BY 1;
ROLLBACK;

-- What cannot be
INSERT INTO stock VALUES (1, 'a', 1) ON CONFLICT DO NOTHING;
MERGE INTO stock USING journal ON false WHEN MATCHED THEN DELETE;
WITH d AS (DELETE FROM stock RETURNING *) SELECT * FROM d;
CREATE RULE on_insert AS ON INSERT TO stock DO INSTEAD NOTHING;
CREATE RULE bad AS ON INSERT TO stock DO INSERT INTO journal (id) VALUES (old.id);
CREATE RULE bad AS ON DELETE TO stock DO INSERT INTO journal (id) VALUES (new.id);
CREATE RULE bad AS ON DELETE TO stock DO INSERT INTO journal (id) VALUES (amount);
CREATE RULE bad AS ON DELETE TO stock DO DELETE FROM journal RETURNING id, what, id;
CREATE RULE bad AS ON DELETE TO stock DO INSTEAD DELETE FROM journal RETURNING id;
CREATE RULE bad AS ON DELETE TO stock WHERE old.id > 0 DO NOTIFY stock;
CREATE RULE circle AS ON INSERT TO journal DO INSERT INTO stock (id) VALUES (new.id + 100);
INSERT INTO stock VALUES (20, 'a', 1);
DROP RULE circle ON journal;
DROP RULE circle ON journal;
DROP RULE IF EXISTS circle ON journal;

-- Names change, and dependencies hold
ALTER TABLE journal RENAME COLUMN after TO later;
ALTER TABLE stock RENAME COLUMN amount TO pieces;
ALTER TABLE journal ADD COLUMN after int DEFAULT 5;
ALTER TABLE journal RENAME TO diary;
ALTER RULE on_insert ON stock RENAME TO added;
COMMENT ON RULE added ON stock IS 'keeps the diary';
/* since 15.20 */ SELECT obj_description(oid, 'pg_rewrite'), pg_get_ruledef(oid) FROM pg_rewrite WHERE ev_class = 'stock'::regclass ORDER BY rulename;
TRUNCATE diary;
INSERT INTO stock VALUES (21, 'r', 1);
DELETE FROM stock WHERE id = 21;
ALTER TABLE stock DISABLE RULE added;
INSERT INTO stock VALUES (22, 'r', 1);
ALTER TABLE stock ENABLE RULE added;
SELECT * FROM diary ORDER BY 1, 2;
ALTER TABLE diary DROP COLUMN later;
ALTER TABLE diary ALTER COLUMN id TYPE bigint;
DROP TABLE diary;
DROP TABLE diary CASCADE;
SELECT count(*) FROM pg_rules WHERE schemaname = 'public';

-- INSTEAD, with and without conditions
CREATE TABLE large (id int, name text, pieces int);
CREATE RULE route AS ON INSERT TO stock WHERE new.pieces > 100 DO INSTEAD INSERT INTO large VALUES (new.*);
CREATE RULE keep AS ON DELETE TO stock DO INSTEAD NOTHING;
CREATE RULE freeze_first AS ON UPDATE TO stock WHERE old.id = 1 DO INSTEAD NOTHING;
INSERT INTO stock VALUES (30, 'x', 500), (31, 'y', 5), (32, 'z', NULL);
INSERT INTO stock VALUES (33, 'x', 501);
INSERT INTO stock VALUES (34, 'x', 501) RETURNING id;
DELETE FROM stock;
DELETE FROM stock RETURNING id;
UPDATE stock SET name = 'changed' WHERE id < 3;
SELECT * FROM stock ORDER BY id;
SELECT * FROM large ORDER BY id;

-- Views
CREATE TABLE part (id int PRIMARY KEY, grams int);
CREATE VIEW weights AS SELECT DISTINCT id, grams / 1000.0 AS kilos FROM part;
CREATE RULE i AS ON INSERT TO weights DO INSTEAD INSERT INTO part VALUES (new.id, new.kilos * 1000) RETURNING id, grams / 1000.0;
CREATE RULE u AS ON UPDATE TO weights DO INSTEAD UPDATE part SET grams = new.kilos * 1000 WHERE id = old.id RETURNING part.id, grams / 1000.0;
CREATE RULE d AS ON DELETE TO weights DO INSTEAD DELETE FROM part WHERE id = old.id;
CREATE VIEW light AS SELECT * FROM weights WHERE kilos < 2;
INSERT INTO weights VALUES (1, 1.5), (2, 2.5) RETURNING kilos, id + 1, weights;
INSERT INTO light VALUES (3, 0.5);
UPDATE weights SET kilos = kilos * 2 WHERE id = 1 RETURNING *;
WITH u AS (UPDATE weights SET kilos = kilos + 1 WHERE id = 2 RETURNING *) SELECT * FROM u;
DELETE FROM light;
CREATE OR REPLACE VIEW weights AS SELECT DISTINCT id, grams / 1000.0 AS kilos FROM part WHERE id > 0;
DELETE FROM weights WHERE id = 2;
SELECT * FROM part ORDER BY id;
CREATE VIEW parts AS SELECT * FROM part;
CREATE RULE also AS ON INSERT TO parts DO INSERT INTO large (id) VALUES (new.id);
INSERT INTO parts VALUES (7, 70) RETURNING *;
SELECT count(*) FROM large WHERE id = 7;
SELECT definition FROM pg_rules WHERE tablename = 'weights' ORDER BY rulename;

-- The actions have the privileges of the relation's owner, and the statement keeps its own.
CREATE ROLE rules_clerk;
CREATE TABLE secret (id int, name text);
CREATE TABLE open (id int, name text);
INSERT INTO open VALUES (1, 'mine'), (2, 'other');
CREATE RULE copy AS ON DELETE TO open DO INSERT INTO secret VALUES (old.id, old.name);
CREATE RULE divert AS ON INSERT TO open DO INSTEAD INSERT INTO secret VALUES (new.id, new.name);
ALTER TABLE open ENABLE ROW LEVEL SECURITY;
CREATE POLICY mine ON open USING (name = 'mine');
GRANT DELETE ON open TO rules_clerk;
SET ROLE rules_clerk;
INSERT INTO open VALUES (3, 'new');
DELETE FROM open WHERE id = 1;
DELETE FROM open WHERE EXISTS (SELECT FROM secret);
DELETE FROM open;
CREATE RULE steal AS ON UPDATE TO open DO INSTEAD NOTHING;
DROP RULE copy ON open;
RESET ROLE;
GRANT INSERT ON open TO rules_clerk;
SET ROLE rules_clerk;
INSERT INTO open VALUES (3, 'new');
INSERT INTO open SELECT * FROM secret;
INSERT INTO open VALUES (4, (SELECT min(name) FROM secret));
RESET ROLE;
SELECT * FROM secret ORDER BY id;
DROP TABLE open;
DROP ROLE rules_clerk;

-- An action runs for each row if the rule names OLD or NEW, even where the new values are constants. Otherwise it runs once.
create table lamp (id int, state text);
create table lamp_log (what text);
insert into lamp values (1, 'on'), (2, 'on'), (3, 'off');
create rule in_action as on update to lamp do also insert into lamp_log values ('action ' || new.state);
create rule in_condition as on update to lamp where new.state not in (select new.state || '!') do also insert into lamp_log values ('condition');
create rule in_neither as on update to lamp do also insert into lamp_log values ('neither');
update lamp set state = 'dim';
update lamp set state = state || 'mer';
update lamp set state = v from (values ('red')) c (v);
update lamp set state = 'blue' where id > 1;
create view lamps as select * from lamp;
create rule of_view as on update to lamps do instead insert into lamp_log values ('view ' || new.state);
update lamps set state = 'green';
create view bright_lamps as select * from lamp where id < 3;
update bright_lamps set state = 'white';
create view guarded_lamps with (security_barrier) as select * from lamp where id < 3;
update guarded_lamps set state = 'black';
select what, count(*) from lamp_log group by 1;

-- The keys of ON CONFLICT: a named one is needed, an inferred one is looked for when the rule fires.
CREATE TABLE keyed (a int CONSTRAINT by_a UNIQUE, b int DEFAULT 1, c text DEFAULT 'x', g int GENERATED ALWAYS AS (b + 1) STORED);
CREATE UNIQUE INDEX by_c ON keyed (b, (c || 'y')) WHERE b > 0;
CREATE VIEW over_keyed AS SELECT c AS z, b AS y, a AS x FROM keyed;
CREATE TABLE feeder (a int);
CREATE RULE named AS ON INSERT TO feeder DO ALSO INSERT INTO keyed (a) VALUES (new.a) ON CONFLICT ON CONSTRAINT by_a DO NOTHING;
CREATE RULE inferred AS ON UPDATE TO feeder DO ALSO INSERT INTO keyed (a) VALUES (new.a) ON CONFLICT ((c || 'y'), b) WHERE b > 0 DO NOTHING;
CREATE RULE viewed AS ON DELETE TO feeder DO ALSO INSERT INTO over_keyed (x) VALUES (1) ON CONFLICT (x) DO NOTHING;
ALTER TABLE keyed DROP CONSTRAINT by_a;
ALTER TABLE keyed RENAME CONSTRAINT by_a TO by_first;
ALTER TABLE keyed RENAME b TO second;
INSERT INTO feeder VALUES (1), (1);
UPDATE feeder SET a = 2;
DELETE FROM feeder;
TABLE keyed;
DROP INDEX by_c;
SELECT rulename, substring(definition FROM 'ON CONFLICT.*') FROM pg_rules WHERE tablename = 'feeder';
INSERT INTO feeder VALUES (1);
UPDATE feeder SET a = 3;
DROP VIEW over_keyed CASCADE;
ALTER TABLE keyed DROP c;
ALTER TABLE keyed DROP CONSTRAINT by_first CASCADE;
SELECT rulename FROM pg_rules WHERE tablename = 'feeder';
CREATE RULE whole AS ON INSERT TO feeder DO ALSO INSERT INTO keyed AS k (a) VALUES (1) ON CONFLICT (a) WHERE k IS NOT NULL DO NOTHING;
SELECT substring(definition FROM 'ON CONFLICT.*') FROM pg_rules WHERE rulename = 'whole';

-- A rule without an action is a rule too, and replaces one that has.
CREATE TABLE idle (a int PRIMARY KEY);
CREATE RULE rest AS ON INSERT TO idle DO INSTEAD NOTHING;
CREATE OR REPLACE RULE rest AS ON INSERT TO idle DO ALSO NOTHING;
CREATE RULE stay AS ON UPDATE TO idle WHERE new.a > 0 DO NOTHING;
INSERT INTO idle VALUES (1) RETURNING a;
UPDATE idle SET a = 2 RETURNING a;
SELECT definition FROM pg_rules WHERE tablename = 'idle';
DROP RULE rest ON idle;
DROP TABLE idle;
-- Aggregates of OLD and NEW belong to the action.
create table stock (id int, n int);
create table totals (id int, n bigint);
insert into stock values (1, 10), (1, 20), (2, 5);
create rule by_id as on update to stock do also insert into totals select old.id, sum(new.n - old.n) group by old.id having max(old.n) > 5;
create rule in_all as on update to stock do also insert into totals select 0, (select sum(new.n));
update stock set n = n * 2;
select * from totals;
create rule counted as on delete to stock do instead select count(old.id), max(old.n);
delete from stock where id = 1;
create rule refused as on insert to stock do also insert into totals values (1, sum(new.n));
create rule refused as on insert to stock do also update totals set n = sum(new.n);
create rule refused as on insert to stock where (select sum(new.n)) > 0 do also nothing;
create rule refused as on insert to stock do also insert into totals select new.id, sum(new.n);
