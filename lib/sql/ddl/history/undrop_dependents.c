/* Restores what a DROP took from other objects: foreign keys, views, and parts of other
 * descriptors. These may have become invalid since. Each is restored if it is still valid.
 * Otherwise a warning names it and the statement still succeeds, because the rows matter most. */
#include "sql/catalog/database_traits.h"
#include "sql/catalog/rule.h"
#include "sql/catalog/uses.h"
#include "sql/ddl/hierarchy/hierarchy.h"
#include "sql/ddl/named/operator.h"
#include "sql/ddl/named/publication.h"
#include "sql/ddl/trigger.h"
#include "sql/ddl/history/undrop.h"
#include "sql/types/user.h"

/* Consumes `reason`. */
static void stays_away(const struct ddl *d, const char *what, status reason)
{
    ddl_warning(d, status_detail(status_new(ST_SUCCESS, "%s does not come back", what), "%s",
                                 status_message(reason)));
    st_clear(reason);
}

static const char *part_label(const struct ddl *d, const char *noun, const char *name,
                              const struct table_desc *t)
{
    return arena_printf(d->a, "%s \"%s\" on %s \"%s\"", noun, name, relation_noun(t), t->name);
}

static status never_returns(const char *what)
{
    return status_detail(
        status_new(ST_SUCCESS, "%s does not come back", what),
        "UNDROP adds no columns, constraints or indexes to objects that still exist.");
}

static status is_isolated(void)
{
    return status_new(ST_WRONG_STATE, "a copy under a new name is not linked to other objects");
}

/* ---- foreign keys ---- */

static status verify_key(const struct ddl *d, uint32_t child, uint32_t key)
{
    status st = foreign_key_verify(d, child, key);

    if (status_code(st) != ST_FOREIGN_KEY_VIOLATION)
        return st;
    return status_hint(st, "Add the missing key first, or UNDROP ... AS a new name, which has no "
                           "foreign keys.");
}

static bool leaves_copy(const struct undrop *u, uint32_t child, const struct constraint_desc *key)
{
    return undrop_is_in_copy(u, child) != undrop_is_in_copy(u, key->ref_table_oid);
}

static status link(const struct undrop *u, uint32_t child, const struct constraint_desc *key)
{
    const struct ddl        *d = u->d;
    const struct table_desc *t = catalog_peek_table(d->v, child);
    status                   mismatch = STATUS_OK;

    if (t == NULL || table_constraint_by_oid(t, key->oid) != NULL || leaves_copy(u, child, key))
        return STATUS_OK;
    TRY_RETURN(foreign_key_put_back(d, child, *key, true, &mismatch));
    if (st_ok(mismatch))
        return verify_key(d, child, key->oid);
    stays_away(d, part_label(d, "foreign key", key->name, t), mismatch);
    return STATUS_OK;
}

/* The user's recoverable table with this OID, or NULL. */
static const struct dropped *find_waiting(const struct undrop *u, uint32_t oid)
{
    for (size_t i = 0; i < u->drops.count; i++) {
        const struct dropped *x = &u->drops.items[i];

        if (x->object->kind == OBJECT_TABLE && x->object->oid == oid && x->until_us != 0 &&
            undrop_find(u, OBJECT_TABLE, oid) == NULL &&
            access_has_role(u->d->v, u->d->c->user_oid, x->object->owner_oid))
            return x;
    }
    return NULL;
}

/* A parent that was dropped later does not know of this key, so the key would be lost
 * permanently. */
static status link_to_parent(const struct undrop *u, const struct revival *r,
                             const struct constraint_desc *key)
{
    const struct ddl     *d = u->d;
    const struct dropped *parent = find_waiting(u, key->ref_table_oid);
    const char           *label = part_label(d, "foreign key", key->name, r->was.table);

    if (parent == NULL || leaves_copy(u, r->was.oid, key))
        return link(u, r->was.oid, key);
    if (parent->entry == r->deletion->entry) {
        ddl_notice(d, status_new(ST_SUCCESS, "%s comes back with table \"%s\"", label,
                                 parent->object->name));
        return STATUS_OK;
    }
    return status_hint(status_new(ST_WRONG_STATE, "%s references dropped table \"%s.%s\"", label,
                                  parent->object->schema, parent->object->name),
                       "UNDROP that table first.");
}

