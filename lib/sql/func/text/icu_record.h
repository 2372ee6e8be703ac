/* lib/sql/func/text/icu_record.h: records how ICU behaved when data was stored, as lines
 * "name=value" (table/index_versions.h). ICU can change its order and keep its collator version,
 * so most values are hashes of its results. Their samples are part of the stored format.
 *
 * Nothing here yields. The first use of a name on a thread takes about 10 ms. */
#ifndef LINERA_SQL_FUNC_TEXT_ICU_RECORD_H
#define LINERA_SQL_FUNC_TEXT_ICU_RECORD_H

#include "base/slice.h"

/* The names. */
#define ICU_RELEASE   "ICU"
#define ICU_SORT_KEYS "sort keys for "     /* followed by a locale */
#define ICU_CASE_OF   "case mappings for " /* followed by a locale */
#define ICU_CASE      "case mappings"      /* of single characters */
#define VERIFIED      "verified"

/* The last line of a record tells whether the stored data agrees with it. */
#define VERIFIED_YES     VERIFIED "=yes\n"
#define VERIFIED_PENDING VERIFIED "=pending\n"
#define VERIFIED_NO      VERIFIED "=no\n"
#define VERIFIED_STALE   VERIFIED "=stale\n"   /* no, but the cause need not be ICU */
#define VERIFIED_SKIPPED VERIFIED "=skipped\n" /* the index was already outdated */

enum { ICU_VALUE_SIZE = 17 };

/* This node's value for a name. False: the name is not one of ICU's. */
bool icu_record_value(slice name, char out[ICU_VALUE_SIZE]);

/* Whether the data was stored with another ICU than this node's. Accepts NULL. */
bool icu_record_differs(const char *versions);

/* Whether the data has failed its verification, for any cause. Accepts NULL. */
bool versions_have_failed(const char *versions);

/* Consume one line of *versions, which may be NULL. False: none is left. */
bool versions_next(const char **versions, slice *name, slice *value);

#endif
