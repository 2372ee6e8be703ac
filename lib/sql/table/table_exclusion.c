#include "sql/table/table_exclusion.h"

#include <xxhash.h>

#include "base/hmap.h"
#include "range/keys.h"
#include "sql/table/disclose.h"
#include "sql/table/table_prefetch.h"
#include "sql/table/table_build.h"
#include "sql/table/table_internal.h"
#include "sql/table/table_shards.h"
#include "sql/table/term_search.h"

enum { BUCKET_MARK = 0xff };  /* no entry begins with this byte */
enum { KEPT_ROW_SIZE = 128 }; /* approximate, without its key and values */

/* The search for a row that conflicts with a given row. */
struct probe {
    struct table              *table;
    size_t                     index;
    const struct index_layout *ix;
    slice                      own_key; /* empty: the row is not written */
    struct entry               own;
    struct txn_scan_time      *scan_time; /* of an ordered search; NULL: now */
    const struct hmap *rows; /* a cache of current rows: key -> struct table_row; may be NULL */
    /* Results, in table->scratch. */
    bool               found;
    slice              other_key;
    struct entry       other;
};

bool operator_is_equality(uint32_t oid)
{
    const struct operator_def *op = operator_by_oid(oid);

    return op != NULL && op->order == '=';
}

static bool is_exclusion(const struct probe *p)
{
    return p->ix->desc->enforces == CONSTRAINT_EXCLUSION;
}

static bool needs_equal(const struct probe *p, size_t part)
{
    return !is_exclusion(p) || (operator_is_equality(p->ix->desc->parts[part].exclusion_operator) &&
                                p->ix->parts[part].type->key_encode != NULL);
}

/* own.exists is false if the row can conflict with none. */
static status probe_init(struct probe *p, struct table *t, size_t index,
                         const struct table_row *row)
{
    p->table = t;
    p->index = index;
    p->ix = &t->layout->indexes[index];
    p->own_key = row != NULL ? row->key : SLICE_EMPTY;
    p->scan_time = NULL;
    p->rows = NULL;
    p->found = false;
    TRY_RETURN(entry_compute(t, index, row, &p->own));
    p->own.exists &= !p->own.has_null || p->ix->desc->nulls_not_distinct;
    return STATUS_OK;
}

/* The region partitions that can contain rows that conflict with the probe's. */
static struct region_partitions regions_of_probe(const struct probe *p)
{
    const struct table_layout *l = p->table->layout;

    for (size_t i = 0; table_has_regions(l) && i < p->ix->part_count; i++)
        if (p->ix->parts[i].column == l->desc->region_column && needs_equal(p, i))
            return regions_named(l, p->own.values[i].s);
    return l->region_partitions;
}

static struct exclusion_bucket bucket_of(const struct probe *p)
{
    struct table            *t = p->table;
    struct region_partitions where = regions_of_probe(p);

    buf_reset(&t->value);
    for (size_t i = 0; i < p->ix->part_count; i++)
        if (needs_equal(p, i))
            table_encode_part(&p->ix->parts[i], false, p->own.values[i], p->own.nulls[i], &t->value,
                              NULL);
    return (struct exclusion_bucket){where.count == 1 ? where.labels[0] : SLICE_EMPTY,
                                     XXH3_64bits(t->value.data, t->value.size)};
}

/* In t->key. */
static slice bucket_key(struct table *t, const struct index_layout *ix,
                        struct exclusion_bucket bucket)
{
    buf_set(&t->key, ix->prefix);
    buf_append_slice(&t->key, bucket.label);
    buf_put_u8(&t->key, BUCKET_MARK);
    buf_put_ordered_u64(&t->key, bucket.hash);
    return buf_slice(&t->key);
}

/* The index that has the old entries of `ix` after the swap of a REINDEX CONCURRENTLY, or NULL. The
 * job's index is the last one, and the rebuilt index has the newest key_id. */
static const struct index_layout *replaced_copy(const struct table_layout *l,
                                                const struct index_layout *ix)
{
    const struct index_layout *last = &l->indexes[l->index_count - 1];

    if (l->desc->job == 0 || last == ix || last->desc->enforces == 0 ||
        last->desc->state != INDEX_WRITE_ONLY)
        return NULL;
    for (size_t i = 0; i < l->index_count; i++)
        if (l->indexes[i].desc->key_id > ix->desc->key_id)
            return NULL;
    return last;
}

