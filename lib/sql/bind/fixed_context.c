#include "sql/bind/fixed_context.h"

#include <stdio.h>
#include <xxhash.h>

#include "base/hmap.h"
#include "cluster/version.h"
#include "sql/access/access.h"
#include "sql/bind/bind.h"
#include "sql/catalog/change.h"
#include "sql/catalog/dependencies/stored_text.h"
#include "sql/catalog/named/named.h"
#include "sql/parse/identifiers.h"
#include "sql/types/datetime/timezone.h"
#include "sql/types/text/keywords.h"
#include "sql/types/user.h"

/* The stored text has three lines. The first has seven numbers: the dialect, the newest dialect, the
 * date style, the date order, the interval style, extra_float_digits, and the flags below. The time
 * zone and the search path follow. In the path, pg_OID follows each schema of the creator. */
enum { ESCAPES_BYTES = 1, HAS_DOLLAR = 2, QUOTES_ALL = 4, CONFORMS = 8, IS_OF_LOGINS = 16 };

enum { PATH_MAX_NAMES = 59 }; /* maintenance adds four, and search_path may have 63 */

/* ---- what depends on a context ---- */

static unsigned dependencies_of_output(uint32_t oid)
{
    const struct type *t = type_by_oid(type_base_oid(oid));

    if (t == NULL || t->oid == OID_BYTEA || type_is_record(t->oid))
        return DEPENDS_DIGITS | DEPENDS_STYLES;
    if (t->datum_kind == DATUM_FLOAT || t->category == 'G' || strcmp(t->name, "cube") == 0)
        return DEPENDS_DIGITS;
    if (t->element_oid != 0 || t->subtype_oid != 0)
        return dependencies_of_output(t->element_oid != 0 ? t->element_oid : t->subtype_oid);
    return 0;
}

/* In the dialect 17, .datetime() reads more texts, for which a filter is otherwise unknown. */
static bool may_read_datetime(const struct expr *e)
{
    static const char method[] = ".datetime(";

    if (e->kind != EXPR_CONST || e->type != OID_JSONPATH)
        return type_base_oid(e->type) == OID_JSONPATH ||
               type_element_oid(type_base_oid(e->type)) == OID_JSONPATH;
    return !e->constant.is_null &&
           memmem(e->constant.value.s.data, e->constant.value.s.size, method, strlen(method));
}

struct operands {
    bool     are_printed;
    unsigned found;
};

static bool examine_operand(struct expr **operand, void *operands)
{
    struct operands *o = operands;

    o->found |= o->are_printed ? dependencies_of_output((*operand)->type) : 0;
    o->found |= may_read_datetime(*operand) ? DEPENDS_RESULTS : 0;
    return true;
}

unsigned expr_own_dependencies(const struct expr *e)
{
    const struct function *fn = expr_function(e);
    bool                   is_io = e->kind == EXPR_CAST && e->cast.method == CAST_BY_IO;
    struct operands        o = {.are_printed = is_io};

    if (fn == NULL && !is_io)
        return 0;
    if (fn != NULL && fn->user != NULL)
        return DEPENDS_SESSION;
    if (fn != NULL)
        o = (struct operands){is_io || (fn->effects & EFFECT_OUTPUT) != 0, fn->dependencies};
    (void)expr_walk_children((struct expr *)(uintptr_t)e, examine_operand, &o);
    return o.found | (expr_own_volatility(e) != VOLATILITY_IMMUTABLE ? DEPENDS_SESSION : 0);
}

static bool lacks_dependencies(struct expr **e, void *dependencies)
{
    return (expr_own_dependencies(*e) & *(unsigned *)dependencies) == 0 &&
           expr_walk_children(*e, lacks_dependencies, dependencies);
}

bool expr_depends_on(const struct expr *e, unsigned dependencies)
{
    struct expr *root = (struct expr *)(uintptr_t)e; /* the walk only reads */

    return e != NULL && !lacks_dependencies(&root, &dependencies);
}

/* ---- search paths ---- */

/* The database's path, if its owner, who can set it, could gain the privileges of `role` that way.
 * Otherwise NULL. */
