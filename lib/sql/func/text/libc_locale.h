/* lib/sql/func/text/libc_locale.h: the names of the C library's locales, such as de_DE.UTF-8. Their
 * rules differ from machine to machine, so ICU's nearest locale stands in. Nothing here yields. */
#ifndef LINERA_SQL_FUNC_TEXT_LIBC_LOCALE_H
#define LINERA_SQL_FUNC_TEXT_LIBC_LOCALE_H

#include "base/arena.h"
#include "base/status.h"

/* Both of its plain forms sort by code point. In C, only ASCII has letters; in C.UTF-8, all of
 * Unicode. */
struct libc_locale {
    bool        is_c;
    const char *icu; /* the nearest locale, such as de-DE; NULL: C or C.UTF-8 */
};

/* WRONG_OBJECT_TYPE: the name is unknown. INVALID_PARAMETER_VALUE: its encoding is not UTF-8. */
status libc_locale_parse(struct arena *a, const char *name, struct libc_locale *out) MUST_CHECK;

/* Whether the upper case of "i" has a dot. */
bool libc_locale_is_turkic(struct libc_locale l);

#endif