/* Writers with the previous version of the table lock the buckets of the replaced copy. */
static status lock_bucket_in(struct table *t, const struct index_layout *ix,
                             struct exclusion_bucket bucket, enum lock_wait wait, bool *skipped)
{
    const struct index_layout *replaced = replaced_copy(t->layout, ix);

    if (UNLIKELY(replaced != NULL)) {
        TRY_RETURN(txn_lock_mutex(t->txn, bucket_key(t, replaced, bucket), wait, skipped));
        if (*skipped)
            return STATUS_OK;
    }
    return txn_lock_mutex(t->txn, bucket_key(t, ix, bucket), wait, skipped);
}

static status lock_bucket(const struct probe *p, enum lock_wait wait, bool *skipped)
{
    return lock_bucket_in(p->table, p->ix, bucket_of(p), wait, skipped);
}

/* Whether the change leaves the row's key and its entry as they were. */
static bool stays_alike(const struct probe *gone, const struct probe *p)
{
    return slice_eq(gone->own_key, p->own_key) && entries_are_same(p->ix, &gone->own, &p->own);
}

/* ---- one candidate ---- */

/* The newest version, in t->scratch. */
static status get_current(struct table *t, slice row_key, struct table_row *row, bool *found)
{
    struct table_scan  scan = {.index = &t->layout->indexes[0],
                               .start = row_key,
                               .end = key_next(t->scratch, row_key),
                               .is_current = true};
    struct txn_cursor *cursor;
    slice              key, value;
    status             st;

    table_row_init(t->layout, t->scratch, row);
    TRY_RETURN(table_get_written(t, row_key, t->scratch, row, found));
    if (*found)
        return STATUS_OK;
    TRY_RETURN(table_scan_open(t, &scan, &cursor));
    st = txn_cursor_next(cursor, &key, &value);
    *found = st_ok(st);
    if (*found)
        st = table_decode_at(t, cursor, scan.index, t->scratch, arena_copy(t->scratch, key),
                             arena_copy(t->scratch, value), NULL, row);
    txn_cursor_close(cursor);
    return st == STATUS_NO_DATA ? STATUS_OK : st;
}

/* The part's operator over two slots. */
static status compile_operator(const struct probe *p, size_t part, struct eval **out)
{
    struct arena              *a = p->table->arena;
    const struct operator_def *op = operator_by_oid(p->ix->desc->parts[part].exclusion_operator);
    struct expr               *call = expr_new(a, EXPR_CALL, OID_BOOL, -1, -1);

    if (op == NULL)
        return status_new(ST_CORRUPT, "index \"%s\" has an unknown operator", p->ix->desc->name);
    call->call.op = op;
    call->call.fn = op->fn;
    call->call.arg_count = 2;
    call->call.args = ARENA_ARRAY(a, struct expr *, 2);
    for (int side = 0; side < 2; side++) {
        call->call.args[side] = expr_new(a, EXPR_SLOT, p->ix->parts[part].type->oid, -1, -1);
        call->call.args[side]->slot.position = side;
    }
    return eval_compile(&p->table->eval, call, out);
}

/* Equal values have equal keys, whatever the collation. */
static bool have_equal_keys(struct probe *p, size_t part)
{
    struct table *t = p->table;

    buf_reset(&t->value);
    buf_reset(&t->value_old);
    table_encode_part(&p->ix->parts[part], false, p->own.values[part], false, &t->value, NULL);
    table_encode_part(&p->ix->parts[part], false, p->other.values[part], false, &t->value_old,
                      NULL);
    return slice_eq(buf_slice(&t->value), buf_slice(&t->value_old));
}

static status parts_conflict(struct probe *p, size_t part, bool *out)
{
    struct eval **test = &p->table->evals[p->index].exclusions[part];
    const datum   values[] = {p->other.values[part], p->own.values[part]};
    const bool    nulls[] = {false, false};

    if (needs_equal(p, part)) {
        *out = have_equal_keys(p, part);
        return STATUS_OK;
    }
    if (*test == NULL)
        TRY_RETURN(compile_operator(p, part, test));
    return eval_condition(*test, &(struct eval_row){.values = values, .nulls = nulls},
                          p->table->scratch, out);
}

