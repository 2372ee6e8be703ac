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

/* A private-use subtag, which ICU ignores. As a part of a database's ICU locale, it records that the
 * database has asked for a locale of the C library, also in dumps and copies. */
#define LIBC_SUBTAG "-x-libc"
/* `locale` may be NULL. */
bool locale_stands_for_libc(const char *locale);

/* The ICU locale that converts case under `locale`, which may be NULL. NULL: C.UTF-8 does, whose
 * mappings all locales of the C library share, except the Turkic ones. */
const char *locale_of_cases(const char *locale);
/* Whether the upper case of "i" has a dot. */
bool        libc_locale_is_turkic(struct libc_locale l);

#endif
