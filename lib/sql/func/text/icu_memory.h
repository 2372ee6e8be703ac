/* lib/sql/func/text/icu_memory.h: charges a memory account for ICU's work on a long text. To build
 * a sort key or to compare, ICU may allocate fifty times the size of the text. */
#ifndef LINERA_SQL_FUNC_TEXT_ICU_MEMORY_H
#define LINERA_SQL_FUNC_TEXT_ICU_MEMORY_H

#include "base/account.h"
#include "env/env.h"

/* Call `fn`, which passes `text_size` bytes to ICU, on another thread unless `env` is NULL. It is
 * called again if ICU has run out of its budget, so it must reset its results. It must free what
 * ICU allocates. OUT_OF_MEMORY: the results are invalid. */
status MAY_YIELD icu_call_charged(struct env *env, struct mem_account *account, size_t text_size,
                                  env_job_fn *fn, void *arg) MUST_CHECK;

#endif
