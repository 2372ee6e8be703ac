/* CREATE and ALTER PUBLICATION. DROP, RENAME, OWNER TO and COMMENT are the generic ones for named
 * objects. */
#include "sql/ddl/named/publication.h"

#include "base/hmap.h"
#include "sql/catalog/partition.h"
#include "sql/ddl/privileges/privileges.h"
#include "sql/parse/identifiers.h"

#define ACTION(name) PG_QUERY__ALTER_PUBLICATION_ACTION__AP_##name##Objects
#define VIA_ROOT     "publish_via_partition_root"

/* A table or schema that the statement names, or an inheritance child of such a table. */
struct candidate {
    uint32_t                         oid;
    const char                      *name;
    const struct table_desc         *table; /* NULL: a schema */
    const PgQuery__PublicationTable *written;
};

struct edit {
    const struct ddl               *d;
    const struct named_desc        *publication;
    PgQuery__AlterPublicationAction action;
    struct candidate               *targets;
    size_t                          count, capacity;
    struct umap                     seen;        /* the OID of a target -> its position + 1 */
    bool                            has_schemas; /* after the statement */
};

static struct descriptors members_of(const struct ddl *d, const struct named_desc *p)
{
    struct descriptors users = catalog_users_of(d->v, d->a, p->oid),
                       members = {.named = users.named};

    for (size_t i = 0; i < users.named_count; i++)
        if (users.named[i]->member != NULL && users.named[i]->member->publication == p->oid)
            members.named[members.named_count++] = users.named[i];
    return members;
}

static bool has_schemas(const struct ddl *d, const struct named_desc *p)
{
    struct descriptors members = members_of(d, p);

    for (size_t i = 0; i < members.named_count; i++)
        if (members.named[i]->kind == OBJECT_PUBLISHED_SCHEMA)
            return true;
    return false;
}

/* ---- options ---- */

static status read_actions(const struct ddl *d, const PgQuery__DefElem *e, struct named_desc *p)
{
    static const char *const words[PUBLISH_COUNT] = {"insert", "update", "delete", "truncate"};
    const char              *text = defelem_text(d, e);

    if (text == NULL)
        return status_new(ST_SYNTAX_ERROR, "publish requires a parameter");
    size_t       count_max = strlen(text) / strlen("insert") + 1;
    const char **names = ARENA_ARRAY(d->a, const char *, count_max);
    size_t       count = split_identifiers(arena_strdup(d->a, text), names, count_max);

    p->number &= ~(uint32_t)PUBLICATION_ACTIONS;
    for (size_t i = 0; i < count; i++) {
        unsigned k = 0;

        while (k < PUBLISH_COUNT && !ddl_equal(names[i], words[k]))
            k++;
        if (k == PUBLISH_COUNT)
            return status_new(ST_SYNTAX_ERROR,
                              "unrecognized value for publication option \"publish\": \"%s\"",
                              names[i]);
        p->number |= 1u << k;
        TRY_RETURN(sql_maybe_yield(d->c));
    }
    return STATUS_OK;
}

static status read_options(const struct ddl *d, PgQuery__Node *const *options, size_t count,
                           struct named_desc *p)
{
    bool via_root = (p->number & PUBLICATION_VIA_ROOT) != 0;

    for (size_t i = 0; i < count; i++) {
        const PgQuery__DefElem *e = options[i]->def_elem;

        for (size_t k = 0; k < i; k++)
            if (ddl_equal(options[k]->def_elem->defname, e->defname))
                return ddl_at(d, status_new(ST_SYNTAX_ERROR, "conflicting or redundant options"),
                              e->location);
        if (ddl_equal(e->defname, "publish"))
            TRY_RETURN(read_actions(d, e, p));
        else if (ddl_equal(e->defname, VIA_ROOT))
            TRY_RETURN(defelem_bool(d, e, &via_root));
        else
            return status_new(ST_SYNTAX_ERROR, "unrecognized publication parameter: \"%s\"",
                              e->defname);
    }
    p->number =
        (p->number & ~(uint32_t)PUBLICATION_VIA_ROOT) | (via_root ? PUBLICATION_VIA_ROOT : 0);
    return STATUS_OK;
}

