/* The first pass scans the rows and each index. It adds the hash of every entry that a row should
 * have to a bucket, and subtracts the hash of every entry that exists. If all buckets end at zero,
 * the indexes are right. Otherwise a second pass looks up the entries of the other buckets. */
#include "sql/table/table_check.h"

#include <xxhash.h>

#include "env/env.h"
#include "range/keys.h"
#include "sql/catalog/database_traits.h"
#include "sql/eval/services.h"
#include "sql/routine_calls.h"
#include "sql/table/table_internal.h"
#include "sql/table/vector/check.h"
#include "sql/types/datetime/timezone.h"

enum { BUCKETS = 16384, ATTEMPTS_MAX = 10 };

struct checker {
    struct table_check *c;
    struct sql_context *context;
    struct arena       *results;
    struct arena       *arena; /* of one transaction */
    struct table       *t;
    struct table_row    row;
    uint64_t           *buckets;
    bool                catches_up; /* with the rows that were committed after the snapshot */
    bool                needs_rows; /* decoded, even without an index to check */
    bool                is_second_pass;
    slice               unclaimed;  /* the key of an entry, until its row is found to have it */
    uint64_t            version;    /* of the descriptor that was checked */
    struct hmap         tree_keys;  /* of vector indexes: vector_check_trees() */
    size_t              tree_index; /* whose trees are being checked */
};

static bool is_checked(const struct checker *k, const struct index_desc *x)
{
    return x->state == INDEX_PUBLIC && (k->c->index_oid == 0 || k->c->index_oid == x->oid);
}

static bool is_full(const struct checker *k)
{
    return k->c->difference_count == INDEX_DIFFERENCES_MAX;
}

static const char *describe_row(struct checker *k)
{
    const struct index_layout *primary = &k->t->layout->indexes[0];
    SCOPED(buf) struct buf     text = {0};
    struct entry               e;

    if (primary->part_count == 0)
        return NULL;
    for (size_t i = 0; i < primary->part_count; i++) {
        e.values[i] = k->row.values[primary->parts[i].column - 1];
        e.nulls[i] = k->row.nulls[primary->parts[i].column - 1];
    }
    effect_set of_expressions = k->context->effects;

    table_describe_key(k->context, k->t->layout, primary, e.values, e.nulls, &text);
    k->context->effects = of_expressions; /* printing a date reads settings */
    return arena_strdup(k->results, buf_cstr(&text));
}

/* The position after the last index stands for the large values. */
static const char *name_of(const struct checker *k, size_t index)
{
    const struct table_desc *t = k->t->layout->desc;

    if (index == t->index_count)
        return "(large values)";
    return index > 0 ? arena_strdup(k->results, t->indexes[index].name) : NULL;
}

/* `has_row`: k->row has the primary key. */
static void note(struct checker *k, enum index_problem problem, size_t index, slice key,
                 bool has_row)
{
    struct table_check *c = k->c;

    for (size_t i = 0; i < c->difference_count; i++) {
        if (problem == INDEX_ENTRY_SURPLUS && slice_eq(c->differences[i].key, key))
            return; /* already reported when its row was checked */
    }
    if (is_full(k))
        return;
    c->differences[c->difference_count++] =
        (struct index_difference){.problem = problem,
                                  .index = name_of(k, index),
                                  .key = arena_copy(k->results, key),
                                  .row = has_row ? describe_row(k) : NULL};
}

/* ---- entries ---- */

/* Into k->row; false: the bytes are damaged. */
static bool decode(struct checker *k, size_t index, slice key, slice value)
{
    const struct table_layout *l = k->t->layout;
    status st = table_decode_entry(l, &l->indexes[index], k->t->scratch, key, value, NULL, &k->row);
    bool   is_sound = st_ok(st);

    st_clear(st);
    return is_sound;
}

/* Omits the column count in the value, because ADD COLUMN changes it only for later entries.
 * `names_row`: the value begins with the row's key. */
static uint64_t hash_entry(const struct checker *k, size_t index, slice key, slice value,
                           bool names_row)
{
    uint64_t hash = XXH3_64bits(key.data, key.size), column_count;
    slice    row_key = SLICE_EMPTY;

    if (k->t->layout->indexes[index].space != NULL) /* a code has no column count */
        return XXH3_64bits_withSeed(value.data, value.size, hash);
    if ((names_row && !take_sized(&value, &row_key)) || !take_varint(&value, &column_count))
        return hash;
    hash = XXH3_64bits_withSeed(row_key.data, row_key.size, hash);
    return XXH3_64bits_withSeed(value.data, value.size, hash);
}