static status try_candidate(struct probe *p, slice row_key)
{
    const struct table_row *known = p->rows != NULL ? hmap_get(p->rows, row_key) : NULL;
    struct table_row        row;

    TRY_RETURN(sql_maybe_yield(p->table->c));
    if (slice_eq(row_key, p->own_key))
        return STATUS_OK;
    p->found = true;
    p->other_key = arena_copy(p->table->scratch, row_key);
    if (!is_exclusion(p))
        return STATUS_OK; /* its entry has the same key */
    if (known != NULL)
        row = *known;
    else
        TRY_RETURN(get_current(p->table, p->other_key, &row, &p->found));
    TRY_RETURN(entry_compute(p->table, p->index, p->found ? &row : NULL, &p->other));
    p->found = p->other.exists && !p->other.has_null;
    for (size_t i = 0; p->found && i < p->ix->part_count; i++)
        TRY_RETURN(parts_conflict(p, i, &p->found));
    return STATUS_OK;
}

/* ---- finding candidates ---- */

/* The entries that begin with `start`. The end is in `a`. */
static struct table_scan span_of(const struct index_layout *ix, slice start,
                                 struct txn_scan_time *scan_time, struct arena *a)
{
    return (struct table_scan){.index = ix,
                               .start = start,
                               .end = start.size > 0 ? key_prefix_end(a, start) : SLICE_EMPTY,
                               .is_current = true,
                               .scan_time = scan_time};
}

static status search_subspan(struct probe *p, const struct table_scan *scan,
                             struct subspans subspans, size_t subspan)
{
    struct table      *t = p->table;
    const bool        *wanted = ARENA_ARRAY(t->scratch, bool, t->layout->column_count + 1);
    struct txn_cursor *cursor;
    struct table_row   row;
    slice              key, value;
    status             st;

    table_row_init(t->layout, t->scratch, &row);
    TRY_RETURN(subspan_scan_open(t, scan, subspans, subspan, &cursor));
    do {
        TRY(st, txn_cursor_next(cursor, &key, &value), done);
        TRY(st, table_decode_entry(t->layout, scan->index, t->scratch, key, value, wanted, &row),
            done);
        TRY(st, try_candidate(p, row.key), done);
    } while (!p->found);
done:
    txn_cursor_close(cursor);
    return st == STATUS_NO_DATA ? STATUS_OK : st;
}

/* Try the rows of the entries that begin with `start`. */
static status search_span(struct probe *p, const struct index_layout *ix, slice start)
{
    struct table_scan scan = span_of(ix, start, p->scan_time, p->table->scratch);
    struct subspans   subspans = {regions_of_probe(p), 0};

    for (size_t subspan = 0; subspan < subspan_count(subspans) && !p->found; subspan++)
        TRY_RETURN(search_subspan(p, &scan, subspans, subspan));
    return STATUS_OK;
}

/* The common key prefix of all candidates in an ordered index; in `a`. */
static slice common_start(const struct probe *p, struct arena *a)
{
    struct table *t = p->table;
    size_t        count = 0;

    while (count < p->ix->part_count && needs_equal(p, count))
        count++;
    buf_reset(&t->value);
    table_encode_parts(p->ix, p->own.values, p->own.nulls, count, &t->value, NULL);
    return arena_copy(a, buf_slice(&t->value));
}

