/* The work of schema changes on rows: rewriting them into new storage, and verifying constraints.
 *
 * Expressions are computed over `before`, once per row and in table order. A single insert stores
 * their results in the row and in all its index entries. */
#include "sql/bind/fixed_context.h"
#include "sql/ddl/internal.h"

#include "sql/sequence/sequence.h"
#include "sql/bind/expressions/collate.h"
#include "sql/exec/prefetch.h"
#include "sql/table/disclose.h"
#include "sql/eval/eval.h"
#include "sql/write/key_match.h"
#include "sql/table/table_prefetch.h"
#include "sql/ddl/hierarchy/hierarchy.h"
#include "sql/func/hash.h"

status ddl_open_table(const struct ddl *d, const struct table_desc *t, struct table **out)
{
    const struct table_layout *layout;

    TRY_RETURN(table_layout_new(d->c, d->a, t, &layout));
    return table_open(d->c, d->a, layout, out);
}

/* `catches_up`: include the rows that were committed after the snapshot. `fn` computes expressions
 * of the table `author`, so they run as its owner. */
static status read_chunk(const struct ddl *d, const struct table_desc *t,
                         const struct table_desc *author, struct table_chunk *chunk,
                         bool catches_up, table_row_fn *fn, void *arg)
{
    struct maintenance maintenance = d->c->maintenance;
    struct table      *table;
    status             st;

    TRY_RETURN(ddl_open_table(d, t, &table));
    st = catches_up ? table_catch_up(table) : STATUS_OK;
    d->c->maintenance = (struct maintenance){author->oid, author->owner_oid};
    if (st_ok(st))
        st = table_read_chunk(table, chunk, NULL, fn, arg);
    d->c->maintenance = maintenance;
    table_close(table);
    return st;
}

/* If `chunk` is NULL: all rows, including those that were committed after the snapshot. */
static status for_rows(const struct ddl *d, const struct table_desc *t, struct table_chunk *chunk,
                       table_row_fn *fn, void *arg)
{
    return read_chunk(d, t, t, chunk != NULL ? chunk : &(struct table_chunk){0}, chunk == NULL, fn,
                      arg);
}

static status compile(struct eval_context *ec, const struct table_desc *t, struct expr *e,
                      struct eval **out)
{
    e = expr_copy(ec->arena, e);
    TRY_RETURN(collate_expression(ec->c, ec->arena, e));
    expr_over_row(ec->arena, t, &e);
    return eval_compile(ec, e, out);
}

/* ---- conditions ---- */

static status row_null(const struct table_desc *t, const struct column_desc *column)
{
    return status_object_names(status_new(ST_NOT_NULL_VIOLATION,
                                          "column " QUOTED_NAME_FMT " of relation " QUOTED_NAME_FMT
                                          " contains null values",
                                          column->name, t->name),
                               NULL, t->name, column->name, NULL, NULL);
}

static status check_not_null(const struct table_desc *t, const struct table_row *row)
{
    for (size_t i = 0; i < t->column_count; i++)
        if ((t->columns[i].not_null || t->columns[i].refuses_null) && !t->columns[i].dropped &&
            row->nulls[i])
            return row_null(t, &t->columns[i]);
    return STATUS_OK;
}

/* The checks of a table, ready to run. */
struct checks {
    struct eval_context            ec;
    size_t                         count;
    struct eval                  **evals;
    const struct constraint_desc **constraints;
};

static status checks_add(const struct ddl *d, struct arena *a, const struct table_desc *t,
                         const struct constraint_desc *k, struct checks *c)
{
    struct expr *e;

    TRY_RETURN(bind_derived_text(d->c, a, k->check_text, fixed_context_renew(d->c, a, k->context),
                                 t, OID_BOOL, -1, &e));
    c->constraints[c->count] = k;
    return compile(&c->ec, t, e, &c->evals[c->count++]);
}

static void checks_init(const struct ddl *d, struct arena *a, size_t count, struct checks *c)
{
    memset(c, 0, sizeof *c);
    c->ec.c = d->c;
    c->ec.arena = a;
    c->ec.batch_rows = 1;
    c->evals = ARENA_ARRAY(a, struct eval *, count + 1);
    c->constraints = ARENA_ARRAY(a, const struct constraint_desc *, count + 1);
}

