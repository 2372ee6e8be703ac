#include "sql/ddl/database_locale.h"

#include <strings.h>

#include "cluster/version.h"
#include "sql/catalog/database_traits.h"
#include "sql/catalog/named/collation.h"
#include "sql/ddl/privileges/privileges.h"
#include "sql/func/text/collated.h"
#include "sql/func/text/libc_locale.h"
#include "sql/types/text/encoding.h"

enum {
    PROVIDER,
    ICU_LOCALE,
    LOCALE,
    COLLATE,
    CTYPE,
    VERSION,
    ENCODING,
    EXACT,
    BUILTIN_LOCALE,
    ICU_RULES,
    OPTIONS_END
};

static const char *const names[OPTIONS_END] = {
    "locale_provider",   "icu_locale", "locale",       "lc_collate",     "lc_ctype",
    "collation_version", "encoding",   "exact_locale", "builtin_locale", "icu_rules"};

/* OPTIONS_END: it is another option. */
static size_t position_of(const PgQuery__DefElem *e)
{
    size_t at = 0;

    while (at < OPTIONS_END && !ddl_equal(e->defname, names[at]))
        at++;
    return at;
}

bool database_option_is_locale(const PgQuery__DefElem *e)
{
    return position_of(e) < OPTIONS_END;
}

static status check_icu_locale(const char *locale)
{
    if (locale == NULL)
        return status_hint(status_new(ST_INVALID_PARAMETER_VALUE, "ICU locale must be specified"),
                           "Add ICU_LOCALE, for example 'en-US'.");
    if (strlen(locale) > LOCALE_SIZE_MAX)
        return status_too_large("icu_locale", strlen(locale), LOCALE_SIZE_MAX);
    for (const char *c = locale; *c != '\0'; c++)
        if ((uint8_t)*c < ' ' || (uint8_t)*c > '~')
            return status_new(ST_INVALID_PARAMETER_VALUE,
                              "an ICU locale has only printable ASCII characters");
    return STATUS_OK;
}

/* `version` may be NULL. */
static status use_icu(const struct ddl *d, const char *locale, const char *version,
                      const struct database_desc *template, struct database_desc *out)
{
    TRY_RETURN(check_icu_locale(locale));
    if (out->is_sql_ascii)
        return status_new(ST_INVALID_PARAMETER_VALUE,
                          "encoding \"SQL_ASCII\" is not supported with ICU provider");
    out->locale = locale[0] != '\0' ? locale : "und"; /* an empty one cannot be stored */
    TRY_RETURN(collator_version(d->a, out->locale, &out->collator_version));
    if (version != NULL)
        out->collator_version = version;
    else if (template != NULL && collation_same_locale(out->locale, template->locale))
        out->collator_version = template->collator_version;
    return STATUS_OK;
}

static status choose_encoding(const char           *name, const struct database_desc *template,
                              struct database_desc *out)
{
    const struct encoding *e = NULL;

    out->is_sql_ascii = template != NULL && template->is_sql_ascii;
    if (name == NULL)
        return STATUS_OK;
    e = name[0] != '\0' && name[1] == '\0' ? encoding_by_number(name[0] - '0')
                                           : encoding_by_name(slice_cstr(name));
    if (e == NULL || (e->number != ENCODING_UTF8 && e->number != ENCODING_SQL_ASCII))
        return status_hint(ddl_unsupported("encoding \"%s\" is not supported", name),
                           "Use UTF8 or SQL_ASCII.");
    out->is_sql_ascii = e->number == ENCODING_SQL_ASCII;
    return STATUS_OK;
}

/* The order of text, and what is a letter. */
struct categories {
    struct libc_locale collate, ctype;
    bool               is_chosen; /* an option names a locale other than C.UTF-8 */
};

static status read_category(const struct ddl *d, const char *const *options, size_t option,
                            struct libc_locale *out, bool *is_chosen)
{
    const char *name = options[option] != NULL ? options[option] : options[LOCALE];

    if (!given(name))
        return STATUS_OK;
    TRY_RETURN(libc_locale_parse(d->a, name, out));
    *is_chosen |= out->is_c || out->icu != NULL;
    return STATUS_OK;
}

