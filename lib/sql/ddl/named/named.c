#include "sql/ddl/named/named.h"

#include "sql/ddl/named/operator.h"
#include "sql/ddl/named/publication.h"
#include "sql/ddl/privileges/privileges.h"
#include "sql/ddl/named/routine.h"
#include "sql/types/text/keywords.h"

#define OBJECT(kind) PG_QUERY__OBJECT_TYPE__OBJECT_##kind

const struct written_kind written_kinds[] = {
#define WRITTEN(name, text, ...)                                                                   \
    {OBJECT(name), text, .alter_tag = "ALTER " text, .drop_tag = "DROP " text, __VA_ARGS__},
#include "sql/catalog/named/kinds.def"
    {.words = "???"}};

const struct written_kind *written_kind_of(PgQuery__ObjectType type)
{
    const struct written_kind *k = written_kinds;

    while (k->drop_tag != NULL && k->written != type)
        k++;
    return k;
}

/* ---- names ---- */

struct written_name name_of_parts(PgQuery__Node *const *parts, size_t count)
{
    return (struct written_name){count > 1 ? ddl_node_string(parts[count - 2]) : NULL,
                                 ddl_node_string(parts[count - 1])};
}

struct written_name name_of_node(const PgQuery__Node *n)
{
    struct written_name name;

    if (n->node_case == PG_QUERY__NODE__NODE_TYPE_NAME)
        return name_of_parts(n->type_name->names, n->type_name->n_names);
    if (n->node_case == PG_QUERY__NODE__NODE_OBJECT_WITH_ARGS)
        return name_of_parts(n->object_with_args->objname, n->object_with_args->n_objname);
    node_names(n, &name.schema, &name.name);
    return name;
}

static const char *name_as_written(const struct ddl *d, struct written_name name)
{
    return name.schema != NULL ? arena_printf(d->a, "%s.%s", name.schema, name.name) : name.name;
}

static const char *schema_name(const struct ddl *d, uint32_t oid)
{
    const struct schema_desc *schema = catalog_peek_schema(d->v, oid);

    return schema != NULL ? arena_strdup(d->a, schema->name) : "?";
}

const char *named_describe(const struct ddl *d, const struct named_desc *n)
{
    SCOPED(buf) struct buf text = {0};

    if (n->kind == OBJECT_TYPE)
        return arena_printf(d->a, "type %s", ddl_type_name(d, n->oid));
    if (n->kind == OBJECT_ROUTINE)
        return arena_printf(d->a, "function %s", routine_signature(d->v, d->a, n));
    if (n->kind == OBJECT_OPERATOR)
        return arena_printf(d->a, "operator %s", operator_signature(d->v, d->a, n));
    if (n->kind == OBJECT_CAST)
        return arena_printf(d->a, "cast from %s to %s", ddl_type_name(d, n->cast->source_type),
                            ddl_type_name(d, n->cast->target_type));
    if (object_kind_is_global(n->kind))
        return publication_describe(d->v, d->a, n);
    buf_init_in(&text, d->a);
    buf_printf(&text, "%s ", named_kind_name(n->kind));
    if (!catalog_named_is_visible(d->v, n)) {
        reg_quote_identifier(slice_cstr(schema_name(d, n->schema_oid)), &text);
        buf_put_u8(&text, '.');
    }
    if (n->kind == OBJECT_EXTENSION)
        buf_append_cstr(&text, n->name);
    else
        reg_quote_identifier(slice_cstr(n->name), &text);
    return arena_cstr(d->a, buf_slice(&text));
}

/* ---- new objects ---- */

status named_target_schema(const struct ddl *d, struct written_name name,
                           const struct schema_desc **out)
{
    PgQuery__RangeVar rv = PG_QUERY__RANGE_VAR__INIT;

    rv.schemaname = arena_strdup(d->a, name.schema);
    rv.relname = arena_strdup(d->a, name.name);
    rv.location = -1;
    return ddl_target_schema(d, &rv, out);
}

