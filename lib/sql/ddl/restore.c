/* The last step of RESTORE TABLE. Rows, columns, indexes and constraints are those of the past. Name,
 * owner, grants, policies, rules, triggers and options are those of today. */
#include "sql/ddl/restore.h"

#include "history/erasure.h"
#include "sql/access/past.h"
#include "sql/catalog/statistics.h"
#include "sql/ddl/alter.h"
#include "sql/ddl/drop_readers.h"
#include "sql/ddl/named.h"
#include "sql/ddl/rule.h"
#include "sql/ddl/view.h"
#include "sql/system/statistics_object.h"
#include "sql/ddl/hierarchy.h"

static bool has_column(const struct table_desc *t, size_t position)
{
    return position < t->column_count && !t->columns[position].dropped;
}

/* Whether what reads the column of `now` can read that of `then`. */
static bool column_is_same(const struct table_desc *then, const struct table_desc *now, size_t i)
{
    return has_column(then, i) && has_column(now, i) &&
           then->columns[i].type == now->columns[i].type &&
           then->columns[i].typmod == now->columns[i].typmod &&
           then->columns[i].collation == now->columns[i].collation;
}

static status with_as_hint(status st)
{
    if (st_ok(st) ||
        (status_code(st) != ST_DEPENDENT_OBJECTS && status_code(st) != ST_FEATURE_NOT_SUPPORTED &&
         status_code(st) != ST_INVALID_FOREIGN_KEY && status_code(st) != ST_FOREIGN_KEY_VIOLATION))
        return st;
    return status_hint(st, "RESTORE TABLE ... AS new_name gives the old rows in another table.");
}

/* ---- the descriptor ---- */

/* Numbers of columns are never used again, so those that were added since stay, as dropped ones. */
static void take_old_columns(const struct restore *r, struct table_desc *t)
{
    for (size_t i = 0; i < t->column_count; i++) {
        struct column_desc now = t->columns[i], *c = &t->columns[i];

        if (i >= r->then->column_count) {
            *c = (struct column_desc){
                .number = now.number,
                .type = OID_BYTEA,
                .typmod = -1,
                .dropped = true,
                .name = arena_printf(r->d->a, "........pg.dropped.%d........", now.number)};
            continue;
        }
        *c = r->then->columns[i];
        c->acl = c->dropped ? NULL : now.acl;
    }
}

/* Today's table with the old contents. It lacks its own foreign keys. */
static struct table_desc *draft_table(const struct restore *r, const struct table_desc *now,
                                      const char *name)
{
    const struct ddl  *d = r->d;
    struct table_desc *t = table_desc_copy(d->a, now, 0), *old = table_desc_copy(d->a, r->then, 0);

    take_old_columns(r, t);
    t->storage_id = r->plan->storage_id;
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
    t->replica_identity = old->replica_identity;
    t->replica_index_oid = old->replica_index_oid;
    t->cluster_index_oid = old->cluster_index_oid;
    t->name = name;
    for (size_t i = t->constraint_count; i-- > 0;)
        if (t->constraints[i].kind == CONSTRAINT_FOREIGN)
            draft_remove_constraint(t, i);
    return t;
}

static status follow_name(const struct restore *r, uint32_t oid)
{
    return table_follow_name(r->d, oid, r->then->name);
}

/* The sequence of that time, if the table owned it; else NULL. */
static status old_own_sequence(struct restore *r, uint32_t oid, const struct table_desc **out)
{
    struct descriptor x = {0};

    if (oid != 0)
        TRY_RETURN(era_get(r->d, &r->era, OBJECT_TABLE, oid, &x));
    *out = x.any != NULL && x.table->kind == RELATION_SEQUENCE &&
                   x.table->sequence.owner_table_oid == r->then->oid
               ? x.table
               : NULL;
    return STATUS_OK;
}

/* The table's own sequences come back with it. */
static status provide(void *arg, uint32_t oid, struct descriptor *out)
{
    struct restore *r = arg;

    TRY_RETURN(provide_existing((void *)(uintptr_t)r->d, oid, out));
    if (out->any != NULL)
        return STATUS_OK;
    *out = (struct descriptor){OBJECT_TABLE, oid, {NULL}};
    return old_own_sequence(r, oid, &out->table);
}