/* An entry that k->row should have; its key is in k->t->key. */
struct expected {
    bool     names_row;
    uint64_t hash;
};

typedef status expected_fn(struct checker *k, size_t index, const struct expected *e);

static status expect(struct checker *k, size_t index, bool names_row, expected_fn *fn)
{
    uint64_t hash = hash_entry(k, index, buf_slice(&k->t->key), buf_slice(&k->t->value), names_row);

    return fn(k, index, &(struct expected){names_row, hash});
}

static status expect_terms(struct checker *k, size_t index, expected_fn *fn)
{
    struct term_list terms;

    TRY_RETURN(terms_of_row(k->t, index, &k->row, &terms));
    for (size_t i = 0; i < terms.count; i++) {
        term_entry_encode(k->t, index, terms.items[i], k->row.key);
        TRY_RETURN(expect(k, index, false, fn));
    }
    return STATUS_OK;
}

static status expect_vector(struct checker *k, size_t index, expected_fn *fn)
{
    struct vector_expected e;

    TRY_RETURN(vector_expected_of(k->t, index, &k->row, &k->tree_keys, &e));
    for (size_t i = 0; i < e.count; i++) {
        buf_set(&k->t->key, e.keys[i]);
        buf_set(&k->t->value, e.values[i]);
        TRY_RETURN(expect(k, index, false, fn));
    }
    return STATUS_OK;
}

/* Call `fn` for each entry of k->row. */
static status expect_entries(struct checker *k, size_t index, expected_fn *fn)
{
    struct table              *t = k->t;
    const struct index_layout *ix = &t->layout->indexes[index];
    struct entry               e;

    if (index_is_inverted(ix->desc))
        return ix->space != NULL ? expect_vector(k, index, fn) : expect_terms(k, index, fn);
    TRY_RETURN(entry_compute(t, index, &k->row, &e));
    if (!e.exists)
        return STATUS_OK;
    buf_reset(&t->key);
    buf_reset(&t->value);
    entry_encode(t->layout, ix, &e, &k->row, &t->key, &t->value);
    return expect(k, index, entry_key_is_unique(ix, e.has_null), fn);
}

/* ---- from rows to entries ---- */

static status visit_expected(struct checker *k, size_t index, const struct expected *e)
{
    slice key = buf_slice(&k->t->key), value;
    bool  found;

    if (!k->is_second_pass)
        k->buckets[e->hash % BUCKETS] += e->hash;
    if (!k->is_second_pass || k->buckets[e->hash % BUCKETS] == 0)
        return STATUS_OK;
    TRY_RETURN(txn_get(k->t->txn, key, k->t->scratch, &value, &found));
    if (!found || hash_entry(k, index, key, value, e->names_row) != e->hash)
        note(k, found ? INDEX_ENTRY_WRONG : INDEX_ENTRY_MISSING, index, key, true);
    return STATUS_OK;
}

static bool checks_large_values(const struct checker *k)
{
    return k->c->index_oid == 0;
}

/* Fetching the values of k->row shows that none is missing. Their keys go to the buckets, to find
 * those without a row. */
static status visit_large_refs(struct checker *k, bool *is_sound)
{
    struct large_ref ref;
    status           st = table_fetch(k->t, k->t->scratch, NULL, &k->row);

    *is_sound = status_code(st) != ST_CORRUPT;
    if (*is_sound)
        TRY_RETURN(st);
    st_clear(st);
    for (slice rest = k->row.large->bytes;
         checks_large_values(k) && !k->is_second_pass && large_ref_take(&rest, &ref);) {
        slice    key = large_value_key(k->t->layout, k->t->scratch, k->row.key, ref.column);
        uint64_t hash = XXH3_64bits(key.data, key.size);

        k->buckets[hash % BUCKETS] += hash;
    }
    return STATUS_OK;
}

static status visit_row(struct checker *k, slice key, slice value)
{
    const struct table_desc *d = k->t->layout->desc;
    bool                     has_key = decode(k, 0, key, value), is_sound = has_key;

    k->c->rows += !k->is_second_pass;
    if (has_key && k->row.large != NULL)
        TRY_RETURN(visit_large_refs(k, &is_sound));
    if (!is_sound) {
        if (!k->is_second_pass)
            note(k, INDEX_ROW_DAMAGED, 0, key, has_key);
        return STATUS_OK;
    }
    for (size_t i = 1; i < d->index_count; i++)
        if (is_checked(k, &d->indexes[i]))
            TRY_RETURN(expect_entries(k, i, visit_expected));
    return STATUS_OK;
}

