/* Integrates a single restored table into an existing database: names, sequences and foreign keys.
 * Its partitions and children are restored with it. */
#include "sql/bind/expressions/collate.h"
#include "sql/catalog/database_traits.h"
#include "sql/catalog/named/collation.h"
#include "sql/ddl/index.h"
#include "sql/ddl/restore/internal.h"
#include "sql/ddl/hierarchy/hierarchy.h"
#include "sql/ddl/history/rederive.h"
#include "sql/system/large_object/store.h"
#include "sql/types/text/keywords.h"

/* ---- names ---- */

static const char *table_name(const struct catalog_restore *r)
{
    return r->into_table != NULL ? r->into_table : r->table->old.table->name;
}

static const char *part_name(const struct catalog_restore *r, const struct ddl *d, const char *name)
{
    const char *old = r->table->old.table->name;

    return ddl_equal(old, table_name(r)) ? name
                                         : part_name_for_copy(d->a, old, table_name(r), name);
}

/* The new descriptor of the table or of one of its descendants; NULL for any other OID. */
static const struct table_desc *own_table(const void *restore, uint32_t oid)
{
    const struct catalog_restore *r = restore;
    const struct item            *it = umap_get(&r->by_new, reference_key(REFERENCE_OBJECT, oid));

    return it != NULL && it->is_own && has_rows(it->new) ? it->new.table : NULL;
}

/* The parent of `t`, if it is restored too. */
static const struct table_desc *own_parent(const struct catalog_restore *r,
                                           const struct table_desc      *t)
{
    return t->hierarchy.is_partition ? own_table(r, t->hierarchy.parents[0]) : NULL;
}

/* Whether the trigger is a copy of one whose table is not restored. */
static bool is_orphan(const struct catalog_restore *r, const struct table_desc *t,
                      const struct trigger_desc *g)
{
    while (g != NULL && g->parent_oid != 0) {
        t = own_parent(r, t);
        g = t != NULL ? trigger_by_oid(t, g->parent_oid) : NULL;
    }
    return g == NULL;
}

/* Whether the foreign key, and every key that it is a copy of, lies within the restored tables. */
static bool is_inner_key(const struct catalog_restore *r, const struct table_desc *t,
                         const struct constraint_desc *k)
{
    while (k != NULL && k->parent_oid != 0) {
        t = own_parent(r, t);
        k = t != NULL ? table_constraint_by_oid(t, k->parent_oid) : NULL;
    }
    return k != NULL && own_table(r, k->ref_table_oid) != NULL;
}

static status cut_links(const struct catalog_restore *r, const struct ddl *d, struct table_desc *t)
{
    struct trigger_desc *triggers = ARENA_ARRAY(d->a, struct trigger_desc, t->trigger_count + 1);
    size_t               kept = 0;

    for (size_t i = t->constraint_count; i-- > 0;) /* table_settle() adds them again */
        if (t->constraints[i].kind == CONSTRAINT_FOREIGN && !is_inner_key(r, t, &t->constraints[i]))
            draft_remove_constraint(t, i);
    for (size_t i = 0; i < t->inbound_count; i++)
        if (own_table(r, t->inbound[i].table_oid) != NULL)
            t->inbound[kept++] = t->inbound[i];
    t->inbound_count = kept;
    kept = 0;
    for (size_t i = 0; i < t->trigger_count; i++)
        if (!is_orphan(r, t, &t->triggers[i]))
            triggers[kept++] = t->triggers[i];
    t->triggers = triggers;
    t->trigger_count = kept;
    return hierarchy_keep(d, t, own_table, r);
}

static status name_table(const struct catalog_restore *r, const struct ddl *d, struct table_desc *t)
{
    bool is_taken;

    t->name = table_name(r);
    TRY_RETURN(ddl_claim_relation(d, catalog_peek_schema(d->v, t->schema_oid), t->name, &is_taken));
    return is_taken ? status_hint(
                          status_new(ST_DUPLICATE_TABLE, "relation \"%s\" already exists", t->name),
                          "Drop it, or restore the table under another name.")
                    : STATUS_OK;
}

