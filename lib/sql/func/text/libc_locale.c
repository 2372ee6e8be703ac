#include "sql/func/text/libc_locale.h"

#include <string.h>
#include <strings.h>
#include <unicode/uloc.h>

static bool is_listed(const char *const *list, const char *name)
{
    while (*list != NULL && strcmp(*list, name) != 0)
        list++;
    return *list != NULL;
}

/* End `text` at the first of the `marks`, and return what follows; NULL: it has none. */
static char *cut(char *text, const char *marks)
{
    char *at = strpbrk(text, marks);

    if (at == NULL)
        return NULL;
    *at = '\0';
    return at + 1;
}

/* NULL: the modifier is unknown. */
static const char *script_of(const char *modifier)
{
    static const char *const scripts[][2] = {{"latin", "-Latn"},
                                             {"cyrillic", "-Cyrl"},
                                             {"devanagari", "-Deva"},
                                             {"euro", ""},
                                             {"valencia", ""}};

    for (size_t i = 0; modifier != NULL && i < ARRAY_LEN(scripts); i++)
        if (strcmp(modifier, scripts[i][0]) == 0)
            return scripts[i][1];
    return modifier == NULL ? "" : NULL;
}

/* language[_TERRITORY][.encoding][@modifier] */
status libc_locale_parse(struct arena *a, const char *name, struct libc_locale *out)
{
    char       *language = arena_strdup(a, name);
    const char *script = script_of(cut(language, "@"));
    const char *encoding = cut(language, ".");
    bool        is_plain = strcmp(language, "C") == 0 || strcmp(name, "POSIX") == 0;
    const char *territory = cut(language, "_-");

    if (script == NULL || (!is_plain && !is_listed(uloc_getISOLanguages(), language)) ||
        (territory != NULL && !is_listed(uloc_getISOCountries(), territory)))
        return status_hint(status_new(ST_WRONG_OBJECT_TYPE, "invalid locale name: \"%s\"", name),
                           "Use C, C.UTF-8, a name such as en_US.UTF-8, or LOCALE_PROVIDER icu.");
    if (encoding != NULL && strcasecmp(encoding, "UTF-8") != 0 && strcasecmp(encoding, "UTF8") != 0)
        return status_hint(status_new(ST_INVALID_PARAMETER_VALUE,
                                      "encoding \"UTF8\" does not match locale \"%s\"", name),
                           "Use a locale whose name ends with .UTF-8.");
    *out = (struct libc_locale){.is_c = is_plain && encoding == NULL};
    if (!is_plain)
        out->icu = arena_printf(a, "%s%s%s%s", language, script, territory != NULL ? "-" : "",
                                territory != NULL ? territory : "");
    return STATUS_OK;
}

bool locale_stands_for_libc(const char *locale)
{
    return locale != NULL && strstr(locale, LIBC_SUBTAG) != NULL;
}

const char *locale_of_cases(const char *locale)
{
    return locale_stands_for_libc(locale) &&
                   !libc_locale_is_turkic((struct libc_locale){.icu = locale})
               ? NULL
               : locale;
}

bool libc_locale_is_turkic(struct libc_locale l)
{
    return l.icu != NULL && strcspn(l.icu, "-_@") == 2 &&
           (strncmp(l.icu, "tr", 2) == 0 || strncmp(l.icu, "az", 2) == 0);
}