static status check_needs(struct restore *r, const struct table_desc *t)
{
    struct table_desc old_parts = *t;
    struct descriptor x = {OBJECT_TABLE, t->oid, {&old_parts}};
    status            st;

    old_parts.policy_count = old_parts.rule_count = old_parts.trigger_count = old_parts.of_type = 0;
    st = era_check_needs(r->d, &r->era, x, provide, r);
    if (st_ok(st))
        st = era_confirm_extensions(r->d, x);
    r->has_misfit = status_code(st) == ST_WRONG_STATE;
    return st;
}

/* Each sequence that a column of that time names, once; in d->a. */
static uint32_t *old_sequences(const struct restore *r, size_t *count)
{
    uint32_t *oids = ARENA_ARRAY(r->d->a, uint32_t, 2 * r->then->column_count + 1);

    *count = 0;
    for (size_t i = 0; i < 2 * r->then->column_count; i++) {
        const struct column_desc *c = &r->then->columns[i / 2];
        size_t                    k = 0;

        oids[*count] = i % 2 == 0 ? c->sequence_oid : c->default_sequence_oid;
        while (oids[k] != oids[*count])
            k++;
        *count += k == *count && oids[k] != 0;
    }
    return oids;
}

/* ---- in place: sequences ---- */

static status revive_sequence(struct restore *r, const struct table_desc *t, uint32_t oid)
{
    const struct ddl        *d = r->d;
    const struct table_desc *old;
    struct sequence_position position;
    struct table_desc       *s;
    uint32_t                 storage;

    TRY_RETURN(old_own_sequence(r, oid, &old));
    if (old == NULL)
        return STATUS_OK;
    s = table_desc_copy(d->a, old, 0);
    rights_reset(s, t->owner_oid);
    s->schema_oid = t->schema_oid;
    TRY_RETURN(claim_free_name(d, OBJECT_TABLE, s->schema_oid, s->name, &s->name));
    TRY_RETURN(catalog_new_oid(d->v, &storage));
    s->storage_id = storage;
    TRY_RETURN(sequence_position_for_copy(d->v, r->era.reader, old, &position));
    TRY_RETURN(sequence_put_position(d->v, s, position));
    return catalog_adopt(d->v, (struct descriptor){OBJECT_TABLE, oid, {s}}, ADOPT_AGAIN);
}

/* RESTART or setval() may have taken the sequence behind the values of the old rows. */
static status is_behind(struct restore *r, const struct table_desc *now,
                        struct sequence_position *then, bool *out)
{
    struct descriptor        old;
    struct sequence_position position;
    bool                     was_set;

    *out = false;
    TRY_RETURN(era_get(r->d, &r->era, OBJECT_TABLE, now->oid, &old));
    if (old.any == NULL || now->sequence.cycle)
        return STATUS_OK;
    TRY_RETURN(sequence_position_then(r->d->v, r->era.reader, old.table, then, &was_set));
    if (!was_set && old.table->storage_id == now->storage_id)
        return STATUS_OK;
    TRY_RETURN(sequence_ask_position(catalog_view_catalog(r->d->v), now, &position));
    then->last = MAX(now->sequence.min, MIN(then->last, now->sequence.max));
    *out = position_is_ahead(&now->sequence, *then, position);
    return STATUS_OK;
}

/* Under an exclusive hold, so that no value is given out between the look and the change. */
static status advance_sequence(struct restore *r, const struct table_desc *now)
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
        is_behind(r, now, &position, &must_move)); /* check_needs() has kept it from a drop */
    if (!must_move)
        return STATUS_OK;
    return sequence_move(d, now, position);
}

/* OWNED BY is the sequence's word, so it is today's. */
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