static status place_table(const struct catalog_restore *r, const struct ddl *d,
                          struct table_desc *t)
{
    TRY_RETURN(cut_links(r, d, t));
    TRY_RETURN(t->oid == r->table->new.oid ? name_table(r, d, t)
                                           : claim_free_name(d, OBJECT_TABLE, t->schema_oid,
                                                             part_name(r, d, t->name), &t->name));
    TRY_RETURN(type_claim_name(d, t->schema_oid, t->name));
    for (size_t i = 0; i < t->index_count; i++)
        if (t->indexes[i].oid != 0)
            t->indexes[i].name = part_name(r, d, t->indexes[i].name);
    return claim_index_names(d, t, NULL);
}

static status publish_own(struct catalog_restore *r, const struct ddl *d, const struct item *it,
                          uint32_t schema)
{
    struct descriptor x = it->new;

    if (x.kind == OBJECT_TABLE) {
        struct table_desc *t = table_desc_copy(d->a, x.table, 0);

        x.table = t;
        t->schema_oid = schema != 0 ? schema : t->schema_oid;
        TRY_RETURN(has_rows(x) ? place_table(r, d, t)
                               : claim_free_name(d, x.kind, t->schema_oid, part_name(r, d, t->name),
                                                 &t->name));
    } else {
        struct named_desc *n = ARENA_NEW(d->a, struct named_desc);

        *n = *x.named;
        x.named = n;
        n->schema_oid = schema != 0 ? schema : n->schema_oid;
        TRY_RETURN(claim_free_name(d, x.kind, n->schema_oid, part_name(r, d, n->name), &n->name));
    }
    return publish_object(r, d, it, x);
}

static status publish_needed(struct catalog_restore *r, const struct ddl *d, const struct item *it)
{
    struct descriptor x = it->new;
    uint32_t          taken;

    if (x.kind == OBJECT_TYPE || (x.kind == OBJECT_TABLE && relation_row_type(x.table) != 0))
        TRY_RETURN(type_claim_name(d, descriptor_parent(x), descriptor_name(x)));
    TRY_RETURN(catalog_claim_name(d->v, x.kind, descriptor_parent(x), descriptor_key(x), &taken));
    if (taken != 0)
        return status_new(ST_DUPLICATE_OBJECT,
                          "cannot restore %s: it needs %s, whose name is taken", r->subject,
                          descriptor_label(d, x));
    if (x.kind == OBJECT_TABLE) {
        struct table_desc *t = table_desc_copy(d->a, x.table, 0);

        TRY_RETURN(hierarchy_keep(d, t, NULL, NULL));
        t->sequence.owner_table_oid = 0;
        t->sequence.owner_column = 0;
        x.table = t;
    }
    return publish_object(r, d, it, x);
}

static status find_new_schema(const struct catalog_restore *r, const struct ddl *d, uint32_t *oid)
{
    *oid = catalog_find_name(d->v, OBJECT_SCHEMA, r->database->new.oid, r->into_schema);
    if (*oid == 0 || catalog_peek_schema(d->v, *oid)->is_temporary)
        return status_new(ST_UNDEFINED_SCHEMA, "schema \"%s\" does not exist", r->into_schema);
    return ddl_lock_schema(d, *oid, r->into_schema);
}

status table_publish(struct catalog_restore *r, const struct ddl *d)
{
    const struct item *end = r->items + r->item_count;
    uint32_t           schema = 0;

    for (const struct item *it = r->items; it < end; it++)
        if (it->use == ITEM_BROUGHT && !it->is_own)
            TRY_RETURN(it == r->database ? publish_database(r, d, it) : publish_needed(r, d, it));
    if (r->into_schema != NULL)
        TRY_RETURN(find_new_schema(r, d, &schema));
    TRY_RETURN(publish_own(r, d, r->table, schema));
    for (const struct item *it = r->items; it < end; it++)
        if (it->is_own && it != r->table)
            TRY_RETURN(publish_own(r, d, it, schema));
    return STATUS_OK;
}

/* ---- sequences ---- */

static status is_behind(const struct ddl *d, const struct table_desc *now,
                        struct sequence_position *then, bool *out)
{
    struct sequence_position position;

    then->last = MAX(now->sequence.min, MIN(then->last, now->sequence.max));
    TRY_RETURN(sequence_ask_position(catalog_view_catalog(d->v), now, &position));
    *out = !now->sequence.cycle && position_is_ahead(&now->sequence, *then, position);
    return STATUS_OK;
}