static const char *untrusted_path(struct catalog_view *v, uint32_t role)
{
    const struct database_desc *database = catalog_own_database(v);
    const char                 *path =
        database != NULL ? stored_setting_find(&database->settings, 0, "search_path", NULL) : NULL;

    return path != NULL && !access_has_role(v, database->owner_oid, role) ? path : NULL;
}

/* The search path that the role's sessions start with, if one is stored. */
static const char *stored_path(struct catalog_view *v, const struct role_desc *role)
{
    const struct database_desc *database = catalog_own_database(v);
    const char                 *path = "";

    if (database == NULL || role == NULL)
        return path;
    if (untrusted_path(v, role->oid) == NULL)
        path = stored_setting_find(&database->settings, 0, "search_path", path);
    path = stored_setting_find(&role->settings, 0, "search_path", path);
    return stored_setting_find(&role->settings, database->oid, "search_path", path);
}

static void append_schema(struct buf *path, const char *name)
{
    reg_quote_identifier(slice_cstr(name), path);
    buf_append_cstr(path, ", ");
}

/* NULL if `t` is NULL or temporary. */
static const char *schema_of(struct catalog_view *v, const struct table_desc *t)
{
    const struct schema_desc *schema = t != NULL ? catalog_peek_schema(v, t->schema_oid) : NULL;

    return schema != NULL && !schema->is_temporary ? schema->name : NULL;
}

/* The table's schema, the stored path of `owner`, and public. `t` may be NULL. */
static void append_default_path(struct catalog_view *v, struct arena *a, const struct table_desc *t,
                                uint32_t owner, struct buf *path)
{
    const struct role_desc *role = catalog_peek_role(v, owner);
    const char             *names[PATH_MAX_NAMES], *own = schema_of(v, t);
    size_t count = split_identifiers(arena_strdup(a, stored_path(v, role)), names, PATH_MAX_NAMES);

    if (own != NULL && !cstrs_contain(names, count, own) &&
        (count == 0 || strcmp(own, "public") != 0))
        append_schema(path, own);
    for (size_t i = 0; i < count; i++)
        if (names[i][0] != '\0' && strncmp(names[i], "pg_", strlen("pg_")) != 0)
            append_schema(path, strcmp(names[i], "$user") == 0 ? role->name : names[i]);
    buf_append_cstr(path, "public");
}

/* Only schemas that exist. An empty path marks a session that loads a dump. Its settings suit the
 * dump's format, so they do not count. */
static status take_from_session(struct sql_context *c, struct arena *a, const struct table_desc *t,
                                struct buf *path, bool *is_loading)
{
    const char                *untrusted = untrusted_path(c->catalog, t->owner_oid), *setting;
    const struct schema_desc **schemas;
    size_t                     count;

    if (c->session == NULL)
        return STATUS_OK;
    TRY_RETURN(c->setting_get(c, SLICE_LIT("search_path"), a, &setting));
    if (untrusted != NULL && strcmp(untrusted, setting) == 0)
        return STATUS_OK;
    TRY_RETURN(catalog_search_path(c->catalog, a, false, &schemas, &count));
    for (size_t i = 0; i < count; i++)
        if (!schemas[i]->is_temporary && (count > 1 || schemas[i]->oid != OID_SCHEMA_PG_CATALOG)) {
            append_schema(path, schemas[i]->name);
            buf_printf(path, "pg_%u, ", schemas[i]->oid);
        }
    *is_loading = path->size == 0;
    return STATUS_OK;
}

/* ---- recording ---- */

/* The first two lines. */
static const char *format_values(struct arena *a, const struct sql_settings *s, bool is_of_logins)
{
    int flags = ESCAPES_BYTES * s->bytea_output_escape + HAS_DOLLAR * s->has_dollar +
                QUOTES_ALL * s->quotes_all + CONFORMS * s->standard_conforming_strings +
                IS_OF_LOGINS * is_of_logins;

    return arena_printf(a, "%d %d %d %d %d %d %d\n%s\n", s->database.dialect,
                        s->database.newest_dialect, (int)s->date_style, (int)s->date_order,
                        (int)s->interval_style, MIN(s->extra_float_digits, 1), flags,
                        s->time_zone != NULL ? time_zone_name(s->time_zone) : "UTC");
}