/* Partitions that are published as themselves would ignore their parent's filter and columns. */
static status refuse_limited_roots(const struct ddl *d, const struct named_desc *p)
{
    struct descriptors members = members_of(d, p);

    for (size_t i = 0; i < members.named_count; i++) {
        const struct publication_member *m = members.named[i]->member;
        const struct table_desc         *t = catalog_peek_table(d->v, m->target);

        if ((m->filter != NULL || m->listed_count > 0) && t != NULL && table_is_partitioned(t))
            return status_detail(
                status_new(ST_INVALID_PARAMETER_VALUE,
                           "cannot set parameter \"%s\" to false for publication \"%s\"", VIA_ROOT,
                           p->name),
                "The publication contains a %s for partitioned table \"%s\", which is not allowed "
                "when \"%s\" is false.",
                m->filter != NULL ? "WHERE clause" : "column list", t->name, VIA_ROOT);
    }
    return STATUS_OK;
}

/* ---- finding the targets ---- */

static status note_target(struct edit *x, struct candidate t)
{
    uintptr_t                        seen = (uintptr_t)umap_get(&x->seen, t.oid);
    const PgQuery__PublicationTable *other = seen != 0 ? x->targets[seen - 1].written : NULL;

    if (other != NULL && t.written != NULL) {
        bool has_filter = other->where_clause != NULL || t.written->where_clause != NULL;

        if (has_filter || other->n_columns + t.written->n_columns > 0)
            return status_new(ST_DUPLICATE_OBJECT, "conflicting or redundant %s for table \"%s\"",
                              has_filter ? "WHERE clauses" : "column lists", t.name);
    }
    if (seen == 0) {
        ARENA_GROW(x->d->a, x->targets, x->count, x->capacity);
        x->targets[x->count++] = t;
        umap_put(&x->seen, t.oid, (void *)(uintptr_t)x->count);
    }
    return sql_maybe_yield(x->d->c);
}

/* Removing a table needs no ownership, so it must not take a lock that could block others. */
static status find_tables(struct edit *x, const PgQuery__PublicationTable *written)
{
    const struct ddl        *d = x->d;
    bool                     drops = x->action == ACTION(Drop);
    enum table_lock_mode     lock_mode = drops ? TABLE_LOCK_READ : TABLE_LOCK_EXTEND;
    const struct table_desc *t;
    struct table_list        all = {&t, 1, 1};

    TRY_RETURN(ddl_guarded_relation(d, written->relation, lock_mode,
                                    drops ? NULL : catalog_guard_owner, &t));
    if (written->relation->inh && !table_is_partitioned(t))
        TRY_RETURN(hierarchy_lock_all(d->v, d->a, t, lock_mode, &all));
    for (size_t i = 0; i < all.count; i++)
        TRY_RETURN(note_target(
            x, (struct candidate){all.items[i]->oid, all.items[i]->name, all.items[i], written}));
    return STATUS_OK;
}

/* An empty name stands for CURRENT_SCHEMA. */
static status find_schema(struct edit *x, const char *name)
{
    const struct ddl          *d = x->d;
    const struct schema_desc **path;
    size_t                     count;
    uint32_t                   oid;

    if (!given(name)) {
        TRY_RETURN(catalog_search_path(d->v, d->a, false, &path, &count));
        if (count == 0)
            return status_new(ST_UNDEFINED_SCHEMA,
                              "no schema has been selected for CURRENT_SCHEMA");
        name = arena_strdup(d->a, path[0]->name);
    }
    TRY_RETURN(ddl_schema_oid(d, name, &oid));
    TRY_RETURN(ddl_lock_schema(d, oid, name));
    return note_target(x, (struct candidate){.oid = oid, .name = name});
}