/* Relations first, as a new relation does: see catalog_put_table(). */
status type_claim_name(const struct ddl *d, uint32_t schema, const char *name)
{
    const struct table_desc *t;
    uint32_t                 oid;

    TRY_RETURN(catalog_claim_name(d->v, OBJECT_TABLE, schema, name, &oid));
    t = catalog_peek_table(d->v, oid);
    if (t == NULL || relation_row_type(t) == 0)
        TRY_RETURN(catalog_claim_name(d->v, OBJECT_TYPE, schema, name, &oid));
    if (oid == 0 && type_by_name(slice_cstr(name)) != NULL)
        oid = catalog_builtin_schema(d->v, type_by_name(slice_cstr(name))->oid) == schema;
    return oid == 0 ? STATUS_OK
                    : status_new(ST_DUPLICATE_OBJECT, "type \"%s\" already exists", name);
}

static status claim_name(const struct ddl *d, enum object_kind kind, uint32_t schema,
                         const char *name)
{
    uint32_t oid;

    if (kind == OBJECT_TYPE)
        return type_claim_name(d, schema, name);
    TRY_RETURN(catalog_claim_name(d->v, kind, schema, name, &oid));
    return oid == 0 ? STATUS_OK
                    : status_new(ST_DUPLICATE_OBJECT, "%s \"%s\" already exists",
                                 named_kind_name(kind), name);
}

status named_begin(const struct ddl *d, enum object_kind kind, struct written_name name,
                   bool if_not_exists, struct named_desc **out)
{
    struct named_desc        *n = ARENA_NEW(d->a, struct named_desc);
    const struct schema_desc *schema;
    status                    st;

    ASSERT(kind != OBJECT_EXTENSION);
    *out = NULL;
    TRY_RETURN(named_target_schema(d, name, &schema));
    st = claim_name(d, kind, schema->oid, name.name);
    if (status_code(st) == ST_DUPLICATE_OBJECT && if_not_exists) {
        ddl_notice(d, status_new(ST_DUPLICATE_OBJECT, "%s, skipping", status_message(st)));
        st_clear(st);
        return STATUS_OK;
    }
    TRY_RETURN(st);
    *n = (struct named_desc){.kind = kind,
                             .name = name.name,
                             .database_oid = schema->database_oid,
                             .schema_oid = schema->oid,
                             .owner_oid = d->c->user_oid};
    if (kind == OBJECT_TYPE)
        n->acl = default_privileges_for(d, ACL_ON_TYPE, n->owner_oid, schema->oid);
    *out = n;
    return catalog_new_oid(d->v, &n->oid);
}

/* ---- finding ---- */

static status missing(const struct ddl *d, enum object_kind kind, struct written_name name,
                      bool missing_ok)
{
    const struct schema_desc *schema = NULL;
    status                    st;

    if (name.schema != NULL)
        TRY_RETURN(catalog_schema_by_name(d->v, name.schema, &schema));
    st = name.schema != NULL && schema == NULL
             ? status_new(ST_UNDEFINED_SCHEMA, "schema \"%s\" does not exist", name.schema)
             : status_new(ST_UNDEFINED_OBJECT,
                          kind == OBJECT_COLLATION && !missing_ok
                              ? "%s \"%s\" for encoding \"UTF8\" does not exist"
                              : "%s \"%s\" does not exist",
                          named_kind_name(kind), name_as_written(d, name));
    if (!missing_ok)
        return st;
    ddl_notice(d, status_new(ST_SUCCESS, "%s, skipping", status_message(st)));
    st_clear(st);
    return STATUS_OK;
}

/* *oid is 0 if the object is missing and that is allowed. */
static status find(const struct ddl *d, enum object_kind kind, struct written_name name,
                   bool missing_ok, uint32_t *oid)
{
    const struct named_desc *n;

    if (kind == OBJECT_TYPE) {
        TRY_RETURN(catalog_find_type(d->v, name.schema, name.name, oid));
    } else {
        TRY_RETURN(catalog_find_named(d->v, kind, name.schema, name.name, &n));
        *oid = n != NULL ? n->oid : 0;
    }
    return *oid != 0 ? STATUS_OK : missing(d, kind, name, missing_ok);
}

