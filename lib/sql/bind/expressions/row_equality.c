#include "sql/bind/expressions/row_equality.h"

#include "base/hmap.h"
#include "sql/bind/expressions/indirection.h"
#include "sql/types/user.h"

/* The nesting limit for types makes the recursion safe. `seen` has the visited composite types,
 * because the paths to a type double with each level that has two fields of it. */
static status search_unordered(struct binder *b, uint32_t type, struct umap *seen, uint32_t *out)
{
    const struct type         *t = type_by_oid(type_base_oid(type));
    const struct record_shape *fields;

    *out = t->compare == NULL ? type : 0;
    if (*out != 0 || umap_has(seen, t->oid))
        return STATUS_OK;
    if (t->category == 'A')
        return search_unordered(b, t->element_oid, seen, out);
    TRY_RETURN(sql_check_interrupts(b->c));
    TRY_RETURN(record_shape_of(b->c, b->a, t->oid, &fields));
    if (fields != NULL)
        umap_put(seen, t->oid, NULL);
    for (size_t i = 0; fields != NULL && i < fields->count && *out == 0; i++)
        TRY_RETURN(search_unordered(b, fields->types[i], seen, out));
    return STATUS_OK;
}

/* *out: the first type without an order among `type`, its elements and its fields; 0: none. */
static status find_unordered(struct binder *b, uint32_t type, uint32_t *out)
{
    struct umap seen;
    status      st;

    umap_init(&seen, arena_heap(b->a));
    st = search_unordered(b, type, &seen, out);
    umap_deinit(&seen);
    return st;
}

static status require_of_parts(struct binder *b, uint32_t type, void *location)
{
    const struct operator_def *equal;
    uint32_t                   unordered;

    TRY_RETURN(find_unordered(b, type, &unordered));
    return unordered != 0 ? operator_equality(b, unordered, *(int *)location, &equal) : STATUS_OK;
}

status require_equality(struct scope *s, const struct expr *key, int location)
{
    const struct operator_def *equal;

    TRY_RETURN(operator_equality(s->b, key->type, location, &equal));
    if (key->type != OID_RECORD && key->type != OID_RECORD_ARRAY)
        return key->type == OID_UNKNOWN ? STATUS_OK : require_of_parts(s->b, key->type, &location);
    return expr_each_field_type(s, key, require_of_parts, &location);
}

status fields_have_order(struct binder *b, uint32_t type, bool *out)
{
    uint32_t unordered = 0;

    if (type_oid_is_user(type))
        TRY_RETURN(find_unordered(b, type, &unordered));
    *out = unordered == 0;
    return STATUS_OK;
}
