-- The rows of catalog views take names from other descriptors. tests/diff/yields replaces those during every yield.
create schema shelf;
create table shelf.book (id serial primary key, title text default 'none');
create table shelf.loan (book int references shelf.book);
select table_catalog, table_schema, table_name, column_name, column_default from information_schema.columns where table_schema = 'shelf';
select constraint_schema, unique_constraint_name from information_schema.referential_constraints;
