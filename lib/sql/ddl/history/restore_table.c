/* The last step of RESTORE TABLE. Rows, columns, indexes and constraints are restored. The name,
 * owner, grants, policies, rules, triggers and options stay as they currently are. */
#include "sql/ddl/history/restore_table.h"

#include "retention/erasure.h"
#include "sql/access/historical_access.h"
#include "sql/catalog/history/historical_view.h"
#include "sql/catalog/named/publication.h"
#include "sql/catalog/replication/statement_log.h"
#include "sql/catalog/replication/subscription.h"
#include "sql/catalog/statistics.h"
#include "sql/copier/definition.h"
#include "sql/ddl/alter/alter.h"
#include "sql/ddl/drop_readers.h"
#include "sql/ddl/named/named.h"
#include "sql/ddl/history/rederive.h"
#include "sql/ddl/named/publication.h"
#include "sql/ddl/rule.h"
#include "sql/ddl/view.h"
#include "sql/system/statistics_object.h"
#include "sql/ddl/hierarchy/hierarchy.h"

static bool has_column(const struct table_desc *t, size_t position)
{
    return position < t->column_count && !t->columns[position].dropped;
}

static status with_as_hint(status st)
{
    if (st_ok(st) ||
        (status_code(st) != ST_DEPENDENT_OBJECTS && status_code(st) != ST_FEATURE_NOT_SUPPORTED &&
         status_code(st) != ST_INVALID_FOREIGN_KEY && status_code(st) != ST_CHECK_VIOLATION &&
         status_code(st) != ST_FOREIGN_KEY_VIOLATION))
        return st;
    return status_hint(st, "RESTORE TABLE ... AS new_name puts the old rows in another table.");
}

/* ---- the descriptor ---- */

/* Column numbers are never reused, so columns that were added since remain as dropped columns. */
static void take_old_columns(const struct table_restore *r, const struct table_desc *then,
                             struct table_desc *t)
{
    for (size_t i = 0; i < t->column_count; i++) {
        struct column_desc now = t->columns[i], *c = &t->columns[i];

        if (i >= then->column_count) {
            *c = (struct column_desc){
                .number = now.number,
                .type = OID_BYTEA,
                .typmod = -1,
                .dropped = true,
                .name = arena_printf(r->d->a, "........pg.dropped.%d........", now.number)};
            continue;
        }
        *c = then->columns[i];
        c->acl = c->dropped ? NULL : now.acl;
    }
}

static bool has_usable_identity(const struct table_desc *t)
{
    const struct index_desc *x = table_identity_index(t);

    for (size_t i = 0; x != NULL && i < x->part_count; i++)
        if (!t->columns[x->parts[i].column - 1].not_null)
            return false;
    return x != NULL || t->replica_identity == 'f';
}

/* The current table with the old contents, and without its own foreign keys. */
static struct table_desc *draft_table(const struct table_restore *r, const struct restore_member *m,
                                      const struct table_desc *now)
{
    const struct ddl  *d = r->d;
    struct table_desc *t = table_desc_copy(d->a, now, 0), *old = table_desc_copy(d->a, m->then, 0);

    take_old_columns(r, m->then, t);
    t->storage_id = r->plan->storage_id + (uint64_t)(m - r->members);
    t->is_unpopulated = false;
    t->has_row_id = old->has_row_id;
    if (t->region_column != 0 || old->region_column != 0) { /* the keys depend on it */
        t->locality = old->locality;
        t->home_region = old->home_region;
        t->region_column = old->region_column;
        t->regions = old->regions;
    }
    t->indexes = old->indexes;
    t->index_count = old->index_count;
    t->constraints = old->constraints;
    t->constraint_count = old->constraint_count;
    if (!has_usable_identity(t)) {
        t->replica_identity = old->replica_identity;
        t->replica_index_oid = old->replica_index_oid;
    }
    t->cluster_index_oid = old->cluster_index_oid;
    for (size_t i = t->constraint_count; i-- > 0;)
        if (t->constraints[i].kind == CONSTRAINT_FOREIGN)
            draft_remove_constraint(t, i);
    return t;
}

