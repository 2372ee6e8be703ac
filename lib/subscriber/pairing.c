/* The stream names tables and columns, and has no schema changes. If one side gives a name to
 * another table or column, later changes would go to the wrong one. So each subscribed table records
 * its *pairing*: the source's table, and the columns that the stream has fed so far. A description
 * that contradicts it pauses the subscription until this side has followed. */
#include <stdlib.h>

#include "cluster/version.h"
#include "subscriber/subscriber_internal.h"

typedef Linera__Replication__PairedColumn paired_column;

#define PUBLISHED_COLUMNS                                                                          \
    "SELECT DISTINCT c.oid, attnum, attname, atttypid, atttypmod, schemaname, tablename "          \
    "FROM pg_publication_tables JOIN pg_namespace n ON nspname = schemaname "                      \
    "JOIN pg_class c ON relnamespace = n.oid AND relname = tablename "                             \
    "LEFT JOIN pg_attribute ON attrelid = c.oid AND attnum > 0 AND NOT attisdropped %s "           \
    "WHERE pubname IN (%s) ORDER BY 1, 2; COMMIT"

enum { TABLE_OID, NUMBER, NAME, TYPE, TYPMOD, SCHEMA, TABLE, WIDTH };

static paired_column *pair_new(struct arena *a, const struct column_desc *local,
                               const struct stream_column *sent)
{
    paired_column *p = ARENA_NEW(a, paired_column);

    linera__replication__paired_column__init(p);
    p->number = (uint32_t)local->number;
    p->type = local->type;
    p->typmod = local->typmod;
    p->source_type = sent->type;
    p->source_typmod = sent->typmod;
    return p;
}

static uint32_t number_of(const char *cell)
{
    return (uint32_t)strtoul(cell, NULL, 10);
}

static status ask_source(struct apply_worker *w, struct arena *a, const char *snapshot,
                         const char *sql, struct source_rows *out)
{
    struct source *s;

    TRY_RETURN(source_open(w->env, &w->source_options, false, &s));
    status st = source_begin_transaction(s, a, snapshot);

    if (st_ok(st))
        st = source_query(s, a, sql, out);
    source_close(s);
    return st;
}

/* ---- the first pairing ---- */

struct first_pairing {
    struct apply_worker *w;
    struct source_rows   rows;
    bool                 is_copy;
};

static bool needs_pairing(const subscribed_table *state, bool is_copy)
{
    return is_copy ? !state->is_ready : state->source_oid == 0;
}

static void pair_table(struct arena *a, subscribed_table *state, const struct table_desc *t,
                       char **rows, size_t count)
{
    state->source_oid = number_of(rows[TABLE_OID]);
    state->columns = ARENA_ARRAY(a, paired_column *, count);
    state->n_columns = 0;
    for (char **row = rows; row < rows + count * WIDTH; row += WIDTH) {
        const struct column_desc *local = table_column_by_name(t, row[NAME]);
        struct stream_column      sent = {.type = number_of(row[TYPE]),
                                          .typmod = (int32_t)strtol(row[TYPMOD], NULL, 10)};

        if (local == NULL || local->generated_stored)
            continue;
        state->columns[state->n_columns] = pair_new(a, local, &sent);
        state->columns[state->n_columns++]->source_number = number_of(row[NUMBER]);
    }
}

/* A copy stores the pairing with its rows. */
static status pair_tables(struct sql_context *c, struct arena *a, void *first_pairing)
{
    struct first_pairing    *x = first_pairing;
    struct apply_worker     *w = x->w;
    const struct table_desc *t;

    for (size_t i = 0, count; i < x->rows.count; i += count) {
        char **rows = x->rows.cells + i * WIDTH;

        for (count = 1; i + count < x->rows.count; count++)
            if (strcmp(rows[count * WIDTH + TABLE_OID], rows[TABLE_OID]) != 0)
                break;
        TRY_RETURN(catalog_table_by_name(c->catalog, rows[SCHEMA], rows[TABLE], &t));
        subscribed_table *state = t != NULL ? umap_get(&w->tables, t->oid) : NULL;

        if (state != NULL && needs_pairing(state, x->is_copy)) {
            pair_table(w->arena, state, t, rows, count);
            if (!x->is_copy)
                umap_put(&w->new_pairings, state->oid, state);
        }
        TRY_RETURN(sql_maybe_yield(c));
    }
    TRY_RETURN(worker_checkpoint(w, c, a, w->progress));
    return pairing_store(w, c, a);
}

