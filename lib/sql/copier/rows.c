/* Copies rows. Most tables contain no ids, so their keys and values only get a new prefix. */
#include "base/codec.h"
#include "range/keys.h"
#include "sql/bind/bind.h"
#include "sql/bind/expressions/collate.h"
#include "sql/bind/fixed_context.h"
#include "sql/catalog/database_traits.h"
#include "sql/catalog/partition.h"
#include "sql/catalog/search.h"
#include "sql/copier/internal.h"
#include "sql/eval/eval.h"
#include "sql/table/index_versions.h"
#include "sql/table/large_values.h"
#include "sql/table/table_feed.h"
#include "sql/types/user.h"
#include "txn/bulk/load.h"

enum {
    PAIRS_PER_TURN = 64,
    BULK_SIZE = 1 << 20, /* from this size on, a copy is ingested as SSTables */
};

static slice index_prefix(struct arena *a, uint64_t storage_id, uint32_t key_id)
{
    SCOPED(buf) struct buf key = {.heap = arena_heap(a)};

    key_append_index(&key, storage_id, key_id);
    return arena_copy(a, buf_slice(&key));
}

/* ---- unchanged ---- */

struct plain_copy {
    struct sql_context      *c;
    struct arena            *a;
    struct copier_chunk     *chunk;
    size_t                   old_prefix_size, new_prefix_size, size;
    uint64_t                 pairs;
    bool                     holds_rows, is_full;
    const struct table_desc *table;
    struct buf               key, row;
    struct txn_load         *load; /* of the current index; or NULL */
    bool                     has_tried_load;
};

/* A damaged source may return keys out of order. `key` is without its prefix. */
static status write_pair(struct plain_copy *x, slice key, slice value)
{
    struct txn      *txn = x->c->txn;
    struct txn_load *ended = x->load;

    if (x->load != NULL &&
        slice_cmp(key, slice_from(buf_slice(&x->key), x->new_prefix_size)) <= 0) {
        x->load = NULL;
        TRY_RETURN(txn_load_close(ended, STATUS_OK));
    }
    if (!x->has_tried_load && x->size >= BULK_SIZE) {
        x->has_tried_load = true;
        TRY_RETURN(txn_load_open(txn, &x->load));
    }
    buf_cut(&x->key, x->new_prefix_size);
    buf_append_slice(&x->key, key);
    if (x->load == NULL)
        return txn_put(txn, buf_slice(&x->key), value);
    TRY_RETURN(txn_check_write(txn, buf_slice(&x->key), value));
    return txn_load_add(x->load, buf_slice(&x->key), value);
}

static status copy_pair(void *arg, slice key, slice value)
{
    struct plain_copy *x = arg;

    key = slice_from(key, x->old_prefix_size);
    x->is_full = x->chunk->size_max != 0 && x->size >= x->chunk->size_max;
    if (x->is_full) {
        x->chunk->key = arena_copy(x->a, key);
        return STATUS_NO_DATA;
    }
    x->size += key.size + value.size;
    x->chunk->rows += x->holds_rows;
    if (x->chunk->key_id == KEY_ID_LARGE_VALUES && large_key_column(key) >= x->table->column_count)
        return STATUS_OK; /* its reference is trimmed */
    TRY_RETURN(
        write_pair(x, key, x->holds_rows ? table_trim_row(x->table, value, &x->row) : value));
    return ++x->pairs % PAIRS_PER_TURN == 0 ? sql_maybe_yield(x->c) : STATUS_OK;
}

static status copy_index(struct plain_copy *x, const struct copier_source *source,
                         uint64_t from_storage, uint64_t to_storage)
{
    SCOPED(arena) struct arena *a = arena_new(arena_heap(x->a), NULL);
    SCOPED(buf) struct buf      start = {.heap = arena_heap(a)};
    slice                       prefix = index_prefix(a, from_storage, x->chunk->key_id);
    status                      st;

    buf_append_slice(&start, prefix);
    buf_append_slice(&start, x->chunk->key);
    buf_reset(&x->key);
    key_append_index(&x->key, to_storage, x->chunk->key_id);
    x->old_prefix_size = prefix.size;
    x->new_prefix_size = x->key.size;
    x->has_tried_load = false;
    st = source->scan(source->arg, buf_slice(&start), key_prefix_end(a, prefix), copy_pair, x);
    st = txn_load_close(x->load, st);
    x->load = NULL;
    return st;
}