static status search_inverted(struct probe *p)
{
    struct term_operand   operands[INDEX_KEY_PARTS_MAX];
    struct term_condition conditions[INDEX_KEY_PARTS_MAX];
    struct term_request   request = {.index = p->ix,
                                     .conditions = conditions,
                                     .region_partitions = regions_of_probe(p),
                                     .is_current = true};
    struct term_search   *search;
    slice                 row_key;
    status                st;

    for (size_t i = 0; i < p->ix->part_count; i++) {
        const struct operator_def *op = operator_by_oid(p->ix->desc->parts[i].exclusion_operator);
        const char                *name =
            op != NULL ? terms_operator(p->ix->parts[i].terms, op->name, false) : NULL;

        operands[i] = (struct term_operand){name, p->ix->parts[i].type, p->own.values[i]};
        if (name != NULL)
            conditions[request.condition_count++] = (struct term_condition){i, &operands[i], 1};
    }
    TRY_RETURN(term_search_open(p->table, &request, p->table->scratch, &search));
    if (search == NULL)
        return search_span(p, &p->table->layout->indexes[0], SLICE_EMPTY);
    do {
        st = term_search_next(search, &row_key);
        if (st_ok(st))
            st = try_candidate(p, row_key);
    } while (st_ok(st) && !p->found);
    term_search_close(search);
    return st == STATUS_NO_DATA ? STATUS_OK : st;
}

static status search(struct probe *p)
{
    if (index_is_inverted(p->ix->desc))
        return search_inverted(p);
    return search_span(p, p->ix, common_start(p, p->table->scratch));
}

/* ---- results ---- */

static status exclusion_violation(const struct probe *p, bool in_build)
{
    const struct table    *t = p->table;
    const char            *name = p->ix->desc->name;
    SCOPED(buf) struct buf own = {0}, other = {0};
    status                 st =
        status_new(ST_EXCLUSION_VIOLATION, NAME_FMT " exclusion constraint " QUOTED_NAME_FMT,
                   in_build ? "could not create" : "conflicting key value violates", name);

    if (may_disclose_key(t->c, t->layout, p->ix)) {
        table_describe_key(t->c, t->layout, p->ix, p->own.values, p->own.nulls, &own);
        table_describe_key(t->c, t->layout, p->ix, p->other.values, p->other.nulls, &other);
        st = status_detail(st, "Key %s conflicts with %skey %s.", buf_cstr(&own),
                           in_build ? "" : "existing ", buf_cstr(&other));
    } else {
        st = status_detail(st, "Key conflicts %s.", in_build ? "exist" : "with existing key");
    }
    return status_object_names(st, table_schema_name(t->c, t->layout->desc), t->layout->desc->name,
                               NULL, NULL, name);
}

static status refuse_conflict(struct probe *p, bool in_build)
{
    bool skipped;

    if (!p->own.exists)
        return STATUS_OK;
    if (!in_build)
        TRY_RETURN(lock_bucket(p, LOCK_WAIT, &skipped));
    TRY_RETURN(search(p));
    if (!p->found)
        return STATUS_OK;
    if (is_exclusion(p))
        return exclusion_violation(p, in_build);
    return in_build ? duplicate_in_build(p->table, p->ix, &p->own)
                    : unique_violation(p->table, p->ix, &p->own);
}

status exclusion_check(struct table *t, size_t index, const struct table_row *old,
                       const struct table_row *row, bool *is_open)
{
    struct probe gone, p;
    bool         skipped;

    if (is_open != NULL)
        *is_open = false;
    TRY_RETURN(probe_init(&gone, t, index, old));
    TRY_RETURN(probe_init(&p, t, index, row));
    if (stays_alike(&gone, &p))
        return STATUS_OK;
    /* This lets a later writer wait to see whether the old row is deleted. Without the lock it
     * would fail on that row, which is also correct. */
    if (gone.own.exists)
        TRY_RETURN(lock_bucket(&gone, LOCK_SKIP, &skipped));
    if (is_open == NULL || !p.own.exists)
        return refuse_conflict(&p, false);
    TRY_RETURN(lock_bucket(&p, LOCK_SKIP, &skipped));
    if (!skipped)
        TRY_RETURN(search(&p));
    *is_open = skipped || p.found;
    return STATUS_OK;
}

/* For the current version of the row. Resets t->scratch. */
static status probe_current(struct probe *p, struct table *t, size_t index, slice row_key)
{
    struct table_row row;
    bool             found = false;

    arena_reset(t->scratch);
    if (row_key.size > 0)
        TRY_RETURN(get_current(t, row_key, &row, &found));
    return probe_init(p, t, index, found ? &row : NULL);
}

status exclusion_decide(struct table *t, size_t index, slice row_key)
{
    struct probe p;

    TRY_RETURN(probe_current(&p, t, index, row_key));
    return refuse_conflict(&p, false);
}