/* ---- adding and removing ---- */

static status check_limits(const struct edit *x, const struct table_desc *t, bool has_filter,
                           size_t listed_count)
{
    const struct ddl *d = x->d;
    bool              hides_root =
        table_is_partitioned(t) && (x->publication->number & PUBLICATION_VIA_ROOT) == 0;

    if (has_filter && hides_root)
        return status_detail(
            status_new(ST_INVALID_PARAMETER_VALUE,
                       "cannot use publication WHERE clause for relation \"%s\"", t->name),
            "WHERE clause cannot be used for a partitioned table when %s is false.", VIA_ROOT);
    if (listed_count > 0 && (x->has_schemas || hides_root))
        return status_detail(
            status_new(ST_INVALID_PARAMETER_VALUE,
                       "cannot use column list for relation \"%s.%s\" in publication \"%s\"",
                       catalog_peek_schema(d->v, t->schema_oid)->name, t->name,
                       x->publication->name),
            "Column lists cannot be specified %s.",
            x->has_schemas ? "in publications containing FOR TABLES IN SCHEMA elements"
                           : "for partitioned tables when " VIA_ROOT " is false");
    return STATUS_OK;
}

static status check_table(const struct edit *x, const struct candidate *target)
{
    const struct table_desc *t = target->table;

    TRY_RETURN(
        check_limits(x, t, target->written->where_clause != NULL, target->written->n_columns));
    TRY_RETURN(access_check_owner(x->d->v, x->d->c->user_oid, t));
    if (table_is_publishable(t))
        return STATUS_OK;
    return status_detail(status_new(ST_INVALID_PARAMETER_VALUE,
                                    "cannot add relation \"%s\" to publication", t->name),
                         "This operation is not supported for %ss.",
                         t->kind != RELATION_TABLE || relation_is_materialized(t) ? relation_noun(t)
                         : t->is_temporary ? "temporary table"
                         : t->is_unlogged  ? "unlogged table"
                                           : "system table");
}

static status check_schema(const struct schema_desc *s)
{
    if (s->database_oid != 0 && !s->is_temporary)
        return STATUS_OK;
    return status_detail(
        status_new(ST_INVALID_PARAMETER_VALUE, "cannot add schema \"%s\" to publication", s->name),
        "%s",
        s->is_temporary ? "Temporary schemas cannot be replicated."
                        : "This operation is not supported for system schemas.");
}

static enum object_kind member_kind(const struct candidate *t)
{
    return t->table != NULL ? OBJECT_PUBLISHED_TABLE : OBJECT_PUBLISHED_SCHEMA;
}

static bool has_same_limits(const struct publication_member *a, const struct publication_member *b)
{
    bool same = a->listed_count == b->listed_count &&
                (a->filter == NULL || b->filter == NULL ? a->filter == b->filter
                                                        : ddl_equal(a->filter, b->filter));

    for (size_t i = 0; same && i < a->listed_count; i++)
        same = a->listed[i].column == b->listed[i].column;
    return same;
}

static status remove_member(const struct ddl *d, const struct named_desc *member)
{
    return drop_one(d, &(struct drop_item){.kind = DROP_NAMED, .oid = member->oid});
}