status pairing_begin(struct apply_worker *w, int version, const char *snapshot)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(w->env), NULL);
    struct first_pairing        x = {w, .rows.width = WIDTH, .is_copy = snapshot != NULL};
    bool                        is_needed = false;
    uint64_t                    oid;
    void                       *state;

    for (size_t at = 0; !is_needed && umap_next(&w->tables, &at, &oid, &state);)
        is_needed = needs_pairing(state, x.is_copy);
    if (!is_needed || !gate_is_open(w->server->txns, GATE_PAIRED_TABLES))
        return STATUS_OK;
    TRY_RETURN(ask_source(
        w, a, snapshot,
        arena_printf(
            a, PUBLISHED_COLUMNS,
            version >= FILTERS_VERSION_MIN ? "AND attname = ANY (attnames)" : "",
            source_quote_list(a, '\'', w->record->publications, w->record->n_publications)),
        &x.rows));
    return worker_transact(w, pair_tables, &x);
}

status pairing_store(struct apply_worker *w, struct sql_context *c, struct arena *a)
{
    uint64_t oid;
    void    *state;

    for (size_t at = 0; umap_next(&w->new_pairings, &at, &oid, &state);)
        TRY_RETURN(
            subscribed_table_write(c->txn, w->progress->subscription_oid, (uint32_t)oid, state, a));
    umap_reset(&w->new_pairings);
    return STATUS_OK;
}

/* ---- later descriptions ---- */

/* Without a context, a job would retry this code (job_error_is_transient()). */
static status pause_for(const struct apply_worker *w, const struct stream_relation *r,
                        const char *change)
{
    status st = status_new(ST_WRONG_STATE, "table \"%s.%s\" differs from the publisher's: %s",
                           r->schema, r->name, change);

    return status_hint(status_context(st, "checking the stream for schema changes"),
                       "Repeat the publisher's change here, or undo one that was made here first, "
                       "and enable the subscription. To continue by name instead, first run ALTER "
                       "SUBSCRIPTION ... SET (slot_name = '%s').",
                       w->record->slot);
}

/* A description, and how it relates to the pairing. */
struct description {
    struct apply_worker          *w;
    struct arena                 *a;
    const struct stream_relation *r;
    const struct table_desc      *t;
    subscribed_table             *state;
    const struct column_desc    **locals;  /* of each sent column */
    paired_column               **pairs;   /* likewise; NULL: it is new */
    const paired_column          *missing; /* exists here, but is no longer sent; or NULL */
    const char                   *moved;   /* now follows a column that it preceded; or NULL */
    bool                          is_changed;
};

static const struct column_desc *column_of(const struct table_desc *t, const paired_column *p)
{
    return p->number <= t->column_count && !t->columns[p->number - 1].dropped
               ? &t->columns[p->number - 1]
               : NULL;
}

static bool has_new_type(const paired_column *p, const struct stream_column *sent)
{
    return p->source_type != sent->type || p->source_typmod != sent->typmod;
}

static status relate(struct description *d)
{
    size_t  count = d->r->column_count, last = 0, position;
    size_t *places = ARENA_ARRAY(d->a, size_t, d->t->column_count); /* in `r`, from 1 */

    d->locals = ARENA_ARRAY(d->a, const struct column_desc *, count);
    d->pairs = ARENA_ARRAY(d->a, paired_column *, count);
    for (size_t i = 0; i < count; i++) {
        TRY_RETURN(target_find_column(d->t, d->r->columns[i].name, &position));
        d->locals[i] = &d->t->columns[position];
        places[position] = i + 1;
    }
    d->is_changed = count != d->state->n_columns;
    for (size_t i = 0; i < d->state->n_columns; i++) {
        paired_column            *p = d->state->columns[i];
        const struct column_desc *local = column_of(d->t, p);
        size_t                    place = local != NULL ? places[p->number - 1] : 0;

        d->is_changed |= place != i + 1 || has_new_type(p, &d->r->columns[i]);
        if (local != NULL && place == 0)
            d->missing = p;
        if (place == 0)
            continue;
        if (place < last)
            d->moved = d->r->columns[last - 1].name;
        d->pairs[place - 1] = p;
        last = place;
    }
    return STATUS_OK;
}

/* With compare_schemas, this side must follow every change but a new column. */
static status check_followed(const struct description *d)
{
    if (d->missing != NULL)
        return pause_for(d->w, d->r,
                         arena_printf(d->a, "column \"%s\" was dropped or renamed there",
                                      column_of(d->t, d->missing)->name));
    if (d->moved != NULL)
        return pause_for(
            d->w, d->r,
            arena_printf(d->a, "one side has replaced or renamed column \"%s\"", d->moved));
    for (size_t i = 0; i < d->r->column_count; i++) {
        const struct stream_column *sent = &d->r->columns[i];
        const struct column_desc   *local = d->locals[i];
        const paired_column        *p = d->pairs[i];

        if (p != NULL && has_new_type(p, sent) && local->type == p->type &&
            local->typmod == p->typmod &&
            (local->type != sent->type || local->typmod != sent->typmod))
            return pause_for(
                d->w, d->r, arena_printf(d->a, "column \"%s\" has another type there", sent->name));
    }
    return STATUS_OK;
}