static status link_all(const struct undrop *u, const struct revival *r)
{
    const struct table_desc *t = r->was.table;
    struct descriptor        child;

    for (size_t i = 0; i < t->constraint_count; i++)
        if (t->constraints[i].kind == CONSTRAINT_FOREIGN &&
            (t->constraints[i].parent_oid == 0 || /* else its parent gives it a copy */
             !catalog_peek_table(u->d->v, t->oid)->hierarchy.is_partition))
            TRY_RETURN(link_to_parent(u, r, &t->constraints[i]));
    for (const struct inbound_fk *x = t->inbound; x < t->inbound + t->inbound_count; x++) {
        const struct revival *other = undrop_find(u, OBJECT_TABLE, x->table_oid);

        if (other != NULL && other->deletion == r->deletion)
            continue; /* it has the key among its own */
        TRY_RETURN(as_of_get(u->d, &r->deletion->as_of, OBJECT_TABLE, x->table_oid, &child));
        const struct dropped         *waiting = find_waiting(u, x->table_oid);
        const struct constraint_desc *key =
            child.any != NULL ? table_constraint_by_oid(child.table, x->constraint_oid) : NULL;

        if (key != NULL && waiting != NULL && waiting->entry != r->deletion->entry)
            stays_away(u->d, part_label(u->d, "foreign key", key->name, child.table),
                       status_new(ST_WRONG_STATE, "that table was dropped later, without it"));
        else if (key != NULL)
            TRY_RETURN(link(u, x->table_oid, key));
    }
    return STATUS_OK;
}

/* ---- whether an object was dropped because of the recovered ones ---- */

struct probe {
    struct references    r;
    const struct undrop *u;
    struct deletion     *from;
    bool                 uses_revived;
};

static uint32_t note_use(struct references *r, enum reference_kind kind, uint32_t id)
{
    struct probe         *p = CONTAINER_OF(r, struct probe, r);
    const struct revival *used;

    if (kind != REFERENCE_OBJECT || !type_oid_is_user(id))
        return id;
    used = umap_has(&p->u->indexes, id) ? umap_get(&p->u->indexes, id)
                                        : undrop_find_object(p->u, id % OID_ARRAY_OFFSET);
    p->uses_revived |= (used != NULL && used->deletion == p->from) ||
                       umap_get(&p->u->lost, id % OID_ARRAY_OFFSET) == p->from;
    return id;
}

/* A descriptor has the ids of an extension's members, but not the id of the extension. */
static status note_uses(struct probe *p, struct descriptor x)
{
    const struct ddl *d = p->u->d;
    struct uses       uses =
        x.kind == OBJECT_TABLE ? table_uses(d->v, d->a, x.table) : named_uses(d->v, d->a, x.named);

    for (size_t i = 0; i < uses.count; i++)
        (void)note_use(&p->r, REFERENCE_OBJECT, uses.items[i].used);
    return references_walk(&p->r, arena_heap(d->a), x, NULL);
}

/* A query may have been dropped with a column that was dropped with its type. */
static status note_lost_columns(struct probe *p, const struct relation_dependency *reads,
                                size_t count)
{
    for (const struct relation_dependency *x = reads; count > 0; x++, count--) {
        const struct table_desc *now = catalog_peek_table(p->u->d->v, x->table_oid);
        struct descriptor        then;

        if (now == NULL || x->column <= 0 || (size_t)x->column > now->column_count ||
            !now->columns[x->column - 1].dropped)
            continue;
        TRY_RETURN(as_of_get(p->u->d, &p->from->as_of, OBJECT_TABLE, x->table_oid, &then));
        if (then.any == NULL || (size_t)x->column > then.table->column_count)
            continue;
        struct table_desc part = {.kind = RELATION_VIEW,
                                  .name = now->name,
                                  .column_count = 1,
                                  .columns = &then.table->columns[x->column - 1]};

        TRY_RETURN(note_uses(p, (struct descriptor){OBJECT_TABLE, 0, {&part}}));
    }
    return STATUS_OK;
}