static status record(struct sql_context *c, struct arena *a, const struct table_desc *t,
                     const struct expr *e, bool takes_path, const char **stored)
{
    struct sql_settings    own = c->settings, logins = own;
    SCOPED(buf) struct buf path = {.heap = arena_heap(a)};
    bool                   is_loading = false;

    if (*stored != NULL || (e != NULL && !expr_depends_on(e, DEPENDS_CONTEXT)) ||
        !gate_is_open(catalog_view_txns(c->catalog), GATE_CORRECTED_RESULTS))
        return STATUS_OK;
    if (takes_path)
        TRY_RETURN(take_from_session(c, a, t, &path, &is_loading));
    if (c->login_settings != NULL) {
        TRY_RETURN(c->login_settings(c, a, t->owner_oid, false, &logins));
        TRY_RETURN(c->login_settings(c, a, t->owner_oid, !is_loading, &own));
    }
    bool is_of_logins = strcmp(format_values(a, &own, true), format_values(a, &logins, true)) == 0;

    append_default_path(c->catalog, a, t, t->owner_oid, &path);
    *stored = arena_printf(a, "%s%s", format_values(a, &own, is_of_logins), buf_cstr(&path));
    return STATUS_OK;
}

bool fixed_context_update(struct arena *a, const struct sql_settings *logins, const char **stored)
{
    const char         *zone = *stored != NULL ? strchr(*stored, '\n') : NULL;
    const char         *path = zone != NULL ? strchr(zone + 1, '\n') : NULL;
    struct sql_settings s = *logins;
    unsigned            dialect, newest, flags;

    if (path == NULL ||
        sscanf(*stored, "%u %u %*u %*u %*u %*d %u", &dialect, &newest, &flags) != 3 ||
        (flags & IS_OF_LOGINS) == 0)
        return false;
    s.database.dialect = (uint8_t)dialect;
    s.database.newest_dialect = (uint8_t)newest;
    s.quotes_all = (flags & QUOTES_ALL) != 0;
    s.standard_conforming_strings = (flags & CONFORMS) != 0;
    const char *before = *stored;

    *stored = arena_printf(a, "%s%s", format_values(a, &s, true), path + 1);
    return strcmp(*stored, before) != 0;
}

status fixed_context_record(struct sql_context *c, struct arena *a, const struct table_desc *t,
                            const struct expr *e, const char **stored)
{
    return record(c, a, t, e, true, stored);
}

status fixed_context_assume(struct sql_context *c, struct arena *a, const struct table_desc *t,
                            const struct expr *e, const char **stored)
{
    return record(c, a, t, e, false, stored);
}

const char *fixed_context_renew(const struct sql_context *c, struct arena *a, const char *stored)
{
    int size = 0;

    if (stored == NULL || sscanf(stored, "%*d %*d%n", &size) == EOF)
        return stored;
    return arena_printf(a, "%d %d%s", c->settings.database.dialect,
                        c->settings.database.newest_dialect, stored + size);
}

/* ---- reading ---- */

static bool may_act_as(struct catalog_view *v, uint32_t role, uint32_t owner)
{
    const struct database_desc *database = catalog_own_database(v);

    if (role == OID_ROLE_DATABASE_OWNER && database != NULL)
        role = database->owner_oid;
    return role != OID_ROLE_PUBLIC && access_has_role(v, role, owner);
}

/* `next` is the name after it in the stored path. */
static enum schema_trust trust_in(struct catalog_view *v, const struct schema_desc *s,
                                  uint32_t owner, const char *next)
{
    bool is_safe = may_act_as(v, s->owner_oid, owner);
    char mark[16];

    for (size_t i = 0; s->acl != NULL && i < s->acl->count; i++)
        is_safe &= (s->acl->items[i].privileges & ACL_CREATE) == 0 ||
                   may_act_as(v, s->acl->items[i].grantee, owner);
    snprintf(mark, sizeof mark, "pg_%u", s->oid);
    return is_safe                   ? TRUSTED_BY_ALL
           : strcmp(next, mark) == 0 ? TRUSTED_BY_OWNER
                                     : TRUSTED_BY_NOBODY;
}

/* Keep the names of the schemas that exist. */
static void judge_path(struct catalog_view *v, struct arena *a, const struct table_desc *t,
                       struct fixed_context *x)
{
    size_t count = x->path_count;