/* Whether the source's column `number`, which is sent at `place`, has fed another column so far. The
 * number of a paired column is unknown if the source had renamed it before the stream brought it. */
static bool has_fed_another(const struct description *d, size_t place, uint32_t number)
{
    for (size_t i = 0; i < d->state->n_columns; i++) {
        const paired_column *p = d->state->columns[i];

        if (p != d->pairs[place] && column_of(d->t, p) != NULL &&
            (p->source_number == number ||
             (p == d->missing && p->source_number == 0 && !has_new_type(p, &d->r->columns[place]))))
            return true;
    }
    return false;
}

/* Any other subscriber may keep columns that the source drops. The stream does not tell a drop from
 * a renaming, but the source's catalog does. It may be ahead of the stream. */
static status check_renamed(const struct description *d, uint32_t *numbers)
{
    struct source_rows rows = {.width = 2};

    TRY_RETURN(
        ask_source(d->w, d->a, NULL,
                   arena_printf(d->a,
                                "SELECT attname, attnum FROM pg_attribute WHERE attrelid = %u "
                                "AND attnum > 0 AND NOT attisdropped; COMMIT",
                                d->r->oid),
                   &rows));
    for (size_t i = 0; i < d->r->column_count; i++) {
        const char *name = d->r->columns[i].name;

        for (size_t k = 0; k < rows.count && numbers[i] == 0; k++)
            if (strcmp(rows.cells[2 * k], name) == 0)
                numbers[i] = number_of(rows.cells[2 * k + 1]);
        if ((d->missing != NULL || d->moved != NULL) && d->pairs[i] != NULL && numbers[i] != 0 &&
            numbers[i] != d->pairs[i]->source_number && has_fed_another(d, i, numbers[i]))
            return pause_for(
                d->w, d->r, arena_printf(d->a, "another column was renamed to \"%s\" there", name));
        if (env_yield_due(d->w->env))
            env_yield(d->w->env);
    }
    return STATUS_OK;
}

static void pair_again(const struct description *d, const uint32_t *numbers)
{
    struct arena   *a = d->w->arena;
    paired_column **list = ARENA_ARRAY(a, paired_column *, d->r->column_count);

    for (size_t i = 0; i < d->r->column_count; i++) {
        paired_column *old = d->pairs[i];

        list[i] = old != NULL && !has_new_type(old, &d->r->columns[i])
                      ? old
                      : pair_new(a, d->locals[i], &d->r->columns[i]);
        list[i]->source_number = old != NULL ? old->source_number : numbers[i];
    }
    d->state->columns = list;
    d->state->n_columns = d->r->column_count;
    umap_put(&d->w->new_pairings, d->state->oid, d->state);
}

status pairing_check_columns(struct apply_worker *w, struct arena *a, const struct stream_change *c,
                             const struct stream_relation *r, const struct table_desc *t)
{
    struct description d = {w, a, r, t, .state = umap_get(&w->tables, t->oid)};
    uint32_t          *numbers = ARENA_ARRAY(a, uint32_t, r->column_count);
    bool               is_replaced = d.state->source_oid != r->oid;

    if (d.state->source_oid == 0)
        return STATUS_OK;
    if (is_replaced && c->kind != CHANGE_TRUNCATE)
        return pause_for(w, r, "another table has taken its name there");
    if (is_replaced) {
        d.state->source_oid = r->oid;
        d.state->n_columns = 0;
    }
    TRY_RETURN(relate(&d));
    if (!d.is_changed && !is_replaced)
        return STATUS_OK;
    TRY_RETURN(w->record->compares_schemas ? check_followed(&d) : check_renamed(&d, numbers));
    pair_again(&d, numbers);
    return STATUS_OK;
}

status pairing_check_table(struct apply_worker *w, struct sql_context *sql, struct arena *a,
                           const struct stream_change *c, const struct stream_relation *r,
                           const struct table_desc *t)
{
    const subscribed_table *state = umap_get(&w->tables, t->oid);
    uint64_t                oid;
    void                   *each;

    if (state != NULL && state->source_oid == r->oid)
        return STATUS_OK;
    for (size_t at = 0; umap_next(&w->tables, &at, &oid, &each);) {
        const subscribed_table *other = each;

        if (other->source_oid != r->oid || c->commit_lsn < other->lsn)
            continue;
        const struct table_desc *fed = catalog_peek_table(sql->catalog, other->oid);

        return pause_for(
            w, r,
            fed != NULL
                ? arena_printf(
                      a, "one side has renamed it, and its changes have gone to \"%s\" so far",
                      fed->name)
                : "it was created again here, and needs REFRESH PUBLICATION");
    }
    if (state == NULL && w->record->compares_schemas)
        return pause_for(w, r, "it is not subscribed, and needs REFRESH PUBLICATION");
    return STATUS_OK;
}
