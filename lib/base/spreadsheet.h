/* lib/base/spreadsheet.h: detects CSV fields that a spreadsheet would not keep as text. */
#ifndef LINERA_BASE_SPREADSHEET_H
#define LINERA_BASE_SPREADSHEET_H

#include "base/slice.h"

/* How an export protects text from a spreadsheet. Each level includes the previous one. */
enum spreadsheet_guard {
    GUARD_NONE,
    GUARD_FORMULAS,    /* an apostrophe before a formula */
    GUARD_CONVERSIONS, /* CSV: quotes around text that may be converted */
};

/* Whether the field would run as a formula, either as it is or without its leading apostrophes.
 * Escaping both cases with one more apostrophe is reversible. Numbers and phone numbers do not
 * count, because they can name no function or cell. In TSV, whose fields are written without
 * quotes, a leading double quote does: a spreadsheet would remove it. */
bool spreadsheet_would_run(slice text, bool is_tsv);

/* Whether it might become a number, a date or a boolean in some locale: 007, 1-2, MARCH1, true. */
bool spreadsheet_may_convert(slice text);

#endif