/* The historical sequence if `owner` owned it (0: any member), else NULL. */
static status old_own_sequence(struct table_restore *r, uint32_t owner, uint32_t oid,
                               const struct table_desc **out)
{
    struct descriptor x = {0};

    *out = NULL;
    if (oid != 0)
        TRY_RETURN(as_of_get(r->d, &r->as_of, OBJECT_TABLE, oid, &x));
    if (x.any != NULL && x.table->kind == RELATION_SEQUENCE &&
        (owner != 0 ? x.table->sequence.owner_table_oid == owner
                    : restore_find(r, x.table->sequence.owner_table_oid) != NULL))
        *out = x.table;
    return STATUS_OK;
}

/* The sequences that members own are restored with them. */
static status provide(void *arg, uint32_t oid, struct descriptor *out)
{
    struct table_restore *r = arg;

    TRY_RETURN(provide_existing((void *)(uintptr_t)r->d, oid, out));
    if (out->any != NULL)
        return STATUS_OK;
    *out = (struct descriptor){OBJECT_TABLE, oid, {NULL}};
    return old_own_sequence(r, 0, oid, &out->table);
}

static status check_needs(struct table_restore *r, const struct table_desc *t)
{
    struct table_desc old_parts = *t;
    struct descriptor x = {OBJECT_TABLE, t->oid, {&old_parts}};
    status            st;

    old_parts.policy_count = old_parts.rule_count = old_parts.trigger_count = old_parts.of_type = 0;
    st = as_of_check_needs(r->d, &r->as_of, x, provide, r);
    if (st_ok(st))
        st = as_of_confirm_extensions(r->d, x);
    r->has_mismatch = status_code(st) == ST_WRONG_STATE;
    return st;
}

/* The distinct sequences that the historical columns refer to; in d->a. */
static uint32_t *old_sequences(const struct table_restore *r, const struct table_desc *then,
                               size_t *count)
{
    uint32_t *oids = ARENA_ARRAY(r->d->a, uint32_t, 2 * then->column_count + 1);

    *count = 0;
    for (size_t i = 0; i < 2 * then->column_count; i++) {
        const struct column_desc *c = &then->columns[i / 2];
        size_t                    k = 0;

        oids[*count] = i % 2 == 0 ? c->sequence_oid : c->default_sequence_oid;
        while (oids[k] != oids[*count])
            k++;
        *count += k == *count && oids[k] != 0;
    }
    return oids;
}

/* `oids` are the tables that have received the rows of the members. */
static status rederive_members(struct table_restore *r, const uint32_t *oids)
{
    if (r->is_dry_run) /* it has no rows */
        return STATUS_OK;
    r->is_rederiving = true;
    TRY_RETURN(
        rederive_tables(r->d, oids, r->count, r->plan->schema_oid != 0 ? REDERIVE_NEW_IDS : 0));
    return large_objects_bring_back(r->d, &r->as_of, oids, r->count);
}

/* ---- in place: sequences ---- */

static status revive_sequence(struct table_restore *r, const struct table_desc *t, uint32_t oid)
{
    const struct ddl        *d = r->d;
    const struct table_desc *old;
    struct sequence_position position;
    struct table_desc       *s;
    uint32_t                 storage;

    TRY_RETURN(old_own_sequence(r, t->oid, oid, &old));
    if (old == NULL)
        return STATUS_OK;
    s = table_desc_copy(d->a, old, 0);
    rights_reset(s, t->owner_oid);
    s->schema_oid = t->schema_oid;
    TRY_RETURN(claim_free_name(d, OBJECT_TABLE, s->schema_oid, s->name, &s->name));
    TRY_RETURN(catalog_new_oid(d->v, &storage));
    s->storage_id = storage;
    TRY_RETURN(sequence_position_for_copy(d->v, r->as_of.reader, old, &position));
    TRY_RETURN(sequence_put_position(d->v, s, position));
    return catalog_adopt(d->v, (struct descriptor){OBJECT_TABLE, oid, {s}}, ADOPT_AGAIN);
}

/* RESTART or setval() may have moved the sequence below the values of the old rows. */
static status is_behind(struct table_restore *r, const struct table_desc *now,
                        struct sequence_position *then, bool *out)
{
    struct descriptor        old;
    struct sequence_position position;
    bool                     was_set;