static status note_queries(struct probe *p, const struct table_desc *t)
{
    for (size_t i = 0; i < t->policy_count; i++)
        for (int k = 0; k < POLICY_CLAUSES; k++)
            TRY_RETURN(note_lost_columns(p, t->policies[i].clauses[k].depends,
                                         t->policies[i].clauses[k].depends_count));
    for (size_t i = 0; i < t->rule_count; i++)
        TRY_RETURN(note_lost_columns(p, t->rules[i].definition.depends,
                                     t->rules[i].definition.depends_count));
    return note_lost_columns(p, t->depends, t->depends_count);
}

/* Whether `x` uses a recovered object of `from`, or something that was dropped with one. */
static status uses_revived(const struct undrop *u, struct deletion *from, struct descriptor x,
                           bool *out)
{
    struct probe p = {.r = {note_use}, .u = u, .from = from};

    TRY_RETURN(note_uses(&p, x));
    if (x.kind == OBJECT_TABLE)
        TRY_RETURN(note_queries(&p, x.table));
    *out = p.uses_revived;
    return sql_maybe_yield(u->d->c);
}

/* *mismatch is OK, or an error that the caller owns. */
static status check_fit(const struct undrop *u, struct deletion *from, struct descriptor x,
                        status *mismatch)
{
    status st = as_of_check_needs(u->d, &from->as_of, x, provide_existing, (void *)(uintptr_t)u->d);

    if (st_ok(st))
        st = as_of_confirm_extensions(u->d, x);
    *mismatch = STATUS_OK;
    if (status_code(st) != ST_WRONG_STATE)
        return st;
    /* The warning names the object itself, whereas `x` may represent only a part of it. */
    const char *prefix = arena_printf(u->d->a, "cannot bring back %s: ", descriptor_label(u->d, x));
    const char *reason = status_message(st);

    *mismatch =
        status_new(ST_WRONG_STATE, "%s",
                   reason + (strncmp(reason, prefix, strlen(prefix)) == 0 ? strlen(prefix) : 0));
    st_clear(st);
    return STATUS_OK;
}

/* ---- views, and other objects without rows of their own ---- */

static bool may_create(const struct ddl *d, struct descriptor x)
{
    if (named_kinds[x.kind].needs_superuser)
        return access_is_superuser(d->v, d->c->user_oid);
    if (x.kind != OBJECT_CAST)
        return access_has(d->v, d->c->user_oid, ACL_ON_SCHEMA, descriptor_schema(x), ACL_CREATE);
    status st = cast_check_owns(d, x.named->cast);
    bool   may = st_ok(st);

    st_clear(st);
    return may;
}

static status check_place(const struct ddl *d, struct descriptor x)
{
    bool        is_relation = x.kind == OBJECT_TABLE;
    const char *name = is_relation ? x.table->name : named_key(x.named);
    uint32_t    schema = descriptor_schema(x), taken;

    if (catalog_peek_schema(d->v, schema) == NULL)
        return status_new(ST_WRONG_STATE, "its schema has been dropped");
    if (!may_create(d, x))
        return status_new(ST_WRONG_STATE, "permission denied for its %s",
                          x.kind == OBJECT_CAST ? "types" : "schema");
    TRY_RETURN(catalog_claim_name(d->v, x.kind, is_relation ? schema : named_parent(x.named), name,
                                  &taken));
    if (taken == 0 && (is_relation || x.kind == OBJECT_TYPE))
        TRY_RETURN(catalog_claim_name(d->v, is_relation ? OBJECT_TYPE : OBJECT_TABLE, schema, name,
                                      &taken));
    return taken == 0 ? STATUS_OK : status_new(ST_WRONG_STATE, "its name is taken");
}

/* A table or schema returns to its publication, unless it has a name that subscribers do not know. */
static status try_member(struct undrop *u, struct deletion *from, struct descriptor x)
{
    const struct revival *r =
        undrop_find(u, x.kind == OBJECT_PUBLISHED_TABLE ? OBJECT_TABLE : OBJECT_SCHEMA,
                    x.named->member->target);
    status mismatch;

    if (r == NULL || r->deletion != from)
        return STATUS_OK;
    if (u->is_copy && (r->is_asked_for || r->is_below_asked))
        mismatch = status_new(ST_WRONG_STATE, "a copy under a new name is not published");
    else
        TRY_RETURN(check_fit(u, from, x, &mismatch));
    if (st_ok(mismatch))
        TRY_RETURN(publication_check_return(u->d, x.named, &mismatch));
    if (st_ok(mismatch))
        return undrop_put(u, undrop_add(u, from, x));
    umap_put(&u->lost, x.oid, from);
    stays_away(u->d, named_describe(u->d, x.named), mismatch);
    return STATUS_OK;
}