static status dropped_meanwhile(void)
{
    return status_new(ST_SERIALIZATION,
                      "could not serialize access due to a concurrent drop of the object");
}

/* The owner of a schema may drop what is in it. */
static status check_owns(const struct ddl *d, uint32_t oid, bool to_drop)
{
    const struct named_desc  *n = catalog_peek_named(d->v, oid);
    const struct schema_desc *schema;
    struct type_place         place;

    if (n != NULL)
        place = (struct type_place){n->name, n->schema_oid, n->owner_oid};
    else if (!catalog_type_place(d->v, oid, &place))
        return dropped_meanwhile();
    schema = to_drop && (n == NULL || named_parent(n) == n->schema_oid)
                 ? catalog_peek_schema(d->v, place.schema_oid)
                 : NULL;
    if (access_has_role(d->v, d->c->user_oid, place.owner_oid) ||
        (schema != NULL && access_has_role(d->v, d->c->user_oid, schema->owner_oid)))
        return STATUS_OK;
    if (n != NULL && n->kind != OBJECT_TYPE)
        return status_new(ST_INSUFFICIENT_PRIVILEGE, "must be owner of %s %s",
                          n->kind == OBJECT_ROUTINE ? routine_noun(n->routine)
                                                    : named_kind_name(n->kind),
                          n->name);
    return status_new(ST_INSUFFICIENT_PRIVILEGE, "must be owner of type %s", ddl_type_name(d, oid));
}

status type_find_own(const struct ddl *d, struct written_name name, uint32_t *oid)
{
    TRY_RETURN(find(d, OBJECT_TYPE, name, false, oid));
    return check_owns(d, *oid, false);
}

#define COPY_WITH_SPARE(a, array, count)                                                           \
    ((array) = memcpy(arena_zalloc((a), (count) + 1, sizeof *(array)), (array),                    \
                      (count) * sizeof *(array)))

status named_lock_any(const struct ddl *d, uint32_t oid, bool exclusive, struct named_desc **out)
{
    const struct named_desc *n = catalog_peek_named(d->v, oid);

    if (n == NULL)
        return dropped_meanwhile();
    TRY_RETURN(exclusive ? catalog_lock(d->v, n->kind, oid, true)
                         : catalog_lock_for_update(d->v, n->kind, oid));
    if ((n = catalog_pin_named(d->v, oid)) == NULL)
        return dropped_meanwhile();
    *out = ARENA_NEW(d->a, struct named_desc);
    **out = *n;
    COPY_WITH_SPARE(d->a, (*out)->needs, n->need_count);
    if (n->kind == OBJECT_TYPE) {
        COPY_WITH_SPARE(d->a, (*out)->type.labels, n->type.label_count);
        COPY_WITH_SPARE(d->a, (*out)->type.checks, n->type.check_count);
    }
    return STATUS_OK;
}

/* The owner may change during the wait, so check before it and after it. */
status named_lock_by_oid(const struct ddl *d, uint32_t oid, bool exclusive, struct named_desc **out)
{
    TRY_RETURN(check_owns(d, oid, false));
    TRY_RETURN(named_lock_any(d, oid, exclusive, out));
    return check_owns(d, oid, false);
}

status named_lock_to_drop(const struct ddl *d, enum object_kind kind, uint32_t oid)
{
    TRY_RETURN(check_owns(d, oid, true));
    TRY_RETURN(catalog_lock(d->v, kind, oid, true));
    return check_owns(d, oid, true);
}

status named_for_change(const struct ddl *d, enum object_kind kind, struct written_name name,
                        bool missing_ok, struct named_desc **out)
{
    uint32_t oid;

    *out = NULL;
    TRY_RETURN(find(d, kind, name, missing_ok, &oid));
    return oid != 0 ? named_lock_by_oid(d, oid, false, out) : STATUS_OK;
}

/* ---- the target of a generic statement ---- */

