-- Long lists of rows behind IN, and other long ORs: their arms are looked up in a table.
create table pairs (a int, b bigint, t varchar(5), n numeric);
insert into pairs select nullif(i % 11, 10), nullif(i % 8, 7), nullif(i % 6, 5), i % 9 from generate_series(1, 300) i;
select (a, b) in ((0,0), (1,1), (2,2), (3,3), (4,4), (5,5), (6,6), (7,0), (8,1), (0,2), (1,3), (2,4), (3,5), (4,6), (5,0), (6,1), (7,2),
  (8,3), (0,4), (1,5), (2,6), (3,0), (4,1), (5,2), (6,3), (7,4), (8,5), (0,6), (1,0), (2,1), (3,2), (4,3), (5,4), (6,5), (7,6), (8,0)) as
  holds, count(*), sum(n) from pairs group by 1 order by 1;
select count(*), sum(n) from pairs where not (a, b) in ((0,0), (1,1), (2,2), (3,3), (4,4), (5,5), (6,6), (7,0), (8,1), (0,2), (1,3), (2,4),
  (3,5), (4,6), (5,0), (6,1), (7,2), (8,3), (0,4), (1,5), (2,6), (3,0), (4,1), (5,2), (6,3), (7,4), (8,5), (0,6), (1,0), (2,1), (3,2), (4,3),
  (5,4), (6,5), (7,6), (8,0), (9,null));
select count(*), sum(a) from pairs where (t, n) in (('0',0.0), ('1',1.0), ('2',2.0), ('3',3.0), ('4',4.0), ('0',5.0), ('1',6.0), ('2',7.0),
  ('3',0.0), ('4',1.0), ('0',2.0), ('1',3.0), ('2',4.0), ('3',5.0), ('4',6.0), ('0',7.0), ('1',0.0), ('2',1.0), ('3',2.0), ('4',3.0),
  ('0',4.0), ('1',5.0), ('2',6.0), ('3',7.0), ('4',0.0), ('0',1.0), ('1',2.0), ('2',3.0), ('3',4.0), ('4',5.0), ('0',6.0), ('1',7.0),
  ('2',0.0), ('3',1.0));
-- Arms that share their key, and go on in different ways.
select a = 0 and b < 0 or a = 1 and b > 1 or a = 2 and b = 2 or a = 3 or a = 4 and b > 4 or a = 5 and b = 0 or a = 6 and b < 1 or a = 7 and
  b > 2 or a = 8 and b = 3 or a = 9 and b < 4 or a = 10 and b > 0 or a = 11 and b = 1 or a = 0 and b < 2 or a = 1 and b > 3 or a = 2 and b = 4
  or a = 3 or a = 4 and b > 1 or a = 5 and b = 2 or a = 6 and b < 3 or a = 7 and b > 4 or a = 8 and b = 0 or a = 9 and b < 1 or a = 10 and b >
  2 or a = 11 and b = 3 or a = 0 and b < 4 or a = 1 and b > 0 or a = 2 and b = 1 or a = 3 or a = 4 and b > 3 or a = 5 and b = 4 or a = 6 and b
  < 0 or a = 7 and b > 1 or a = 8 and b = 2 as holds, count(*), sum(n) from pairs group by 1 order by 1;
prepare marked (int) as update pairs set n = -1 where (a, b) in (($1,6), (0,0), (1,1), (2,2), (3,3), (4,4), (5,5), (6,6), (7,0), (8,1),
  (0,2), (1,3), (2,4), (3,5), (4,6), (5,0), (6,1), (7,2), (8,3), (0,4), (1,5), (2,6), (3,0), (4,1), (5,2), (6,3), (7,4), (8,5), (0,6), (1,0),
  (2,1), (3,2), (4,3), (5,4), (6,5), (7,6), (8,0));
execute marked (9);
execute marked (null);
select count(*), sum(a) from pairs where n = -1;