    *out = false;
    TRY_RETURN(as_of_get(r->d, &r->as_of, OBJECT_TABLE, now->oid, &old));
    if (old.any == NULL || now->sequence.cycle)
        return STATUS_OK;
    TRY_RETURN(sequence_position_then(r->d->v, r->as_of.reader, old.table, then, &was_set));
    if (!was_set && old.table->storage_id == now->storage_id)
        return STATUS_OK;
    TRY_RETURN(sequence_ask_position(catalog_view_catalog(r->d->v), now, &position));
    then->last = MAX(now->sequence.min, MIN(then->last, now->sequence.max));
    *out = position_is_ahead(&now->sequence, *then, position);
    return STATUS_OK;
}

/* Takes an exclusive lock, so that no value is allocated between the check and the change. */
static status advance_sequence(struct table_restore *r, const struct table_desc *now)
{
    const struct ddl        *d = r->d;
    struct sequence_position position;
    bool                     must_move;

    TRY_RETURN(is_behind(r, now, &position, &must_move));
    if (!must_move)
        return STATUS_OK;
    TRY_RETURN(access_check_relation(d->v, d->c->user_oid, now, ACL_UPDATE));
    TRY_RETURN(catalog_table_by_oid_for_change(d->v, now->oid, &now));
    TRY_RETURN(
        is_behind(r, now, &position, &must_move)); /* check_needs() has locked it against DROP */
    if (!must_move)
        return STATUS_OK;
    return sequence_move(d, now, position);
}

/* OWNED BY is a property of the sequence, so its current value applies. */
static status follow_ownership(const struct ddl *d, struct table_desc *t)
{
    for (struct column_desc *c = t->columns; c < t->columns + t->column_count; c++) {
        struct descriptors owned = catalog_owned_sequences(d->v, d->a, t->oid, c->number);
        bool               is_owned = false;

        for (size_t i = 0; i < owned.table_count; i++)
            is_owned |= owned.tables[i]->oid == c->sequence_oid;
        if (!is_owned && c->identity != IDENTITY_NONE)
            return ddl_unsupported("the sequence of identity column \"%s\" has another owner",
                                   c->name);
        if (!is_owned)
            c->sequence_oid = owned.table_count > 0 ? owned.tables[0]->oid : 0;
    }
    return STATUS_OK;
}

/* A partition has no identity of its own. Its values come from the sequences of its ancestors. */
static status advance_identities_above(struct table_restore *r, const struct table_desc *t)
{
    while (t->hierarchy.is_partition && restore_find(r, t->hierarchy.parents[0]) == NULL) {
        TRY_RETURN(hierarchy_lock(r->d->v, t->hierarchy.parents[0], TABLE_LOCK_READ, &t));
        for (const struct column_desc *c = t->columns; c < t->columns + t->column_count; c++)
            if (c->identity != IDENTITY_NONE && !c->dropped)
                TRY_RETURN(advance_sequence(r, catalog_peek_table(r->d->v, c->sequence_oid)));
    }
    return STATUS_OK;
}

/* Children share the sequences of their parents. `settled` has those that need no second check. */
static status settle_sequences(struct table_restore *r, const struct table_desc *then,
                               struct table_desc *t, struct umap *settled)
{
    size_t    count;
    uint32_t *oids = old_sequences(r, then, &count);

    for (const struct column_desc *c = t->columns; c < t->columns + t->column_count; c++) {
        const struct table_desc *s = catalog_peek_table(r->d->v, c->sequence_oid);

        if (s != NULL && s->sequence.type != c->type &&
            (c->type == OID_INT8 || s->sequence.type == OID_INT2))
            TRY_RETURN(retype_identity(r->d, c)); /* only to a wider type */
    }
    for (size_t i = 0; i < count; i++) {
        const struct table_desc *now = catalog_peek_table(r->d->v, oids[i]);

        if (umap_has(settled, oids[i]))
            continue;
        TRY_RETURN(now != NULL ? advance_sequence(r, now) : revive_sequence(r, t, oids[i]));
        if (catalog_peek_table(r->d->v, oids[i]) != NULL)
            umap_put(settled, oids[i], settled);
    }
    TRY_RETURN(advance_identities_above(r, t));
    return follow_ownership(r->d, t);
}

