/* WITH (...) of tables and indexes. PostgreSQL's storage parameters are validated but have no
 * effect, because there are no pages and no vacuum to tune. Only our own "shards" and "gc_window",
 * those of upkeep.h, and the "lists" of ivfflat have an effect. */
#include "sql/ddl/internal.h"
#include "sql/ddl/history/gc_window.h"

#include <float.h>
#include <stdlib.h>

#include "range/shard.h"
#include "sql/ddl/upkeep.h"

enum option_kind { OPTION_BOOL, OPTION_INT, OPTION_REAL, OPTION_BOOL_OR_AUTO };

struct option_def {
    const char      *name;
    enum option_kind kind;
    double           min, max;
    unsigned         owners; /* a bit for each enum option_owner */
};

#define TABLES BIT(OPTIONS_OF_TABLE)

static const struct option_def known[] = {
    {"fillfactor", OPTION_INT, 10, 100,
     TABLES | BIT(METHOD_BTREE) | BIT(METHOD_HASH) | BIT(METHOD_GIST) | BIT(METHOD_SPGIST)},
    {"shards", OPTION_INT, 1, SHARDS_MAX, TABLES | BIT(METHOD_BTREE)},
    {"deduplicate_items", OPTION_BOOL, 0, 0, BIT(METHOD_BTREE)},
    {"buffering", OPTION_BOOL_OR_AUTO, 0, 0, BIT(METHOD_GIST)},
    {"fastupdate", OPTION_BOOL, 0, 0, BIT(METHOD_GIN)},
    {"gin_pending_list_limit", OPTION_INT, 64, INT32_MAX, BIT(METHOD_GIN)},
    {"pages_per_range", OPTION_INT, 1, 131072, BIT(METHOD_BRIN)},
    {"autosummarize", OPTION_BOOL, 0, 0, BIT(METHOD_BRIN)},
    {"m", OPTION_INT, 2, 100, BIT(METHOD_HNSW)},
    {"ef_construction", OPTION_INT, 4, 1000, BIT(METHOD_HNSW)},
    {"lists", OPTION_INT, 1, 32768, BIT(METHOD_IVFFLAT)},
    {"n_distinct", OPTION_REAL, -1, DBL_MAX, BIT(OPTIONS_OF_COLUMN)},
    /* PostgreSQL 15.20 gives it to each column, and an older pg_dump writes it. */
    {"pg_attver", OPTION_INT, 0, UINT32_MAX, BIT(OPTIONS_OF_COLUMN)},
    {"n_distinct_inherited", OPTION_REAL, -1, DBL_MAX, BIT(OPTIONS_OF_COLUMN)},
    {"siglen", OPTION_INT, 1, 2024, BIT(OPTIONS_OF_SIGNATURE)},
    {"n_distinct_per_range", OPTION_REAL, -1, INT32_MAX, BIT(OPTIONS_OF_BLOOM)},
    {"false_positive_rate", OPTION_REAL, 0.0001, 0.25, BIT(OPTIONS_OF_BLOOM)},
    {"values_per_range", OPTION_INT, 8, 256, BIT(OPTIONS_OF_MINMAX)},
    {"toast_tuple_target", OPTION_INT, 128, 8160, TABLES},
    {"parallel_workers", OPTION_INT, 0, 1024, TABLES},
    {"user_catalog_table", OPTION_BOOL, 0, 0, TABLES},
    {"vacuum_truncate", OPTION_BOOL, 0, 0, TABLES},
    {"vacuum_index_cleanup", OPTION_BOOL_OR_AUTO, 0, 0, TABLES},
    {"log_autovacuum_min_duration", OPTION_INT, -1, INT32_MAX, TABLES},
    {"autovacuum_enabled", OPTION_BOOL, 0, 0, TABLES},
    {"autovacuum_vacuum_threshold", OPTION_INT, 0, INT32_MAX, TABLES},
    {"autovacuum_vacuum_insert_threshold", OPTION_INT, -1, INT32_MAX, TABLES},
    {"autovacuum_analyze_threshold", OPTION_INT, 0, INT32_MAX, TABLES},
    {"autovacuum_vacuum_scale_factor", OPTION_REAL, 0, 100, TABLES},
    {"autovacuum_vacuum_insert_scale_factor", OPTION_REAL, 0, 100, TABLES},
    {"autovacuum_analyze_scale_factor", OPTION_REAL, 0, 100, TABLES},
    {"autovacuum_vacuum_cost_delay", OPTION_REAL, 0, 100, TABLES},
    {"autovacuum_vacuum_cost_limit", OPTION_INT, 1, 10000, TABLES},
    {"autovacuum_freeze_min_age", OPTION_INT, 0, 1000000000, TABLES},
    {"autovacuum_freeze_max_age", OPTION_INT, 100000, 2000000000, TABLES},
    {"autovacuum_freeze_table_age", OPTION_INT, 0, 2000000000, TABLES},
    {"autovacuum_multixact_freeze_min_age", OPTION_INT, 0, 1000000000, TABLES},
    {"autovacuum_multixact_freeze_max_age", OPTION_INT, 10000, 2000000000, TABLES},
    {"autovacuum_multixact_freeze_table_age", OPTION_INT, 0, 2000000000, TABLES},
};