status exclusion_probe(struct table *t, size_t index, const struct table_row *row, struct arena *a,
                       struct table_conflict *out)
{
    struct probe   p;
    struct txn_row lock;
    bool           skipped;

    TRY_RETURN(probe_init(&p, t, index, row));
    p.own_key = SLICE_EMPTY;
    if (!p.own.exists)
        return STATUS_OK;
    TRY_RETURN(lock_bucket(&p, LOCK_WAIT, &skipped));
    TRY_RETURN(search(&p));
    if (!p.found)
        return STATUS_OK;
    *out = (struct table_conflict){.found = true, .row_key = arena_copy(a, p.other_key)};
    if (txn_isolation(t->txn) == TXN_READ_COMMITTED)
        return STATUS_OK;
    /* The transaction acts on this result, so the row must be in its snapshot. */
    TRY_RETURN(table_get_for(t, out->row_key, LOCK_KEY_SHARE, LOCK_WAIT, a, NULL, &lock));
    return lock.found ? STATUS_OK : txn_concurrent_update(false);
}

struct verification {
    struct table *table;
    size_t        index;
    struct hmap   rows;
};

/* Each row is a candidate for several others, and each read may be a round trip. So cache the first
 * rows in `a`, up to the size of a chunk. */
static status keep_rows(struct verification *verification, struct arena *a)
{
    struct table      *t = verification->table;
    struct table_scan  scan = {.index = &t->layout->indexes[0], .is_current = true};
    size_t             size = 0, size_max = table_chunk_size(t->c);
    struct txn_cursor *cursor;
    slice              key, value;
    status             st;

    TRY_RETURN(table_scan_open(t, &scan, &cursor));
    while (st_ok(st = txn_cursor_next(cursor, &key, &value))) {
        struct table_row *row = ARENA_NEW(a, struct table_row);

        size += KEPT_ROW_SIZE;
        if (size + arena_size(a) + value.size > size_max)
            break;
        table_row_init(t->layout, a, row);
        st = table_decode_at(t, cursor, scan.index, a, arena_copy(a, key), arena_copy(a, value),
                             NULL, row);
        if (st_ok(st)) {
            hmap_put(&verification->rows, row->key, row);
            st = sql_maybe_yield(t->c);
        }
        if (!st_ok(st))
            break;
    }
    txn_cursor_close(cursor);
    return st == STATUS_NO_DATA ? STATUS_OK : st;
}

static status verify_row(void *arg, const struct table_row *row, struct arena *a)
{
    struct verification *verification = arg;
    struct probe         p;

    (void)a;
    arena_reset(verification->table->scratch);
    TRY_RETURN(probe_init(&p, verification->table, verification->index, row));
    p.rows = &verification->rows;
    return refuse_conflict(&p, true);
}

status exclusion_verify(struct table *t, size_t index)
{
    SCOPED(arena) struct arena *a = arena_new(arena_heap(t->arena), t->c->account);
    struct verification         verification = {.table = t, .index = index};
    status                      st;

    TRY_RETURN(table_catch_up(t));
    hmap_init(&verification.rows, arena_heap(a));
    st = t->layout->indexes[index].desc->enforces == CONSTRAINT_EXCLUSION
             ? keep_rows(&verification, a)
             : STATUS_OK;
    if (st_ok(st))
        st = table_read_chunk(t, &(struct table_chunk){0}, NULL, verify_row, &verification);
    hmap_deinit(&verification.rows);
    return st;
}

/* ---- batches of changes ---- */

status exclusion_describe(struct table *t, const struct constraint_desc *k,
                          const struct table_row *old, const struct table_row *row, struct arena *a,
                          struct exclusion_case *out)
{
    size_t       index = table_index_position(t->layout->desc, k->index_oid);
    struct probe gone, p;

    TRY_RETURN(probe_init(&gone, t, index, old));
    TRY_RETURN(probe_init(&p, t, index, row));
    if (stays_alike(&gone, &p) || (!gone.own.exists && !p.own.exists))
        return STATUS_NO_DATA;
    *out = (struct exclusion_case){
        .constraint = k,
        .row_key = p.own.exists ? arena_copy(a, p.own_key) : SLICE_EMPTY,
        .old_bucket = gone.own.exists ? bucket_of(&gone) : (struct exclusion_bucket){.hash = 0},
        .has_old_bucket = gone.own.exists};
    return STATUS_OK;
}