/* With `tells`, a mismatch is final. The only tables that CASCADE drops are typed tables. */
static status try_dependent(struct undrop *u, struct deletion *from, struct descriptor x,
                            bool tells)
{
    bool is_table =
        x.kind == OBJECT_TABLE && x.table->kind == RELATION_TABLE && x.table->view_text == NULL;
    status mismatch;
    bool   is_dependent;

    if (descriptor_schema(x) == 0 || undrop_find(u, x.kind, x.oid) != NULL ||
        umap_has(&u->lost, x.oid) ||
        (is_table && undrop_find(u, OBJECT_TABLE, x.table->of_type) == NULL))
        return STATUS_OK;
    if (object_kind_is_published(x.kind))
        return tells ? try_member(u, from, x) : STATUS_OK;
    TRY_RETURN(uses_revived(u, from, x, &is_dependent));
    if (!is_dependent)
        return STATUS_OK;
    if (is_table)
        mismatch = status_new(ST_WRONG_STATE, "a table needs its own UNDROP");
    else if (u->is_copy)
        mismatch = is_isolated();
    else
        TRY_RETURN(check_fit(u, from, x, &mismatch));
    if (st_ok(mismatch))
        mismatch = check_place(u->d, x);
    if (st_ok(mismatch))
        return undrop_put(u, undrop_add(u, from, x));
    if (status_code(mismatch) != ST_WRONG_STATE)
        return mismatch;
    if (!tells) {
        st_clear(mismatch);
        return STATUS_OK;
    }
    umap_put(&u->lost, x.oid, from);
    stays_away(u->d, descriptor_label(u->d, x), mismatch);
    return STATUS_OK;
}

/* The statements whose objects have been recovered. */
struct deletions {
    struct deletion **items;
    size_t            count, capacity;
};

static struct deletions list_deletions(const struct undrop *u)
{
    struct deletions all = {0};

    for (size_t i = 0; i < u->count; i++) {
        size_t k = 0;

        while (k < all.count && all.items[k] != u->revivals[i]->deletion)
            k++;
        if (k < all.count)
            continue;
        ARENA_GROW(u->d->a, all.items, all.count, all.capacity);
        all.items[all.count++] = u->revivals[i]->deletion;
    }
    return all;
}

/* One dependent may need another, so iterate until nothing changes. */
static status try_dependents(struct undrop *u, const struct deletions *all, bool tells)
{
    size_t before;

    do {
        before = u->count + umap_count(&u->lost);
        for (size_t k = 0; k < all->count; k++)
            for (size_t i = 0; i < all->items[k]->removed_count; i++)
                TRY_RETURN(try_dependent(u, all->items[k], all->items[k]->removed[i], tells));
    } while (u->count + umap_count(&u->lost) > before);
    return STATUS_OK;
}

/* ---- parts of other relations ---- */

/* A relation that the DROP has changed. */
struct neighbour {
    struct undrop           *u;
    struct deletion         *from;
    const struct table_desc *then, *now;
    struct table_desc       *draft; /* NULL: the user does not own it */
    bool                     has_changed;
};