/* An existing sequence that replaces an old one must not repeat the values of the old rows. */
static status advance(const struct catalog_restore *r, const struct ddl *d, const struct item *it)
{
    struct sequence_position then = old_position(r, it->old.table);
    const struct table_desc *now;
    bool                     must_move;

    TRY_RETURN(
        catalog_lock_by_oid(d->v, it->match, TABLE_LOCK_READ, &now)); /* the plan has locked it */
    TRY_RETURN(is_behind(d, now, &then, &must_move));
    if (!must_move)
        return STATUS_OK;
    TRY_RETURN(catalog_table_by_oid_for_change(d->v, it->match, &now));
    TRY_RETURN(is_behind(d, now, &then, &must_move));
    return must_move ? sequence_move(d, now, then) : STATUS_OK;
}

/* ---- foreign keys ---- */

/* The existing table with the parent's name may have its columns at other positions. */
static status find_columns(const struct ddl *d, const struct item *parent,
                           struct constraint_desc *key)
{
    const struct table_desc *now = parent != NULL ? catalog_peek_table(d->v, parent->match) : NULL;

    if (now == NULL || now->kind != RELATION_TABLE || relation_is_materialized(now) ||
        !has_rows(parent->old))
        return status_new(ST_UNDEFINED_TABLE, "the table that it references does not exist");
    for (size_t i = 0; i < key->column_count; i++) {
        const char               *name = parent->old.table->columns[key->ref_columns[i] - 1].name;
        const struct column_desc *c = table_column_by_name(now, name);

        if (c == NULL)
            return status_new(ST_UNDEFINED_COLUMN, "table \"%s\" has no column \"%s\"", now->name,
                              name);
        key->ref_columns[i] = c->number;
    }
    return STATUS_OK;
}

static status link_and_verify(const struct ddl *d, uint32_t oid, struct constraint_desc key,
                              status *mismatch)
{
    TRY_RETURN(foreign_key_put_back(d, oid, key, false, mismatch));
    status st = st_ok(*mismatch) ? foreign_key_verify(d, oid, key.oid) : STATUS_OK;

    if (status_code(st) != ST_FOREIGN_KEY_VIOLATION)
        return st;
    return status_hint(st, "Add the missing key first, or restore the table under another name.");
}

/* A copy is not linked to the tables in use, because their deletes would cascade into it or fail on
 * it. */
static bool is_copy(const struct catalog_restore *r)
{
    const struct table_desc *old = r->table->old.table;
    const struct item       *schema = item_by_old(r, REFERENCE_SCHEMA, old->schema_oid);

    return !ddl_equal(old->name, table_name(r)) ||
           (r->into_schema != NULL &&
            (schema == NULL || !ddl_equal(r->into_schema, schema->old.schema->name)));
}

static status link_parent(const struct catalog_restore *r, const struct ddl *d,
                          const struct item *it, size_t position)
{
    struct constraint_desc key = it->new.table->constraints[position];
    uint32_t               old_parent = it->old.table->constraints[position].ref_table_oid;
    status mismatch = is_copy(r) ? status_new(ST_WRONG_STATE, "the table has another name now")
                      : r->is_isolated
                          ? status_new(ST_WRONG_STATE, "the table is isolated")
                          : find_columns(d, item_by_old(r, REFERENCE_OBJECT, old_parent), &key);
    status st = st_ok(mismatch) ? link_and_verify(d, it->new.oid, key, &mismatch) : STATUS_OK;

    if (st_ok(st) && !st_ok(mismatch))
        ddl_warning(d, status_new(ST_SUCCESS, "foreign key \"%s\" is left out: %s", key.name,
                                  status_message(mismatch)));
    st_clear(mismatch);
    return st;
}

static void tell_children(const struct catalog_restore *r, const struct ddl *d,
                          const struct table_desc *t)
{
    for (const struct inbound_fk *x = t->inbound; x < t->inbound + t->inbound_count; x++) {
        const struct table_desc *child = source_find(r, x->table_oid).table;

        if (!item_by_old(r, REFERENCE_OBJECT, x->table_oid)->is_own && r->into_table == NULL)
            ddl_warning(d, status_new(ST_SUCCESS, "foreign key \"%s\" of table \"%s\" is left out",
                                      table_constraint_by_oid(child, x->constraint_oid)->name,
                                      child->name));
    }
}