static status settle_sequences(struct restore *r, struct table_desc *t)
{
    size_t    count;
    uint32_t *oids = old_sequences(r, &count);

    for (size_t i = 0; i < count; i++) {
        const struct table_desc *now = catalog_peek_table(r->d->v, oids[i]);

        TRY_RETURN(now != NULL ? advance_sequence(r, now) : revive_sequence(r, t, oids[i]));
    }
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

/* Columns that were added since go as DROP COLUMN would have them go. The others change as ALTER TYPE
 * would. Both refuse to break a view or a policy. */
static status make_way(const struct restore *r, const struct table_desc *now)
{
    const struct ddl *d = r->d;
    struct drop_item *added = ARENA_ARRAY(d->a, struct drop_item, now->column_count + 1);
    size_t            count = 0;

    TRY_RETURN(views_keep_columns(d, now->oid));
    for (size_t i = 0; i < now->column_count; i++) {
        int16_t number = now->columns[i].number;

        if (column_is_same(r->then, now, i) || (!has_column(r->then, i) && !has_column(now, i)))
            continue;
        if (now->of_type != 0)
            return ddl_unsupported("cannot change the columns of typed table \"%s\"", now->name);
        if (!has_column(r->then, i)) {
            added[count++] = (struct drop_item){DROP_COLUMN, now->oid, (uint32_t)number};
            ddl_notice(d,
                       status_new(ST_SUCCESS, "restore drops column \"%s\"", now->columns[i].name));
            continue;
        }
        TRY_RETURN(column_refuse_readers(d, now, number));
        TRY_RETURN(row_type_refuse_retyping(d, now, number));
        TRY_RETURN(refuse_extended_statistics(d, now, number));
    }
    return count > 0 ? drop_items(d, added, count, false) : STATUS_OK;
}

/* An identity that was added since goes with its sequence, whose name the old one may need. */
static status drop_new_identities(const struct restore *r, uint32_t oid)
{
    const struct ddl *d = r->d;

    for (size_t i = 0; i < r->then->column_count; i++) {
        const struct table_desc  *now = catalog_peek_table(d->v, oid);
        const struct column_desc *c = &now->columns[i];

        if (c->identity == IDENTITY_NONE || c->sequence_oid == r->then->columns[i].sequence_oid)
            continue;
        ddl_notice(d, status_new(ST_SUCCESS, "restore drops sequence \"%s\"",
                                 catalog_peek_table(d->v, c->sequence_oid)->name));
        TRY_RETURN(alter_drop_identity(d, table_desc_copy(d->a, now, 0), c->number, false));
    }
    return STATUS_OK;
}

/* A view may group by a key that was added since, and a rule may name it. */
static status refuse_needed_keys(const struct restore *r, const struct table_desc *now)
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
            (table_index_position(r->then, x->oid) == r->then->index_count ||
             (item.kind == DROP_CONSTRAINT && table_constraint_by_oid(r->then, item.sub) == NULL)))
            lost[count++] = item;
    }
    return drop_refuse_readers(r->d, lost, count);
}

static void tell_lost_parts(const struct ddl *d, const struct table_desc *now,
                            const struct table_desc *t)
{
    for (const struct index_desc *x = now->indexes; x < now->indexes + now->index_count; x++)
        if (x->oid != 0 && table_index_position(t, x->oid) == t->index_count)
            ddl_notice(d, status_new(ST_SUCCESS, "restore drops index \"%s\"", x->name));
    for (size_t i = 0; i < now->constraint_count; i++)
        if (now->constraints[i].kind == CONSTRAINT_CHECK &&
            table_constraint_by_oid(t, now->constraints[i].oid) == NULL)
            ddl_notice(d, status_new(ST_SUCCESS, "restore drops constraint \"%s\"",
                                     now->constraints[i].name));
}

/* ---- in place: foreign keys ---- */

/* Take today's keys out of the referenced tables; they are added again. */
static status unlink_parents(const struct ddl *d, const struct table_desc *now,
                             struct table_desc *t)
{
    for (const struct constraint_desc *k = now->constraints;
         k < now->constraints + now->constraint_count; k++)
        if (k->kind == CONSTRAINT_FOREIGN)
            TRY_RETURN(foreign_key_unlink(d, t, k->ref_table_oid, k->oid));
    return STATUS_OK;
}

static status prove(const struct restore *r, uint32_t child, uint32_t key)
{
    return r->is_rehearsal ? STATUS_OK : foreign_key_prove(r->d, child, key);
}

/* Today's keys stay, or the statement fails. One that was dropped since comes back if it can. */
static status link_parents(const struct restore *r, const struct table_desc *from, bool is_today)
{
    const struct ddl *d = r->d;

    for (const struct constraint_desc *k = from->constraints;
         k < from->constraints + from->constraint_count; k++) {
        status misfit = STATUS_OK;

        if (k->kind != CONSTRAINT_FOREIGN ||
            table_constraint_by_oid(catalog_peek_table(d->v, from->oid), k->oid) != NULL ||
            (!is_today && draft_constraint(catalog_peek_table(d->v, from->oid), k->name) >= 0))
            continue;
        TRY_RETURN(foreign_key_put_back(d, from->oid, *k, !is_today, &misfit));
        if (is_today || st_ok(misfit)) {
            TRY_RETURN(misfit);
            TRY_RETURN(prove(r, from->oid, k->oid));
            continue;
        }
        ddl_warning(d, status_detail(
                           status_new(ST_SUCCESS, "foreign key \"%s\" does not come back", k->name),
                           "%s", status_message(misfit)));
        st_clear(misfit);
    }
    return STATUS_OK;
}