static status add_target(const struct edit *x, const struct candidate *t,
                         const struct named_desc *old)
{
    const struct ddl *d = x->d;
    const char       *filter = NULL;
    struct named_desc n = {.kind = member_kind(t),
                           .name = t->name,
                           .database_oid = x->publication->database_oid,
                           .schema_oid = t->table != NULL ? OID_SCHEMA_PG_CATALOG : t->oid,
                           .owner_oid = OID_ROLE_BOOTSTRAP,
                           .need_count = 1,
                           .needs = ARENA_NEW(d->a, struct named_need),
                           .member = &(struct publication_member){0}};

    n.needs[0] = (struct named_need){OBJECT_PUBLICATION, x->publication->oid, .is_part = true};
    TRY_RETURN(t->table != NULL ? check_table(x, t)
                                : check_schema(catalog_peek_schema(d->v, t->oid)));
    if (t->table != NULL)
        TRY_RETURN(publication_bind_filter(d, t->table, t->written, &filter));
    if (old != NULL && x->action == ACTION(Add))
        return status_new(ST_DUPLICATE_OBJECT, "%s \"%s\" is already member of publication \"%s\"",
                          t->table != NULL ? "relation" : "schema", t->name, x->publication->name);
    if (t->table != NULL)
        TRY_RETURN(publication_draft_table(d, t->table, t->written, filter, &n));
    if (old != NULL && has_same_limits(old->member, n.member))
        return STATUS_OK;
    if (old != NULL)
        TRY_RETURN(remove_member(d, old));
    TRY_RETURN(catalog_new_oid(d->v, &n.oid));
    return catalog_put_named(d->v, &n);
}

static status drop_target(const struct edit *x, const struct candidate *t,
                          const struct named_desc *old)
{
    if (t->table != NULL && t->written->n_columns > 0)
        return status_new(ST_SYNTAX_ERROR,
                          "column list must not be specified in ALTER PUBLICATION ... DROP");
    if (old == NULL)
        return status_new(ST_UNDEFINED_OBJECT,
                          t->table != NULL
                              ? "relation \"%s\" is not part of the publication"
                              : "tables from schema \"%s\" are not part of the publication",
                          t->name);
    if (t->table != NULL && t->written->where_clause != NULL)
        return status_new(ST_SYNTAX_ERROR,
                          "cannot use a WHERE clause when removing a table from a publication");
    return remove_member(x->d, old);
}

/* SET removes the members that it does not name. ADD must be compatible with all members. */
static status review_members(const struct edit *x, bool names_schemas)
{
    struct descriptors members = members_of(x->d, x->publication);

    for (size_t i = 0; i < members.named_count; i++) {
        const struct publication_member *m = members.named[i]->member;

        if (x->action == ACTION(Set) && !umap_has(&x->seen, m->target))
            TRY_RETURN(remove_member(x->d, members.named[i]));
        if (x->action == ACTION(Add) && names_schemas && m->listed_count > 0)
            return status_detail(status_new(ST_INVALID_PARAMETER_VALUE,
                                            "cannot add schema to publication \"%s\"",
                                            x->publication->name),
                                 "Schemas cannot be added if any tables that specify a column list "
                                 "are already part of the publication.");
    }
    return STATUS_OK;
}

/* `schema_deed` completes "must be superuser to". */
static status edit_members(struct edit *x, PgQuery__Node *const *objects, size_t count,
                           const char *schema_deed)
{
    const struct ddl *d = x->d;
    status            st = STATUS_OK;

    for (size_t i = 0; i < count; i++)
        if (objects[i]->publication_obj_spec->pubtable == NULL)
            TRY_RETURN(find_schema(x, objects[i]->publication_obj_spec->name));
    bool names_schemas = x->count > 0;

    if (names_schemas && x->action != ACTION(Drop))
        TRY_RETURN(role_need_superuser(d, schema_deed));
    if ((x->publication->number & PUBLICATION_ALL_TABLES) != 0)
        return status_detail(status_new(ST_WRONG_STATE,
                                        "publication \"%s\" is defined as FOR ALL TABLES",
                                        x->publication->name),
                             "%s cannot be added to or dropped from FOR ALL TABLES publications.",
                             names_schemas ? "Schemas" : "Tables");
    catalog_let_writers_in(d->v, true);
    for (size_t i = 0; i < count && st_ok(st); i++)
        if (objects[i]->publication_obj_spec->pubtable != NULL)
            st = find_tables(x, objects[i]->publication_obj_spec->pubtable);
    catalog_let_writers_in(d->v, false);
    TRY_RETURN(st);
    TRY_RETURN(review_members(x, names_schemas));
    x->has_schemas = names_schemas || has_schemas(d, x->publication);
    for (size_t i = 0; i < x->count; i++) {
        const struct candidate  *t = &x->targets[i];
        const struct named_desc *old =
            publication_find_member(d->v, x->publication, member_kind(t), t->oid);

        TRY_RETURN(x->action == ACTION(Drop) ? drop_target(x, t, old) : add_target(x, t, old));
        TRY_RETURN(sql_maybe_yield(d->c));
    }
    return STATUS_OK;
}

