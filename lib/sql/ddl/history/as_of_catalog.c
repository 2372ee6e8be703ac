/* Reads the catalog as of a timestamp, and checks whether a descriptor from that time is valid in
 * the current catalog. */
#include "retention/history.h"
#include "sql/catalog/builtin/index_class.h"
#include "sql/catalog/history/historical_view.h"
#include "sql/catalog/named/operator.h"
#include "sql/catalog/rule.h"
#include "sql/catalog/trigger.h"
#include "sql/catalog/named/types.h"
#include "sql/catalog/uses.h"
#include "sql/copier/definition.h"
#include "sql/ddl/rule.h"
#include "sql/ddl/history/undo.h"
#include "sql/statement/system_time.h"

/* ---- reading ---- */

status ddl_historical_time(const struct ddl *d, const PgQuery__Node *time, hlc_ts *out)
{
    struct txn_system *txns = catalog_view_txns(d->v);

    TRY_RETURN(system_time_eval(d->c, d->a, time, d->text,
                                d->hooks != NULL ? d->hooks->outer : NULL, out));
    TRY_RETURN(history_refresh(txns));
    return history_check(txns, HISTORY_CATALOG, *out);
}

status as_of_open(const struct ddl *d, hlc_ts ts, struct as_of_catalog *out)
{
    *out = (struct as_of_catalog){0};
    umap_init(&out->known, arena_heap(d->a));
    return txn_begin(catalog_view_txns(d->v), &(struct txn_options){.as_of = ts}, &out->reader);
}

void as_of_close(struct as_of_catalog *e)
{
    txn_free(e->reader);
    umap_deinit(&e->known);
}

status as_of_open_view(const struct ddl *d, const struct as_of_catalog *e, uint32_t database,
                       struct catalog_view **out)
{
    TRY_RETURN(catalog_view_open(catalog_view_catalog(d->v), e->reader, database, out));
    catalog_view_follow(*out, d->v);
    return STATUS_OK;
}

void as_of_override(const struct ddl *d, struct as_of_catalog *e, struct descriptor x)
{
    struct descriptor *kept = ARENA_NEW(d->a, struct descriptor);

    *kept = x;
    umap_put(&e->known, (uint64_t)x.kind << 32 | x.oid, kept);
}

static status read_known(const struct ddl *d, struct as_of_catalog *e, enum object_kind kind,
                         uint32_t oid, struct descriptor *out)
{
    const struct descriptor *known = umap_get(&e->known, (uint64_t)kind << 32 | oid);

    if (known != NULL) {
        *out = *known;
        return STATUS_OK;
    }
    TRY_RETURN(catalog_read(d->v, e->reader, kind, oid, out));
    as_of_override(d, e, (struct descriptor){kind, oid, {out->any}});
    return sql_maybe_yield(d->c);
}

/* A rule of version 0.2.0 gets the constraints that had those names at that timestamp. */
static status add_constraints(const struct ddl *d, struct as_of_catalog *e, struct rule_desc *r)
{
    for (size_t i = 0; i < r->definition.depends_count; i++) {
        const struct relation_dependency *x = &r->definition.depends[i];
        struct descriptor                 target;

        if (x->column != 0 || x->table_oid < OID_FIRST_USER)
            continue;
        TRY_RETURN(read_known(d, e, OBJECT_TABLE, x->table_oid, &target));
        if (target.any != NULL)
            rule_add_named_constraints(d, r, target.table);
    }
    return STATUS_OK;
}

static status renew_rules(const struct ddl *d, struct as_of_catalog *e, const struct table_desc **t)
{
    struct table_desc *copy = ARENA_NEW(d->a, struct table_desc);
    struct rule_desc  *rules = ARENA_ARRAY(d->a, struct rule_desc, (*t)->rule_count);

    *copy = **t;
    for (size_t i = 0; i < copy->rule_count; i++) {
        rules[i] = copy->rules[i];
        if (rule_lacks_constraints(&rules[i]))
            TRY_RETURN(add_constraints(d, e, &rules[i]));
    }
    copy->rules = rules;
    *t = copy;
    return STATUS_OK;
}

