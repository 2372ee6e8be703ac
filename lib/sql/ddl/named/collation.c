/* CREATE COLLATION and ALTER COLLATION ... REFRESH VERSION. */
#include "sql/catalog/named/collation.h"

#include <strings.h>

#include "sql/func/text/collated.h"
#include "sql/ddl/named/extension.h"
#include "sql/types/text/sql_ascii.h"

enum { FROM, LOCALE, COLLATE, CTYPE, PROVIDER, DETERMINISTIC, VERSION, OPTIONS_END };

static status conflict(const char *detail)
{
    return status_detail(status_new(ST_SYNTAX_ERROR, "conflicting or redundant options"), "%s",
                         detail);
}

static status copy(const struct ddl *d, const PgQuery__DefElem *from, struct collation *out)
{
    struct written_name name;
    uint32_t            oid;

    TRY_RETURN(option_name(from, &name));
    TRY_RETURN(collation_find(d->v, name.schema, name.name, &oid));
    collation_by_oid(d->v, d->a, oid, out);
    if (out->provider == PROVIDER_DEFAULT)
        return status_new(ST_INVALID_OBJECT_DEFINITION, "collation \"default\" cannot be copied");
    return out->provider == PROVIDER_ICU ? collator_version(d->a, out->locale, &out->version)
                                         : STATUS_OK;
}

/* Leaves *out unchanged if the option is missing. */
static status read_text(const struct ddl *d, const PgQuery__DefElem *e, const char **out)
{
    if (e != NULL && (*out = defelem_text(d, e)) == NULL)
        return status_new(ST_SYNTAX_ERROR, "%s requires a parameter", e->defname);
    return STATUS_OK;
}

static status check_given(const char *value, const char *option)
{
    if (value == NULL)
        return status_new(ST_INVALID_OBJECT_DEFINITION, "parameter \"%s\" must be specified",
                          option);
    return strlen(value) > LOCALE_SIZE_MAX
               ? status_too_large(option, strlen(value), LOCALE_SIZE_MAX)
               : STATUS_OK;
}

/* The locales of a C library differ from machine to machine. */
static status check_libc(const char *locale, const char *option)
{
    static const char *const known[] = {"C", "POSIX", "C.utf8", "C.UTF-8", "C.UTF8"};

    TRY_RETURN(check_given(locale, option));
    for (size_t i = 0; i < ARRAY_LEN(known); i++)
        if (ddl_equal(locale, known[i]))
            return STATUS_OK;
    return status_hint(
        ddl_unsupported("the locale \"%s\" of the provider libc is not supported", locale),
        "Use provider = icu.");
}

static status define(const struct ddl *d, const PgQuery__DefElem *const *options,
                     struct collation *c)
{
    const char *provider = "libc";

    *c = (struct collation){.is_deterministic = true, .version = ""};
    if (options[LOCALE] != NULL && (options[COLLATE] != NULL || options[CTYPE] != NULL))
        return conflict("LOCALE cannot be specified together with LC_COLLATE or LC_CTYPE.");
    TRY_RETURN(read_text(d, options[PROVIDER], &provider));
    TRY_RETURN(read_text(d, options[LOCALE], &c->locale));
    if (options[DETERMINISTIC] != NULL)
        TRY_RETURN(defelem_bool(d, options[DETERMINISTIC], &c->is_deterministic));
    if (strcasecmp(provider, "icu") == 0) {
        c->provider = PROVIDER_ICU;
        c->ctype = "";
        TRY_RETURN(check_given(c->locale, "locale"));
        if (sql_ascii_is_on(d->c))
            return ddl_unsupported(
                "current database's encoding is not supported with this provider");
        TRY_RETURN(collator_version(d->a, c->locale, &c->version));
        return read_text(d, options[VERSION], &c->version);
    }
    /* The two locales of the provider builtin equal those of libc here. */
    if (strcasecmp(provider, "libc") != 0 &&
        !(strcasecmp(provider, "builtin") == 0 && dialect_has(d->c, SINCE_17_COLLATIONS)))
        return status_new(ST_INVALID_OBJECT_DEFINITION, "unrecognized collation provider: %s",
                          provider);
    c->provider = PROVIDER_LIBC;
    c->ctype = c->locale;
    TRY_RETURN(read_text(d, options[COLLATE], &c->locale));
    TRY_RETURN(read_text(d, options[CTYPE], &c->ctype));
    TRY_RETURN(check_libc(c->locale, "lc_collate"));
    TRY_RETURN(check_libc(c->ctype, "lc_ctype"));
    return c->is_deterministic
               ? STATUS_OK
               : ddl_unsupported("nondeterministic collations not supported with this provider");
}

status ddl_create_collation(const struct ddl *d, const PgQuery__DefineStmt *s)
{
    static const char *const names[] = {"from",     "locale",        "lc_collate", "lc_ctype",
                                        "provider", "deterministic", "version",    NULL};
    const PgQuery__DefElem  *options[OPTIONS_END] = {0};
    struct collation         c;
    struct named_desc       *n;

    TRY_RETURN(
        options_by_name(d, "collation attribute", s->definition, s->n_definition, names, options));
    if (options[FROM] != NULL && s->n_definition > 1)
        return conflict("FROM cannot be specified together with any other options.");
    TRY_RETURN(options[FROM] != NULL ? copy(d, options[FROM], &c) : define(d, options, &c));
    TRY_RETURN(named_begin(d, OBJECT_COLLATION, name_of_parts(s->defnames, s->n_defnames),
                           s->if_not_exists, &n));
    if (n == NULL)
        return STATUS_OK;
    n->data = collation_data(d->a, &c);
    return catalog_put_named(d->v, n);
}

status ddl_alter_collation(const struct ddl *d, const PgQuery__AlterCollationStmt *s)
{
    struct written_name name = name_of_parts(s->collname, s->n_collname);
    struct named_desc  *n = NULL;
    struct collation    c;
    uint32_t            oid;
    const char         *before;

    TRY_RETURN(collation_find(d->v, name.schema, name.name, &oid));
    if (oid >= OID_FIRST_USER)
        TRY_RETURN(named_lock_by_oid(d, oid, false, &n));
    collation_by_oid(d->v, d->a, oid, &c);
    before = c.version;
    if (n != NULL && c.provider == PROVIDER_ICU)
        TRY_RETURN(collator_version(d->a, c.locale, &c.version));
    if (n == NULL || ddl_equal(before, c.version)) {
        ddl_notice(d, status_new(ST_SUCCESS, "version has not changed"));
        return STATUS_OK;
    }
    ddl_notice(d, status_new(ST_SUCCESS, "changing version from %s to %s", before, c.version));
    n->data = collation_data(d->a, &c);
    return catalog_put_named(d->v, n);
}