bool option_bool(const char *text, bool *out)
{
    static const char *const words[] = {"true", "on", "yes", "1", "false", "off", "no", "0"};
    size_t                   size = strlen(text);

    for (size_t i = 0; i < ARRAY_LEN(words); i++) {
        bool whole = i == 1 || i == 3 || i == 5 || i == 7; /* "o" alone is ambiguous */

        if (size == 0 || strncasecmp(text, words[i], size) != 0 ||
            (whole && size < MIN(strlen(words[i]), (size_t)2)))
            continue;
        *out = i < 4;
        return true;
    }
    return false;
}

static status invalid(const char *kind, const struct option_def *o, const char *text)
{
    return status_new(ST_INVALID_PARAMETER_VALUE, "invalid value for %s option \"%s\": %s", kind,
                      o->name, text);
}

static status check_number(const struct option_def *o, const char *text)
{
    char  *end;
    double v = strtod(text, &end);
    int    digits = o->kind == OPTION_INT ? 0 : 6;

    if (end == text || *end != '\0' || (o->kind == OPTION_INT && strpbrk(text, ".eE") != NULL))
        return invalid(o->kind == OPTION_INT ? "integer" : "floating point", o, text);
    if (v >= o->min && v <= o->max)
        return STATUS_OK;
    return status_detail(status_new(ST_INVALID_PARAMETER_VALUE,
                                    "value %s out of bounds for option \"%s\"", text, o->name),
                         "Valid values are between \"%.*f\" and \"%.*f\".", digits, o->min, digits,
                         o->max);
}

static status check_value(const struct option_def *o, const char *text)
{
    bool ignored;

    switch (o->kind) {
    case OPTION_BOOL:
        return option_bool(text, &ignored) ? STATUS_OK : invalid("boolean", o, text);
    case OPTION_BOOL_OR_AUTO:
        return option_bool(text, &ignored) || strcasecmp(text, "auto") == 0
                   ? STATUS_OK
                   : invalid("enum", o, text);
    case OPTION_INT:
    case OPTION_REAL:
        break;
    }
    return check_number(o, text);
}

static const struct option_def *find(const char *name, enum option_owner owner)
{
    for (size_t i = 0; i < ARRAY_LEN(known); i++)
        if (ddl_equal(known[i].name, name) && (known[i].owners & BIT(owner)) != 0)
            return &known[i];
    return NULL;
}

static status check_one(const struct ddl *d, const PgQuery__DefElem *e, enum option_owner owner)
{
    const char              *text = e->arg == NULL ? "true" : defelem_text(d, e);
    const struct option_def *o;
    bool                     oids = false;

    if (given(e->defnamespace) &&
        !(owner == OPTIONS_OF_TABLE && ddl_equal(e->defnamespace, "toast")))
        return status_new(ST_INVALID_PARAMETER_VALUE, "unrecognized parameter namespace \"%s\"",
                          e->defnamespace);
    if (owner == OPTIONS_OF_TABLE && ddl_equal(e->defname, "oids")) {
        if (text != NULL && option_bool(text, &oids) && oids)
            return ddl_unsupported("tables declared WITH OIDS are not supported");
        return STATUS_OK;
    }
    if (owner == OPTIONS_OF_TABLE && !given(e->defnamespace) &&
        (ddl_equal(e->defname, WINDOW_NAME) || is_upkeep_option(e->defname)))
        return STATUS_OK; /* table_options_change() checks it */
    o = find(e->defname, owner);
    if (o == NULL || (given(e->defnamespace) && ddl_equal(o->name, "shards")))
        return status_new(ST_INVALID_PARAMETER_VALUE, "unrecognized parameter \"%s\"", e->defname);
    TRY_RETURN(check_value(o, text == NULL ? "" : text));
    if (!ddl_equal(o->name, "shards") && !ddl_equal(o->name, "lists"))
        ddl_notice(d, status_new(ST_SUCCESS, "storage parameter \"%s\" has no effect", e->defname));
    return STATUS_OK;
}