/* ---- in place: columns ---- */

static status refuse_extended_statistics(const struct ddl *d, const struct table_desc *t,
                                         int16_t column)
{
    const struct named_desc **list;
    size_t                    count;

    TRY_RETURN(statistics_objects_of(d->v, d->a, t->oid, &list, &count));
    for (size_t i = 0; i < count; i++)
        for (size_t k = 0; k < list[i]->need_count; k++)
            if (list[i]->needs[k].column == column)
                return ddl_unsupported(
                    "cannot alter type of a column used by statistics object \"%s\"",
                    list[i]->name);
    return STATUS_OK;
}

/* Columns that were added since are dropped as by DROP COLUMN. The others change as by ALTER TYPE.
 * Both refuse to break a view or a policy. */
static status prepare_columns(const struct table_restore *r, const struct table_desc *then,
                              const struct table_desc *now)
{
    const struct ddl *d = r->d;
    struct drop_item *added = ARENA_ARRAY(d->a, struct drop_item, now->column_count + 1);
    size_t            count = 0;

    for (size_t i = 0; i < now->column_count; i++) {
        int16_t number = now->columns[i].number;

        if (column_fit(then, now, i) == COLUMN_SAME ||
            (!has_column(then, i) && !has_column(now, i)))
            continue;
        if (now->of_type != 0)
            return ddl_unsupported("cannot change the columns of typed table \"%s\"", now->name);
        if (!has_column(then, i)) {
            added[count++] = (struct drop_item){DROP_COLUMN, now->oid, (uint32_t)number};
            if (now->columns[i].inherit_count == 0)
                ddl_notice(
                    d, status_new(ST_SUCCESS, "restore drops column \"%s\"", now->columns[i].name));
            continue;
        }
        TRY_RETURN(column_refuse_readers(d, now, number));
        TRY_RETURN(row_type_refuse_retyping(d, now, number));
        TRY_RETURN(refuse_extended_statistics(d, now, number));
    }
    return count > 0 ? drop_items(d, added, count, false) : STATUS_OK;
}

/* An identity that was added since is dropped with its sequence, whose name the old sequence may
 * need. */
static status drop_new_identities(const struct table_restore *r, const struct table_desc *then)
{
    const struct ddl *d = r->d;

    for (size_t i = 0; i < then->column_count; i++) {
        const struct table_desc  *now = catalog_peek_table(d->v, then->oid);
        const struct column_desc *c = &now->columns[i];

        if (c->identity == IDENTITY_NONE || c->sequence_oid == then->columns[i].sequence_oid)
            continue;
        ddl_notice(d, status_new(ST_SUCCESS, "restore drops sequence \"%s\"",
                                 catalog_peek_table(d->v, c->sequence_oid)->name));
        TRY_RETURN(alter_drop_identity(d, table_desc_copy(d->a, now, 0), c->number, false));
    }
    return STATUS_OK;
}

/* A view may group by a key that was added since, and a rule may name it. */
static status refuse_needed_keys(const struct table_restore *r, const struct table_desc *then,
                                 const struct table_desc *now)
{
    struct drop_item *lost = ARENA_ARRAY(r->d->a, struct drop_item, now->index_count + 1);
    size_t            count = 0;

    for (const struct index_desc *x = now->indexes; x < now->indexes + now->index_count; x++) {
        struct drop_item item = {DROP_INDEX, now->oid, x->oid};

        for (const struct constraint_desc *k = now->constraints;
             k < now->constraints + now->constraint_count; k++)
            if (k->index_oid == x->oid && constraint_owns_index(k->kind))
                item = (struct drop_item){DROP_CONSTRAINT, now->oid, k->oid};
        if (x->oid != 0 &&
            (table_index_position(then, x->oid) == then->index_count ||
             (item.kind == DROP_CONSTRAINT && table_constraint_by_oid(then, item.sub) == NULL)))
            lost[count++] = item;
    }
    return drop_refuse_readers(r->d, lost, count);
}