/* A key that is restored on the topmost table propagates to its partitions. */
static status link_parents(const struct catalog_restore *r, const struct ddl *d,
                           const struct item *it)
{
    const struct table_desc *t = it->new.table;

    for (size_t i = 0; i < t->constraint_count; i++)
        if (t->constraints[i].kind == CONSTRAINT_FOREIGN &&
            (it == r->table || t->constraints[i].parent_oid == 0) &&
            own_table(r, t->constraints[i].ref_table_oid) == NULL)
            TRY_RETURN(link_parent(r, d, it, i));
    tell_children(r, d, it->old.table);
    return STATUS_OK;
}

/* ---- the last step ---- */

static status check_large_object(void *store, const struct table_desc *t, uint32_t oid)
{
    struct large_store *s = store;
    struct large_object o = {0};

    if (s != NULL) {
        SCOPED(arena) struct arena *a = arena_new(arena_heap(s->a), s->c->account);

        TRY_RETURN(large_store_open(s->c, a, t->database_oid, TABLE_LOCK_READ, &s));
        TRY_RETURN(large_object_try_get(s, oid, LOCK_NONE, &o));
    }
    if (o.oid != 0)
        return STATUS_OK;
    return status_hint(ddl_unsupported("restoring table \"%s\" without the large objects that its "
                                       "rows may name is not supported",
                                       t->name),
                       "Restore its database under another name, and copy the rows and the objects "
                       "from there.");
}

/* Each database numbers its own large objects, so in another database the rows would name the wrong
 * ones. */
static status refuse_lost_large_objects(const struct catalog_restore *r, const struct ddl *d)
{
    struct large_store *s = NULL;
    bool                had_any = false;

    for (const struct item *it = r->items; it < r->items + r->item_count; it++)
        had_any |= it->old.kind == OBJECT_SCHEMA && schema_is_internal(it->old.schema) &&
                   it->old.schema->database_oid == r->database->old.oid;
    if (r->is_from_here && r->database->new.oid == r->database->old.oid)
        TRY_RETURN(large_store_open(d->c, d->a, r->database->new.oid, TABLE_LOCK_READ, &s));
    for (size_t i = 0; had_any && i < r->table_count; i++)
        TRY_RETURN(table_each_oid(d, catalog_pin_table(d->v, r->tables[i]->new.oid),
                                  check_large_object, s));
    return STATUS_OK;
}

static status share_sequence(const struct catalog_restore *r, const struct ddl *d,
                             const struct item *it)
{
    if (r->is_isolated || is_copy(r))
        ddl_warning(d,
                    status_new(ST_SUCCESS,
                               "table \"%s\" uses the existing sequence \"%s\", so a write to it "
                               "may advance that sequence: change the default first",
                               table_name(r), it->old.table->name));
    return advance(r, d, it);
}

/* Whether it is regclass or a similar type, or an array of one. */
static bool names_objects(uint32_t type)
{
    uint32_t base = type_base_oid(type), element = type_element_oid(base);

    base = element != 0 ? type_base_oid(element) : base;
    return !type_oid_is_user(base) &&
           strncmp(type_by_oid(base)->sql_name, "reg", strlen("reg")) == 0;
}

/* A value that names nothing prints as a number. */
static status warn_of_lost_values(const struct ddl *d, const struct table_desc *t)
{
    if (t->kind != RELATION_TABLE || table_is_partitioned(t))
        return STATUS_OK;
    for (const struct column_desc *c = t->columns; c < t->columns + t->column_count; c++) {
        SCOPED(buf) struct buf   is_lost = {.heap = arena_heap(d->a)};
        const struct table_desc *offender = NULL;

        if (c->dropped || !names_objects(c->type))
            continue;
        reg_quote_identifier(slice_cstr(c->name), &is_lost);
        buf_append_cstr(&is_lost, "::text COLLATE \"C\" ~ '(^|[{,])[0-9]+($|[,}])'");
        TRY_RETURN(
            verify_condition(d, t, t, arena_cstr(d->a, buf_slice(&is_lost)), true, &offender));
        if (offender != NULL)
            ddl_warning(
                d,
                status_new(ST_SUCCESS,
                           "column \"%s\" of table \"%s\" names objects that this database "
                           "lacks, so it holds bare OIDs: create the objects and update the values",
                           c->name, t->name));
    }
    return STATUS_OK;
}

static bool has_other_collation(const struct catalog_restore *r, const struct ddl *d)
{
    return !collation_same_locale(r->database->old.database->locale,
                                  collation_default_locale(d->v, d->a)) ||
           r->database->old.database->has_c_ctype != catalog_traits(d->v).has_c_ctype;
}