/* Only false fails: null passes. */
static status checks_run(const struct checks *c, const struct table_desc *t, struct arena *a,
                         const struct table_row *row)
{
    struct eval_row in = {.values = row->values, .nulls = row->nulls};

    for (size_t i = 0; i < c->count; i++) {
        datum v;
        bool  null = false;

        TRY_RETURN(eval_one(c->evals[i], &in, a, &v, &null));
        if (!null && !v.b)
            return status_object_names(status_new(ST_CHECK_VIOLATION,
                                                  "check constraint " QUOTED_NAME_FMT
                                                  " of relation " QUOTED_NAME_FMT
                                                  " is violated by some row",
                                                  c->constraints[i]->name, t->name),
                                       NULL, t->name, NULL, NULL, c->constraints[i]->name);
    }
    return STATUS_OK;
}

struct verifying {
    const struct table_desc *table;
    struct checks            checks;
};

static status verify_row(void *arg, const struct table_row *row, struct arena *a)
{
    const struct verifying *v = arg;

    return v->checks.count > 0 ? checks_run(&v->checks, v->table, a, row)
                               : check_not_null(v->table, row);
}

status verify_not_null(const struct ddl *d, const struct table_desc *t, struct table_chunk *chunk)
{
    return for_rows(d, t, chunk, verify_row, &(struct verifying){.table = t});
}

static status verify_check(const struct ddl *d, const struct table_desc *t,
                           const struct constraint_desc *k, struct table_chunk *chunk)
{
    struct verifying v = {.table = t};

    checks_init(d, d->a, 1, &v.checks);
    TRY_RETURN(checks_add(d, d->a, t, k, &v.checks));
    return for_rows(d, t, chunk, verify_row, &v);
}

struct seeking {
    struct eval *condition;
    bool         wrong, is_found;
};

static status seek_offender(void *arg, const struct table_row *row, struct arena *a)
{
    struct seeking *s = arg;
    datum           v;
    bool            null = false;

    TRY_RETURN(eval_one(s->condition,
                        &(struct eval_row){.values = row->values, .nulls = row->nulls}, a, &v,
                        &null));
    s->is_found = (!null && v.b) == s->wrong;
    return s->is_found ? status_new(ST_CHECK_VIOLATION, "the search has ended") : STATUS_OK;
}

status verify_condition(const struct ddl *d, const struct table_desc *parent,
                        const struct table_desc *t, const char *text, bool wrong,
                        const struct table_desc **offender)
{
    struct table_list all;

    TRY_RETURN(hierarchy_lock_all(d->v, d->a, t, TABLE_LOCK_CHANGE, &all));
    *offender = NULL;
    for (size_t i = 0; i < all.count && *offender == NULL; i++) {
        struct eval_context ec = {.c = d->c, .arena = d->a, .batch_rows = 1};
        struct seeking      s = {.wrong = wrong};
        struct expr        *e;

        if (table_is_partitioned(all.items[i]))
            continue;
        TRY_RETURN(bind_derived_text(d->c, d->a, text, parent->indexes[0].context, all.items[i],
                                     OID_BOOL, -1, &e));
        TRY_RETURN(compile(&ec, all.items[i], e, &s.condition));
        status st =
            read_chunk(d, all.items[i], parent, &(struct table_chunk){0}, true, seek_offender, &s);

        if (!s.is_found)
            TRY_RETURN(st);
        st_clear(st);
        *offender = s.is_found ? all.items[i] : NULL;
    }
    return STATUS_OK;
}

/* ---- foreign keys ---- */

/* The opened referenced index, with the position of each of its parts in the foreign key. */
struct fk_target {
    const struct ddl             *d;
    const struct table_desc      *from;
    const struct constraint_desc *key;
    const char                   *ref_name;  /* for messages: not that of a partition */
    const struct table_desc      *forbidden; /* being detached, so no row may be referenced in it */
    struct table                 *table;
    const struct index_layout    *index;
    struct key_match             *match;
    size_t                        places[INDEX_KEY_PARTS_MAX];
    /* Rows whose parents on other nodes are read in one batch. They have only the key's columns. */
    struct arena                 *waiting_arena;
    struct table_row             *waiting;
    size_t                        waiting_count;
};