static void tell_lost_parts(const struct ddl *d, const struct table_desc *now,
                            const struct table_desc *t)
{
    for (const struct index_desc *x = now->indexes; x < now->indexes + now->index_count; x++)
        if (x->oid != 0 && x->parent_oid == 0 && table_index_position(t, x->oid) == t->index_count)
            ddl_notice(d, status_new(ST_SUCCESS, "restore drops index \"%s\"", x->name));
    for (size_t i = 0; i < now->constraint_count; i++)
        if (now->constraints[i].kind == CONSTRAINT_CHECK &&
            now->constraints[i].inherit_count == 0 &&
            table_constraint_by_oid(t, now->constraints[i].oid) == NULL)
            ddl_notice(d, status_new(ST_SUCCESS, "restore drops constraint \"%s\"",
                                     now->constraints[i].name));
}

/* ---- in place ---- */

static status take_old_statistics(struct table_restore *r, uint32_t oid)
{
    struct descriptor old;

    TRY_RETURN(as_of_get(r->d, &r->as_of, OBJECT_STATISTICS, oid, &old));
    return old.any != NULL ? catalog_put_statistics(r->d->v, old.oid, old.any)
                           : catalog_remove_statistics(r->d->v, oid);
}

/* Remove what the old table lacks. That may change other members too. */
static status prepare(const struct table_restore *r, const struct table_desc *then)
{
    const struct ddl        *d = r->d;
    const struct table_desc *now = catalog_peek_table(d->v, then->oid);

    TRY_RETURN(ddl_refuse_in_use(d, now, "RESTORE TABLE"));
    TRY_RETURN(refuse_needed_keys(r, then, now));
    TRY_RETURN(prepare_columns(r, then, now));
    return drop_new_identities(r, then);
}

static bool has_same_identity(const struct table_desc *now, const struct table_desc *t)
{
    const struct index_desc *before = table_identity_index(now), *after = table_identity_index(t);

    if (before == NULL || after == NULL || before->part_count != after->part_count)
        return before == after;
    for (size_t i = 0; i < after->part_count; i++)
        if (before->parts[i].column != after->parts[i].column ||
            before->parts[i].type != after->parts[i].type)
            return false;
    return true;
}

/* PostgreSQL's subscriber refuses a TRUNCATE of a table that another one references. */
static status warn_of_truncate(const struct ddl *d, const struct table_desc *now,
                               const struct table_desc *t)
{
    const struct named_desc **all;
    size_t                    count;

    if (t->inbound_count == 0 || has_same_identity(now, t))
        return STATUS_OK;
    TRY_RETURN(catalog_list_named(d->v, d->a, OBJECT_PUBLICATION, &all, &count));
    while (count > 0 && publication_route(d->v, all[count - 1], now).as == NULL)
        count--;
    if (count > 0)
        ddl_warning(d, status_hint(status_new(ST_SUCCESS,
                                              "the key of table \"%s\" changes, so its streams may "
                                              "send TRUNCATE and all rows",
                                              t->name),
                                   "Repeat that change at each subscriber. At PostgreSQL, drop the "
                                   "foreign keys to the table until it has caught up."));
    return STATUS_OK;
}

static status replace(struct table_restore *r, struct restore_member *m, struct umap *settled)
{
    const struct ddl  *d = r->d;
    struct table_desc *t;

    m->now = catalog_peek_table(d->v, m->then->oid);
    t = draft_table(r, m, m->now);
    TRY_RETURN(restore_link(r, m, t));
    TRY_RETURN(check_needs(r, t));
    TRY_RETURN(settle_sequences(r, m->then, t, settled));
    TRY_RETURN(claim_index_names(d, t, m->now));
    TRY_RETURN(restore_unlink_keys(r, m, t));
    tell_lost_parts(d, m->now, t);
    TRY_RETURN(warn_of_truncate(d, m->now, t));
    TRY_RETURN(publications_follow_names(d, m->now, t));
    TRY_RETURN(catalog_put_table(d->v, t));
    statement_log_note_replaced(d->v, t);
    TRY_RETURN(table_wipe(d->c, m->now, SIZE_MAX));
    TRY_RETURN(table_follow_name(d, t->oid, m->then->name));
    TRY_RETURN(take_old_statistics(r, t->oid));
    return sql_maybe_yield(d->c);
}