    x->trust = ARENA_ARRAY(a, enum schema_trust, count);
    x->path_count = 0;
    for (size_t i = 0; i < count; i++) {
        const struct schema_desc *s = catalog_peek_schema_named(v, x->path[i]);

        if (s == NULL)
            continue;
        x->trust[x->path_count] = trust_in(v, s, t->owner_oid, i + 1 < count ? x->path[i + 1] : "");
        x->path[x->path_count++] = x->path[i];
    }
}

static status parse(struct sql_context *c, struct arena *a, const struct table_desc *t,
                    const char *stored, struct fixed_context *x)
{
    char                  *zone = strchr(arena_strdup(a, stored), '\n');
    char                  *path = zone != NULL ? strchr(++zone, '\n') : NULL;
    SCOPED(buf) struct buf names = {.heap = arena_heap(a)};
    unsigned               dialect, newest, style, order, intervals, flags;
    int                    digits;

    if (path == NULL ||
        sscanf(stored, "%u %u %u %u %u %d %u", &dialect, &newest, &style, &order, &intervals,
               &digits, &flags) != 7 ||
        MAX(dialect, newest) >= DIALECT_COUNT || style > DATE_STYLE_GERMAN ||
        order > DATE_ORDER_YMD || intervals > INTERVAL_ISO_8601 || digits < -15 || digits > 1)
        return status_new(ST_CORRUPT, "relation \"%s\" has a damaged context", t->name);
    *path++ = '\0';
    buf_printf(&names, "%s, ", path);
    /* Schemas may have been renamed since. */
    append_default_path(c->catalog, a, t, t->owner_oid, &names);
    size_t names_max = names.size / 2 + 1;

    *x = (struct fixed_context){
        .hash = XXH3_64bits_withSeed(stored, strlen(stored), t->schema_oid) | 1,
        .settings = {.database.dialect = (uint8_t)dialect,
                     .database.newest_dialect = (uint8_t)newest,
                     .date_style = (enum date_style)style,
                     .date_order = (enum date_order)order,
                     .interval_style = (enum interval_style)intervals,
                     .extra_float_digits = digits,
                     .bytea_output_escape = (flags & ESCAPES_BYTES) != 0,
                     .has_dollar = (flags & HAS_DOLLAR) != 0,
                     .quotes_all = (flags & QUOTES_ALL) != 0,
                     .standard_conforming_strings = (flags & CONFORMS) != 0},
        .zone_name = zone,
        .path = ARENA_ARRAY(a, const char *, names_max)};
    x->path_count = split_identifiers(arena_cstr(a, buf_slice(&names)), x->path, names_max);
    judge_path(c->catalog, a, t, x);
    st_clear(time_zone_find(c->time_zones, slice_cstr(zone), &x->settings.time_zone));
    return STATUS_OK;
}

const char *maintenance_search_path(struct sql_context *c, struct arena *a,
                                    struct maintenance maintenance)
{
    const struct table_desc *t = catalog_peek_table(c->catalog, maintenance.table);
    SCOPED(buf) struct buf   path = {.heap = arena_heap(a)};
    struct fixed_context     x = {0};

    if (t != NULL && relation_is_materialized(t) && t->indexes[0].context != NULL)
        st_clear(parse(c, a, t, t->indexes[0].context, &x));
    for (size_t i = 0; i < MIN(x.path_count, (size_t)PATH_MAX_NAMES / 2); i++)
        if (x.trust[i] != TRUSTED_BY_NOBODY)
            append_schema(&path, x.path[i]);
    append_default_path(c->catalog, a, t, maintenance.owner, &path);
    return arena_printf(a, "%s%s, pg_temp", x.path_count > 0 ? "" : "pg_catalog, ",
                        buf_cstr(&path));
}

void fixed_settings_copy(struct sql_settings *to, const struct sql_settings *from)
{
    to->database.dialect = from->database.dialect;
    to->database.newest_dialect = from->database.newest_dialect;
    to->time_zone = from->time_zone;
    to->date_style = from->date_style;
    to->date_order = from->date_order;
    to->interval_style = from->interval_style;
    to->extra_float_digits = from->extra_float_digits;
    to->bytea_output_escape = from->bytea_output_escape;
    to->has_dollar = from->has_dollar;
    to->quotes_all = from->quotes_all;
    to->standard_conforming_strings = from->standard_conforming_strings;
}