status as_of_get(const struct ddl *d, struct as_of_catalog *e, enum object_kind kind, uint32_t oid,
                 struct descriptor *out)
{
    TRY_RETURN(read_known(d, e, kind, oid, out));
    for (size_t i = 0; kind == OBJECT_TABLE && out->any != NULL && i < out->table->rule_count; i++)
        if (rule_lacks_constraints(&out->table->rules[i]))
            return renew_rules(d, e, &out->table);
    return STATUS_OK;
}

static bool may_be_needed(enum object_kind kind)
{
    return kind == OBJECT_TABLE || object_kind_is_named(kind);
}

static status as_of_find(const struct ddl *d, struct as_of_catalog *e, uint32_t oid,
                         struct descriptor *out)
{
    *out = (struct descriptor){0};
    for (enum object_kind kind = OBJECT_TABLE; kind < OBJECT_KIND_END && out->any == NULL; kind++)
        if (may_be_needed(kind))
            TRY_RETURN(as_of_get(d, e, kind, oid, out));
    return STATUS_OK;
}

const char *descriptor_label(const struct ddl *d, struct descriptor x)
{
    if (x.kind == OBJECT_TABLE)
        return arena_printf(d->a, "%s \"%s\"", relation_noun(x.table), x.table->name);
    if (x.kind == OBJECT_SCHEMA)
        return arena_printf(d->a, "schema \"%s\"", x.schema->name);
    if (x.kind == OBJECT_DATABASE)
        return arena_printf(d->a, "database \"%s\"", x.database->name);
    if (x.kind == OBJECT_CAST)
        return arena_printf(d->a, "cast from %s to %s",
                            ddl_type_name(d, x.named->cast->source_type),
                            ddl_type_name(d, x.named->cast->target_type));
    return arena_printf(d->a, "%s \"%s\"", named_kind_name(x.kind), x.named->name);
}

status provide_existing(void *arg, uint32_t oid, struct descriptor *out)
{
    const struct ddl *d = arg;

    *out = (struct descriptor){0};
    for (enum object_kind kind = OBJECT_TABLE; kind < OBJECT_KIND_END; kind++) {
        if (!may_be_needed(kind) || catalog_peek(d->v, kind, oid).any == NULL)
            continue;
        TRY_RETURN(catalog_lock(d->v, kind, oid, false));
        *out = catalog_peek(d->v, kind, oid);
        break;
    }
    return STATUS_OK;
}

/* ---- dependencies ---- */

#define TEMPLATE_HINT                                                                              \
    "CREATE DATABASE ... TEMPLATE ... AS OF SYSTEM TIME copies all objects as they were."

struct needs {
    struct references     r;
    const struct ddl     *d;
    struct as_of_catalog *as_of;
    struct descriptor     user;
    provide_fn           *provide;
    void                 *arg;
    struct umap           seen;
    uint32_t             *open; /* OIDs; a row type keeps its own OID */
    size_t                count, capacity;
};

static uint32_t note_need(struct references *r, enum reference_kind kind, uint32_t id)
{
    struct needs *n = CONTAINER_OF(r, struct needs, r);

    if (id % OID_ARRAY_OFFSET < OID_FIRST_USER) /* the row type of a system table never changes */
        return id;
    if (kind == REFERENCE_OBJECT && type_oid_is_user(id) && id % OID_ARRAY_OFFSET != n->user.oid &&
        umap_put(&n->seen, user_type_element(id), n) == NULL) {
        ARENA_GROW(n->d->a, n->open, n->count, n->capacity);
        n->open[n->count++] = user_type_element(id);
    }
    return id;
}