/* The hold keeps writers of the other table out until the commit. */
static status keep_child(const struct restore *r, const struct table_desc *t, struct inbound_fk x)
{
    const struct ddl        *d = r->d;
    const struct table_desc *child;
    struct table_desc       *copy;
    struct constraint_desc  *key;
    uint32_t                 index;

    TRY_RETURN(catalog_hold_by_oid(d->v, x.table_oid, HOLD_EXTEND, &child));
    ASSERT(child != NULL); /* its drop would have changed `t`, which is held */
    copy = table_desc_copy(d->a, child, 0);
    key = &copy->constraints[table_constraint_by_oid(copy, x.constraint_oid) - copy->constraints];
    index = key->index_oid;
    TRY_RETURN(foreign_key_refit(d, copy, t, key));
    if (key->index_oid != index)
        TRY_RETURN(catalog_put_table(d->v, copy));
    return prove(r, x.table_oid, x.constraint_oid);
}

/* ---- in place ---- */

static status take_old_statistics(struct restore *r)
{
    struct descriptor old;

    TRY_RETURN(era_get(r->d, &r->era, OBJECT_STATISTICS, r->then->oid, &old));
    return old.any != NULL ? catalog_put_statistics(r->d->v, old.oid, old.any)
                           : catalog_remove_statistics(r->d->v, r->then->oid);
}

static status replace(struct restore *r, const struct table_desc *now)
{
    const struct ddl  *d = r->d;
    struct table_desc *t;

    TRY_RETURN(ddl_refuse_in_use(d, now, "RESTORE TABLE"));
    TRY_RETURN(refuse_needed_keys(r, now));
    TRY_RETURN(rules_keep_constraints(d, now->oid));
    TRY_RETURN(make_way(r, now));
    TRY_RETURN(drop_new_identities(r, now->oid));
    now = catalog_peek_table(d->v, now->oid);
    t = draft_table(r, now, now->name);
    TRY_RETURN(hierarchy_keep(d, t, NULL, NULL));
    TRY_RETURN(check_needs(r, t));
    TRY_RETURN(settle_sequences(r, t));
    TRY_RETURN(claim_index_names(d, t, now));
    TRY_RETURN(unlink_parents(d, now, t));
    tell_lost_parts(d, now, t);
    TRY_RETURN(catalog_put_table(d->v, t));
    TRY_RETURN(table_wipe(d->c, now, SIZE_MAX));
    TRY_RETURN(follow_name(r, t->oid));
    TRY_RETURN(take_old_statistics(r));
    for (size_t i = 0; i < t->inbound_count; i++)
        TRY_RETURN(keep_child(r, t, t->inbound[i]));
    TRY_RETURN(link_parents(r, now, true));
    return link_parents(r, r->then, false);
}

/* ---- as a new table ---- */

static bool policies_fit(const struct table_desc *then, const struct table_desc *now)
{
    for (size_t i = 0; i < now->policy_count; i++)
        for (size_t k = 0; k < now->column_count; k++)
            if (!column_is_same(then, now, k) &&
                policy_reads(&now->policies[i], now->oid, now->columns[k].number))
                return false;
    return true;
}

static const char *name_for_copy(const struct restore *r, const char *name)
{
    return part_name_for_copy(r->d->a, r->then->name, r->plan->name, name);
}

static status claim_for_copy(const struct restore *r, struct table_desc *t)
{
    const struct ddl *d = r->d;

    TRY_RETURN(ddl_hold_schema(d, t->schema_oid, ""));
    TRY_RETURN(ddl_claim_relation(d, catalog_peek_schema(d->v, t->schema_oid), t->name, NULL));
    TRY_RETURN(type_claim_name(d, t->schema_oid, t->name));
    for (size_t i = 0; i < t->index_count; i++)
        if (t->indexes[i].oid != 0)
            t->indexes[i].name = name_for_copy(r, t->indexes[i].name);
    return claim_index_names(d, t, NULL);
}