static status edit(struct edit x, PgQuery__Node *const *objects, size_t count,
                   const char *schema_deed)
{
    umap_init(&x.seen, arena_heap(x.d->a));
    status st = count > 0 ? edit_members(&x, objects, count, schema_deed) : STATUS_OK;

    umap_deinit(&x.seen);
    return st;
}

status publication_check_return(const struct ddl *d, const struct named_desc *member,
                                status *mismatch)
{
    const struct publication_member *m = member->member;
    struct named_desc               *p;

    TRY_RETURN(named_lock_any(d, m->publication, false, &p));
    struct edit x = {.d = d,
                     .publication = p,
                     .action = ACTION(Add),
                     .has_schemas = m->listed_count > 0 && has_schemas(d, p)};

    *mismatch = member->kind == OBJECT_PUBLISHED_SCHEMA
                    ? review_members(&x, true)
                    : check_limits(&x, catalog_peek_table(d->v, m->target), m->filter != NULL,
                                   m->listed_count);
    return STATUS_OK;
}

/* ---- the statements ---- */

status global_object_begin(const struct ddl *d, enum object_kind kind, const char *name,
                           struct named_desc **out)
{
    uint32_t database = catalog_view_database(d->v), taken;

    *out = ARENA_NEW(d->a, struct named_desc);
    **out = (struct named_desc){.kind = kind,
                                .name = name,
                                .database_oid = database,
                                .schema_oid = OID_SCHEMA_PG_CATALOG,
                                .owner_oid = d->c->user_oid};
    TRY_RETURN(role_lock(d, d->c->user_oid));
    TRY_RETURN(catalog_lock(d->v, OBJECT_DATABASE, database, false));
    if (catalog_own_database(d->v) == NULL)
        return status_new(ST_UNDEFINED_DATABASE, "the current database has been dropped");
    TRY_RETURN(catalog_claim_name(d->v, kind, database, name, &taken));
    if (taken != 0)
        return status_new(ST_DUPLICATE_OBJECT, "%s \"%s\" already exists", named_kind_name(kind),
                          name);
    return catalog_new_oid(d->v, &(*out)->oid);
}

status global_object_check_owner(const struct ddl *d, const struct named_desc *n, uint32_t owner)
{
    const char *what = named_kind_name(n->kind);

    if (access_is_superuser(d->v, owner))
        return STATUS_OK;
    if (n->kind == OBJECT_PUBLICATION || n->member != NULL) {
        if (access_is_superuser(d->v, d->c->user_oid))
            return STATUS_OK;
        TRY_RETURN(access_check(d->v, owner, ACL_ON_DATABASE, n->database_oid, ACL_CREATE));
        if ((n->number & PUBLICATION_ALL_TABLES) != 0)
            what = "FOR ALL TABLES publication";
        else if (has_schemas(d, n))
            what = "FOR TABLES IN SCHEMA publication";
        else
            return STATUS_OK;
    }
    return status_hint(status_new(ST_INSUFFICIENT_PRIVILEGE,
                                  "permission denied to change owner of %s \"%s\"",
                                  named_kind_name(n->kind), n->name),
                       "The owner of a%s %s must be a superuser.",
                       strchr("aeiou", what[0]) != NULL ? "n" : "", what);
}

