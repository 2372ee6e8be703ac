/* lib/sql/bind/expressions/xml.h: binds SQL/XML syntax as calls of the functions in sql/xml/xml.h,
 * and prints it again. Private to lib/sql/bind. */
#ifndef LINERA_SQL_BIND_EXPRESSIONS_XML_H
#define LINERA_SQL_BIND_EXPRESSIONS_XML_H

#include "sql/bind/deparse/deparse.h"
#include "sql/xml/xml.h"

/* ---- xml.c ---- */

status bind_xml_expr(struct scope *s, const PgQuery__XmlExpr *n, struct expr **out) MUST_CHECK;
status bind_xml_serialize(struct scope *s, const PgQuery__XmlSerialize *n, struct expr **out)
    MUST_CHECK;
status bind_xml_table(struct scope *s, const PgQuery__RangeTableFunc *n, struct from_node **out)
    MUST_CHECK;
/* The name of its result column; NULL: it has none. */
const char *xml_expr_name(const PgQuery__XmlExpr *n);

/* ---- deparse_xml.c ---- */

/* False: the call `e` is not SQL/XML syntax, and nothing was printed. */
bool deparse_put_xml(struct deparse *d, const struct expr *e);

#endif
