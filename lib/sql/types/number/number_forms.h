/* lib/sql/types/number/number_forms.h: the newer spellings of numbers: 1_000, 0x1F, 0o17 and
 * 0b11. */
#ifndef LINERA_SQL_TYPES_NUMBER_NUMBER_FORMS_H
#define LINERA_SQL_TYPES_NUMBER_NUMBER_FORMS_H

#include "base/arena.h"
#include "base/slice.h"

/* Rewrite such a number in plain decimal digits, in `a`. Returns false if the text has none of
 * these forms, or has one with a mistake. Spaces and a sign may surround the digits. */
bool number_in_decimal(struct arena *a, slice text, slice *out);

#endif