/* The lowest from `key_id` on; 0: there is none. */
static uint32_t next_key_id(const struct table_desc *t, bool has_rows, uint32_t key_id)
{
    uint32_t next =
        has_rows && t->index_count > 0 && key_id <= KEY_ID_LARGE_VALUES ? KEY_ID_LARGE_VALUES : 0;

    for (size_t i = 0; i < t->index_count; i++)
        if (t->indexes[i].key_id >= key_id && (next == 0 || t->indexes[i].key_id < next))
            next = t->indexes[i].key_id;
    return next;
}

/* has_rows: the first index of `from` is the primary one. */
static status copy_indexes(struct sql_context *c, struct arena *a,
                           const struct copier_source *source, const struct table_desc *from,
                           bool has_rows, uint64_t storage_id, struct copier_chunk *p)
{
    struct plain_copy x = {.c = c,
                           .a = a,
                           .chunk = p,
                           .table = from,
                           .key.heap = arena_heap(a),
                           .row.heap = arena_heap(a)};
    status            st = STATUS_OK;

    p->rows = 0;
    while ((p->key_id = next_key_id(from, has_rows, p->key_id)) != 0) {
        x.holds_rows = has_rows && p->key_id == from->indexes[0].key_id;
        st = copy_index(&x, source, from->storage_id, storage_id);
        if (!st_ok(st) || x.is_full)
            break;
        p->key_id++;
        p->key = SLICE_EMPTY;
    }
    p->is_last = p->key_id == 0;
    p->size = x.size;
    buf_deinit(&x.row);
    buf_deinit(&x.key);
    return st;
}

status copier_copy_chunk(struct sql_context *c, struct arena *a, const struct copier_source *source,
                         const struct table_desc *from, uint64_t storage_id, struct copier_chunk *p)
{
    return copy_indexes(c, a, source, from, true, storage_id, p);
}

/* ---- with new ids in their values ---- */

/* Whether the stored expression has a constant such as 't'::regclass, or an array of them. */
static bool has_id_constant(const char *text)
{
    uint32_t oid;

    for (const char *at = text; stored_text_next_reg(&at, &oid);)
        if ((oid == 0 || type_oid_is_user(oid)) &&
            strncmp(at, "regconfig", strlen("regconfig")) != 0)
            return true;
    return false;
}

bool column_generates_ids(const struct column_desc *c)
{
    if (!c->generated_stored || c->dropped || c->default_text == NULL)
        return false;
    return has_id_constant(c->default_text) || stored_text_has_words(c->default_text, "tableoid");
}

bool table_holds_ids(const struct table_desc *t)
{
    bool holds = false;

    for (size_t i = 0; i < t->column_count; i++)
        holds |= (!t->columns[i].dropped && type_holds_ids(type_by_oid(t->columns[i].type))) ||
                 column_generates_ids(&t->columns[i]);
    for (const struct index_desc *x = t->indexes; x < t->indexes + t->index_count; x++) {
        holds |= has_id_constant(x->predicate_text);
        for (size_t i = 0; i < x->part_count; i++)
            holds |= type_holds_ids(type_by_oid(x->parts[i].type)) ||
                     has_id_constant(x->parts[i].expression_text);
    }
    return holds;
}

bool key_holds_ids(const struct table_desc *t)
{
    bool holds = false;

    for (size_t i = 0; i < t->indexes[0].part_count; i++)
        holds |= type_holds_ids(type_by_oid(t->indexes[0].parts[i].type));
    return holds;
}

static bool may_change_in_copy(const struct table_desc *t, int16_t number)
{
    const struct column_desc *c = &t->columns[number - 1];

    return type_holds_ids(type_by_oid(c->type)) || (c->generated_stored && table_holds_ids(t));
}