static status mismatch(const struct needs *n, struct descriptor need, const char *what)
{
    status st = status_new(ST_WRONG_STATE, "cannot bring back %s: it needs %s, which %s",
                           descriptor_label(n->d, n->user), descriptor_label(n->d, need), what);

    return status_hint(st, TEMPLATE_HINT);
}

/* The values of a type contain those of its fields, or of its base type. */
static status check_definition(struct needs *n, struct descriptor then, struct descriptor now)
{
    bool        has_values = n->user.kind == OBJECT_TABLE && n->user.table->kind == RELATION_TABLE;
    const char *why;

    if (!definition_fits(then, now, has_values ? 0 : FIT_NO_VALUES, &why))
        return now.kind != OBJECT_TYPE
                   ? mismatch(n, now, why)
                   : status_hint(mismatch(n, now, why), "Drop the constraint, and add it again "
                                                        "afterwards: that checks the rows.");
    if (then.kind == OBJECT_TYPE)
        (void)note_need(&n->r, REFERENCE_OBJECT, then.named->type.over);
    for (size_t i = 0; then.kind == OBJECT_TABLE && i < then.table->column_count; i++)
        if (!then.table->columns[i].dropped)
            (void)note_need(&n->r, REFERENCE_OBJECT, then.table->columns[i].type);
    return STATUS_OK;
}

/* An id that exists at neither time is a part, such as an index, or has never been used. */
static status check_need(struct needs *n, uint32_t id)
{
    struct descriptor then, now;

    TRY_RETURN(as_of_find(n->d, n->as_of, id % OID_ARRAY_OFFSET, &then));
    TRY_RETURN(n->provide(n->arg, id % OID_ARRAY_OFFSET, &now));
    if (now.any == NULL)
        return then.any != NULL ? mismatch(n, then, "has been dropped") : STATUS_OK;
    if (now.kind == OBJECT_TABLE && (now.table->kind == RELATION_COMPOSITE || id != now.oid))
        return then.any != NULL
                   ? check_definition(n, then, now)
                   : mismatch(n, now, "was created in the transaction that dropped it");
    return now.kind != OBJECT_TABLE && then.any != NULL ? check_definition(n, then, now)
                                                        : STATUS_OK;
}

static status check_reads(const struct needs *n, const struct relation_dependency *reads,
                          size_t count, enum column_fit needed)
{
    for (const struct relation_dependency *x = reads; count > 0; x++, count--) {
        struct descriptor then, now;

        if (x->column <= 0 || x->table_oid < OID_FIRST_USER || x->table_oid == n->user.oid)
            continue;
        TRY_RETURN(as_of_get(n->d, n->as_of, OBJECT_TABLE, x->table_oid, &then));
        TRY_RETURN(n->provide(n->arg, x->table_oid, &now));
        if (now.any == NULL)
            return status_new(ST_WRONG_STATE,
                              "cannot bring back %s: a relation that it reads is gone",
                              descriptor_label(n->d, n->user));
        if (column_fit(then.any != NULL ? then.table : now.table, now.table,
                       (size_t)x->column - 1) < needed)
            return mismatch(n, now, "has lost a column that it reads, or changed its type");
    }
    return STATUS_OK;
}

static status check_arbiter(const struct needs *n, const struct rule_desc *r,
                            const struct view_source *constraint)
{
    for (size_t i = 0; i < r->definition.depends_count; i++) {
        const struct relation_dependency *x = &r->definition.depends[i];
        struct descriptor                 now = n->user;

        if (x->column != 0 || x->table_oid < OID_FIRST_USER)
            continue;
        if (x->table_oid != n->user.oid)
            TRY_RETURN(n->provide(n->arg, x->table_oid, &now));
        if (now.any != NULL && table_constraint_by_oid(now.table, constraint->oid) != NULL)
            return STATUS_OK;
    }
    return status_hint(
        status_new(
            ST_WRONG_STATE,
            "cannot bring back %s: rule \"%s\" needs constraint \"%s\", which has been dropped",
            descriptor_label(n->d, n->user), r->name, constraint->name),
        TEMPLATE_HINT);
}

