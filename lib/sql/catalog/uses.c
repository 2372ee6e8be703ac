#include "sql/catalog/uses.h"

#include "sql/catalog/builtin/index_class.h"
#include "sql/catalog/internal.h"
#include "sql/catalog/named/operator.h"
#include "sql/catalog/named/routine.h"
#include "sql/catalog/named/types.h"

struct search {
    const struct catalog_view *v;
    struct arena              *a;
    struct uses                found;
};

/* The object whose DROP affects the source; 0: none. */
static uint32_t used_by(const struct catalog_view *v, const struct edge *e)
{
    if (e->kind == EDGE_CONSTANT)
        return type_oid_is_user(e->target) &&
                       (strncmp(e->reg_type, "regtype", strlen("regtype")) == 0 ||
                        strncmp(e->reg_type, "regproc", strlen("regproc")) == 0)
                   ? e->target
                   : 0;
    if (e->kind != EDGE_KEY_TYPE)
        return e->target;
    const struct index_class *k =
        e->index->method != METHOD_BTREE
            ? index_class_find(v, e->index->method, e->key->operator_class, e->target)
            : NULL;

    return k != NULL ? k->oid : 0;
}

/* Most targets are built in, and are ignored. */
static void note(void *arg, const struct edge *e)
{
    struct search           *s = arg;
    uint32_t                 oid = used_by(s->v, e);
    const struct named_desc *extension = catalog_builtin_extension(s->v, oid);

    if (extension != NULL)
        oid = extension->oid;
    if (!type_oid_is_user(oid))
        return;
    ARENA_GROW(s->a, s->found.items, s->found.count, s->found.capacity);
    s->found.items[s->found.count++] =
        (struct use){e->part, e->sub, user_type_element(oid), e->column};
}

static struct uses uses_of(const struct catalog_view *v, struct arena *a, struct descriptor x)
{
    struct search s = {.v = v, .a = a};

    descriptor_edges(x, EDGE_USE | EDGE_CONSTANT | EDGE_KEY_TYPE, note, &s);
    return s.found;
}

struct uses table_uses(const struct catalog_view *v, struct arena *a, const struct table_desc *t)
{
    return uses_of(v, a, (struct descriptor){OBJECT_TABLE, t->oid, {t}});
}

struct uses named_uses(const struct catalog_view *v, struct arena *a, const struct named_desc *n)
{
    return uses_of(v, a, (struct descriptor){n->kind, n->oid, {n}});
}

/* ---- locking ---- */

/* Ignore objects that do not exist: a constant may outlive its object. */
static status lock_one(struct catalog_view *v, uint32_t oid)
{
    const struct object *o = row_type_relation(oid) != 0
                                 ? view_peek(v, OBJECT_TABLE, row_type_relation(oid))
                                 : view_peek_named(v, oid);
    enum object_kind     kind;

    if (o == NULL || object_is_builtin(o))
        return STATUS_OK;
    kind = o->kind;
    oid = o->oid;
    TRY_RETURN(catalog_lock(v, kind, oid, false));
    return view_peek(v, kind, oid) != NULL
               ? STATUS_OK
               : status_new(ST_SERIALIZATION,
                            "could not serialize access due to a concurrent drop of object %u",
                            oid);
}

static bool is_among(const struct uses *list, size_t count, uint32_t used)
{
    for (size_t i = 0; i < count; i++)
        if (list->items[i].used == used)
            return true;
    return false;
}

/* The previous version protects its own dependencies: DROP finds it, and waits for its lock. */
static status lock_new_uses(struct catalog_view *v, struct uses now, struct uses before)
{
    for (size_t i = 0; i < now.count; i++)
        if (!is_among(&before, before.count, now.items[i].used) &&
            !is_among(&now, i, now.items[i].used))
            TRY_RETURN(lock_one(v, now.items[i].used));
    return STATUS_OK;
}

/* While the statement waited earlier, a DROP of a column's type may have committed. */
static status confirm_type(const struct catalog_view *v, uint32_t type)
{
    struct type_place place;

    if (type < OID_FIRST_USER || catalog_type_place(v, type, &place))
        return STATUS_OK;
    return status_new(ST_SERIALIZATION,
                      "could not serialize access due to a concurrent drop of type %u", type);
}

status view_lock_used_by_table(struct catalog_view *v, const struct table_desc *t)
{
    SCOPED(arena) struct arena *a = arena_new(v->catalog->heap, NULL);
    const struct table_desc    *before = catalog_peek_table(v, t->oid);

    for (size_t i = 0; i < t->column_count; i++)
        if (before == NULL || i >= before->column_count ||
            before->columns[i].type != t->columns[i].type)
            TRY_RETURN(confirm_type(v, t->columns[i].type));
    return lock_new_uses(v, table_uses(v, a, t),
                         before != NULL ? table_uses(v, a, before) : (struct uses){0});
}

status view_lock_used_by_named(struct catalog_view *v, const struct named_desc *n)
{
    SCOPED(arena) struct arena *a = arena_new(v->catalog->heap, NULL);
    const struct named_desc    *before = catalog_peek_named(v, n->oid);
    struct operand_needs        operands = operand_needs_of(n);

    TRY_RETURN(confirm_type(v, n->type.over));
    for (size_t i = 0; i < ARRAY_LEN(operands.types); i++)
        TRY_RETURN(confirm_type(v, operands.types[i]));
    if (type_oid_is_user(operands.function) && catalog_peek_named(v, operands.function) == NULL)
        return status_new(ST_SERIALIZATION,
                          "could not serialize access due to a concurrent drop of function %u",
                          operands.function);
    for (size_t i = 0; n->kind == OBJECT_ROUTINE && i <= n->routine->arg_count; i++)
        TRY_RETURN(confirm_type(v, i < n->routine->arg_count ? n->routine->args[i].type
                                                             : n->routine->result_type));
    return lock_new_uses(v, named_uses(v, a, n),
                         before != NULL ? named_uses(v, a, before) : (struct uses){0});
}