/* The publisher would not send the undone changes again. */
static status refuse_subscribed(const struct table_restore *r)
{
    const struct ddl         *d = r->d;
    const struct named_desc **all;
    size_t                    count;

    TRY_RETURN(catalog_list_named(d->v, d->a, OBJECT_SUBSCRIPTION, &all, &count));
    for (size_t i = 0; i < count; i++) {
        struct subscription_info s;

        TRY_RETURN(subscription_describe(catalog_view_txns(d->v), all[i], d->a, &s));
        while (s.table_count > 0 && restore_find(r, s.tables[s.table_count - 1]->oid) == NULL)
            s.table_count--;
        if (s.table_count == 0)
            continue;
        if (s.job->state == JOB_RUNNING)
            return status_hint(status_new(ST_WRONG_STATE,
                                          "cannot restore a table of subscription \"%s\"",
                                          all[i]->name),
                               "Restore it at the publisher, or disable the subscription first.");
        ddl_warning(d, status_new(ST_SUCCESS,
                                  "subscription \"%s\" will not apply the undone changes again",
                                  all[i]->name));
    }
    return STATUS_OK;
}

static status replace_all(struct table_restore *r)
{
    struct umap settled;
    status      st = STATUS_OK;

    TRY_RETURN(refuse_subscribed(r));
    TRY_RETURN(restore_release_children(r));
    for (size_t i = 0; i < r->count; i++)
        TRY_RETURN(prepare(r, r->members[i].then));
    umap_init(&settled, arena_heap(r->d->a));
    for (size_t i = 0; i < r->count && st_ok(st); i++)
        st = replace(r, &r->members[i], &settled);
    umap_deinit(&settled);
    TRY_RETURN(st);
    TRY_RETURN(restore_settle_partitions(r));
    return restore_link_keys(r);
}

/* ---- as a new table ---- */

static bool policies_fit(const struct table_desc *then, const struct table_desc *now)
{
    for (size_t i = 0; i < now->policy_count; i++)
        for (size_t k = 0; k < now->column_count; k++)
            if (column_fit(then, now, k) != COLUMN_SAME &&
                policy_reads(&now->policies[i], now->oid, now->columns[k].number))
                return false;
    return true;
}

struct copying {
    struct table_restore *r;
    struct descriptor    *objects; /* members first */
    size_t                count, capacity;
    struct hmap names; /* the set of the objects' names, which are not in the catalog yet */
    unsigned    clashes;
};

static void add_object(struct copying *c, struct descriptor x)
{
    ARENA_GROW(c->r->d->a, c->objects, c->count, c->capacity);
    c->objects[c->count++] = x;
}

/* Give a member, an index or a sequence the name of its copy. Long names may collide when
 * truncated. */
static status rename_for_copy(struct copying *c, const char **name)
{
    const struct table_restore *r = c->r;
    struct arena               *a = r->d->a;
    const char *wanted = part_name_for_copy(a, r->members[0].then->name, r->plan->name, *name);

    for (*name = wanted;;
         *name = object_name_make(a, wanted, NULL, arena_printf(a, "%u", ++c->clashes))) {
        if (hmap_get(&c->names, slice_cstr(*name)) != NULL)
            continue;
        TRY_RETURN(claim_free_name(r->d, OBJECT_TABLE, r->plan->schema_oid, *name, name));
        if (hmap_put(&c->names, slice_cstr(*name), c) == NULL)
            return STATUS_OK;
    }
}

static status claim_for_copy(struct copying *c, struct table_desc *t)
{
    const struct ddl *d = c->r->d;

    if (t->oid == c->r->members[0].then->oid) {
        t->name = c->r->plan->name;
        hmap_put(&c->names, slice_cstr(t->name), c);
        TRY_RETURN(ddl_lock_schema(d, t->schema_oid, ""));
        TRY_RETURN(ddl_claim_relation(d, catalog_peek_schema(d->v, t->schema_oid), t->name, NULL));
    } else {
        TRY_RETURN(rename_for_copy(c, &t->name));
    }
    TRY_RETURN(type_claim_name(d, t->schema_oid, t->name));
    for (size_t i = 0; i < t->index_count; i++)
        if (t->indexes[i].oid != 0)
            TRY_RETURN(rename_for_copy(c, &t->indexes[i].name));
    return claim_index_names(d, t, NULL);
}