/* Copies of the table's own sequences, behind `objects`. Two long names may be cut to the same. */
static status add_sequences(struct restore *r, struct table_desc *t, struct descriptor *objects,
                            size_t *count)
{
    size_t    oid_count;
    uint32_t *oids = old_sequences(r, &oid_count);

    for (size_t i = 0; i < oid_count; i++) {
        const struct table_desc *old;
        struct table_desc       *s;
        const char              *name;

        TRY_RETURN(old_own_sequence(r, oids[i], &old));
        if (old == NULL)
            continue;
        s = table_desc_copy(r->d->a, old, 0);
        rights_reset(s, t->owner_oid);
        s->schema_oid = t->schema_oid;
        name = name_for_copy(r, s->name);
        if (strlen(name) >= NAME_SIZE_MAX)
            name = object_name_make(r->d->a, name, NULL, arena_printf(r->d->a, "seq%zu", i));
        TRY_RETURN(claim_free_name(r->d, OBJECT_TABLE, s->schema_oid, name, &s->name));
        objects[(*count)++] = (struct descriptor){OBJECT_TABLE, s->oid, {s}};
    }
    return STATUS_OK;
}

/* It is there to be looked at: nobody else has a grant, and it has no foreign keys, rules or triggers. */
static status add_beside(struct restore *r, const struct table_desc *now)
{
    const struct ddl      *d = r->d;
    struct copier_snapshot snapshot = {d->v, r->era.reader};
    struct copier_source   source = copier_source_of(&snapshot);
    struct descriptor *objects = ARENA_ARRAY(d->a, struct descriptor, 2 * now->column_count + 2);
    struct table_desc *t;
    size_t             count = 1;
    uint32_t          *copies;

    t = draft_table(r, copier_finished_table(d->a, now), r->plan->name);
    TRY_RETURN(hierarchy_keep(d, t, NULL, NULL));
    rights_reset(t, now->owner_oid);
    t->schema_oid = r->plan->schema_oid;
    t->inbound_count = t->rule_count = t->trigger_count = t->of_type = 0;
    if (!policies_fit(r->then, now)) {
        t->policy_count = 0;
        ddl_warning(d, status_new(ST_SUCCESS,
                                  "the policies of table \"%s\" do not fit its old columns: row "
                                  "security lets nobody into \"%s\" but its owner",
                                  now->name, t->name));
        t->forces_row_security = false;
    }
    TRY_RETURN(check_needs(r, t));
    TRY_RETURN(claim_for_copy(r, t));
    objects[0] = (struct descriptor){OBJECT_TABLE, t->oid, {t}};
    TRY_RETURN(add_sequences(r, t, objects, &count));
    TRY_RETURN(era_get(d, &r->era, OBJECT_STATISTICS, t->oid, &objects[count]));
    count += objects[count].any != NULL;
    TRY_RETURN(copier_copy_around(d->c, d->a, &source, objects, count, t->storage_id, &copies));
    return follow_name(r, copies[0]);
}

status restore_publish(struct restore *r)
{
    const struct ddl        *d = r->d;
    bool                     is_in_place = r->plan->schema_oid == 0;
    const struct table_desc *now;

    /* The last step keeps writers out, so it waits for a PURGE that has begun. */
    TRY_RETURN(catalog_hold_by_oid(d->v, r->then->oid,
                                   is_in_place       ? HOLD_CHANGE
                                   : r->is_rehearsal ? HOLD_READ
                                                     : HOLD_EXTEND,
                                   &now));
    if (now == NULL)
        return status_new(ST_UNDEFINED_TABLE, "table \"%s\" has been dropped", r->then->name);
    TRY_RETURN(access_check_past_owner(d->v, d->c->user_oid, now, false));
    if (table_is_partitioned(now))
        return status_hint(
            ddl_unsupported("RESTORE TABLE of a partitioned table is not supported"),
            "RESTORE TABLE partition ... AS new_name gives the old rows of one partition.");
    if (is_in_place && table_is_in_hierarchy(now))
        return with_as_hint(
            ddl_unsupported("RESTORE TABLE in place is not supported for a parent or a child"));
    /* The commit checks again. This keeps purged values out of the errors of foreign keys. */
    TRY_RETURN(erasure_check_copy(catalog_view_txns(d->v), &r->then->storage_id, 1, r->plan->time));
    txn_step(
        d->c->txn); /* the rows of the job's earlier steps, and all that the hold has waited for */
    return is_in_place ? with_as_hint(replace(r, now)) : add_beside(r, now);
}