static bool may_break_in_copy(struct sql_context *c, const struct table_desc *t,
                              const struct constraint_desc *k)
{
    const struct table_desc *parent =
        k->kind == CONSTRAINT_FOREIGN
            ? catalog_peek(c->catalog, OBJECT_TABLE, k->ref_table_oid).table
            : NULL;

    for (size_t i = 0;
         parent != NULL && i < k->column_count && (size_t)k->ref_columns[i] <= parent->column_count;
         i++)
        if (may_change_in_copy(t, k->columns[i]) != may_change_in_copy(parent, k->ref_columns[i]))
            return true;
    return false;
}

/* Whether a check may compare a translated constant with a plain oid column. */
static bool may_fail_in_copy(const struct table_desc *t, const struct constraint_desc *k)
{
    bool has_oids = false;

    if (k->kind != CONSTRAINT_CHECK || !has_id_constant(k->check_text))
        return false;
    for (size_t i = 0; i < t->column_count; i++)
        has_oids |= !t->columns[i].dropped && t->columns[i].type == OID_OID;
    return has_oids;
}

status copier_check_old_ids(struct sql_context *c, const struct table_desc *t)
{
    const struct partitioning *p = &t->hierarchy.partitioning;

    for (const struct constraint_desc *k = t->constraints; k < t->constraints + t->constraint_count;
         k++) {
        if (may_break_in_copy(c, t, k))
            return status_new(ST_FEATURE_NOT_SUPPORTED,
                              "foreign key \"%s\" of table \"%s\" may not hold in a copy: OIDs are "
                              "translated on only one of its sides",
                              k->name, t->name);
        if (may_fail_in_copy(t, k))
            return status_new(ST_FEATURE_NOT_SUPPORTED,
                              "check \"%s\" of table \"%s\" may not hold in a copy: its OIDs are "
                              "translated, but oid columns are not",
                              k->name, t->name);
    }
    for (size_t i = 0; i < p->part_count; i++)
        if (type_holds_ids(type_by_oid(p->parts[i].type)))
            return status_new(
                ST_FEATURE_NOT_SUPPORTED,
                "the partition key of table \"%s\" keeps its old OIDs in a copy, where "
                "they may name other objects",
                t->name);
    return STATUS_OK;
}

/* Mark the columns of `t` that are in the partition key of an ancestor. */
static void mark_partition_keys(struct references *r, const struct table_desc *t, bool *is_key)
{
    const struct table_desc *above = t;

    for (int depth = 0; above->hierarchy.is_partition && depth < HIERARCHY_DEPTH_MAX; depth++) {
        struct descriptor parent = r->find(r, above->hierarchy.parents[0]);

        if (parent.kind != OBJECT_TABLE)
            return;
        above = parent.table;
        for (size_t i = 0; i < above->hierarchy.partitioning.part_count; i++) {
            int16_t                   number = above->hierarchy.partitioning.parts[i].column;
            const struct column_desc *c =
                number != 0 ? table_column_by_name(t, above->columns[number - 1].name) : NULL;

            if (c != NULL)
                is_key[c->number - 1] = true;
        }
    }
}

struct translation {
    struct sql_context         *c;
    struct references          *r;
    const struct copier_source *source;
    struct copier_chunk        *chunk;
    struct arena               *a, *scratch;
    const struct table_layout  *layout;
    struct table_layout         old_layout; /* the same, but its types take old ids */
    struct table_row            row;
    bool                       *is_partition_key; /* by column number - 1 */
    struct eval               **generated; /* likewise; NULL: the column is not computed again */
    bool *is_impure; /* likewise: its function has had an effect, so the values are kept */
    slice old_prefix, old_large_prefix;
    struct large_source large_source;
    struct buf          key;
    table_row_fn       *put;
    void               *put_arg;
};