/* A draft of a named object, or of the relation of a composite type. */
struct subject {
    struct named_desc *named;
    struct table_desc *relation;
};

static status refuse_other_than_domain(const struct ddl *d, const struct written_kind *k,
                                       uint32_t oid)
{
    if (k->written != OBJECT(DOMAIN) || type_by_oid(oid)->kind == TYPE_DOMAIN)
        return STATUS_OK;
    return status_new(ST_WRONG_OBJECT_TYPE, "%s is not a domain", ddl_type_name(d, oid));
}

static status lock_composite(const struct ddl *d, uint32_t type, struct table_desc **out)
{
    const struct table_desc *t = catalog_peek_table(d->v, row_type_relation(type));

    if (t->kind != RELATION_COMPOSITE)
        return status_hint(
            status_new(ST_WRONG_OBJECT_TYPE, "%s is a table's row type", ddl_type_name(d, type)),
            "Use ALTER TABLE instead.");
    TRY_RETURN(catalog_table_by_oid_for_change(d->v, t->oid, &t));
    TRY_RETURN(check_owns(d, type, false));
    *out = table_desc_copy(d->a, t, 0);
    return STATUS_OK;
}

static status find_subject(const struct ddl *d, const struct written_kind *k,
                           const PgQuery__Node *object, struct subject *out)
{
    uint32_t oid;

    *out = (struct subject){0};
    if (k->kind == OBJECT_ROUTINE)
        return routine_for_change(d, object->object_with_args, k->written, &out->named);
    if (k->kind == OBJECT_OPERATOR)
        return operator_for_change(d, object->object_with_args, &out->named);
    if (k->kind == OBJECT_CAST) {
        TRY_RETURN(cast_find_written(d, object->list, &oid));
        return cast_lock(d, oid, &out->named);
    }
    if (k->kind != OBJECT_TYPE)
        return named_for_change(d, k->kind, name_of_node(object), false, &out->named);
    TRY_RETURN(type_find_own(d, name_of_node(object), &oid));
    TRY_RETURN(refuse_other_than_domain(d, k, oid));
    if (!type_oid_is_user(oid))
        return ddl_unsupported("cannot alter built-in type %s", ddl_type_name(d, oid));
    if (user_type_element(oid) != oid)
        return status_hint(
            status_new(ST_WRONG_OBJECT_TYPE, "cannot alter array type %s", ddl_type_name(d, oid)),
            "You can alter type %s, which will alter the array type as well.",
            ddl_type_name(d, user_type_element(oid)));
    return row_type_relation(oid) != 0 ? lock_composite(d, oid, &out->relation)
                                       : named_lock_by_oid(d, oid, false, &out->named);
}

/* ---- RENAME and SET SCHEMA ---- */

/* `schema` 0 and `name` NULL mean unchanged. */
static status move(const struct ddl *d, const struct subject *x, uint32_t schema, const char *name)
{
    uint32_t    *in = x->named != NULL ? &x->named->schema_oid : &x->relation->schema_oid;
    const char **called = x->named != NULL ? &x->named->name : &x->relation->name;

    if (schema == *in)
        return STATUS_OK;
    *in = schema != 0 ? schema : *in;
    *called = name != NULL ? name : *called;
    TRY_RETURN(ddl_check(d, ACL_ON_SCHEMA, *in, ACL_CREATE));
    if (x->named == NULL) {
        TRY_RETURN(ddl_claim_relation(d, catalog_peek_schema(d->v, *in), *called, NULL));
        return catalog_put_table(d->v, x->relation);
    }
    if (x->named->kind == OBJECT_ROUTINE)
        TRY_RETURN(routine_claim_name(d, x->named));
    else if (x->named->kind == OBJECT_OPERATOR)
        TRY_RETURN(operator_claim_name(d, x->named));
    else if (x->named->kind != OBJECT_EXTENSION)
        TRY_RETURN(claim_name(d, x->named->kind, *in, *called));
    return catalog_put_named(d->v, x->named);
}