/* ---- from entries to rows ---- */

static status claim_entry(struct checker *k, size_t index, const struct expected *e)
{
    (void)index, (void)e;
    if (slice_eq(buf_slice(&k->t->key), k->unclaimed))
        k->unclaimed = SLICE_EMPTY;
    return STATUS_OK;
}

/* k->row is the decoded entry. */
static status look_up_row(struct checker *k, size_t index, slice key)
{
    struct table *t = k->t;
    slice         value;
    bool          found;

    buf_reset(&t->key_old);
    buf_append_slice(&t->key_old, t->layout->indexes[0].prefix);
    buf_append_slice(&t->key_old, k->row.key);
    TRY_RETURN(txn_get(t->txn, buf_slice(&t->key_old), t->scratch, &value, &found));
    if (found && !decode(k, 0, buf_slice(&t->key_old), value))
        return STATUS_OK; /* the first pass has noted the row */
    status st = found ? table_fetch(t, t->scratch, NULL, &k->row) : STATUS_OK;

    if (status_code(st) == ST_CORRUPT) { /* likewise */
        st_clear(st);
        return STATUS_OK;
    }
    TRY_RETURN(st);
    k->unclaimed = key;
    if (found)
        TRY_RETURN(expect_entries(k, index, claim_entry));
    if (k->unclaimed.size > 0)
        note(k, INDEX_ENTRY_SURPLUS, index, key, true);
    return STATUS_OK;
}

static status visit_entry(struct checker *k, size_t index, slice key, slice value)
{
    bool     is_sound = decode(k, index, key, value);
    slice    rest = value, first;
    bool     names_row = is_sound && take_sized(&rest, &first) && first.data == k->row.key.data;
    uint64_t hash = hash_entry(k, index, key, value, names_row);

    if (!k->is_second_pass)
        k->buckets[hash % BUCKETS] -= hash;
    else if (!is_sound)
        note(k, INDEX_ENTRY_SURPLUS, index, key, false);
    else if (k->buckets[hash % BUCKETS] != 0)
        return look_up_row(k, index, key);
    return STATUS_OK;
}

static status visit_large_value(struct checker *k, slice key)
{
    struct table *t = k->t;
    uint64_t      hash = XXH3_64bits(key.data, key.size);
    slice         row = SLICE_EMPTY;

    if (!k->is_second_pass)
        k->buckets[hash % BUCKETS] -= hash;
    if (!k->is_second_pass || k->buckets[hash % BUCKETS] == 0)
        return STATUS_OK;
    buf_set(&t->key_old, t->layout->indexes[0].prefix);
    buf_append_slice(&t->key_old, large_key_row(key));
    TRY_RETURN(txn_get(t->txn, buf_slice(&t->key_old), t->scratch, &row, &(bool){false}));
    if (!row_refers_to(row, key))
        note(k, INDEX_ENTRY_SURPLUS, t->layout->index_count, key, false);
    return STATUS_OK;
}

/* ---- the trees of vector indexes ---- */

static void note_defect(void *checker, slice key)
{
    struct checker *k = checker;

    note(k, INDEX_ENTRY_WRONG, k->tree_index, key, false);
}

static status check_trees(struct checker *k)
{
    const struct table_layout *l = k->t->layout;

    for (k->tree_index = 1; k->tree_index < l->index_count; k->tree_index++) {
        const struct index_layout *ix = &l->indexes[k->tree_index];

        if (ix->space != NULL && is_checked(k, ix->desc))
            TRY_RETURN(vector_check_trees(k->t, k->tree_index, &k->tree_keys, note_defect, k));
    }
    return STATUS_OK;
}

/* False: it is the key of a row's entry. */
static bool visit_tree_key(struct checker *k, size_t index, slice key)
{
    const struct table_layout *l = k->t->layout;
    const struct index_layout *ix = &l->indexes[index];

    if (ix->space == NULL || !vector_key_is_structure(l, ix, key))
        return false;
    if (hmap_get(&k->tree_keys, key) == NULL && !vector_key_is_permanent(l, ix, key))
        note(k, INDEX_ENTRY_SURPLUS, index, key, false);
    return true;
}

/* ---- passes ---- */

