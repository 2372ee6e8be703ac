/* lib/sql/types/tid.h: the type tid. */
#ifndef LINERA_SQL_TYPES_TID_H
#define LINERA_SQL_TYPES_TID_H

#include "sql/types/ops.h"

#define OPS_tid TYPE_IO(tid), TYPE_ORDER(integer)

#endif
