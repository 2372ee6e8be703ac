/* lib/sql/bind/xmax.h: xmax in an INSERT's RETURNING, which clients use to distinguish an inserted
 * row (0) from one that ON CONFLICT has updated (the own transaction's id). It is not stored; the
 * executor appends it to the row. */
#ifndef LINERA_SQL_BIND_XMAX_H
#define LINERA_SQL_BIND_XMAX_H

#include "sql/xid.h"

enum { XMAX_COLUMN = -3 }; /* like ROW_KEY_COLUMN and ROW_PRESENT_COLUMN */

#endif
