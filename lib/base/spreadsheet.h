/* lib/base/spreadsheet.h: texts that a spreadsheet does not keep as text when it opens a CSV file. */
#ifndef LINERA_BASE_SPREADSHEET_H
#define LINERA_BASE_SPREADSHEET_H

#include "base/slice.h"

/* Whether it would run as a formula, or would once apostrophes are taken from its front. Guarding both
 * with one more apostrophe can be undone. */
bool spreadsheet_would_run(slice text);

/* Whether it might become a number, a date or a boolean in some locale: 007, 1-2, MARCH1, true. */
bool spreadsheet_may_convert(slice text);

#endif