static const struct table_desc *old_member(const void *restore, uint32_t oid)
{
    const struct restore_member *m = restore_find(restore, oid);

    return m != NULL ? m->then : NULL;
}

/* A placeholder for the current table if a member has been dropped. Only its owner has access. */
static status MAY_YIELD without_policies(const struct ddl *d, const struct table_desc *then,
                                         const struct table_desc **out)
{
    struct table_desc *t = table_desc_copy(d->a, then, 0);
    struct descriptor  x = {OBJECT_TABLE, t->oid, {t}};

    t->policy_count = 0;
    t->forces_row_security = false;
    rights_reset(t, t->owner_oid);
    TRY_RETURN(rights_drop_gone_roles(d, &x, false));
    *out = x.table;
    return STATUS_OK;
}

/* The copy is for inspection: only its owner has privileges, and it has no foreign keys, rules or
 * triggers. */
static status add_table(struct copying *c, const struct restore_member *m)
{
    struct table_restore    *r = c->r;
    const struct ddl        *d = r->d;
    const struct table_desc *now = NULL;
    struct table_desc       *t;

    if (m->now != NULL)
        now = copier_finished_table(d->a, m->now);
    else
        TRY_RETURN(without_policies(d, m->then, &now));
    t = draft_table(r, m, now);
    t->storage_id = m->then->storage_id; /* the copier may read the old rows again */
    t->hierarchy = m->then->hierarchy;
    TRY_RETURN(hierarchy_keep(d, t, old_member, r));
    t->owner_oid = now->owner_oid;
    table_isolate(d->a, t);
    t->schema_oid = r->plan->schema_oid;
    t->inbound_count = t->of_type = 0;
    t->name = m->then->name;
    TRY_RETURN(claim_for_copy(c, t));
    if (!policies_fit(m->then, now)) {
        t->policy_count = 0;
        ddl_warning(d, status_new(ST_SUCCESS,
                                  "the policies of table \"%s\" do not fit its old columns: row "
                                  "security lets nobody into \"%s\" but its owner",
                                  now->name, t->name));
        t->forces_row_security = false;
    }
    add_object(c, (struct descriptor){OBJECT_TABLE, t->oid, {t}});
    return check_needs(r, t);
}

/* The table's own sequences, and its statistics. */
static status add_parts(struct copying *c, const struct table_desc *then, uint32_t owner)
{
    struct table_restore *r = c->r;
    struct descriptor     statistics;
    size_t                count;
    uint32_t             *oids = old_sequences(r, then, &count);

    for (size_t i = 0; i < count; i++) {
        const struct table_desc *old;
        struct table_desc       *s;

        TRY_RETURN(old_own_sequence(r, then->oid, oids[i], &old));
        if (old == NULL)
            continue;
        s = table_desc_copy(r->d->a, old, 0);
        rights_reset(s, owner);
        s->schema_oid = r->plan->schema_oid;
        TRY_RETURN(rename_for_copy(c, &s->name));
        add_object(c, (struct descriptor){OBJECT_TABLE, s->oid, {s}});
    }
    TRY_RETURN(as_of_get(r->d, &r->as_of, OBJECT_STATISTICS, then->oid, &statistics));
    if (statistics.any != NULL)
        add_object(c, statistics);
    return STATUS_OK;
}

static status scan_nothing(void *arg, slice start, slice end, copier_pair_fn *fn, void *fn_arg)
{
    (void)arg;
    (void)start;
    (void)end;
    (void)fn;
    (void)fn_arg;
    return STATUS_OK;
}

static status copy_all(struct copying *c)
{
    struct table_restore  *r = c->r;
    const struct ddl      *d = r->d;
    struct copier_snapshot snapshot = {d->v, r->as_of.reader};
    struct copier_source   source = copier_source_of(&snapshot);
    uint32_t              *copies;

    if (r->is_dry_run)
        source.scan = scan_nothing;
    for (size_t i = 0; i < r->count; i++)
        TRY_RETURN(add_table(c, &r->members[i]));
    for (size_t i = 0; i < r->count; i++)
        TRY_RETURN(add_parts(c, r->members[i].then, c->objects[i].table->owner_oid));
    TRY_RETURN(copier_copy_around(d->c, d->a, &source, c->objects, c->count,
                                  (struct copier_filled){r->plan->storage_id, r->count}, &copies));
    for (size_t i = 0; i < r->count; i++)
        TRY_RETURN(table_follow_name(d, copies[i], r->members[i].then->name));
    return rederive_members(r, copies);
}