static status target_open(const struct ddl *d, const struct table_desc *t,
                          const struct constraint_desc *k, struct fk_target *out)
{
    const struct table_desc   *ref;
    const struct table_layout *layout;

    *out = (struct fk_target){.d = d, .from = t, .key = k};
    TRY_RETURN(catalog_table_by_oid(d->v, k->ref_table_oid, &ref));
    if (ref == NULL)
        return status_new(ST_UNDEFINED_TABLE, "the referenced table was dropped meanwhile");
    out->ref_name = ref->name;
    TRY_RETURN(ddl_open_table(d, ref, &out->table));
    layout = table_layout_of(out->table);
    for (size_t i = 0; i < layout->index_count; i++)
        if (layout->indexes[i].desc->oid == k->index_oid)
            out->index = &layout->indexes[i];
    ASSERT(out->index != NULL);
    for (size_t i = 0; i < out->index->part_count; i++) {
        const struct layout_part *part = &out->index->parts[i];
        size_t                    j = 0;

        while (j < k->column_count && k->ref_columns[j] != part->column)
            j++;
        ASSERT(j < k->column_count);
        out->places[i] = j;
    }
    return key_match_new(d->c, d->a, t, ref, k, &out->match);
}

static status fk_violated(const struct ddl *d, const struct table_row *row,
                          const struct table_desc *t, const struct constraint_desc *k,
                          const struct fk_target *target)
{
    SCOPED(buf) struct buf columns = {0}, values = {0}, key = {0};
    bool                   is_shown = may_disclose(d->c, t, k->columns, k->column_count);

    buf_init(&columns, NULL);
    buf_init(&values, NULL);
    for (size_t i = 0; i < k->column_count; i++) {
        size_t             at = (size_t)k->columns[i] - 1;
        const struct type *type = type_by_oid(t->columns[at].type);

        buf_printf(&columns, "%s%s", i > 0 ? ", " : "", t->columns[at].name);
        buf_append_cstr(&values, i > 0 ? ", " : "");
        if (row->nulls[at])
            buf_append_cstr(&values, "null");
        else
            TRY_RETURN(type->output(d->c, type, row->values[at], &values));
    }
    buf_printf(&key, "(%s)=(%s) ", buf_cstr(&columns), buf_cstr(&values));
    if (target->forbidden != NULL)
        return status_detail(status_new(ST_FOREIGN_KEY_VIOLATION,
                                        "removing partition " QUOTED_NAME_FMT
                                        " violates foreign key constraint " QUOTED_NAME_FMT,
                                        target->forbidden->name, k->name),
                             "Key %sis still referenced from table \"%s\".",
                             is_shown ? buf_cstr(&key) : "", t->name);
    return status_object_names(
        status_detail(status_new(ST_FOREIGN_KEY_VIOLATION,
                                 "insert or update on table " QUOTED_NAME_FMT
                                 " violates foreign key constraint " QUOTED_NAME_FMT,
                                 t->name, k->name),
                      "Key %sis not present in table \"%s\".", is_shown ? buf_cstr(&key) : "",
                      target->ref_name),
        table_schema_name(d->c, t), t->name, NULL, NULL, k->name);
}

/* *exists becomes false if a value is null, or cannot be represented in the parent's type. */
static status parent_key(const struct fk_target *target, const struct table_row *row,
                         struct arena *a, datum *values, bool *exists)
{
    for (size_t i = 0; *exists && i < target->index->part_count; i++) {
        size_t place = target->places[i], at = (size_t)target->key->columns[place] - 1;

        *exists = !row->nulls[at];
        if (*exists)
            TRY_RETURN(key_match_find_parent(&target->match[place], a, row->values[at], &values[i],
                                             exists));
    }
    return STATUS_OK;
}

static status check_reference(void *arg, const struct table_row *row, struct arena *a)
{
    struct fk_target             *target = arg;
    const struct ddl             *d = target->d;
    const struct table_desc      *t = target->from;
    const struct constraint_desc *k = target->key;
    datum                         values[INDEX_KEY_PARTS_MAX];
    bool                          nulls[INDEX_KEY_PARTS_MAX] = {false}, found = true;
    size_t                        null_count = 0;
    slice                         row_key;

    for (size_t i = 0; i < k->column_count; i++)
        null_count += row->nulls[k->columns[i] - 1];
    if (null_count > 0) {
        if (!k->match_full || null_count == target->index->part_count)
            return STATUS_OK;
        return status_detail(status_new(ST_FOREIGN_KEY_VIOLATION,
                                        "insert or update on table " QUOTED_NAME_FMT
                                        " violates foreign key constraint " QUOTED_NAME_FMT,
                                        t->name, k->name),
                             "MATCH FULL does not allow mixing of null and nonnull key values.");
    }
    TRY_RETURN(parent_key(target, row, a, values, &found));
    if (found)
        TRY_RETURN(
            table_find_unique(target->table, target->index, values, nulls, a, &row_key, &found));
    return found == (target->forbidden == NULL) ? STATUS_OK : fk_violated(d, row, t, k, target);
}