/* `part` is a relation that has only that part. Without `can_return`, this only warns. */
static status may_return(struct neighbour *n, struct table_desc part, const char *label,
                         bool can_return, bool *out)
{
    struct descriptor x = {OBJECT_TABLE, 0, {&part}};
    status            mismatch = STATUS_OK;

    part.kind = RELATION_VIEW;
    part.name = n->now->name;
    TRY_RETURN(uses_revived(n->u, n->from, x, out));
    if (!*out)
        return STATUS_OK;
    if (!can_return) {
        status warning = never_returns(label);

        ddl_warning(n->u->d, part.column_count > 0
                                 ? undrop_hint_at_history(n->u->d, n->from, n->then, warning)
                                 : warning);
        *out = false;
        return STATUS_OK;
    }
    if (n->u->is_copy)
        mismatch = is_isolated();
    else if (n->draft == NULL)
        mismatch = access_check_owner(n->u->d->v, n->u->d->c->user_oid, n->now);
    else
        TRY_RETURN(check_fit(n->u, n->from, x, &mismatch));
    *out = st_ok(mismatch) && n->draft != NULL;
    n->has_changed |= *out;
    if (!st_ok(mismatch))
        stays_away(n->u->d, label, mismatch);
    return STATUS_OK;
}

static status return_policy(struct neighbour *n, struct policy_desc p)
{
    const struct ddl *d = n->u->d;
    bool              returns;
    size_t            at;

    if (policy_by_oid(n->now, p.oid) != NULL || policy_by_name(n->now, p.name) != NULL)
        return STATUS_OK;
    TRY_RETURN(may_return(n, (struct table_desc){.policy_count = 1, .policies = &p},
                          part_label(d, "policy", p.name, n->now), true, &returns));
    if (!returns)
        return STATUS_OK;
    rights_fix_policy(d, n->now->name, &p);
    for (at = n->draft->policy_count++;
         at > 0 && strcmp(n->draft->policies[at - 1].name, p.name) > 0; at--)
        n->draft->policies[at] = n->draft->policies[at - 1];
    n->draft->policies[at] = p;
    return STATUS_OK;
}

static status return_rule(struct neighbour *n, const struct rule_desc *r)
{
    const struct ddl *d = n->u->d;
    struct rule_desc *rules;
    bool              returns;
    size_t            at = 0;

    if (rule_by_oid(n->now, r->oid) != NULL || rule_by_name(n->now, r->name) != NULL)
        return STATUS_OK;
    TRY_RETURN(may_return(n, (struct table_desc){.rule_count = 1, .rules = r},
                          part_label(d, "rule", r->name, n->now), true, &returns));
    if (!returns)
        return STATUS_OK;
    rules = ARENA_ARRAY(d->a, struct rule_desc, n->draft->rule_count + 1);
    for (size_t i = 0; i < n->draft->rule_count; i++) {
        bool is_before = strcmp(n->draft->rules[i].name, r->name) < 0;

        rules[i + !is_before] = n->draft->rules[i];
        at += is_before;
    }
    rules[at] = *r;
    n->draft->rules = rules;
    n->draft->rule_count++;
    return STATUS_OK;
}

/* Only if all the columns that it names exist. */
static status return_trigger(struct neighbour *n, const struct trigger_desc *g)
{
    const struct ddl *d = n->u->d;
    bool              has_columns = true, returns;

    if (trigger_by_oid(n->now, g->oid) != NULL || trigger_by_name(n->now, g->name) != NULL)
        return STATUS_OK;
    for (size_t i = 0; i < g->column_count; i++)
        has_columns &= !n->now->columns[g->columns[i] - 1].dropped;
    if (!has_columns || g->parent_oid != 0)
        return STATUS_OK;
    TRY_RETURN(may_return(n, (struct table_desc){.trigger_count = 1, .triggers = g},
                          part_label(d, "trigger", g->name, n->now), !table_is_partitioned(n->now),
                          &returns));
    if (returns)
        draft_put_trigger(d, n->draft, g);
    return STATUS_OK;
}

/* A default can be restored, but a column cannot, because its values may be gone. */
static status return_column(struct neighbour *n, struct column_desc then)
{
    const struct column_desc *now = &n->now->columns[then.number - 1];
    bool                      returns;

    if (then.dropped || (!now->dropped && (then.default_text == NULL || now->default_text != NULL ||
                                           now->type != then.type || now->identity != 0)))
        return STATUS_OK;
    then.sequence_oid = 0;
    TRY_RETURN(may_return(
        n, (struct table_desc){.column_count = 1, .columns = &then},
        part_label(n->u->d, now->dropped ? "column" : "the default of column", then.name, n->now),
        !now->dropped, &returns));
    if (returns) {
        n->draft->columns[then.number - 1].default_text = then.default_text;
        n->draft->columns[then.number - 1].default_sequence_oid = then.default_sequence_oid;
    }
    return STATUS_OK;
}