/* The state of one case during exclusion_check_batch(). */
struct suspect {
    struct exclusion_case     *of;
    size_t                     index;
    const struct index_layout *ix;
    bool                       needs_search;
    struct exclusion_bucket    bucket;
    struct subspans            subspans;
    slice                      start; /* in an ordered index */
};

static status expect_buckets(struct table *t, struct suspect *s, struct arena *a)
{
    const struct txn_expected_lock how = {
        .strength = LOCK_UPDATE, .may_skip = true, .is_insert = true};
    struct probe p;

    s->index = table_index_position(t->layout->desc, s->of->constraint->index_oid);
    s->ix = &t->layout->indexes[s->index];
    if (s->of->has_old_bucket)
        txn_expect_lock(t->txn, bucket_key(t, s->ix, s->of->old_bucket), &how);
    TRY_RETURN(probe_current(&p, t, s->index, s->of->row_key));
    s->needs_search = p.own.exists;
    if (!s->needs_search)
        return STATUS_OK;
    s->bucket = bucket_of(&p);
    s->subspans.region_partitions = regions_of_probe(&p);
    if (!index_is_inverted(s->ix->desc))
        s->start = common_start(&p, a);
    txn_expect_lock(t->txn, bucket_key(t, s->ix, s->bucket), &how);
    return sql_maybe_yield(t->c);
}

static status lock_buckets(struct table *t, struct suspect *s)
{
    bool skipped;

    if (s->of->has_old_bucket)
        TRY_RETURN(lock_bucket_in(t, s->ix, s->of->old_bucket, LOCK_SKIP, &skipped));
    s->of->is_open = false;
    if (s->needs_search)
        TRY_RETURN(lock_bucket_in(t, s->ix, s->bucket, LOCK_SKIP, &s->of->is_open));
    s->needs_search &= !s->of->is_open;
    return STATUS_OK;
}

/* All searches share one scan timestamp, which is taken after the last bucket is locked. */
static status search_suspects(struct table *t, const struct suspect *suspects, size_t count,
                              struct arena *a)
{
    struct txn_scan_time scan_time = {0};
    struct probe         p;

    txn_expect_list(t->txn);
    for (const struct suspect *s = suspects; s < suspects + count; s++) {
        struct table_scan scan = span_of(s->ix, s->start, &scan_time, a);

        if (s->needs_search && !index_is_inverted(s->ix->desc))
            table_expect_subspans(t, &scan, s->subspans);
    }
    for (const struct suspect *s = suspects; s < suspects + count; s++) {
        if (!s->needs_search)
            continue;
        TRY_RETURN(probe_current(&p, t, s->index, s->of->row_key));
        p.scan_time = &scan_time;
        if (p.own.exists)
            TRY_RETURN(search(&p));
        s->of->is_open = p.found;
    }
    return STATUS_OK;
}

static status sift(struct table *t, struct exclusion_case *cases, size_t count)
{
    SCOPED(arena) struct arena *a = arena_new(arena_heap(t->arena), NULL);
    struct suspect             *suspects = ARENA_ARRAY(a, struct suspect, count);

    txn_expect_list(t->txn);
    for (size_t i = 0; i < count; i++) {
        suspects[i].of = &cases[i];
        TRY_RETURN(expect_buckets(t, &suspects[i], a));
    }
    for (size_t i = 0; i < count; i++)
        TRY_RETURN(lock_buckets(t, &suspects[i]));
    return search_suspects(t, suspects, count, a);
}

/* The table's scratch has the key of the row that was written last, which its writer still
 * needs. */
status exclusion_check_batch(struct table *t, struct exclusion_case *cases, size_t count)
{
    SCOPED(arena) struct arena *scratch = arena_new(arena_heap(t->arena), NULL);
    struct arena               *kept = t->scratch;
    status                      st;

    t->scratch = scratch;
    st = sift(t, cases, count);
    t->scratch = kept;
    return st;
}