static status regenerate(struct translation *x, size_t column)
{
    const struct table_desc *t = x->layout->desc;
    effect_set               outer = x->c->effects;
    datum                    value = {0};
    bool                     null = false;

    x->c->effects = 0;
    status st = eval_one(x->generated[column],
                         &(struct eval_row){.values = x->row.values, .nulls = x->row.nulls},
                         x->scratch, &value, &null);

    x->is_impure[column] = (x->c->effects & EFFECTS_IMPURE) != 0;
    x->c->effects |= outer;
    TRY_RETURN(st);
    if (!x->is_impure[column]) {
        x->row.values[column] = value;
        x->row.nulls[column] = null;
    } else if (x->c->notice != NULL) {
        x->c->notice(x->c, "WARNING",
                     status_new(ST_SUCCESS,
                                "generated column \"%s\" of table \"%s\" keeps values that were "
                                "computed from old OIDs, because its function is not immutable",
                                t->columns[column].name, t->name));
    }
    return STATUS_OK;
}

struct found_value {
    struct arena *arena;
    slice        *out;
};

static status keep_value(void *found, UNUSED slice key, slice value)
{
    const struct found_value *f = found;

    return arena_try_copy(f->arena, value, f->out);
}

/* The keys of the reads are those of the copy. */
static status get_old_values(struct large_source *source, struct large_read *reads, size_t count,
                             struct arena *a)
{
    const struct translation *x = CONTAINER_OF(source, struct translation, large_source);
    SCOPED(buf) struct buf    key = {.heap = arena_heap(a)};

    for (struct large_read *r = reads; r < reads + count; r++) {
        buf_set(&key, x->old_large_prefix);
        buf_append_slice(&key, slice_from(r->key, key_group(r->key).size));
        TRY_RETURN(x->source->scan(x->source->arg, buf_slice(&key), key_next(a, buf_slice(&key)),
                                   keep_value, &(struct found_value){a, &r->value}));
        x->chunk->size += r->value.size;
    }
    return STATUS_OK;
}

/* The copy's layout can decode the old bytes too. A column beyond the row's column count (table.h)
 * gets its value from that layout, which already has new ids. */
static status translate_row(void *arg, slice key, slice value)
{
    struct translation        *x = arg;
    const struct table_layout *l = x->layout;
    slice                      row_key = slice_from(key, x->old_prefix.size);
    uint64_t                   known = 0;
    status                     st;

    arena_reset(x->scratch);
    buf_set(&x->key, l->indexes[0].prefix);
    buf_append_slice(&x->key, row_key);
    TRY_RETURN(table_decode_entry(&x->old_layout, &l->indexes[0], x->scratch, buf_slice(&x->key),
                                  value, NULL, &x->row));
    TRY_RETURN(large_values_fetch(&x->old_layout, &x->large_source, x->scratch, NULL, &x->row));
    (void)row_column_count(value, &known);
    for (size_t i = 0; i < MIN(known, l->column_count); i++)
        if (!x->row.nulls[i] && !x->is_partition_key[i])
            TRY_RETURN(value_walk(x->c, x->r, x->scratch, l->types[i], &x->row.values[i]));
    for (size_t i = 0; i < l->column_count; i++)
        if (x->generated[i] != NULL && !x->is_impure[i])
            TRY_RETURN(regenerate(x, i));
    st = x->put(x->put_arg, &x->row, x->scratch);
    if (st == STATUS_NO_DATA) {
        x->chunk->key = arena_copy(x->a, row_key);
        x->chunk->is_last = false;
    }
    TRY_RETURN(st);
    x->chunk->size += row_key.size + value.size;
    return ++x->chunk->rows % PAIRS_PER_TURN == 0 ? sql_maybe_yield(x->c) : STATUS_OK;
}

static status feed_rows(void *arg, table_row_fn *put, void *put_arg)
{
    struct translation    *x = arg;
    SCOPED(buf) struct buf start = {.heap = arena_heap(x->a)}, end = {.heap = arena_heap(x->a)};

    x->put = put;
    x->put_arg = put_arg;
    x->chunk->is_last = true;
    buf_append_slice(&start, x->old_prefix);
    buf_append_slice(&start, x->chunk->key);
    key_append_prefix_end(&end, x->old_prefix);
    return x->source->scan(x->source->arg, buf_slice(&start), buf_slice(&end), translate_row, x);
}