static status read_categories(const struct ddl *d, const char *const                  *options,
                              const struct database_desc *template, struct categories *out)
{
    *out = (struct categories){0};
    if (template != NULL) {
        out->collate = (struct libc_locale){template->has_c_collate, template->locale};
        out->ctype = (struct libc_locale){template->has_c_ctype, template->locale};
    }
    TRY_RETURN(read_category(d, options, COLLATE, &out->collate, &out->is_chosen));
    return read_category(d, options, CTYPE, &out->ctype, &out->is_chosen);
}

static status use_code_points(struct categories c, struct database_desc *out)
{
    if (out->is_sql_ascii)
        return STATUS_OK;
    out->has_c_collate = c.collate.is_c;
    out->has_c_ctype = c.ctype.is_c;
    return STATUS_OK;
}

/* An ICU locale decides both categories. Among languages, only the Turkic ones have other cases. */
static status use_libc(const struct ddl *d, struct categories                      c,
                       const struct database_desc *template, struct database_desc *out)
{
    if (out->is_sql_ascii && (c.collate.icu != NULL || c.ctype.icu != NULL))
        return status_hint(
            ddl_unsupported("the locale of a language is not supported with encoding SQL_ASCII"),
            "Use LOCALE 'C', or ENCODING 'UTF8'.");
    if ((c.collate.icu != NULL && c.ctype.is_c) ||
        libc_locale_is_turkic(c.collate) != libc_locale_is_turkic(c.ctype))
        return status_hint(
            ddl_unsupported("this combination of LC_COLLATE and LC_CTYPE is not supported"),
            "Use LOCALE to choose one locale for both.");
    if (c.collate.icu == NULL)
        return use_code_points(c, out);
    TRY_RETURN(gate_require(catalog_view_txns(d->v), GATE_DATABASE_LOCALES));
    if (c.collate.icu != (template != NULL ? template->locale : NULL)) /* not inherited */
        c.collate.icu = arena_printf(d->a, "%s" LIBC_SUBTAG, c.collate.icu);
    return use_icu(d, c.collate.icu, NULL, template, out);
}

static status use_builtin(const struct ddl *d, const char *name, struct database_desc *out)
{
    struct libc_locale l;

    if (name == NULL)
        return status_new(ST_INVALID_PARAMETER_VALUE, "LOCALE or BUILTIN_LOCALE must be specified");
    TRY_RETURN(libc_locale_parse(d->a, name, &l));
    if (l.icu != NULL)
        return status_new(ST_WRONG_OBJECT_TYPE, "invalid locale name \"%s\" for builtin provider",
                          name);
    return use_code_points((struct categories){.collate = l, .ctype = l}, out);
}

static bool has_provider(const char *const *options, const char *name)
{
    return options[PROVIDER] != NULL && strcasecmp(options[PROVIDER], name) == 0;
}

static status check_options(const char *const *options, bool is_icu)
{
    if (options[PROVIDER] != NULL && !is_icu && !has_provider(options, "libc") &&
        !has_provider(options, "builtin"))
        return status_new(ST_INVALID_OBJECT_DEFINITION, "unrecognized locale provider: %s",
                          options[PROVIDER]);
    if (options[ICU_LOCALE] != NULL && !is_icu)
        return status_new(ST_INVALID_OBJECT_DEFINITION,
                          "ICU locale cannot be specified unless locale provider is ICU");
    if (options[BUILTIN_LOCALE] != NULL && !has_provider(options, "builtin"))
        return status_new(ST_INVALID_OBJECT_DEFINITION,
                          "BUILTIN_LOCALE cannot be specified unless locale provider is builtin");
    return options[ICU_RULES] != NULL ? ddl_unsupported("ICU_RULES is not supported") : STATUS_OK;
}

/* Release 1.0-rc needs EXACT_LOCALE true for the locale C, so "linera-admin migrate" writes it. */
static status read_options(const struct ddl *d, const PgQuery__CreatedbStmt *s,
                           const char **options)
{
    bool is_exact = true;

    for (size_t i = 0; i < s->n_options; i++) {
        const PgQuery__DefElem *e = s->options[i]->def_elem;

        options[position_of(e)] = defelem_text(d, e);
        if (position_of(e) == EXACT)
            TRY_RETURN(defelem_bool(d, e, &is_exact));
    }
    return is_exact ? STATUS_OK
                    : status_hint(ddl_unsupported("EXACT_LOCALE false is not supported"),
                                  "Use LOCALE 'C.UTF-8'.");
}

