#include "sql/ddl/database_locale.h"

#include <strings.h>

#include "cluster/version.h"
#include "sql/catalog/database_traits.h"
#include "sql/catalog/named/collation.h"
#include "sql/ddl/privileges/privileges.h"
#include "sql/func/text/collated.h"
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

static bool is_locale_c(const char *name)
{
    return name != NULL && (ddl_equal(name, "C") || ddl_equal(name, "POSIX"));
}

/* Whether the option asks for what every database has from the C library. */
static bool is_built_in_choice(size_t option, const char *text)
{
    if (option == PROVIDER)
        return strcasecmp(text, "libc") == 0 || strcasecmp(text, "builtin") == 0;
    return is_locale_c(text) || strcasecmp(text, "C.UTF-8") == 0 || strcasecmp(text, "C.utf8") == 0;
}

static void notice_ignored(const struct ddl *d, const char *const *options,
                           const struct database_desc *database)
{
    for (size_t i = 0; i < OPTIONS_END; i++) {
        if (options[i] == NULL || is_built_in_choice(i, options[i]))
            continue;
        status st = status_new(ST_SUCCESS, "option \"%s\" has no effect", names[i]);

        ddl_notice(d, database->locale != NULL
                          ? status_detail(st, "The database uses its ICU locale instead.")
                      : database->is_sql_ascii || database->has_c_ctype
                          ? status_detail(st, "The database has the locale C.")
                          : status_hint(status_detail(st, "The database has the locale C.UTF-8."),
                                        "To sort text by a language, use LOCALE_PROVIDER icu."));
    }
}

/* Take an option's value, so that it does not count as ignored. */
static const char *take(const char **options, size_t option)
{
    const char *value = options[option];

    options[option] = NULL;
    return value;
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

/* LOCALE names the ICU locale only together with LOCALE_PROVIDER. */
static status choose_icu(const struct ddl *d, const char                           **options,
                         const struct database_desc *template, struct database_desc *out)
{
    const char *inherited = template != NULL ? template->locale : NULL;

    TRY_RETURN(gate_require(catalog_view_txns(d->v), GATE_ICU_DATABASES));
    out->locale = take(options, ICU_LOCALE);
    if (take(options, PROVIDER) != NULL && out->locale == NULL)
        out->locale = take(options, LOCALE);
    out->locale = out->locale != NULL ? out->locale : inherited;
    TRY_RETURN(check_icu_locale(out->locale));
    out->locale = out->locale[0] != '\0' ? out->locale : "und"; /* an empty one cannot be stored */
    TRY_RETURN(collator_version(d->a, out->locale, &out->collator_version));
    if (options[VERSION] != NULL)
        out->collator_version = take(options, VERSION);
    else if (collation_same_locale(out->locale, inherited))
        out->collator_version = template->collator_version;
    return STATUS_OK;
}

static status choose_encoding(const struct ddl *d, const char                            *name,
                              const struct database_desc *template, struct database_desc *out)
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
    return out->is_sql_ascii ? gate_require(catalog_view_txns(d->v), GATE_SQL_ASCII_DATABASES)
                             : STATUS_OK;
}

static status is_exact(const struct ddl *d, const PgQuery__CreatedbStmt *s,
                       const struct database_desc *database, bool *out)
{
    *out = dialect_shows(database->dialect, SINCE_17_LOCALE_C);
    for (size_t i = 0; i < s->n_options; i++)
        if (position_of(s->options[i]->def_elem) == EXACT)
            TRY_RETURN(defelem_bool(d, s->options[i]->def_elem, out));
    return STATUS_OK;
}

/* Both C and C.UTF-8 sort by code point. They differ in what is a letter. */
static status choose_c(const struct ddl *d, const PgQuery__CreatedbStmt *s,
                       const char *const    *options, const struct database_desc *template,
                       struct database_desc *out)
{
    const char *collate = options[COLLATE] != NULL ? options[COLLATE] : options[LOCALE];
    const char *ctype = options[BUILTIN_LOCALE] != NULL ? options[BUILTIN_LOCALE]
                        : options[CTYPE] != NULL        ? options[CTYPE]
                                                        : options[LOCALE];
    bool        exact;

    TRY_RETURN(is_exact(d, s, out, &exact));
    out->has_c_collate = template != NULL && template->has_c_collate;
    out->has_c_ctype = template != NULL && template->has_c_ctype;
    if (collate != NULL)
        out->has_c_collate = is_locale_c(collate) && (exact || out->has_c_collate);
    if (ctype != NULL)
        out->has_c_ctype = is_locale_c(ctype) && (exact || out->has_c_ctype);
    if ((is_locale_c(collate) && !out->has_c_collate) || (is_locale_c(ctype) && !out->has_c_ctype))
        ddl_notice(d, status_hint(status_new(ST_SUCCESS, "the database gets the locale C.UTF-8 "
                                                         "instead of C"),
                                  "For C, add EXACT_LOCALE true or DIALECT 17."));
    return out->has_c_collate || out->has_c_ctype
               ? gate_require(catalog_view_txns(d->v), GATE_LOCALE_C)
               : STATUS_OK;
}

status database_choose_locale(const struct ddl *d, const PgQuery__CreatedbStmt           *s,
                              const struct database_desc *template, struct database_desc *out)
{
    const char *options[OPTIONS_END + 1] = {0};
    bool        is_icu = template != NULL && template->locale != NULL;

    for (size_t i = 0; i < s->n_options; i++)
        options[position_of(s->options[i]->def_elem)] = defelem_text(d, s->options[i]->def_elem);
    if (options[PROVIDER] != NULL)
        is_icu = strcasecmp(options[PROVIDER], "icu") == 0;
    TRY_RETURN(choose_encoding(d, take(options, ENCODING), template, out));
    if (is_icu && out->is_sql_ascii)
        return status_new(ST_INVALID_PARAMETER_VALUE,
                          "encoding \"SQL_ASCII\" is not supported with ICU provider");
    if (options[ICU_RULES] != NULL)
        return ddl_unsupported("ICU_RULES is not supported");
    options[EXACT] = NULL;
    if (is_icu)
        TRY_RETURN(choose_icu(d, options, template, out));
    else if (!out->is_sql_ascii)
        TRY_RETURN(choose_c(d, s, options, template, out));
    notice_ignored(d, options, out);
    return STATUS_OK;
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
