/* libpg_query builds a tree of protobuf-c messages, packs it, and frees it. Packing takes most of
 * the time of a parse, because protobuf-c examines all 270 alternatives of each node. So this file
 * overrides the library's two functions for packing, and copies the tree instead.
 *
 * scripts/fetch-parser fails the build unless these overrides take effect. */
#include "sql/parse/tree_capture.h"

#include "base/assert.h"

struct capture {
    struct arena         *arena;
    PgQuery__ParseResult *tree;
};

static _Thread_local struct capture *capturing;

/* ---- copying ---- */

static ProtobufCMessage *copy_message(struct arena *a, const ProtobufCMessage *m);

static void *copy_of(struct arena *a, const void *from, size_t size)
{
    return memcpy(arena_alloc(a, size), from, size);
}

/* Replace a borrowed value by its copy. Like unpacking, it turns a null string into an empty one. */
static void own_value(struct arena *a, ProtobufCType type, void *place)
{
    if (type == PROTOBUF_C_TYPE_MESSAGE) {
        ProtobufCMessage **m = place;

        *m = *m != NULL ? copy_message(a, *m) : NULL;
    } else if (type == PROTOBUF_C_TYPE_STRING) {
        const char **s = place;

        *s = *s != NULL && **s != '\0' ? copy_of(a, *s, strlen(*s) + 1) : protobuf_c_empty_string;
    } else {
        ASSERT(type != PROTOBUF_C_TYPE_BYTES); /* no node has such a field */
    }
}

static void own_list(struct arena *a, ProtobufCType type, void **list, size_t count)
{
    bool has_pointers = type == PROTOBUF_C_TYPE_MESSAGE || type == PROTOBUF_C_TYPE_STRING;

    ASSERT(has_pointers || type == PROTOBUF_C_TYPE_UINT64);
    *list = count > 0
                ? copy_of(a, *list, count * (has_pointers ? sizeof(void *) : sizeof(uint64_t)))
                : NULL;
    for (size_t i = 0; has_pointers && i < count; i++)
        own_value(a, type, (void **)*list + i);
}

static void own_field(struct arena *a, char *message, const ProtobufCFieldDescriptor *f)
{
    const void *quantifier = message + f->quantifier_offset;

    if (f->label == PROTOBUF_C_LABEL_REPEATED)
        own_list(a, f->type, (void *)(message + f->offset), *(const size_t *)quantifier);
    else if ((f->flags & PROTOBUF_C_FIELD_FLAG_ONEOF) == 0 ||
             *(const uint32_t *)quantifier == f->id)
        own_value(a, f->type, message + f->offset);
}

/* The caller has bounded the depth (depth_guard.h). */
static ProtobufCMessage *copy_message(struct arena *a, const ProtobufCMessage *m)
{
    const ProtobufCMessageDescriptor *d = m->descriptor;
    void                             *copy = copy_of(a, m, d->sizeof_message);

    if (d == &pg_query__node__descriptor) {
        const ProtobufCFieldDescriptor *f =
            protobuf_c_message_descriptor_get_field(d, ((const PgQuery__Node *)copy)->node_case);

        if (f != NULL)
            own_field(a, copy, f);
        return copy;
    }
    for (unsigned i = 0; i < d->n_fields; i++)
        own_field(a, copy, &d->fields[i]);
    return copy;
}

/* ---- the library's functions ---- */

#define OVERRIDE __attribute__((weak, used, visibility("default")))

OVERRIDE size_t pg_query__parse_result__get_packed_size(const PgQuery__ParseResult *message)
{
    return capturing != NULL ? 0 : protobuf_c_message_get_packed_size(&message->base);
}

OVERRIDE size_t pg_query__parse_result__pack(const PgQuery__ParseResult *message, uint8_t *out)
{
    if (capturing == NULL)
        return protobuf_c_message_pack(&message->base, out);
    capturing->tree = (PgQuery__ParseResult *)copy_message(capturing->arena, &message->base);
    return 0;
}

/* ---- parsing ---- */

PgQueryProtobufParseResult parse_to_tree(const char *text, struct arena *a,
                                         PgQuery__ParseResult **tree)
{
    struct capture             capture = {.arena = a};
    PgQueryProtobufParseResult raw;

    capturing = &capture;
    raw = pg_query_parse_protobuf(text);
    capturing = NULL;
    ASSERT(raw.error != NULL || capture.tree != NULL);
    *tree = raw.error == NULL ? capture.tree : NULL;
    return raw;
}