status ddl_create_publication(const struct ddl *d, const PgQuery__CreatePublicationStmt *s)
{
    struct named_desc *p;

    TRY_RETURN(ddl_check(d, ACL_ON_DATABASE, catalog_view_database(d->v), ACL_CREATE));
    if (s->for_all_tables)
        TRY_RETURN(role_need_superuser(d, "create FOR ALL TABLES publication"));
    TRY_RETURN(global_object_begin(d, OBJECT_PUBLICATION, s->pubname, &p));
    p->number = PUBLICATION_ACTIONS | (s->for_all_tables ? PUBLICATION_ALL_TABLES : 0);
    TRY_RETURN(read_options(d, s->options, s->n_options, p));
    TRY_RETURN(catalog_put_named(d->v, p));
    return edit((struct edit){.d = d, .publication = p, .action = ACTION(Add)}, s->pubobjects,
                s->n_pubobjects, "create FOR TABLES IN SCHEMA publication");
}

status ddl_alter_publication(const struct ddl *d, const PgQuery__AlterPublicationStmt *s)
{
    struct named_desc *p;

    TRY_RETURN(named_for_change(d, OBJECT_PUBLICATION, (struct written_name){NULL, s->pubname},
                                false, &p));
    if (s->n_options == 0)
        return edit((struct edit){.d = d, .publication = p, .action = s->action}, s->pubobjects,
                    s->n_pubobjects, "add or set schemas");
    TRY_RETURN(read_options(d, s->options, s->n_options, p));
    if ((p->number & PUBLICATION_VIA_ROOT) == 0)
        TRY_RETURN(refuse_limited_roots(d, p));
    return catalog_put_named(d->v, p);
}

/* ---- restored tables ---- */

/* The route of a partitioned table is that of its partitions. */
static bool publishes(const struct ddl *d, const struct named_desc *p, const struct table_desc *t)
{
    struct named_desc as_root = *p;

    as_root.number |= PUBLICATION_VIA_ROOT;
    return publication_route(d->v, &as_root, t).as != NULL;
}

static void append_name(struct buf *list, const struct named_desc *n)
{
    buf_printf(list, "%s\"%s\"", list->size > 0 ? ", " : "", n->name);
}

/* The warnings of a restore have no hints. */
status replication_warn_of_restored(const struct ddl *d, const struct table_desc *t)
{
    SCOPED(buf) struct buf    without = {.heap = arena_heap(d->a)}, with = without;
    SCOPED(buf) struct buf    subscriptions = without;
    const struct named_desc **all;
    size_t                    count;

    if (!table_is_publishable(t))
        return STATUS_OK;
    TRY_RETURN(catalog_list_named(d->v, d->a, OBJECT_PUBLICATION, &all, &count));
    for (size_t i = 0; i < count; i++)
        append_name(publishes(d, all[i], t) ? &with : &without, all[i]);
    TRY_RETURN(catalog_list_named(d->v, d->a, OBJECT_SUBSCRIPTION, &all, &count));
    for (size_t i = 0; i < count; i++)
        append_name(&subscriptions, all[i]);
    if (without.size > 0)
        ddl_warning(d, status_new(ST_SUCCESS,
                                  "table \"%s\" is not in publication %s: if its subscribers need "
                                  "it, add it with ALTER PUBLICATION, and copy it again",
                                  t->name, buf_cstr(&without)));
    if (with.size > 0)
        ddl_warning(d, status_new(ST_SUCCESS,
                                  "publication %s sends all rows of table \"%s\" as inserts: "
                                  "subscribers must not have older rows of it",
                                  buf_cstr(&with), t->name));
    if (subscriptions.size > 0)
        ddl_warning(d, status_new(ST_SUCCESS,
                                  "subscription %s skips the changes of table \"%s\": if it "
                                  "should not, truncate the table, and run ALTER SUBSCRIPTION ... "
                                  "REFRESH PUBLICATION",
                                  buf_cstr(&subscriptions), t->name));
    return STATUS_OK;
}