static status check_waiting(struct fk_target *target)
{
    const struct index_layout *ix = target->index;
    datum                      values[INDEX_KEY_PARTS_MAX];

    txn_expect_list(target->d->c->txn);
    for (size_t i = 0; i < target->waiting_count; i++) {
        bool exists = true;

        TRY_RETURN(parent_key(target, &target->waiting[i], target->waiting_arena, values, &exists));
        if (!exists)
            continue;
        table_expect_unique(
            target->table, ix, values, NULL,
            regions_of_parts(table_layout_of(target->table), ix, values, NULL, ix->part_count),
            NULL);
    }
    for (size_t i = 0; i < target->waiting_count; i++)
        TRY_RETURN(check_reference(target, &target->waiting[i], target->waiting_arena));
    target->waiting_count = 0;
    arena_reset(target->waiting_arena);
    return STATUS_OK;
}

static status check_reference_later(void *arg, const struct table_row *row, struct arena *a)
{
    struct fk_target *target = arg;
    struct arena     *kept = target->waiting_arena;
    struct table_row *copy = &target->waiting[target->waiting_count++];

    (void)a;
    copy->values = ARENA_ARRAY(kept, datum, target->from->column_count);
    copy->nulls = ARENA_ARRAY(kept, bool, target->from->column_count);
    for (size_t i = 0; i < target->key->column_count; i++) {
        size_t at = (size_t)target->key->columns[i] - 1;

        copy->nulls[at] = row->nulls[at];
        if (!row->nulls[at])
            copy->values[at] =
                datum_copy(kept, type_by_oid(target->from->columns[at].type), row->values[at]);
    }
    return target->waiting_count < EXPECTED_ROWS_MAX ? STATUS_OK : check_waiting(target);
}

static status check_remote_references(struct fk_target *target, struct table_chunk *chunk)
{
    const struct ddl           *d = target->d;
    SCOPED(arena) struct arena *list = arena_new(arena_heap(d->a), d->c->account);
    SCOPED(arena) struct arena *rows = arena_new(arena_heap(d->a), d->c->account);

    target->waiting = ARENA_ARRAY(list, struct table_row, EXPECTED_ROWS_MAX);
    target->waiting_arena = rows;
    TRY_RETURN(for_rows(d, target->from, chunk, check_reference_later, target));
    return check_waiting(target);
}

/* ---- foreign keys that reference a partitioned table ---- */

/* The referenced table, or a partition that a row was routed to. */
struct fk_level {
    const struct table_desc *table;
    struct constraint_desc   key; /* as if it referenced this table */
    struct partition_order   order;
    struct fk_target         target;
};

struct fk_router {
    struct fk_level          root;
    const struct table_desc *forbidden;
    struct umap              levels; /* OID -> struct fk_level * */
};

static status level_open(const struct fk_router *r, uint32_t oid, struct fk_level *l)
{
    const struct ddl *d = r->root.target.d;

    TRY_RETURN(hierarchy_lock(d->v, oid, TABLE_LOCK_WRITE, &l->table));
    if (table_is_partitioned(l->table))
        partition_order_init(d->v, d->a, l->table, &l->order);
    const int16_t *map = hierarchy_column_map(d->a, r->root.table, l->table);

    l->key = r->root.key;
    l->key.ref_table_oid = oid;
    l->key.index_oid = partition_index_of(d->v, l->table, r->root.key.index_oid)->oid;
    for (size_t i = 0; i < l->key.column_count; i++)
        l->key.ref_columns[i] = map[l->key.ref_columns[i] - 1];
    if (table_is_partitioned(l->table))
        return STATUS_OK;
    TRY_RETURN(target_open(d, r->root.target.from, &l->key, &l->target));
    l->target.ref_name = r->root.table->name;
    l->target.forbidden = r->forbidden;
    return table_catch_up(l->target.table);
}