static status check_rule(const struct needs *n, const struct rule_desc *r)
{
    for (size_t i = 0; i < r->definition.source_count; i++)
        if (source_is_constraint(&r->definition.sources[i]))
            TRY_RETURN(check_arbiter(n, r, &r->definition.sources[i]));
    return check_reads(n, r->definition.depends, r->definition.depends_count, COLUMN_BINDS);
}

static status check_queries(const struct needs *n, const struct table_desc *t)
{
    for (size_t i = 0; i < t->policy_count; i++)
        for (int k = 0; k < POLICY_CLAUSES; k++)
            TRY_RETURN(check_reads(n, t->policies[i].clauses[k].depends,
                                   t->policies[i].clauses[k].depends_count, COLUMN_BINDS));
    for (size_t i = 0; i < t->rule_count; i++)
        TRY_RETURN(check_rule(n, &t->rules[i]));
    for (size_t i = 0; i < t->trigger_count; i++)
        TRY_RETURN(check_reads(n, t->triggers[i].condition.depends,
                               t->triggers[i].condition.depends_count, COLUMN_BINDS));
    /* The columns of a view have the lengths and collations of those that it reads. */
    return check_reads(n, t->depends, t->depends_count, COLUMN_SAME);
}

static status check_all(struct needs *n)
{
    TRY_RETURN(references_walk(&n->r, arena_heap(n->d->a), n->user, NULL));
    while (n->count > 0)
        TRY_RETURN(check_need(n, n->open[--n->count]));
    return n->user.kind == OBJECT_TABLE ? check_queries(n, n->user.table) : STATUS_OK;
}

status as_of_check_needs(const struct ddl *d, struct as_of_catalog *e, struct descriptor x,
                         provide_fn *provide, void *arg)
{
    struct needs n = {
        .r = {note_need}, .d = d, .as_of = e, .user = x, .provide = provide, .arg = arg};
    status st;

    umap_init(&n.seen, arena_heap(d->a));
    st = check_all(&n);
    umap_deinit(&n.seen);
    return st;
}

/* ---- members of extensions ---- */

static bool type_exists(const struct ddl *d, uint32_t type)
{
    struct type_place place;

    return type < OID_FIRST_USER || catalog_type_place(d->v, type, &place);
}

static bool has_all_members(const struct ddl *d, const struct table_desc *t)
{
    for (size_t i = 0; i < t->column_count; i++)
        if (!t->columns[i].dropped && !type_exists(d, t->columns[i].type))
            return false;
    for (const struct index_desc *x = t->indexes; x < t->indexes + t->index_count; x++)
        for (const struct index_part *p = x->parts; p < x->parts + x->part_count; p++)
            if (x->method != METHOD_BTREE && p->operator_class != NULL &&
                index_class_find(d->v, x->method, p->operator_class, p->type) == NULL)
                return false;
    return true;
}

status as_of_confirm_extensions(const struct ddl *d, struct descriptor x)
{
    struct uses uses;

    if (!may_be_needed(x.kind))
        return STATUS_OK;
    uses =
        x.kind == OBJECT_TABLE ? table_uses(d->v, d->a, x.table) : named_uses(d->v, d->a, x.named);
    for (size_t i = 0; i < uses.count; i++)
        if (catalog_peek(d->v, OBJECT_EXTENSION, uses.items[i].used).any != NULL)
            TRY_RETURN(catalog_lock(d->v, OBJECT_EXTENSION, uses.items[i].used, false));
    if (x.kind == OBJECT_TABLE ? has_all_members(d, x.table) : type_exists(d, x.named->type.over))
        return STATUS_OK;
    return status_hint(status_new(ST_WRONG_STATE,
                                  "cannot bring back %s: it needs a type or an operator class that "
                                  "has been dropped",
                                  descriptor_label(d, x)),
                       "If that belongs to an extension, create the extension first.");
}