status options_check(const struct ddl *d, PgQuery__Node *const *options, size_t count,
                     enum option_owner owner)
{
    for (size_t i = 0; i < count; i++) {
        const PgQuery__DefElem *e = options[i]->def_elem;

        for (size_t k = 0; k < i; k++)
            if (ddl_equal(options[k]->def_elem->defname, e->defname) &&
                ddl_equal(options[k]->def_elem->defnamespace, e->defnamespace))
                return status_new(ST_INVALID_PARAMETER_VALUE,
                                  "parameter \"%s\" specified more than once", e->defname);
        TRY_RETURN(check_one(d, e, owner));
    }
    return STATUS_OK;
}

status options_check_reset(PgQuery__Node *const *options, size_t count)
{
    for (size_t i = 0; i < count; i++)
        if (options[i]->def_elem->arg != NULL)
            return status_new(ST_SYNTAX_ERROR, "RESET must not include values for parameters");
    return STATUS_OK;
}

/* ---- options that are stored, for the catalogs and for dumps ---- */

/* Remove the options with these names; returns NULL if none is left. No value contains a comma. */
static const char *without(const struct ddl *d, const char *text, PgQuery__Node *const *options,
                           size_t count)
{
    const char *kept = NULL;

    while (text != NULL && text[0] != '\0') {
        slice name = slice_make(text, strcspn(text, "=")),
              item = slice_make(text, strcspn(text, ","));
        bool stays = true;

        for (size_t i = 0; i < count; i++)
            stays &= !slice_eq_cstr(name, options[i]->def_elem->defname);
        if (stays)
            kept = arena_printf(d->a, "%s%s%.*s", kept != NULL ? kept : "", kept != NULL ? "," : "",
                                SLICE_FMT(item));
        text += item.size + (text[item.size] == ',');
    }
    return kept;
}

status options_set(const struct ddl *d, PgQuery__Node *const *options, size_t count,
                   enum option_owner owner, const char **text)
{
    TRY_RETURN(options_check(d, options, count, owner));
    *text = without(d, *text, options, count);
    for (size_t i = 0; i < count; i++) {
        const PgQuery__DefElem *e = options[i]->def_elem;

        *text =
            arena_printf(d->a, "%s%s%s=%s", *text != NULL ? *text : "", *text != NULL ? "," : "",
                         e->defname, e->arg == NULL ? "true" : defelem_text(d, e));
    }
    return STATUS_OK;
}

status options_reset(const struct ddl *d, PgQuery__Node *const *options, size_t count,
                     const char **text)
{
    TRY_RETURN(options_check_reset(options, count));
    *text = without(d, *text, options, count);
    return STATUS_OK;
}

void relation_put_option(const struct ddl *d, struct table_desc *t, const char *name,
                         const char *value)
{
    const char **kept = ARENA_ARRAY(d->a, const char *, t->option_count + 1);
    const char  *prefix = arena_printf(d->a, "%s=", name);
    size_t       count = 0;

    for (size_t i = 0; i < t->option_count; i++)
        if (strncmp(t->options[i], prefix, strlen(prefix)) != 0)
            kept[count++] = t->options[i];
    if (value != NULL)
        kept[count++] = arena_printf(d->a, "%s%s", prefix, value);
    t->options = kept;
    t->option_count = count;
}

/* The primary index stores "shards". There is no TOAST table that could store its parameters. */
status table_options_change(const struct ddl *d, struct table_desc *t,
                            PgQuery__Node *const *options, size_t count, bool sets)
{
    bool changes_upkeep = false;

    for (size_t i = 0; i < count; i++) {
        const PgQuery__DefElem *e = options[i]->def_elem;

        if (given(e->defnamespace) || ddl_equal(e->defname, "shards") ||
            ddl_equal(e->defname, "oids"))
            continue;
        if (sets && ddl_equal(e->defname, WINDOW_NAME))
            TRY_RETURN(window_check_table(t, defelem_text(d, e)));
        relation_put_option(d, t, e->defname,
                            !sets            ? NULL
                            : e->arg == NULL ? "true"
                                             : defelem_text(d, e));
        changes_upkeep |= is_upkeep_option(e->defname);
    }
    return changes_upkeep ? upkeep_follow_options(d, t) : STATUS_OK;
}