static status visit_all(struct checker *k, size_t index, struct txn_cursor *cursor)
{
    while (!is_full(k)) {
        slice key, value;

        TRY_RETURN(sql_maybe_yield(k->context));
        if (env_cancelled(k->c->env))
            return status_new(ST_CANCELLED, "the check was cancelled");
        arena_reset(k->t->scratch);
        TRY_RETURN(txn_cursor_next(cursor, &key, &value));
        if (index == k->t->layout->index_count)
            TRY_RETURN(visit_large_value(k, key));
        else if (!visit_tree_key(k, index, key))
            TRY_RETURN(index == 0 ? visit_row(k, key, value) : visit_entry(k, index, key, value));
    }
    return STATUS_OK;
}

static struct txn_scan scan_of_large_values(const struct checker *k, const struct table_desc *d)
{
    SCOPED(buf) struct buf prefix = {.heap = arena_heap(k->arena)};

    key_append_index(&prefix, d->storage_id, KEY_ID_LARGE_VALUES);
    return (struct txn_scan){.start = arena_copy(k->arena, buf_slice(&prefix)),
                             .end = key_prefix_end(k->arena, buf_slice(&prefix))};
}

static status has_large_values(const struct checker *k, const struct table_desc *d, bool *out)
{
    struct txn_scan    scan = scan_of_large_values(k, d);
    struct txn_cursor *cursor;
    status             st;

    scan.limit_hint = 1;
    TRY_RETURN(txn_scan_open(k->context->txn, &scan, &cursor));
    st = txn_cursor_next(cursor, &(slice){0}, &(slice){0});
    txn_cursor_close(cursor);
    *out = st_ok(st);
    return st == STATUS_NO_DATA ? STATUS_OK : st;
}

static status run_pass(struct checker *k)
{
    const struct table_layout *l = k->t->layout;

    for (size_t i = 0; i < l->index_count + checks_large_values(k); i++) {
        struct txn_cursor *cursor;
        struct txn_scan    scan;
        status             st;

        if (i > 0 && i < l->index_count && !is_checked(k, l->indexes[i].desc))
            continue;
        scan = i < l->index_count
                   ? table_scan_bounds(k->t, &(struct table_scan){.index = &l->indexes[i]})
                   : scan_of_large_values(k, l->desc);
        TRY_RETURN(txn_scan_open(k->t->txn, &scan, &cursor));
        st = visit_all(k, i, cursor);
        txn_cursor_close(cursor);
        if (st != STATUS_NO_DATA)
            TRY_RETURN(st);
    }
    return STATUS_OK;
}

static status run_passes(struct checker *k)
{
    k->buckets = ARENA_ARRAY(k->arena, uint64_t, BUCKETS);
    k->is_second_pass = false;
    TRY_RETURN(check_trees(k));
    TRY_RETURN(run_pass(k));
    for (size_t i = 0; i < BUCKETS; i++)
        k->is_second_pass |= k->buckets[i] != 0;
    return k->is_second_pass ? run_pass(k) : STATUS_OK;
}

static status compare(struct checker *k, const struct table_desc *d)
{
    const struct table_layout *l;
    bool                       reads_rows;

    k->c->indexes = k->c->rows = k->c->difference_count = 0;
    for (size_t i = 1; d != NULL && i < d->index_count; i++)
        k->c->indexes += is_checked(k, &d->indexes[i]);
    reads_rows = d != NULL && (k->c->indexes > 0 || k->needs_rows);
    if (d != NULL && !reads_rows && d->index_count > 0 && checks_large_values(k))
        TRY_RETURN(has_large_values(k, d, &reads_rows));
    if (!reads_rows)
        return STATUS_OK;
    k->version = d->version;
    TRY_RETURN(table_layout_new(k->context, k->arena, d, &l));
    for (size_t i = 1; i < d->index_count; i++)
        k->c->lacks_context |= is_checked(k, &d->indexes[i]) && l->indexes[i].calls_routine &&
                               d->indexes[i].context == NULL;
    TRY_RETURN(table_open(k->context, k->arena, l, &k->t));
    if (k->catches_up)
        TRY_RETURN(table_catch_up(k->t));
    table_row_init(l, k->arena, &k->row);
    hmap_init(&k->tree_keys, arena_heap(k->arena));
    status st = run_passes(k);

    hmap_deinit(&k->tree_keys);
    return st;
}

/* A fixed context hides the settings that it fixes. */
static void note_effects(const struct checker *k)
{
    k->c->reads_settings = (k->context->effects & (EFFECT_SETTINGS | EFFECT_ANY_SETTING)) != 0;
}