/* A unique key has all columns of each partition key below it. *oid is 0 if no partition fits. */
static status choose_partition(const struct fk_router *r, const struct fk_level *l,
                               const datum *index_values, uint32_t *oid)
{
    const struct partitioning *p = l->order.of;
    const struct fk_target    *root = &r->root.target;
    datum                      values[INDEX_KEY_PARTS_MAX] = {0};
    const bool                 nulls[INDEX_KEY_PARTS_MAX] = {false};
    uint64_t                   hash = 0;

    for (size_t i = 0; i < p->part_count; i++)
        for (size_t k = 0; k < root->index->part_count; k++)
            if (l->key.ref_columns[root->places[k]] == p->parts[i].column)
                values[i] = index_values[k];
    if (p->strategy != PARTITION_HASH)
        return partition_find(&l->order, values, nulls, oid);
    for (size_t i = 0; i < p->part_count; i++)
        hash = partition_hash_add(root->d->c, hash, type_base(type_by_oid(p->parts[i].type)),
                                  values[i]);
    return partition_find_hash(&l->order, hash, oid);
}

static status route_reference(void *arg, const struct table_row *row, struct arena *a)
{
    struct fk_router *r = arg;
    struct fk_level  *l = &r->root;
    datum             values[INDEX_KEY_PARTS_MAX];
    bool              exists = true, is_forbidden = false;

    TRY_RETURN(parent_key(&r->root.target, row, a, values, &exists));
    while (exists && table_is_partitioned(l->table)) {
        uint32_t oid;

        TRY_RETURN(choose_partition(r, l, values, &oid));
        if (oid == 0)
            break;
        is_forbidden |= r->forbidden != NULL && oid == r->forbidden->oid;
        if ((l = umap_get(&r->levels, oid)) != NULL)
            continue;
        l = ARENA_NEW(r->root.target.d->a, struct fk_level);
        umap_put(&r->levels, oid, l);
        TRY_RETURN(level_open(r, oid, l));
    }
    if (r->forbidden != NULL && (!is_forbidden || table_is_partitioned(l->table)))
        return STATUS_OK;
    /* The root has no rows, so it yields the right answer for a key without a partition. */
    return check_reference(table_is_partitioned(l->table) ? &r->root.target : &l->target, row, a);
}

static status verify_routed(const struct ddl *d, const struct table_desc *t,
                            const struct constraint_desc *k, const struct table_desc *forbidden)
{
    struct fk_router *r = ARENA_NEW(d->a, struct fk_router);
    uint64_t          oid;
    void             *level;

    r->root.key = *k;
    r->forbidden = forbidden;
    umap_init(&r->levels, arena_heap(d->a));
    status st = target_open(d, t, k, &r->root.target);

    if (st_ok(st)) {
        r->root.table = table_layout_of(r->root.target.table)->desc;
        partition_order_init(d->v, d->a, r->root.table, &r->root.order);
        st = for_rows(d, t, NULL, route_reference, r);
    }
    for (size_t at = 0; umap_next(&r->levels, &at, &oid, &level);)
        table_close(((struct fk_level *)level)->target.table);
    table_close(r->root.target.table);
    umap_deinit(&r->levels);
    return st;
}

/* ---- any foreign key ---- */

/* Each partition has the rows for its copy of the key. `forbidden` may be NULL. */
static status verify_copies(const struct ddl *d, const struct table_desc *t,
                            const struct constraint_desc *k, const struct table_desc *forbidden)
{
    for (size_t i = 0; i < t->hierarchy.child_count; i++) {
        const struct table_desc *child;

        TRY_RETURN(hierarchy_lock(d->v, t->hierarchy.children[i], TABLE_LOCK_EXTEND, &child));
        const struct constraint_desc *copy = partition_constraint_copy(child, k->oid);

        ASSERT(copy != NULL);
        TRY_RETURN(forbidden != NULL ? verify_unreferenced(d, child, copy, forbidden)
                                     : verify_constraint(d, child, copy, NULL));
    }
    return STATUS_OK;
}

status verify_unreferenced(const struct ddl *d, const struct table_desc *t,
                           const struct constraint_desc *k, const struct table_desc *partition)
{
    return table_is_partitioned(t) ? verify_copies(d, t, k, partition)
                                   : verify_routed(d, t, k, partition);
}