/* As in PostgreSQL, LC_COLLATE and LC_CTYPE mean nothing to the other providers. */
status database_choose_locale(const struct ddl *d, const PgQuery__CreatedbStmt           *s,
                              const struct database_desc *template, struct database_desc *out)
{
    const char       *options[OPTIONS_END + 1] = {0};
    const char       *inherited = template != NULL ? template->locale : NULL, *locale;
    struct categories c;

    TRY_RETURN(read_options(d, s, options));
    bool inherits_icu = options[PROVIDER] == NULL && inherited != NULL;

    TRY_RETURN(check_options(options, inherits_icu || has_provider(options, "icu")));
    TRY_RETURN(choose_encoding(options[ENCODING], template, out));
    locale = options[ICU_LOCALE] != NULL       ? options[ICU_LOCALE]
             : options[BUILTIN_LOCALE] != NULL ? options[BUILTIN_LOCALE]
                                               : options[LOCALE];
    if (has_provider(options, "builtin"))
        return use_builtin(d, locale, out);
    if (has_provider(options, "icu") || options[ICU_LOCALE] != NULL)
        return use_icu(d, locale != NULL ? locale : inherited, options[VERSION], template, out);
    TRY_RETURN(
        read_categories(d, options, inherited == NULL || inherits_icu ? template : NULL, &c));
    /* pg_database shows C.UTF-8 for an ICU database, and tools repeat that when they copy one. */
    return inherits_icu && !c.is_chosen ? use_icu(d, inherited, options[VERSION], template, out)
                                        : use_libc(d, c, template, out);
}

status database_refuse_locale(const struct database_desc *template,
                              const struct database_desc *database)
{
    if (template->is_sql_ascii != database->is_sql_ascii)
        return status_hint(status_new(ST_INVALID_PARAMETER_VALUE,
                                      "new encoding (%s) is incompatible with the encoding of the "
                                      "template database (%s)",
                                      database_encoding_name(database->is_sql_ascii),
                                      database_encoding_name(template->is_sql_ascii)),
                           "Use the same encoding as in the template database, or use template0 as "
                           "template.");
    status st =
        template->locale == NULL && database->locale == NULL
            ? status_new(ST_INVALID_PARAMETER_VALUE,
                         "new LC_CTYPE (%s) is incompatible with the LC_CTYPE of the template "
                         "database (%s)",
                         database_ctype_name(database), database_ctype_name(template))
        : template->locale != NULL && database->locale != NULL
            ? status_new(ST_INVALID_PARAMETER_VALUE,
                         "new ICU locale (%s) is incompatible with the ICU locale of the template "
                         "database (%s)",
                         database->locale, template->locale)
            : status_new(ST_INVALID_PARAMETER_VALUE,
                         "new locale provider (%s) does not match locale provider of the template "
                         "database (%s)",
                         database->locale != NULL ? "icu" : "libc",
                         template->locale != NULL ? "icu" : "libc");

    return status_hint(st, "Use the same locale as in the template database, or use template0 as "
                           "template.");
}

status ddl_refresh_database_collation(const struct ddl                            *d,
                                      const PgQuery__AlterDatabaseRefreshCollStmt *s)
{
    struct database_desc copy;
    const char          *before;

    TRY_RETURN(database_for_update(d, s->dbname, &copy));
    before = copy.collator_version != NULL ? copy.collator_version : "";
    if (copy.locale != NULL)
        TRY_RETURN(collator_version(d->a, copy.locale, &copy.collator_version));
    if (copy.locale == NULL || ddl_equal(before, copy.collator_version)) {
        ddl_notice(d, status_new(ST_SUCCESS, "version has not changed"));
        return STATUS_OK;
    }
    ddl_notice(
        d, status_new(ST_SUCCESS, "changing version from %s to %s", before, copy.collator_version));
    return catalog_put_database(d->v, &copy);
}
