-- The type xml and SQL/XML.
CREATE TABLE docs (id int PRIMARY KEY, body xml);
INSERT INTO docs VALUES (1, '<shop name="a"><item id="1">pen &amp; ink</item><item id="2" price="2.5"><b>book</b></item></shop>'), (2, 'text <a/> more'), (3, ''), (4, NULL);
INSERT INTO docs VALUES (5, '<open>');
INSERT INTO docs VALUES (5, '<a>&unknown;</a>');
INSERT INTO docs VALUES (5, '<?xml version="1.0" standalone="perhaps"?><a/>');
SELECT id, body, body::text, body IS DOCUMENT, body IS NOT DOCUMENT FROM docs;
SELECT body FROM docs ORDER BY body;
SELECT '<?xml version="1.0"?><a/>'::xml, '<?xml version="1.1" standalone="yes"?><a/>'::xml, '<!DOCTYPE a><a/>'::xml, '<a/>'::text::xml;
SELECT xmlparse(content 'a<b/>'), xmlparse(document '<b/>'), xmlserialize(content '<a/>' AS varchar(9)), xmlserialize(document '<a/>' AS text);
SELECT xmlparse(document 'a<b/>');
SELECT xmlserialize(document 'a' AS text);
SELECT xml_is_well_formed('a'), xml_is_well_formed_document('a'), xml_is_well_formed_content('<a>');
SET xmloption = document;
SELECT 'a'::xml;
SELECT xml_is_well_formed('a');
RESET xmloption;

-- building
SELECT xmlelement(name "a b", xmlattributes(id, '<"&' AS other, NULL AS none), 'x<y', body, xmlcomment('c')) FROM docs;
SELECT xmlelement(name e), xmlelement(name e, true, date '2020-01-02', timestamp '2020-01-02 03:04:05', bytea 'abc', ARRAY[1, 2]);
SELECT xmlelement(name e, xmlattributes(1 AS a, 2 AS a));
SELECT xmlelement(name e, xmlattributes(1));
SELECT xmlforest(id, body AS "x:y", NULL AS none), xmlconcat(body, '<z/>', NULL) FROM docs;
SELECT xmlpi(name php, ' echo'), xmlpi(name p), xmlroot('<a/>', version '1.1', standalone yes), xmlroot('<a/>', version no value);
SELECT xmlpi(name xml);
SELECT xmlcomment('a--b');
SELECT xmlagg(body ORDER BY id DESC), xmlagg(body) FILTER (WHERE false) FROM docs;
SET xmlbinary = hex;
SELECT xmlelement(name e, bytea 'abc');

-- XPath
SELECT xpath('//item', body), xpath('//item/text()', body), xpath('//@id', body), xpath('count(//item)', body), xpath('name(/*)', body), xpath('1 = 1', body), xpath('/none', body) FROM docs WHERE id = 1;
SELECT xpath('//p:b', '<a xmlns="urn:x"><b>1</b></a>', ARRAY[['p', 'urn:x']]), xpath_exists('/a', '<a/>'), xmlexists('//b' PASSING BY REF '<a/>');
SELECT xpath('/a', body) FROM docs WHERE id = 2;
SELECT xpath('', '<a/>');
SELECT xpath('/a', '<a/>', ARRAY['p']);
CREATE VIEW items AS SELECT t.* FROM docs, XMLTABLE('/shop/item' PASSING body COLUMNS n FOR ORDINALITY, id int PATH '@id' NOT NULL, price numeric PATH '@price' DEFAULT 0, name text PATH '.', b xml, shop text PATH '../@name') t WHERE docs.id = 1;
SELECT * FROM items;
SELECT * FROM XMLTABLE(XMLNAMESPACES('urn:x' AS p), '/p:a/p:b' PASSING '<a xmlns="urn:x"><b>1</b><b>2</b></a>' COLUMNS v int PATH '.', big bool PATH '. > 1');
SELECT * FROM XMLTABLE('/a' PASSING '<a><b/><b/></a>' COLUMNS b text);
SELECT * FROM XMLTABLE('/a' PASSING '<a/>' COLUMNS b text NOT NULL);
SELECT * FROM XMLTABLE('/a' PASSING '<!DOCTYPE a [<!ENTITY e "inner">]><a>&e;</a>' COLUMNS v text PATH '.');

-- stored definitions
CREATE VIEW built AS SELECT xmlelement(name e, xmlattributes(id AS "a b"), body) e, xmlforest(id) f, xmlserialize(content body AS text) s, xmlroot(body, version '1.0') r, body IS DOCUMENT d FROM docs;
SELECT * FROM built;
/* since 15.20 */ SELECT pg_get_viewdef('built'), pg_get_viewdef('items');
CREATE INDEX ON docs (((xpath('/shop/@name', body))[1]::text)) WHERE id = 1;
ALTER TABLE docs ADD CHECK (id > 1 OR body IS DOCUMENT);
UPDATE docs SET body = 'plain' WHERE id = 1;