static status verify_foreign_key(const struct ddl *d, const struct table_desc *t,
                                 const struct constraint_desc *k, struct table_chunk *chunk)
{
    const struct table_desc *ref = catalog_peek_table(d->v, k->ref_table_oid);
    struct fk_target         target;

    if (table_is_partitioned(t))
        return verify_copies(d, t, k, NULL);
    if (ref != NULL && table_is_partitioned(ref)) /* never in a job */
        return verify_routed(d, t, k, NULL);
    status st = target_open(d, t, k, &target);

    if (st_ok(st) && chunk == NULL)
        st = table_catch_up(target.table);
    if (st_ok(st))
        st = table_is_remote(target.table) ? check_remote_references(&target, chunk)
                                           : for_rows(d, t, chunk, check_reference, &target);
    table_close(target.table);
    return st;
}

status verify_constraint(const struct ddl *d, const struct table_desc *t,
                         const struct constraint_desc *k, struct table_chunk *chunk)
{
    switch (k->kind) {
    case CONSTRAINT_CHECK:
        return verify_check(d, t, k, chunk);
    case CONSTRAINT_FOREIGN:
        return verify_foreign_key(d, t, k, chunk);
    default:
        return STATUS_OK; /* the index enforces it */
    }
}

/* ---- rewriting ---- */

struct writer {
    size_t                   old_column_count;
    const struct table_desc *desc;
    struct table            *table;
    struct table_row         row;
    struct eval            **computed;  /* by column number - 1; NULL: copied */
    struct eval            **generated; /* likewise, over the new row; NULL: not computed here */
    struct checks            checks;
    bool                    *takes_values; /* likewise: `computed` is a call of nextval() */
    struct table_chunk       chunk;        /* of rewrite_table() */
};

static bool was_validated(const struct table_desc *before, const struct constraint_desc *k)
{
    const struct constraint_desc *old = table_constraint_by_oid(before, k->oid);

    return old != NULL && old->validated;
}

/* SET EXPRESSION marks its column with DEFAULT. */
static bool is_generated_again(struct expr *const *computed, size_t i)
{
    return computed != NULL && computed[i] != NULL && computed[i]->kind == EXPR_DEFAULT;
}

static bool changes_old_column(const struct table_desc *before, struct expr *const *computed)
{
    for (size_t i = 0; computed != NULL && i < before->column_count; i++)
        if (computed[i] != NULL)
            return true;
    return false;
}

static status writer_open(const struct ddl *d, const struct table_desc *before,
                          const struct table_desc *after, struct expr **computed, struct writer *w)
{
    const struct table_layout *layout;
    struct table_layout       *compact = ARENA_NEW(d->a, struct table_layout);

    memset(w, 0, sizeof *w);
    w->desc = after;
    w->old_column_count = before->column_count;
    checks_init(d, d->a, after->constraint_count, &w->checks);
    TRY_RETURN(table_layout_new(d->c, d->a, after, &layout));
    w->computed = ARENA_ARRAY(d->a, struct eval *, after->column_count + 1);
    w->takes_values = ARENA_ARRAY(d->a, bool, after->column_count + 1);
    for (size_t i = 0; computed != NULL && i < after->column_count; i++) {
        if (computed[i] == NULL || is_generated_again(computed, i))
            continue;
        TRY_RETURN(compile(&w->checks.ec, before, computed[i], &w->computed[i]));
        w->takes_values[i] = expr_takes_value(computed[i]);
    }
    w->generated = ARENA_ARRAY(d->a, struct eval *, after->column_count + 1);
    for (size_t i = 0; i < after->column_count; i++) {
        const struct column_desc *c = &after->columns[i];
        struct expr              *e;

        if (!c->generated_stored || (i < before->column_count && !is_generated_again(computed, i)))
            continue;
        TRY_RETURN(bind_derived_text(d->c, d->a, c->default_text, c->context, after, c->type,
                                     c->typmod, &e));
        TRY_RETURN(compile(&w->checks.ec, after, e, &w->generated[i]));
    }
    for (size_t i = 0; i < after->constraint_count; i++) {
        const struct constraint_desc *k = &after->constraints[i];

        if (k->kind == CONSTRAINT_CHECK && k->validated &&
            (changes_old_column(before, computed) || !was_validated(before, k)))
            TRY_RETURN(checks_add(d, d->a, after, k, &w->checks));
    }
    table_row_init(layout, d->a, &w->row);
    *compact = *layout;
    compact->omits_missing = true;
    return table_open(d->c, d->a, compact, &w->table);
}