static status translate_rows(struct translation *x, const struct table_desc *from,
                             const struct table_desc *to)
{
    SCOPED(arena) struct arena *a = arena_new(arena_heap(x->a), x->c->account);
    struct copier_chunk        *p = x->chunk;
    struct table               *table;
    status                      st;

    x->is_partition_key = ARENA_ARRAY(a, bool, from->column_count + 1);
    mark_partition_keys(x->r, from, x->is_partition_key);
    x->old_prefix = index_prefix(a, from->storage_id, from->indexes[0].key_id);
    x->old_large_prefix = index_prefix(a, from->storage_id, KEY_ID_LARGE_VALUES);
    x->large_source.get = get_old_values;
    TRY_RETURN(table_layout_new(x->c, a, to, &x->layout));
    TRY_RETURN(table_open(x->c, a, x->layout, &table));
    table_row_init(x->layout, a, &x->row);
    x->old_layout = *x->layout;
    x->old_layout.types = ARENA_ARRAY(a, const struct type *, to->column_count + 1);
    for (size_t i = 0; i < to->column_count; i++)
        x->old_layout.types[i] = type_before_walk(x->layout->types[i], ARENA_NEW(a, struct type));
    do
        st = table_fill_from(table, p->size_max != 0 ? p->size_max : table_chunk_size(x->c),
                             feed_rows, x);
    while (st_ok(st) && p->size_max == 0 && !p->is_last);
    table_close(table);
    return st;
}

/* Whether it is regclass or a similar type, or an array of one. */
static bool is_reference(uint32_t type)
{
    const struct type  *t = type_base(type_by_oid(type));
    enum reference_kind kind;

    return t != NULL &&
           type_is_reference(t->element_oid != 0 ? type_base_oid(t->element_oid) : t->oid, &kind);
}

/* Whether no result depends on the numeric value of an OID. Comparisons and text search functions
 * depend on the object, which the copy preserves. `parent` is NULL at the top. */
static bool hides_oids(struct expr **e, void *parent)
{
    uint32_t           result = parent != NULL ? ((struct expr *)parent)->type : OID_BOOL;
    const struct type *t = type_base(type_by_oid(result));

    if (*e == NULL)
        return true;
    if (is_reference((*e)->type) && !is_reference(result) && t != NULL &&
        (t->datum_kind == DATUM_INT || t->datum_kind == DATUM_FLOAT || t->oid == OID_NUMERIC ||
         (t->element_oid != 0 && type_by_oid(t->element_oid)->datum_kind == DATUM_INT)))
        return false;
    return expr_walk_children(*e, hides_oids, *e);
}

static status compile_generated(struct translation *x, struct eval_context *ec,
                                const struct table_desc *t)
{
    x->generated = ARENA_ARRAY(ec->arena, struct eval *, t->column_count + 1);
    x->is_impure = ARENA_ARRAY(ec->arena, bool, t->column_count + 1);
    for (size_t i = 0; i < t->column_count; i++) {
        const struct column_desc *c = &t->columns[i];
        struct expr              *e;

        if (!c->generated_stored || c->dropped)
            continue;
        TRY_RETURN(bind_derived_text(x->c, ec->arena, c->default_text, c->context, t, c->type,
                                     c->typmod, &e));
        if (!column_generates_ids(c) && hides_oids(&e, NULL))
            continue;
        TRY_RETURN(collate_expression(x->c, ec->arena, e));
        expr_over_row(ec->arena, t, &e);
        TRY_RETURN(eval_compile(ec, e, &x->generated[i]));
    }
    return STATUS_OK;
}

static bool is_recomputed(const struct translation *x, int column)
{
    return column > 0 && x->generated[column - 1] != NULL;
}

static bool is_free_of_ids(struct expr **e, void *translation)
{
    return *e == NULL ||
           (!type_holds_ids(type_by_oid((*e)->type)) &&
            !((*e)->kind == EXPR_COLUMN && is_recomputed(translation, (*e)->column.column)) &&
            expr_walk_children(*e, is_free_of_ids, translation));
}

static bool index_depends_on_ids(struct translation *x, const struct table_layout *l,
                                 struct index_layout *ix)
{
    bool depends = !is_free_of_ids(&ix->predicate, x);