static status rename_subject(const struct ddl *d, const struct written_kind *k,
                             const PgQuery__RenameStmt *s)
{
    struct subject x;

    d->result->tag = k->alter_tag;
    TRY_RETURN(find_subject(d, k, s->object, &x));
    if (object_kind_is_global(k->kind)) {
        TRY_RETURN(claim_name(d, k->kind, x.named->database_oid, s->newname));
        x.named->name = s->newname;
        return catalog_put_named(d->v, x.named);
    }
    return move(d, &x, 0, s->newname);
}

static status set_schema(const struct ddl *d, const struct written_kind *k,
                         const PgQuery__AlterObjectSchemaStmt *s)
{
    const struct schema_desc *to, *from;
    struct subject            x;

    d->result->tag = k->alter_tag;
    TRY_RETURN(find_subject(d, k, s->object, &x));
    TRY_RETURN(named_target_schema(
        d, (struct written_name){s->newschema, name_of_node(s->object).name}, &to));
    from =
        catalog_peek_schema(d->v, x.named != NULL ? x.named->schema_oid : x.relation->schema_oid);
    if (to->is_temporary || (from != NULL && from->is_temporary))
        return ddl_unsupported("cannot move objects into or out of temporary schemas");
    return move(d, &x, to->oid, NULL);
}

/* ---- OWNER TO and COMMENT ---- */

status named_give(const struct ddl *d, struct named_desc *n, uint32_t owner)
{
    if (n->acl != NULL)
        n->acl = acl_replace_role(d->a, n->acl, n->owner_oid, owner);
    n->owner_oid = owner;
    return catalog_put_named(d->v, n);
}

static status set_owner(const struct ddl *d, const struct written_kind *k,
                        const PgQuery__AlterOwnerStmt *s)
{
    struct subject x;
    uint32_t       owner;

    d->result->tag = k->alter_tag;
    TRY_RETURN(ddl_role(d, s->newowner, &owner));
    TRY_RETURN(find_subject(d, k, s->object, &x));
    if (x.named == NULL)
        return relation_set_owner(d, x.relation, s->newowner);
    if (owner == x.named->owner_oid)
        return STATUS_OK;
    TRY_RETURN(role_check_member(d, owner));
    if (object_kind_is_global(k->kind))
        TRY_RETURN(global_object_check_owner(d, x.named, owner));
    else if (!access_is_superuser(d->v, d->c->user_oid))
        TRY_RETURN(access_check(d->v, owner, ACL_ON_SCHEMA, x.named->schema_oid, ACL_CREATE));
    TRY_RETURN(role_lock(d, owner));
    return named_give(d, x.named, owner);
}

static status comment(const struct ddl *d, const struct written_kind *k,
                      const PgQuery__CommentStmt *s)
{
    struct subject x;

    TRY_RETURN(find_subject(d, k, s->object, &x));
    if (x.named == NULL) {
        x.relation->comment = s->comment;
        return catalog_put_table(d->v, x.relation);
    }
    x.named->comment = s->comment;
    return catalog_put_named(d->v, x.named);
}

/* ---- DROP ---- */

static status required_by(const struct ddl *d, uint32_t type, const char *other)
{
    return status_hint(status_new(ST_DEPENDENT_OBJECTS,
                                  "cannot drop type %s because %s requires it",
                                  ddl_type_name(d, type), other),
                       "You can drop %s instead.", other);
}

/* A type that was created implicitly with another object can only be dropped with that object. */
static status refuse_implicit_type(const struct ddl *d, uint32_t oid)
{
    const struct type       *t = type_by_oid(oid);
    const struct named_desc *extension = catalog_builtin_extension(d->v, oid);
    const struct table_desc *relation = catalog_peek_table(d->v, row_type_relation(oid));

    if (extension != NULL)
        return required_by(d, oid, arena_printf(d->a, "extension %s", extension->name));
    if (!type_oid_is_user(oid))
        return status_new(ST_DEPENDENT_OBJECTS,
                          "cannot drop type %s because it is required by the database system",
                          t->sql_name);
    if (t->element_oid != 0 || t->range_oid != 0)
        return required_by(
            d, oid, arena_printf(d->a, "type %s", ddl_type_name(d, t->element_oid + t->range_oid)));
    if (relation == NULL || relation->kind == RELATION_COMPOSITE)
        return STATUS_OK;
    return required_by(
        d, oid,
        arena_printf(d->a, "%s %s", relation_noun(relation), arena_strdup(d->a, relation->name)));
}