status table_check_in(struct sql_context *c, struct arena *a, const struct table_desc *t,
                      struct table_check *check)
{
    struct checker k = {.c = check, .context = c, .results = a, .arena = a, .needs_rows = true};
    effect_set     before = c->effects;

    check->env = c->env;
    c->effects = 0;
    status st = compare(&k, t);

    table_close(k.t);
    note_effects(&k);
    c->effects = before | EFFECT_TABLES;
    return st;
}

status table_check_index(struct sql_context *c, const struct table_desc *t, size_t position,
                         bool *is_right)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(c->env), c->account);
    struct checker              k = {.c = ARENA_NEW(a, struct table_check),
                                     .context = c,
                                     .results = a,
                                     .arena = a,
                                     .catches_up = true};

    k.c->env = c->env;
    k.c->index_oid = t->indexes[position].oid;
    status st = compare(&k, t);

    table_close(k.t);
    *is_right = k.c->difference_count == 0;
    return st;
}

/* After a fault the check may lose its table lock, and a schema change can then remove an index
 * under it. So differences count only if the table has not changed. */
static status confirm(struct checker *k, const struct table_desc *d)
{
    if (d != NULL && d->version == k->version)
        return STATUS_OK;
    return status_new(ST_SERIALIZATION, "the table was altered during the check");
}

/* ---- transactions ---- */

static void drop_notice(struct sql_context *c, const char *severity, status st)
{
    (void)c, (void)severity;
    st_clear(st);
}

/* Run `fn` while a new transaction has the table locked. The descriptor is NULL if the table was
 * dropped. The reads use a fixed timestamp: under heavy writes an ordinary snapshot would fail on
 * uncertain versions, and any consistent state will do. */
static status with_table(struct checker *k,
                         status (*fn)(struct checker *k, const struct table_desc *d))
{
    struct txn_options       options = {.isolation = TXN_SNAPSHOT, .read_only = true};
    struct sql_context      *x = k->context;
    struct txn              *holder;
    const struct table_desc *d;
    status                   st;

    TRY_RETURN(txn_begin(k->c->txns, &options, &holder));
    x->catalog = NULL;
    x->txn = NULL;
    k->t = NULL;
    TRY(st, catalog_view_open(k->c->catalog, holder, k->c->database_oid, &x->catalog), done);
    TRY(st, catalog_lock_by_oid(x->catalog, k->c->table_oid, TABLE_LOCK_READ, &d), done);
    x->settings.database = catalog_traits(x->catalog);
    options.as_of = txn_read_ts(holder);
    TRY(st, txn_begin(k->c->txns, &options, &x->txn), done);
    x->maintenance =
        d != NULL ? (struct maintenance){d->oid, d->owner_oid} : (struct maintenance){0};
    st = fn(k, d);
done:
    table_close(k->t);
    if (x->routines != NULL)
        x->routines->forget(x);
    txn_free(x->txn);
    txn_rollback(holder);
    catalog_view_close(x->catalog);
    txn_free(holder);
    arena_reset(k->arena);
    return st;
}

/* WRONG_STATE: a lease has moved to a store that no longer has the versions of the snapshot. */
static bool is_passing(status st)
{
    return status_code(st) == ST_SERIALIZATION || status_code(st) == ST_WRONG_STATE;
}

status table_check(struct arena *a, struct table_check *c)
{
    struct checker k = {.c = c,
                        .results = a,
                        .arena = arena_new(env_heap(c->env), NULL),
                        .context =
                            &(struct sql_context){.env = c->env,
                                                  .services = &sql_services,
                                                  .routines = c->routines,
                                                  .routine_state = &(struct routine_state){0},
                                                  .time_zones = time_zones_new(env_heap(c->env)),
                                                  .settings = {.extra_float_digits = 1,
                                                               .standard_conforming_strings = true},
                                                  .database = "",
                                                  .user = "",
                                                  .session_user = "",
                                                  .database_oid = c->database_oid,
                                                  .user_oid = OID_ROLE_BOOTSTRAP,
                                                  .notice = drop_notice}};
    status         st = STATUS_OK;
    int            attempts = 0;

    do {
        st_clear(st);
        st = with_table(&k, compare);
        if (st_ok(st) && c->difference_count > 0)
            st = with_table(&k, confirm);
    } while (is_passing(st) && ++attempts < ATTEMPTS_MAX);
    note_effects(&k);
    time_zones_free(k.context->time_zones);
    arena_free(k.arena);
    return st;
}
