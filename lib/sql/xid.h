/* lib/sql/xid.h: the transaction id that SQL shows, as pg_current_xact_id() and, in its low 32
 * bits, as the xmin of the rows that the transaction writes (docs/design/12-planning.md). Nothing
 * here yields. */
#ifndef LINERA_SQL_XID_H
#define LINERA_SQL_XID_H

#include "sql/context.h"

enum {
    XID_TYPE = 28,  /* the OID of xid */
    XID_FROZEN = 2, /* the xmin of a row that does not store its writer */
};

/* The id of c->txn, which gets one at the first call. */
uint64_t xid_assign(const struct sql_context *c);

/* Whether new rows store their writer. If not, xmin cannot tell the versions of a row apart. */
bool xid_is_stored(const struct sql_context *c);

static inline uint32_t xmin_of_writer(uint32_t writer)
{
    return writer != 0 ? writer : XID_FROZEN;
}

#endif