/* out->oid stays 0 if the object is missing and that is allowed. */
static status find_to_drop(const struct ddl *d, const struct written_kind *k,
                           const PgQuery__Node *object, bool missing_ok, struct drop_item *out)
{
    const struct table_desc *relation;
    uint32_t                 oid;

    TRY_RETURN(find(d, k->kind, name_of_node(object), missing_ok, &oid));
    if (oid == 0)
        return STATUS_OK;
    if (k->kind == OBJECT_TYPE && object->type_name->n_array_bounds > 0 &&
        type_by_oid(oid)->array_oid != 0)
        oid = type_by_oid(oid)->array_oid;
    TRY_RETURN(refuse_other_than_domain(d, k, oid));
    TRY_RETURN(check_owns(d, oid, true));
    if (k->kind == OBJECT_TYPE)
        TRY_RETURN(refuse_implicit_type(d, oid));
    if (row_type_relation(oid) != 0) {
        *out = (struct drop_item){.kind = DROP_RELATION, .oid = row_type_relation(oid)};
        TRY_RETURN(catalog_table_by_oid_for_change(d->v, out->oid, &relation));
    } else {
        *out = (struct drop_item){.kind = DROP_NAMED, .oid = oid};
        TRY_RETURN(catalog_lock(d->v, k->kind, oid, true));
    }
    return check_owns(d, oid, true);
}

static status drop(const struct ddl *d, const struct written_kind *k, const PgQuery__DropStmt *s)
{
    struct drop_item *items = ARENA_ARRAY(d->a, struct drop_item, s->n_objects + 1);
    size_t            count = 0;

    d->result->tag = k->drop_tag;
    for (size_t i = 0; i < s->n_objects; i++) {
        struct drop_item item = {0};
        size_t           at = 0;

        TRY_RETURN(find_to_drop(d, k, s->objects[i], s->missing_ok, &item));
        while (at < count && items[at].oid != item.oid)
            at++;
        if (item.oid != 0 && at == count)
            items[count++] = item;
    }
    return drop_items(d, items, count, s->behavior == PG_QUERY__DROP_BEHAVIOR__DROP_CASCADE);
}

status named_drop(const struct ddl *d, const PgQuery__DropStmt *s)
{
    const struct written_kind *k = written_kind_of(s->remove_type);

    return k->kind != 0 ? drop(d, k, s) : STATUS_NO_DATA;
}

status named_rename(const struct ddl *d, const PgQuery__RenameStmt *s)
{
    const struct written_kind *k = written_kind_of(s->rename_type);

    return k->kind != 0 ? rename_subject(d, k, s) : STATUS_NO_DATA;
}

status named_set_schema(const struct ddl *d, const PgQuery__AlterObjectSchemaStmt *s)
{
    const struct written_kind *k = written_kind_of(s->object_type);

    return k->kind != 0 ? set_schema(d, k, s) : STATUS_NO_DATA;
}

status named_set_owner(const struct ddl *d, const PgQuery__AlterOwnerStmt *s)
{
    const struct written_kind *k = written_kind_of(s->object_type);

    return k->kind != 0 ? set_owner(d, k, s) : STATUS_NO_DATA;
}

status named_set_comment(const struct ddl *d, const PgQuery__CommentStmt *s)
{
    const struct written_kind *k = written_kind_of(s->objtype);

    if (s->objtype == OBJECT(DOMCONSTRAINT))
        return domain_comment_on_check(d, s);
    return k->kind != 0 ? comment(d, k, s) : STATUS_NO_DATA;
}