static status add_beside(struct table_restore *r)
{
    struct copying c = {.r = r};
    status         st;

    hmap_init(&c.names, arena_heap(r->d->a));
    st = copy_all(&c);
    hmap_deinit(&c.names);
    return st;
}

/* ---- the step ---- */

/* As for a historical read: the copy lacks the table's policies, and its last owner decides. */
static status check_dropped_member(const struct table_restore *r, const struct table_desc *then)
{
    const struct ddl        *d = r->d;
    const struct table_desc *last = NULL;
    struct catalog_view     *past;
    status                   st;

    if (access_is_superuser(d->v, d->c->user_oid))
        return STATUS_OK;
    TRY_RETURN(as_of_open_view(d, &r->as_of, then->database_oid, &past));
    st = catalog_last_version(past, then->oid, &last);
    if (st_ok(st) && (last == NULL || !access_has_role(d->v, d->c->user_oid, then->owner_oid)))
        st = status_new(ST_INSUFFICIENT_PRIVILEGE, "must be owner of dropped table \"%s\"",
                        then->name);
    if (st_ok(st))
        st = access_check_history_owner(d->v, d->c->user_oid, last, true);
    catalog_view_close(past);
    return st;
}

/* The last step blocks writers, so it waits for a PURGE that is in progress. */
static status lock_member(const struct table_restore *r, struct restore_member *m)
{
    const struct ddl *d = r->d;

    TRY_RETURN(catalog_lock_by_oid(d->v, m->then->oid,
                                   r->plan->schema_oid == 0 ? TABLE_LOCK_CHANGE
                                   : r->is_dry_run          ? TABLE_LOCK_READ
                                                            : TABLE_LOCK_EXTEND,
                                   &m->now));
    if (m->now != NULL)
        return access_check_history_owner(d->v, d->c->user_oid, m->now, false);
    if (restore_is_root(r, m))
        return status_new(ST_UNDEFINED_TABLE, "table \"%s\" has been dropped", m->then->name);
    return check_dropped_member(r, m->then);
}

/* A new owner gets no earlier history. The rows of a partition could be read through its root. */
static status check_past_rights(const struct table_restore *r)
{
    struct catalog_view *past;
    status               st = STATUS_OK;

    if (!r->is_dry_run || access_is_superuser(r->d->v, r->d->c->user_oid))
        return STATUS_OK;
    TRY_RETURN(as_of_open_view(r->d, &r->as_of, r->members[0].then->database_oid, &past));
    for (const struct restore_member *m = r->members; st_ok(st) && m < r->members + r->count; m++)
        if (restore_is_root(r, m) || !m->then->hierarchy.is_partition)
            st = access_check_past_table(past, r->d->c, m->then, true);
    catalog_view_close(past);
    return st;
}

status restore_publish(struct table_restore *r)
{
    const struct ddl *d = r->d;
    bool              is_in_place = r->plan->schema_oid == 0;

    for (size_t i = 0; i < r->root_count; i++)
        TRY_RETURN(lock_member(r, &r->members[i]));
    TRY_RETURN(check_past_rights(r));
    TRY_RETURN(restore_guard_check(r));
    if (is_in_place)
        TRY_RETURN(restore_undrop_members(r));
    for (size_t i = 0; i < r->count; i++)
        TRY_RETURN(lock_member(r, &r->members[i]));
    /* The commit checks again. This keeps purged values out of the errors of foreign keys. */
    TRY_RETURN(erasure_check_copy(catalog_view_txns(d->v), r->plan->old_storage_ids, r->count,
                                  r->plan->time));
    /* Make visible the rows of the job's earlier steps, and the commits that the locks have waited
     * for. */
    txn_step(d->c->txn);
    if (!is_in_place)
        return add_beside(r);
    TRY_RETURN(with_as_hint(replace_all(r)));
    return rederive_members(r, r->plan->table_oids);
}