/* The dependencies of built-in functions for which the two give different results. */
static unsigned differences(const struct sql_settings *x, const struct sql_settings *y)
{
    bool has_other_styles = x->bytea_output_escape != y->bytea_output_escape ||
                            x->date_style != y->date_style || x->date_order != y->date_order ||
                            x->interval_style != y->interval_style;

    return dialects_differ_in(x->database, y->database) |
           (x->quotes_all != y->quotes_all ? DEPENDS_QUOTING : 0) |
           (MIN(x->extra_float_digits, 1) != MIN(y->extra_float_digits, 1) ? DEPENDS_DIGITS : 0) |
           (has_other_styles ? DEPENDS_STYLES : 0);
}

unsigned dialects_differ_in(struct database_traits x, struct database_traits y)
{
    bool quoting = traits_have(x, SINCE_17_GRAMMAR) != traits_have(y, SINCE_17_GRAMMAR);
    bool results = traits_have(x, SINCE_17_RESULTS) != traits_have(y, SINCE_17_RESULTS);

    return (quoting ? DEPENDS_QUOTING : 0) | (results ? DEPENDS_RESULTS : 0);
}

struct marking {
    const struct fixed_context *context;
    unsigned                    differences;
};

static bool mark(struct expr **e, void *marking)
{
    const struct marking *m = marking;
    unsigned              dependencies = expr_own_dependencies(*e);

    if (dependencies & DEPENDS_CONTEXT)
        (*e)->context = m->context;
    (*e)->matches_no_query = (dependencies & m->differences) != 0;
    return expr_walk_children(*e, mark, marking);
}

status bind_derived_text(struct sql_context *c, struct arena *a, const char *text,
                         const char *stored, const struct table_desc *t, uint32_t type,
                         int32_t typmod, struct expr **out)
{
    TRY_RETURN(bind_expression_text(c, a, text, t, type, typmod, out));
    if (stored == NULL)
        return STATUS_OK;
    struct fixed_context *x = ARENA_NEW(a, struct fixed_context);

    TRY_RETURN(parse(c, a, t, stored, x));
    (void)mark(out, &(struct marking){x, differences(&x->settings, &c->settings)});
    return STATUS_OK;
}

static bool text_has_call(const char *text, const struct expr *call)
{
    for (uint32_t oid; (oid = stored_text_next_object(&text)) != 0;)
        if (oid == call->call.fn->oid || (call->call.op != NULL && oid == call->call.op->oid))
            return true;
    return false;
}

static bool definition_has_call(const struct table_desc *t, const struct index_desc *x,
                                const struct expr *call)
{
    const struct partitioning *key = &t->hierarchy.partitioning;
    const struct index_part   *parts = x == t->indexes ? key->parts : x->parts;

    for (size_t i = 0; i < (x == t->indexes ? key->part_count : x->part_count); i++)
        if (text_has_call(parts[i].expression_text, call))
            return true;
    return text_has_call(x->predicate_text, call);
}

/* The path decides which code the routine runs, with the privileges of the reader. So it applies only
 * if the table's owner could replace the routine anyway. */
static void keep_readers_names(const struct sql_context *c, struct fixed_context *x)
{
    x->path_count = 0;
    x->settings.standard_conforming_strings = c->settings.standard_conforming_strings;
    x->hash = hash_u64(x->hash) | 1;
}

status fixed_context_follow(struct sql_context *c, struct arena *a, const struct table_desc *t,
                            struct expr *call)
{
    for (size_t i = 0; call->context == NULL && i < t->index_count; i++) {
        if (t->indexes[i].context == NULL || !definition_has_call(t, &t->indexes[i], call))
            continue;
        struct fixed_context *x = ARENA_NEW(a, struct fixed_context);

        TRY_RETURN(parse(c, a, t, t->indexes[i].context, x));
        if (!access_has_role(c->catalog, t->owner_oid, call->call.fn->user->owner_oid))
            keep_readers_names(c, x);
        call->context = x;
    }
    return STATUS_OK;
}
