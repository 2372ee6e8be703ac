/* The dependencies of a single restored table. An existing object of the same name replaces the old
 * one if it is compatible. If there is none, the old object is restored too, unless it has rows or
 * reads rows. */
#include "sql/catalog/builtin/index_class.h"
#include "sql/catalog/named/operator.h"
#include "sql/catalog/policy.h"
#include "sql/catalog/named/routine.h"
#include "sql/catalog/rule.h"
#include "sql/copier/definition.h"
#include "sql/ddl/restore/internal.h"

enum { DOMAINS_MAX = 1000 };

#define WHOLE_HINT "Restore its database under another name instead."

/* ---- finding ---- */

struct search {
    struct catalog_restore *r;
    const struct ddl       *d;
    struct item           **open;
    size_t                  count, capacity;
    const struct item      *user;    /* whose dependencies are being listed */
    const struct item      *missing; /* a relation */
};

static bool can_be_brought(const struct search *s, struct descriptor x)
{
    return x.kind != OBJECT_TABLE || x.table->kind == RELATION_COMPOSITE ||
           x.table->kind == RELATION_SEQUENCE ||
           (x.table->kind == RELATION_VIEW && s->user->old.kind == OBJECT_EXTENSION);
}

static void need(struct search *s, struct item *it, bool as_row_type)
{
    if (it == NULL || (it->use != ITEM_UNUSED && (it->is_row_type || !as_row_type)))
        return;
    if (it->match == 0 && !it->is_own && !can_be_brought(s, it->old))
        s->missing = it;
    it->use = it->match != 0 ? ITEM_EXISTING : ITEM_BROUGHT;
    it->is_row_type = as_row_type;
    ARENA_GROW(s->d->a, s->open, s->count, s->capacity);
    s->open[s->count++] = it;
}

/* `oid` may be that of a member. */
static void need_extension(struct search *s, uint32_t oid)
{
    struct catalog_restore *r = s->r;

    for (size_t i = 0; oid >= OID_FIRST_EXTENSION && i < r->item_count; i++)
        if (r->items[i].old.kind == OBJECT_EXTENSION &&
            r->items[i].old.named->number == (oid - OID_FIRST_EXTENSION) / EXTENSION_OIDS)
            need(s, &r->items[i], false);
}

static void note(void *arg, enum reference_kind kind, uint32_t id)
{
    struct search *s = arg;
    struct item   *it = item_by_old(s->r, kind, id);

    if (kind == REFERENCE_SCHEMA && !(s->user->is_own && s->r->into_schema != NULL))
        need(s, it, false);
    if (kind != REFERENCE_OBJECT)
        return;
    need_extension(s, id);
    need(s, it,
         it != NULL && it->old.kind == OBJECT_TABLE &&
             (id != it->old.oid || it->old.table->kind == RELATION_COMPOSITE));
}

static bool is_default_class(const struct catalog_restore *r, const struct index_desc *x,
                             const struct index_class *k, uint32_t type)
{
    struct descriptor below = source_find(r, type);

    for (int i = 0; i < DOMAINS_MAX && below.oid == type && below.kind == OBJECT_TYPE &&
                    below.named->type.kind == TYPE_DOMAIN;
         i++)
        below = source_find(r, type = below.named->type.over);
    if (type_oid_is_user(type))
        return k->is_default && k->type == OID_ANYENUM && below.oid == type &&
               below.kind == OBJECT_TYPE && below.named->type.kind == TYPE_ENUM;
    return k->is_default && type_by_oid(type) != NULL && index_class_accepts(k, type) &&
           index_class_find(NULL, x->method, NULL, type) == NULL;
}

/* An index has only the name of its operator class, or not even that. */
static void need_classes(struct search *s, const struct index_desc *x)
{
    const struct index_class *k;

    for (size_t i = 0; x->method != METHOD_BTREE && (k = index_class_at(i)) != NULL; i++)
        for (const struct index_part *p = x->parts; p < x->parts + x->part_count; p++)
            if (k->oid >= OID_FIRST_EXTENSION &&
                k->method_oid == index_method_def(x->method)->oid &&
                (p->operator_class != NULL ? ddl_equal(p->operator_class, k->name)
                                           : is_default_class(s->r, x, k, p->type)))
                need_extension(s, k->oid);
}

/* For an existing object, list only what determines the meaning of stored values and keys. */
static status list_needs(struct search *s, const struct item *it)
{
    struct descriptor x = it->old;

    s->user = it;
    if (it->use == ITEM_BROUGHT || x.kind == OBJECT_SEARCH_CONFIG) {
        for (size_t i = 0; x.kind == OBJECT_TABLE && i < x.table->index_count; i++)
            need_classes(s, &x.table->indexes[i]);
        return source_list_ids(s->r, x, true, note, s);
    }
    if (x.kind == OBJECT_TYPE) {
        note(s, REFERENCE_OBJECT, x.named->type.over);
        note(s, REFERENCE_OBJECT, x.named->type.collation);
        note(s, REFERENCE_OBJECT, x.named->type.partner);
    }
    for (size_t i = 0; it->is_row_type && i < x.table->column_count; i++) {
        if (x.table->columns[i].dropped)
            continue;
        note(s, REFERENCE_OBJECT, x.table->columns[i].type);
        note(s, REFERENCE_OBJECT, x.table->columns[i].collation);
    }
    return STATUS_OK;
}