static status tell_lost_parts(struct neighbour *n)
{
    const struct table_desc *t = n->then;
    bool                     returns;

    for (struct constraint_desc *k = t->constraints; k < t->constraints + t->constraint_count; k++)
        if (table_constraint_by_oid(n->now, k->oid) == NULL)
            TRY_RETURN(may_return(n, (struct table_desc){.constraint_count = 1, .constraints = k},
                                  part_label(n->u->d, "constraint", k->name, n->now), false,
                                  &returns));
    for (struct index_desc *x = t->indexes; x < t->indexes + t->index_count; x++)
        if (x->oid != 0 && table_index_position(n->now, x->oid) == n->now->index_count)
            TRY_RETURN(may_return(n, (struct table_desc){.index_count = 1, .indexes = x},
                                  part_label(n->u->d, "index", x->name, n->now), false, &returns));
    return STATUS_OK;
}

static bool may_have_lost_parts(const struct table_desc *then, const struct table_desc *now)
{
    bool has_lost = then->policy_count > 0 || then->rule_count > 0 || then->trigger_count > 0;

    for (size_t i = 0; i < then->column_count; i++)
        has_lost |= then->columns[i].default_text != NULL && now->columns[i].default_text == NULL;
    return has_lost;
}

static status return_parts(struct undrop *u, struct deletion *from, const struct table_desc *then)
{
    const struct ddl *d = u->d;
    struct neighbour  n = {u, from, then, catalog_peek_table(d->v, then->oid), NULL, false};

    if (n.now != NULL && may_have_lost_parts(then, n.now) &&
        access_has_role(d->v, d->c->user_oid, n.now->owner_oid))
        TRY_RETURN(catalog_table_by_oid_for_change(d->v, then->oid, &n.now));
    if (n.now == NULL)
        return STATUS_OK;
    if (access_has_role(d->v, d->c->user_oid, n.now->owner_oid))
        n.draft = table_desc_copy(d->a, n.now, then->policy_count);
    for (size_t i = 0; i < then->policy_count; i++)
        TRY_RETURN(return_policy(&n, then->policies[i]));
    for (size_t i = 0; i < then->rule_count; i++)
        TRY_RETURN(return_rule(&n, &then->rules[i]));
    for (size_t i = 0; i < then->trigger_count; i++)
        TRY_RETURN(return_trigger(&n, &then->triggers[i]));
    for (size_t i = 0; i < then->column_count; i++)
        TRY_RETURN(return_column(&n, then->columns[i]));
    TRY_RETURN(tell_lost_parts(&n));
    if (!n.has_changed)
        return STATUS_OK;
    TRY_RETURN(references_lock_roles(d->v, &u->roles,
                                     (struct descriptor){OBJECT_TABLE, then->oid, {n.draft}}));
    return catalog_put_table(d->v, n.draft);
}

static status tell_lost_checks(const struct undrop *u, struct deletion *from,
                               const struct named_desc *then)
{
    const struct named_desc *now = catalog_peek_named(u->d->v, then->oid);

    for (size_t i = 0; now != NULL && i < then->type.check_count; i++) {
        struct named_desc part = *then;
        size_t            k = 0;
        bool              is_lost = false;

        while (k < now->type.check_count && now->type.checks[k].oid != then->type.checks[i].oid)
            k++;
        part.type.checks += i;
        part.type.check_count = 1;
        if (k == now->type.check_count)
            TRY_RETURN(uses_revived(u, from, (struct descriptor){OBJECT_TYPE, part.oid, {&part}},
                                    &is_lost));
        if (is_lost)
            ddl_warning(u->d,
                        never_returns(arena_printf(u->d->a, "constraint \"%s\" on domain \"%s\"",
                                                   part.type.checks->name, now->name)));
    }
    return STATUS_OK;
}

/* ---- settings and default privileges that refer to the objects ---- */