/* Report a duplicate as a failed index build, not as a conflict with an insert. */
static status as_index_build(status st)
{
    static const char           exists[] = " already exists.";
    const struct status_fields *f = status_fields(st);
    size_t                      size;
    status                      built;

    if (status_code(st) != ST_UNIQUE_VIOLATION || f == NULL || f->detail == NULL)
        return st;
    size = strlen(f->detail);
    if (size < sizeof exists || !ddl_equal(f->detail + size - (sizeof exists - 1), exists))
        return st;
    built = status_new(ST_UNIQUE_VIOLATION, "could not create unique index " QUOTED_NAME_FMT,
                       f->constraint);
    built =
        status_detail(built, "%.*s is duplicated.", (int)(size - (sizeof exists - 1)), f->detail);
    built = status_object_names(built, f->schema, f->table, NULL, NULL, f->constraint);
    st_clear(st);
    return built;
}

static status compute(const struct writer *w, size_t column, const struct eval_row *in,
                      struct arena *a, struct table_row *out)
{
    struct sequence_session *sequences = w->checks.ec.c->sequences;
    bool   expects = w->takes_values[column] && w->chunk.rows_to_come > 0 && sequences != NULL;
    status st;

    if (expects)
        sequence_expect(sequences, w->chunk.rows_to_come + 1);
    out->nulls[column] = false;
    st = eval_one(w->computed[column], in, a, &out->values[column], &out->nulls[column]);
    if (expects)
        (void)sequence_expect_no_more(sequences);
    return st;
}

static status convert_row(void *arg, const struct table_row *row, struct arena *a,
                          struct table_row *out)
{
    const struct writer *w = arg;
    struct eval_row      in = {.values = row->values, .nulls = row->nulls};

    for (size_t i = 0; i < w->desc->column_count; i++) {
        out->nulls[i] = true;
        if (w->desc->columns[i].dropped)
            continue;
        if (w->computed[i] != NULL) {
            TRY_RETURN(compute(w, i, &in, a, out));
        } else if (i < w->old_column_count) {
            out->values[i] = row->values[i];
            out->nulls[i] = row->nulls[i];
        }
    }
    in = (struct eval_row){.values = out->values, .nulls = out->nulls};
    for (size_t i = 0; i < w->desc->column_count; i++)
        if (w->generated[i] != NULL)
            TRY_RETURN(eval_one(w->generated[i], &in, a, &out->values[i], &out->nulls[i]));
    out->key = SLICE_EMPTY;
    TRY_RETURN(check_not_null(w->desc, out));
    return checks_run(&w->checks, w->desc, a, out);
}

static status write_row(void *arg, const struct table_row *row, struct arena *a)
{
    struct writer *w = arg;

    TRY_RETURN(convert_row(w, row, a, &w->row));
    w->row.key = row->key;
    return as_index_build(table_insert(w->table, &w->row));
}

status rewrite_open_copy(const struct ddl *d, const struct table_desc *before,
                         const struct table_desc *after, struct expr **computed,
                         struct table_copy *out)
{
    struct writer *w = ARENA_NEW(d->a, struct writer);

    TRY_RETURN(writer_open(d, before, after, computed, w));
    *out = (struct table_copy){.to = w->table, .convert = convert_row, .arg = w};
    return STATUS_OK;
}

status rewrite_table(const struct ddl *d, const struct table_desc *before,
                     const struct table_desc *after, struct expr **computed)
{
    struct writer w = {0};
    status        st;

    ASSERT(before->storage_id != after->storage_id);
    TRY_RETURN(storage_is_new(d, after));
    TRY_RETURN(writer_open(d, before, after, computed, &w));
    /* After its own PURGE, a standby must still find the primary's rows by their ids. */
    if (computed == NULL && before->has_row_id && before->region_column == after->region_column)
        table_keep_row_ids(w.table);
    st = read_chunk(d, before, before, &w.chunk, true, write_row, &w);
    if (d->c->sequences != NULL)
        sequence_drop_unused(d->c->sequences, d->c->executions);
    table_close(w.table);
    TRY_RETURN(st);
    TRY_RETURN(table_wipe(d->c, before, SIZE_MAX));
    txn_step_within_statement(d->c->txn); /* let later steps see the rewritten rows */
    return STATUS_OK;
}