/* Whether it stores values in the order of the default collation, apart from its indexes. */
static bool keeps_default_order(const struct ddl *d, struct descriptor x)
{
    if (x.kind == OBJECT_TYPE)
        return x.named->type.kind == TYPE_RANGE &&
               collate_follows_default(d->c, d->a, x.named->type.over, x.named->type.collation);
    if (x.kind != OBJECT_TABLE || x.table->hierarchy.partitioning.strategy != PARTITION_RANGE)
        return false;
    for (size_t i = 0; i < x.table->hierarchy.partitioning.part_count; i++)
        if (collate_follows_default(d->c, d->a, x.table->hierarchy.partitioning.parts[i].type,
                                    partition_collation(x.table, i)))
            return true;
    return false;
}

static status refuse_other_order(const struct catalog_restore *r, const struct ddl *d)
{
    for (const struct item *it = r->items; it < r->items + r->item_count; it++)
        if (it->use == ITEM_BROUGHT && keeps_default_order(d, it->new))
            return status_hint(
                ddl_unsupported("restoring %s into a database with another default collation is "
                                "not supported, because its ranges depend on that collation",
                                descriptor_label(d, it->new)),
                "Restore it into a new database, and copy the rows from there.");
    return STATUS_OK;
}

/* The indexes follow the default collation of their new database. */
static status rebuild_own(const struct catalog_restore *r, const struct ddl *d)
{
    for (size_t i = 0; i < r->table_count; i++) {
        struct table_desc *t =
            table_desc_copy(d->a, catalog_pin_table(d->v, r->tables[i]->new.oid), 0);

        for (size_t k = 1; k < t->index_count; k++)
            TRY_RETURN(status_wrap(index_rebuild(d, t, k),
                                   "cannot rebuild index \"%s\" for the default collation",
                                   t->indexes[k].name));
    }
    return STATUS_OK;
}

static status rederive_own(struct catalog_restore *r, const struct ddl *d)
{
    uint32_t *oids = ARENA_ARRAY(d->a, uint32_t, r->table_count);
    unsigned  flags = REDERIVE_NEW_IDS;

    if (has_other_collation(r, d)) {
        TRY_RETURN(rebuild_own(r, d));
        flags |= REDERIVE_OTHER_COLLATION;
    }
    for (size_t i = 0; i < r->table_count; i++)
        oids[i] = r->tables[i]->new.oid;
    return rederive_tables(d, oids, r->table_count, flags);
}

status table_settle(struct catalog_restore *r, const struct ddl *d, bool is_dry_run)
{
    bool was_sql_ascii = r->database->old.database->is_sql_ascii;

    if (was_sql_ascii != catalog_is_sql_ascii(d->v))
        return status_hint(ddl_unsupported("restoring a table with encoding %s into a database "
                                           "with encoding %s is not supported",
                                           database_encoding_name(was_sql_ascii),
                                           database_encoding_name(!was_sql_ascii)),
                           "Restore it into a database with the same encoding.");
    for (size_t i = 0; i < r->table_count; i++)
        TRY_RETURN(table_follow_name(d, r->tables[i]->new.oid, r->tables[i]->new.table->name));
    if (has_other_collation(r, d))
        TRY_RETURN(refuse_other_order(r, d));
    if (is_dry_run)
        return STATUS_OK;
    TRY_RETURN(needs_warn_of_callees(r, d));
    txn_step_within_statement(d->c->txn);
    TRY_RETURN(refuse_lost_large_objects(r, d));
    for (size_t i = 0; i < r->table_count; i++)
        TRY_RETURN(warn_of_lost_values(d, catalog_pin_table(d->v, r->tables[i]->new.oid)));
    TRY_RETURN(rederive_own(r, d));
    TRY_RETURN(link_parents(r, d, r->table));
    for (size_t i = 0; i < r->table_count; i++)
        if (r->tables[i] != r->table)
            TRY_RETURN(link_parents(r, d, r->tables[i]));
    for (const struct item *it = r->items; it < r->items + r->item_count; it++)
        if (it->use == ITEM_EXISTING && it->old.kind == OBJECT_TABLE &&
            it->old.table->kind == RELATION_SEQUENCE)
            TRY_RETURN(share_sequence(r, d, it));
    return STATUS_OK;
}
