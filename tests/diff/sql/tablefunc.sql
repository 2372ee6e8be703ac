-- The extension tablefunc.
CREATE EXTENSION tablefunc;
CREATE TABLE sales (shop text, town text, month int, amount numeric);
INSERT INTO sales VALUES ('a', 'x', 1, 10), ('a', 'x', 2, 20), ('a', 'x', 3, 30), ('b', 'y', 2, 5), ('c', 'y', 9, NULL), (NULL, 'z', 1, 1);
SELECT * FROM crosstab('SELECT shop, month, amount FROM sales ORDER BY 1, 2') AS t(shop text, one numeric, two numeric);
SELECT * FROM crosstab3('SELECT shop, month, amount::text FROM sales ORDER BY 1, 2');
SELECT * FROM crosstab('SELECT shop, town, month, amount FROM sales ORDER BY 1', 'SELECT generate_series(1, 3)') AS t(shop text, town text, jan int, feb int, mar text);
SELECT * FROM crosstab('SELECT shop, month, amount FROM sales WHERE false') AS t(shop text, one numeric);
SELECT * FROM crosstab('SELECT shop, month FROM sales') AS t(shop text, one numeric);
SELECT * FROM crosstab('SELECT shop, month, amount FROM sales') AS t(shop text, one text);
SELECT * FROM crosstab('SELECT shop, month, amount FROM sales', 'VALUES (1), (1)') AS t(shop text, a int, b int);
SELECT * FROM crosstab('SELECT shop, month, amount FROM sales', 'VALUES (1), (NULL)') AS t(shop text, a int, b int);
SELECT * FROM crosstab('SELECT shop, month, amount FROM sales', 'VALUES (1)') AS t(shop text, a int, b int);
SELECT * FROM crosstab('SELECT shop, month, amount FROM sales', 'SELECT 1 WHERE false') AS t(shop text, a int);
CREATE VIEW months AS SELECT * FROM crosstab($$SELECT shop, month, amount FROM sales ORDER BY 1$$, $$VALUES (2)$$) AS t(shop text, feb numeric);
SELECT * FROM months;

SELECT count(*), abs(avg(n) - 50) < 1, abs(stddev(n) - 3) < 1 FROM normal_rand(2000, 50, 3) n;
SELECT count(*) FROM normal_rand(0, 0, 1);
SELECT * FROM normal_rand(-1, 0, 1);

CREATE TABLE staff (id text, boss text, place int);
INSERT INTO staff VALUES ('a', NULL, 0), ('b''', 'a', 2), ('c\', 'a', 1), ('d', 'b''', 0), ('e', 'c\', 0), ('f', 'e', 0);
SELECT * FROM connectby('staff', 'id', 'boss', 'a', 0, '/') AS t(id text, boss text, level int, branch text);
SELECT * FROM connectby('staff', 'id', 'boss', 'a', 2) AS t(id text, boss text, level int);
SELECT * FROM connectby('staff', 'id', 'boss', 'place', 'a', 0, '~') AS t(id text, boss text, level int, branch text, n int) ORDER BY n;
SELECT * FROM connectby('staff', 'id', 'boss', 'a', 0) AS t(id text, boss text, level text);
UPDATE staff SET boss = 'f' WHERE id = 'a';
SELECT * FROM connectby('staff', 'id', 'boss', 'a', 0, '/') AS t(id text, boss text, level int, branch text);
DROP EXTENSION tablefunc;
