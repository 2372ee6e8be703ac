#include "sql/catalog/named/operator.h"

#include <stdio.h>

#include "sql/catalog/internal.h"
#include "sql/catalog/named/types.h"
#include "sql/catalog/database_traits.h"

#define KEY_FORMAT "%s( %u %u)"

const char *operator_key(struct arena *a, const char *name, uint32_t left, uint32_t right)
{
    return arena_printf(a, KEY_FORMAT, name, left, right);
}

struct operand_needs operand_needs_of(const struct named_desc *n)
{
    if (n->kind == OBJECT_OPERATOR)
        return (struct operand_needs){{n->op->left_type, n->op->right_type, n->op->result_type},
                                      n->op->function};
    if (n->kind == OBJECT_CAST)
        return (struct operand_needs){{n->cast->source_type, n->cast->target_type},
                                      n->cast->function};
    return (struct operand_needs){0};
}

const struct function *catalog_any_function(struct catalog_view *v, struct arena *a, uint32_t oid)
{
    const struct named_desc *n = catalog_pin_routine(v, oid);

    return n != NULL ? routine_as_function(a, n) : function_by_oid(oid);
}

/* ---- operators ---- */

const struct named_desc *catalog_pin_operator(struct catalog_view *v, uint32_t oid)
{
    return v != NULL && view_peek(v, OBJECT_OPERATOR, oid) != NULL ? catalog_pin_named(v, oid)
                                                                   : NULL;
}

static struct operator_def *def_of(struct arena *a, const struct named_desc *n)
{
    struct operator_def *op = ARENA_NEW(a, struct operator_def);

    *op = (struct operator_def){.oid = n->oid,
                                .name = stored_object_name(a, n->oid),
                                .left_type = n->op->left_type,
                                .right_type = n->op->right_type,
                                .result_type = n->op->result_type,
                                .user = n};
    return op;
}

const struct operator_def *operator_as_def(struct catalog_view *v, struct arena *a,
                                           const struct named_desc *n)
{
    struct operator_def  *op = def_of(a, n);
    struct named_desc    *own = ARENA_NEW(a, struct named_desc);
    struct operator_desc *types = ARENA_NEW(a, struct operator_desc);

    *types = (struct operator_desc){.left_type = op->left_type, .right_type = op->right_type};
    *own = (struct named_desc){.kind = n->kind,
                               .oid = n->oid,
                               .name = arena_strdup(a, n->name),
                               .schema_oid = n->schema_oid,
                               .op = types};
    op->user = own;
    op->fn = catalog_any_function(v, a, n->op->function);
    return op->fn != NULL ? op : NULL;
}

static void add_unless_hidden(struct operators *list, const struct operator_def *op)
{
    for (size_t i = 0; i < list->count; i++)
        if (list->items[i]->left_type == op->left_type &&
            list->items[i]->right_type == op->right_type)
            return;
    list->items[list->count++] = op;
}

status catalog_find_operators(struct catalog_view *v, struct arena *a, const char *schema,
                              const char *name, struct operators *out)
{
    size_t                            count, next = 0;
    const struct operator_def *const *builtin = operators_by_name(slice_cstr(name), &count);
    struct routines                   found = {0};

    if (v != NULL)
        TRY_RETURN(catalog_find_overloads(v, a, OBJECT_OPERATOR, schema, name, &found));
    *out = (struct operators){
        .items = ARENA_ARRAY(a, const struct operator_def *, count + found.count + 1)};
    for (; next < found.count && found.items[next].rank < found.builtin_rank; next++)
        add_unless_hidden(out, def_of(a, found.items[next].named));
    for (size_t i = 0; i < count; i++)
        if (catalog_builtin_is_in(v, builtin[i]->oid, schema))
            add_unless_hidden(out, builtin[i]);
    for (; next < found.count; next++) {
        add_unless_hidden(out, def_of(a, found.items[next].named));
        mem_account_yield(arena_account(a));
    }
    return STATUS_OK;
}

bool catalog_operator_is_visible(struct catalog_view *v, const struct named_desc *n)
{
    SCOPED(arena) struct arena *a = arena_new(v->catalog->heap, NULL);
    struct operators            found = {0};

    st_clear(catalog_find_operators(v, a, NULL, n->name, &found));
    for (size_t i = 0; i < found.count; i++)
        if (found.items[i]->oid == n->oid)
            return true;
    return false;
}

const char *operator_name(struct catalog_view *v, struct arena *a, const struct named_desc *n,
                          bool qualifies)
{
    SCOPED(buf) struct buf    text = {.heap = arena_heap(a)};
    bool                      needs_schema = qualifies || !catalog_operator_is_visible(v, n);
    const struct schema_desc *schema = catalog_peek_schema(v, n->schema_oid);

    if (needs_schema && schema != NULL) {
        catalog_quote(v, schema->name, &text);
        buf_put_u8(&text, '.');
    }
    buf_append_cstr(&text, n->name);
    return arena_cstr(a, buf_slice(&text));
}

const char *operator_signature(struct catalog_view *v, struct arena *a, const struct named_desc *n)
{
    const char *name = operator_name(v, a, n, false);
    const char *left =
        n->op->left_type != 0 ? catalog_type_format(v, a, n->op->left_type, -1) : "NONE";

    return arena_printf(a, "%s(%s,%s)", name, left,
                        catalog_type_format(v, a, n->op->right_type, -1));
}

/* ---- casts ---- */

const struct named_desc *catalog_peek_cast(const struct catalog_view *v, uint32_t source,
                                           uint32_t target)
{
    char key[sizeof CAST_NAME "( 4294967295 4294967295)"];

    if (v == NULL)
        return NULL;
    /* The binder calls this for each candidate of each call, and most databases have no
     * user-defined cast. */
    struct mention_cursor any = mentions_open(v, mention_term(MENTION_KIND, OBJECT_CAST));

    if (mentions_next(&any) == NULL)
        return NULL;
    (void)snprintf(key, sizeof key, KEY_FORMAT, CAST_NAME, source, target);
    return catalog_peek_named(v, view_find_name(v, OBJECT_CAST, v->database_oid, key));
}
