/* lib/sql/eval/lasting.h: built-in functions whose effects no rollback undoes, such as setval() and pg_sleep(). */
#ifndef LINERA_SQL_EVAL_LASTING_H
#define LINERA_SQL_EVAL_LASTING_H

#include "sql/func/function.h"

/* `fn`, or a copy in `a` whose calls first refuse a speculative attempt (txn/speculate.h). */
const struct function *guard_if_lasting(struct arena *a, const struct function *fn);

#endif
