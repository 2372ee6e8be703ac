#include "sql/copier/losses.h"

#include "rpc/message.h"
#include "sql/catalog/named/named.h"
#include "sql/catalog/stored/descriptor.pb-c.h"
#include "sql/copier/internal.h"

static const struct loss {
    const char *routes, *message, *field, *what;
} losses[] = {
#define ID(message, field, kind)
#define TEXT(message, field)
#define OTHER(message, fields)
#define LOST(routes, message, field, what) {routes, #message, #field, what},
#include "sql/copier/fields.def"
#undef ID
#undef TEXT
#undef OTHER
#undef LOST
};

static bool has_word(const char *list, const char *word)
{
    const char *at = strstr(list, word);

    return at != NULL && (at == list || at[-1] == ' ');
}

/* Whether the loss's field differs from its default, at any depth. It is a message, a string, or a
 * number of 32 bits. */
static bool is_used(const struct loss *l, ProtobufCMessage *m)
{
    const ProtobufCMessageDescriptor *type = m->descriptor;

    for (const ProtobufCFieldDescriptor *f = type->fields; f < type->fields + type->n_fields; f++) {
        bool   is_it = strcmp(type->short_name, l->message) == 0 && strcmp(f->name, l->field) == 0;
        size_t count;
        void  *values = message_field_values(m, f, &count);

        for (size_t i = 0; i < count; i++) {
            if (f->type == PROTOBUF_C_TYPE_MESSAGE) {
                ProtobufCMessage *nested = ((ProtobufCMessage **)values)[i];

                if (nested != NULL && (is_it || is_used(l, nested)))
                    return true;
            } else if (is_it) {
                return f->type == PROTOBUF_C_TYPE_STRING ? ((char **)values)[i][0] != '\0'
                                                         : ((uint32_t *)values)[i] != 0;
            }
        }
    }
    return false;
}

static status find_used(struct heap *heap, struct descriptor d, bool *used)
{
    SCOPED(arena) struct arena *a = arena_new(heap, NULL);
    SCOPED(buf) struct buf      stored = {.heap = heap};
    ProtobufCMessage           *m;

    object_encode(d.kind, d.oid, 1, d.any, &stored);
    TRY_RETURN(message_from_row(&linera__catalog__descriptor__descriptor, buf_slice(&stored),
                                "a descriptor", a, &m));
    for (size_t i = 0; i < ARRAY_LEN(losses); i++)
        used[i] = used[i] || is_used(&losses[i], m);
    return STATUS_OK;
}

status losses_warn(struct sql_context *c, const char *route)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(c->env), c->account);
    bool                        used[ARRAY_LEN(losses)] = {false};
    const char                 *last = "";
    size_t                      count;

    TRY_RETURN(catalog_view_validate(c->catalog));
    struct descriptor        database = catalog_peek(c->catalog, OBJECT_DATABASE, c->database_oid);
    const struct descriptor *contents = catalog_list_contents(c->catalog, a, &count);

    if (database.any != NULL)
        TRY_RETURN(find_used(arena_heap(a), database, used));
    for (size_t i = 0; i < count; i++) {
        struct descriptor d = contents[i];

        /* The type_acl of a composite type is not lost. */
        if (d.kind != OBJECT_STATISTICS &&
            (d.kind != OBJECT_TABLE || d.table->kind != RELATION_COMPOSITE))
            TRY_RETURN(find_used(arena_heap(a), d, used));
        TRY_RETURN(sql_maybe_yield(c));
    }
    for (size_t i = 0; i < ARRAY_LEN(losses); i++)
        if (used[i] && has_word(losses[i].routes, route) && strcmp(losses[i].what, last) != 0)
            c->notice(c, "WARNING",
                      status_new(ST_SUCCESS, "%s omits %s", route, last = losses[i].what));
    return STATUS_OK;
}

void losses_warn_of_object(struct sql_context *c, const struct named_desc *n)
{
    if (c->notice != NULL)
        c->notice(c, "WARNING",
                  status_new(ST_SUCCESS, "%s \"%s\" is omitted: create it again in the copy",
                             named_kind_name(n->kind), n->name));
}