    for (size_t i = 0; i < ix->part_count; i++)
        depends |= type_holds_ids(ix->parts[i].type) || is_recomputed(x, ix->parts[i].column) ||
                   !is_free_of_ids(&ix->parts[i].expression, x);
    for (size_t i = 0; i < ix->desc->include_count; i++)
        depends |= type_holds_ids(l->types[ix->desc->include[i] - 1]) ||
                   is_recomputed(x, ix->desc->include[i]);
    return depends;
}

/* Only the entries that depend on ids are recomputed, because an expression may now return another
 * result, or fail. The other indexes are copied unchanged, after the rows; p->key_id is 0 until
 * then. */
static status copy_with_ids(struct translation *x, const struct table_desc *from,
                            const struct table_desc *to)
{
    SCOPED(arena) struct arena *a = arena_new(arena_heap(x->a), x->c->account);
    struct table_desc           computed = *to, plain = *from;
    struct copier_chunk        *p = x->chunk, rest = *p;
    const struct table_layout  *l;
    bool                        is_in_row_key;
    struct eval_context         ec = {.c = x->c, .arena = a, .batch_rows = 1};

    TRY_RETURN(compile_generated(x, &ec, to));
    TRY_RETURN(table_layout_new(x->c, a, to, &l));
    is_in_row_key = index_depends_on_ids(x, l, &l->indexes[0]);
    computed.indexes = ARENA_ARRAY(a, struct index_desc, to->index_count);
    plain.indexes = ARENA_ARRAY(a, struct index_desc, to->index_count);
    computed.index_count = plain.index_count = 0;
    for (size_t i = 0; i < to->index_count; i++) {
        bool is_computed = i == 0 || is_in_row_key || index_depends_on_ids(x, l, &l->indexes[i]);
        struct table_desc *t = is_computed ? &computed : &plain;

        if (i == 0 || !index_versions_are_abandoned(&to->indexes[i]))
            t->indexes[t->index_count++] = to->indexes[i];
    }
    p->rows = p->size = 0;
    if (p->key_id == 0) {
        TRY_RETURN(translate_rows(x, from, &computed));
        if (!p->is_last)
            return STATUS_OK;
        rest.key = SLICE_EMPTY;
        rest.size_max = p->size_max == 0 ? 0 : p->size < p->size_max ? p->size_max - p->size : 1;
    }
    TRY_RETURN(copy_indexes(x->c, x->a, x->source, &plain, false, to->storage_id, &rest));
    *p = (struct copier_chunk){p->size_max, rest.key_id,         rest.key,
                               p->rows,     p->size + rest.size, rest.is_last};
    return STATUS_OK;
}

/* Index expressions run as the owner, and refer to objects of the copy's database. */
status copier_copy_rows(struct sql_context *c, struct arena *a, struct references *r,
                        const struct copier_source *source, const struct table_desc *from,
                        const struct table_desc *to, struct copier_chunk *p)
{
    if (!table_holds_ids(to)) {
        struct table_desc with_new_types = *from;

        with_new_types.columns = to->columns;
        return copier_copy_chunk(c, a, source, &with_new_types, to->storage_id, p);
    }
    SCOPED(arena) struct arena *scratch = arena_new(arena_heap(a), c->account);
    struct translation          x = {c, r, source, p, a, scratch, .key.heap = arena_heap(a)};
    uint32_t                    database = catalog_view_enter(c->catalog, to->database_oid);
    uint32_t                    user_oid = c->user_oid;
    const char                 *user = c->user;
    struct maintenance          maintenance = c->maintenance;
    struct database_traits      traits = c->settings.database;
    status                      st;

    c->settings.database = catalog_traits(c->catalog);
    c->maintenance = (struct maintenance){to->oid, to->owner_oid};
    c->user_oid = to->owner_oid;
    c->user = arena_strdup(a, catalog_peek_role(c->catalog, to->owner_oid)->name);
    st = copy_with_ids(&x, from, to);
    buf_deinit(&x.key);
    c->settings.database = traits;
    c->maintenance = maintenance;
    c->user_oid = user_oid;
    c->user = user;
    (void)catalog_view_enter(c->catalog, database);
    return st;
}