status needs_find(struct catalog_restore *r, const struct ddl *d)
{
    struct search s = {.r = r, .d = d, .user = r->table};

    if (r->database->match == 0 && r->into_database != NULL)
        return status_new(ST_UNDEFINED_DATABASE, "database \"%s\" does not exist",
                          r->into_database);
    r->database->use = r->database->match != 0 ? ITEM_EXISTING : ITEM_BROUGHT;
    for (struct item *it = r->items; it < r->items + r->item_count; it++)
        if (it->is_own)
            need(&s, it, false);
    while (s.count > 0 && s.missing == NULL) {
        TRY_RETURN(list_needs(&s, s.open[--s.count]));
        TRY_RETURN(sql_maybe_yield(d->c));
    }
    if (s.missing == NULL)
        return STATUS_OK;
    return status_hint(status_new(ST_UNDEFINED_TABLE,
                                  "cannot restore %s: it needs %s, which does not exist",
                                  r->subject, descriptor_label(d, s.missing->old)),
                       "Restore that first, or restore the whole database under another name.");
}

status needs_warn_of_callees(const struct catalog_restore *r, const struct ddl *d)
{
    const struct item **callers = ARENA_ARRAY(d->a, const struct item *, r->item_count);
    bool               *is_told = ARENA_ARRAY(d->a, bool, r->item_count);
    size_t              count = 0;

    for (const struct item *it = r->items; it < r->items + r->item_count; it++)
        if (it->old.kind == OBJECT_ROUTINE && it->use == ITEM_BROUGHT)
            callers[count++] = it;
    for (size_t i = 0; i < count; i++) {
        for (size_t k = 0; k < r->item_count; k++) {
            const struct item *it = &r->items[k];

            TRY_RETURN(sql_maybe_yield(d->c));
            if (it->old.kind != OBJECT_ROUTINE || it->use != ITEM_UNUSED || it->match != 0 ||
                is_told[k] || callers[i]->old.named->routine->body_form != BODY_STRING ||
                !routine_mentions_call(callers[i]->old.named->routine, it->old.named->name))
                continue;
            is_told[k] = true;
            callers[count++] = it;
            ddl_warning(
                d,
                status_new(ST_SUCCESS,
                           "%s calls %s, which is not restored: create it before you use the table",
                           descriptor_label(d, callers[i]->old), descriptor_label(d, it->old)));
        }
    }
    return STATUS_OK;
}

/* ---- compatibility: `old` has the new ids ---- */

/* Returns NULL if it is compatible. */
static const char *mismatch_of(const struct item *it, struct descriptor now)
{
    const char *why = NULL;

    if (now.kind == OBJECT_TABLE && it->new.table->kind != now.table->kind)
        return "is another kind of relation";
    if (now.kind != OBJECT_TABLE || it->is_row_type)
        (void)definition_fits(it->new, now, FIT_BY_NAME, &why);
    return why;
}

static bool has_same_column(const struct table_desc *old, const struct table_desc *now, size_t i)
{
    return column_fit(old, now, i) == COLUMN_SAME &&
           ddl_equal(old->columns[i].name, now->columns[i].name);
}

static status refuse(const struct catalog_restore *r, const struct ddl *d, const struct item *it,
                     const char *mismatch)
{
    return status_hint(status_new(ST_DATATYPE_MISMATCH, "cannot restore %s: it needs %s, which %s",
                                  r->subject, descriptor_label(d, it->old), mismatch),
                       WHOLE_HINT);
}

/* Stored queries find columns by number. */
static status check_reads(const struct catalog_restore *r, const struct ddl *d,
                          const struct relation_dependency *reads, size_t count)
{
    for (const struct relation_dependency *x = reads; count > 0; x++, count--) {
        const struct item *it = umap_get(&r->by_new, reference_key(REFERENCE_OBJECT, x->table_oid));

        if (it != NULL && it->use == ITEM_EXISTING && it->new.kind == OBJECT_TABLE &&
            x->column > 0 &&
            !has_same_column(it->new.table, catalog_peek_table(d->v, it->match),
                             (size_t)x->column - 1))
            return refuse(r, d, it, "has other columns");
    }
    return STATUS_OK;
}

static status check_table(const struct catalog_restore *r, const struct ddl *d,
                          const struct table_desc *t)
{
    for (size_t i = 0; i < t->policy_count; i++)
        for (const struct stored_query *q = t->policies[i].clauses;
             q < t->policies[i].clauses + POLICY_CLAUSES; q++)
            TRY_RETURN(check_reads(r, d, q->depends, q->depends_count));
    for (size_t i = 0; i < t->rule_count; i++)
        TRY_RETURN(check_reads(r, d, t->rules[i].definition.depends,
                               t->rules[i].definition.depends_count));
    return check_reads(r, d, t->depends, t->depends_count);
}

status needs_check_fit(const struct catalog_restore *r, const struct ddl *d)
{
    for (const struct item *it = r->items; it < r->items + r->item_count; it++) {
        const char *mismatch = it->use == ITEM_EXISTING
                                   ? mismatch_of(it, catalog_peek(d->v, it->old.kind, it->match))
                                   : NULL;

        if (mismatch != NULL)
            return refuse(r, d, it, mismatch);
    }
    for (size_t i = 0; i < r->table_count; i++)
        TRY_RETURN(check_table(r, d, r->tables[i]->new.table));
    return STATUS_OK;
}
