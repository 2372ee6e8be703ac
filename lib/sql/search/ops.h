/* lib/sql/search/ops.h: the functions of tsvector and tsquery, for the table of types. */
#ifndef LINERA_SQL_SEARCH_OPS_H
#define LINERA_SQL_SEARCH_OPS_H

#include "sql/types/ops.h"

TYPE_IO_DECLARE(tsvector);
TYPE_IO_DECLARE(tsquery);
TYPE_ORDER_DECLARE(tsvector);
TYPE_ORDER_DECLARE(tsquery);

#define OPS_tsvector TYPE_IO(tsvector), TYPE_ORDER(tsvector)
#define OPS_tsquery  TYPE_IO(tsquery), TYPE_ORDER(tsquery)

#endif
