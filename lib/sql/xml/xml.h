/* lib/sql/xml/xml.h: the type xml, and the functions that implement the SQL/XML syntax. A datum is
 * the text as it was entered, which is well-formed content. */
#ifndef LINERA_SQL_XML_XML_H
#define LINERA_SQL_XML_XML_H

#include "sql/func/function.h"
#include "sql/types/ops.h"

enum { OID_XML = 142 };

TYPE_IO_DECLARE(xml);

#define OPS_xml TYPE_IO(xml)

/* ---- syntax ----
 *
 * These functions have no OID and no SQL name. In their arguments, a name is a text constant from
 * xml_name_of():
 *
 *     concat       xml ...
 *     element      name, the number of attributes, name and value of each, then the content
 *     forest       name and value of each element
 *     parse        text, whether it is a document, whether it preserves white space
 *     instruction  name, and optionally a text
 *     root         xml, the version or null, enum xml_standalone
 *     serialize    xml, whether it is a document, and the written type and typmod for deparsing
 *     is_document  xml
 *     table        xml, the row path, the number of namespaces, name or null and URI of each, and
 *                  per column: enum xml_column_flag, path and default. It returns records. */
extern const struct function xml_concat, xml_element, xml_forest, xml_parse, xml_instruction,
    xml_root, xml_serialize, xml_is_document, xml_table;

/* The numbers are those of the grammar. */
enum xml_standalone { STANDALONE_YES, STANDALONE_NO, STANDALONE_NO_VALUE, STANDALONE_OMITTED };
enum xml_column_flag {
    XML_ORDINALITY = 1,
    XML_NOT_NULL = 2,
    XML_HAS_DEFAULT = 4,
    XML_HAS_PATH = 8
};

/* Append a value that is not null, as the content of an element. */
status MAY_YIELD xml_put_value(struct fn_call *call, uint32_t type, datum v, struct buf *out)
    MUST_CHECK;

/* Map an SQL identifier to an XML name, in `a`. A name taken from a column (`is_implied`) gets more
 * escapes. */
const char *xml_name_of(struct arena *a, const char *identifier, bool is_implied);
/* The reverse. */
const char *xml_identifier_of(struct arena *a, slice name);

#endif