static status return_default_privileges(struct undrop *u, struct descriptor then)
{
    const struct ddl    *d = u->d;
    struct database_desc copy;
    struct acl_entry    *items;

    if (u->revivals[0]->was.kind != OBJECT_SCHEMA || u->is_copy)
        return STATUS_OK;
    TRY_RETURN(catalog_lock_for_update(d->v, OBJECT_DATABASE, then.oid));
    copy = *catalog_peek_database(d->v, then.oid);
    items =
        ARENA_ARRAY(d->a, struct acl_entry, copy.entries.count + then.database->entries.count + 1);
    for (size_t i = 0; i < copy.entries.count; i++)
        items[i] = copy.entries.items[i];
    copy.entries.items = items;
    for (size_t i = 0; i < then.database->entries.count; i++) {
        struct acl_entry e = then.database->entries.items[i];

        e.acl = rights_fix_list(d, e.acl);
        if (catalog_peek_role(d->v, e.target.creator) != NULL && acl_count(e.acl) > 0 &&
            undrop_find(u, OBJECT_SCHEMA, e.target.oid) != NULL)
            items[copy.entries.count++] = e;
    }
    TRY_RETURN(references_lock_roles(d->v, &u->roles,
                                     (struct descriptor){OBJECT_DATABASE, copy.oid, {&copy}}));
    return catalog_put_database(d->v, &copy);
}

static status return_settings(const struct undrop *u, const struct role_desc *then)
{
    const struct ddl      *d = u->d;
    struct descriptor      database = u->revivals[0]->was;
    struct role_desc       copy;
    struct stored_setting *items;

    if (database.kind != OBJECT_DATABASE || catalog_peek_role(d->v, then->oid) == NULL)
        return STATUS_OK;
    TRY_RETURN(role_for_update(d, then->oid, &copy));
    items =
        ARENA_ARRAY(d->a, struct stored_setting, copy.settings.count + then->settings.count + 1);
    for (size_t i = 0; i < copy.settings.count; i++)
        items[i] = copy.settings.items[i];
    copy.settings.items = items;
    for (size_t i = 0; i < then->settings.count; i++)
        if (then->settings.items[i].database_oid == database.oid)
            items[copy.settings.count++] = then->settings.items[i];
    return catalog_put_role(d->v, &copy);
}

static status return_to(struct undrop *u, struct deletion *from, uint64_t key)
{
    struct descriptor then;

    TRY_RETURN(as_of_get(u->d, &from->as_of, journal_key_kind(key), (uint32_t)key, &then));
    if (then.any == NULL)
        return STATUS_OK;
    return then.kind == OBJECT_TABLE          ? return_parts(u, from, then.table)
           : then.kind == OBJECT_TYPE         ? tell_lost_checks(u, from, then.named)
           : from != u->revivals[0]->deletion ? STATUS_OK
           : then.kind == OBJECT_DATABASE     ? return_default_privileges(u, then)
           : then.kind == OBJECT_ROLE         ? return_settings(u, then.role)
                                              : STATUS_OK;
}

/* The rows of another database have expressions and types of that database. */
static status link_tables(struct undrop *u)
{
    struct descriptor first = u->revivals[0]->was;
    uint32_t          database = catalog_view_enter(
                 u->d->v, first.kind == OBJECT_DATABASE ? first.oid : catalog_view_database(u->d->v));
    struct database_traits traits = u->d->c->settings.database;
    status                 st = STATUS_OK;

    u->d->c->settings.database = catalog_traits(u->d->v);
    for (size_t i = 0; i < u->count && st_ok(st); i++)
        if (u->revivals[i]->was.kind == OBJECT_TABLE)
            st = link_all(u, u->revivals[i]);
    u->d->c->settings.database = traits;
    (void)catalog_view_enter(u->d->v, database);
    return st;
}

status undrop_dependents(struct undrop *u)
{
    struct deletions all = list_deletions(u);

    TRY_RETURN(link_tables(u));
    TRY_RETURN(try_dependents(u, &all, false));
    TRY_RETURN(try_dependents(u, &all, true));
    for (size_t k = 0; k < all.count; k++) {
        const journal_record *record = all.items[k]->entry->record;

        for (size_t i = 0; i < record->n_changed; i++)
            TRY_RETURN(return_to(u, all.items[k], record->changed[i]));
    }
    return STATUS_OK;
}
