#include "rpc/message.h"

#include "base/budget.h"
#include "base/assert.h"
#include "rpc/rpc.pb-c.h"

/* ---- nesting ----
 *
 * The depth of a non-recursive type is bounded by its schema. For recursive types, the bytes are
 * checked before protobuf-c sees them. */

enum { SCHEMA_DEPTH_MAX = 16 };

static bool is_message(const ProtobufCFieldDescriptor *f)
{
    return f->type == PROTOBUF_C_TYPE_MESSAGE;
}

/* Whether messages of the type can be nested deeper than `depth`. */
static bool deeper_than(const ProtobufCMessageDescriptor *type, int depth)
{
    for (unsigned i = 0; i < type->n_fields; i++) {
        if (is_message(&type->fields[i]) &&
            (depth == 0 || deeper_than(type->fields[i].descriptor, depth - 1)))
            return true;
    }
    return false;
}

void message_types_init(struct message_types *t, struct heap *heap)
{
    umap_init(&t->recursive, heap);
}

void message_types_deinit(struct message_types *t)
{
    umap_deinit(&t->recursive);
}

static bool is_recursive(struct message_types *t, const ProtobufCMessageDescriptor *type)
{
    static const char no, yes;
    const void       *known = umap_get(&t->recursive, (uintptr_t)type);

    if (known == NULL) {
        known = deeper_than(type, SCHEMA_DEPTH_MAX) ? &yes : &no;
        umap_put(&t->recursive, (uintptr_t)type, (void *)(uintptr_t)known);
    }
    return known == &yes;
}

enum wire_type { WIRE_VARINT = 0, WIRE_64 = 1, WIRE_SIZED = 2, WIRE_32 = 5 };

/* Take one field off *s. *content is set for a length-delimited field. False: the bytes are
 * malformed. */
static bool take_field(slice *s, uint32_t *number, enum wire_type *type, slice *content)
{
    uint64_t tag, ignored;

    *content = SLICE_EMPTY;
    if (!take_varint(s, &tag) || tag >> 3 > UINT32_MAX)
        return false;
    *number = (uint32_t)(tag >> 3);
    *type = (enum wire_type)(tag & 7);
    switch (*type) {
    case WIRE_VARINT:
        return take_varint(s, &ignored);
    case WIRE_64:
        return take_bytes(s, 8, content);
    case WIRE_SIZED:
        return take_sized(s, content);
    case WIRE_32:
        return take_bytes(s, 4, content);
    default:
        return false;
    }
}

struct level {
    const ProtobufCMessageDescriptor *type;
    slice                             left;
};

static bool nesting_is_fine(const ProtobufCMessageDescriptor *type, slice packed)
{
    struct level levels[MESSAGE_NESTING_MAX] = {{type, packed}};
    int          top = 0;

    while (top >= 0) {
        const ProtobufCFieldDescriptor *field;
        enum wire_type                  wire;
        uint32_t                        number;
        slice                           content;

        if (levels[top].left.size == 0) {
            top--;
            continue;
        }
        if (!take_field(&levels[top].left, &number, &wire, &content))
            return false;
        field = protobuf_c_message_descriptor_get_field(levels[top].type, number);
        if (wire != WIRE_SIZED || field == NULL || !is_message(field))
            continue;
        if (++top == MESSAGE_NESTING_MAX)
            return false;
        levels[top] = (struct level){field->descriptor, content};
    }
    return true;
}

/* ---- memory ---- */

enum { UNPACKED_BASE = 16 << 20, UNPACKED_FACTOR = 16 };

struct allowance {
    struct arena *arena;
    size_t        left;
    status        refusal; /* of the arena's account */
};

static void *allowance_alloc(void *ctx, size_t size)
{
    struct allowance *b = ctx;
    void             *p = NULL;

    if (size > b->left || !st_ok(b->refusal))
        return NULL;
    b->left -= size;
    b->refusal = arena_try_alloc(b->arena, size, &p);
    return p;
}

static void allowance_free(void *ctx, void *p)
{
    (void)ctx;
    (void)p; /* the arena frees as a whole */
}

status message_unpack(struct message_types *t, const ProtobufCMessageDescriptor *type, slice packed,
                      struct arena *arena, ProtobufCMessage **out)
{
    struct allowance allowance = {arena, UNPACKED_BASE + UNPACKED_FACTOR * packed.size, STATUS_OK};
    ProtobufCAllocator allocator = {allowance_alloc, allowance_free, &allowance};
    ProtobufCMessage  *message;

    if (is_recursive(t, type) && !nesting_is_fine(type, packed))
        return status_new(ST_PROTOCOL_VIOLATION, "a message of type %s is nested too deeply",
                          type->name);
    message = protobuf_c_message_unpack(type, &allocator, packed.size,
                                        (const uint8_t *)(packed.size > 0 ? packed.data : ""));
    TRY_RETURN(allowance.refusal);
    if (message == NULL)
        return status_new(ST_PROTOCOL_VIOLATION, "%zu bytes are not a message of type %s",
                          packed.size, type->name);
    *out = message;
    return STATUS_OK;
}

status message_from_row(const ProtobufCMessageDescriptor *type, slice value, const char *what,
                        struct arena *arena, ProtobufCMessage **out)
{
    struct message_types types;
    status               st;

    message_types_init(&types, arena_heap(arena));
    st = message_unpack(&types, type, value, arena, out);
    message_types_deinit(&types);
    if (status_code(st) != ST_PROTOCOL_VIOLATION)
        return st;
    st_clear(st);
    return status_new(ST_CORRUPT, "%s is damaged", what);
}

slice message_pack(const ProtobufCMessage *m, struct arena *arena)
{
    uint8_t *bytes = arena_alloc(arena, protobuf_c_message_get_packed_size(m) + 1);

    return slice_make((const char *)bytes, protobuf_c_message_pack(m, bytes));
}

/* ---- errors ---- */

/* protobuf-c takes non-const strings, but does not change them. */
static char *text(const char *s)
{
    return (char *)(uintptr_t)(s != NULL ? s : "");
}

static Rpc__Error error_message(status st)
{
    const struct status_fields *x = status_fields(st);
    Rpc__Error                  e;

    ASSERT(!st_ok(st));
    rpc__error__init(&e);
    e.code = text(status_code_name(status_code(st)));
    e.sqlstate = text(status_sqlstate(st));
    e.message = text(status_message(st));
    e.detail = text(x->detail);
    e.hint = text(x->hint);
    e.context = text(x->context);
    e.schema_name = text(x->schema);
    e.table_name = text(x->table);
    e.column_name = text(x->column);
    e.type_name = text(x->type);
    e.constraint_name = text(x->constraint);
    e.routine = text(x->routine);
    e.position = x->position;
    e.cause = status_cause(st);
    return e;
}

void error_put(struct buf *out, const struct frame *f, status st)
{
    Rpc__Error  e = error_message(st);
    const char *holder;

    ASSERT(f->kind == FRAME_ERROR);
    e.format = text(status_format(st));
    e.budget = text(budget_kind(status_budget(st, &holder))->name);
    e.holder = text(holder);
    e.evidence.data = (uint8_t *)(uintptr_t)status_evidence(st, &e.evidence.len);
    frame_put(out, f, &e.base);
}

slice error_pack(status st, struct arena *arena)
{
    Rpc__Error e = error_message(st);

    return message_pack(&e.base, arena);
}

static enum status_code code_of(const Rpc__Error *e)
{
    enum status_code code;

    for (code = ST_SUCCESS + 1; code < STATUS_CODE_COUNT; code++) {
        if (strcmp(status_code_name(code), e->code) == 0)
            return code;
    }
    code = status_code_from_sqlstate(e->sqlstate);
    return code != ST_SUCCESS ? code : ST_INTERNAL; /* it is an error, whatever code it has */
}

static status error_status(const Rpc__Error *e)
{
    status st = status_new(code_of(e), "%s", e->message);

    if (e->cause < STATUS_CAUSE_COUNT) /* a newer program may know more causes */
        st = status_with_cause(st, (enum status_cause)e->cause);
    st = status_with_evidence(st, e->evidence.data, e->evidence.len);
    if (e->format[0] != '\0')
        st = status_with_format(st, e->format);
    if (e->budget[0] != '\0')
        st = status_with_budget(st, budget_by_name(e->budget), e->holder);
    if (e->detail[0] != '\0')
        st = status_detail(st, "%s", e->detail);
    if (e->hint[0] != '\0')
        st = status_hint(st, "%s", e->hint);
    if (e->context[0] != '\0')
        st = status_context(st, "%s", e->context);
    st = status_object_names(st, cstr_or_null(e->schema_name), cstr_or_null(e->table_name),
                             cstr_or_null(e->column_name), cstr_or_null(e->type_name),
                             cstr_or_null(e->constraint_name));
    if (e->routine[0] != '\0')
        st = status_routine(st, e->routine);
    if (status_code(st) == ST_RAISE_EXCEPTION && strlen(e->sqlstate) == 5)
        st = status_show_as(st, e->sqlstate);
    return e->position > 0 ? status_at(st, e->position) : st;
}

status error_get(struct heap *heap, slice payload)
{
    SCOPED(arena) struct arena *arena = arena_new(heap, NULL);
    struct allowance            allowance = {arena, UNPACKED_BASE, STATUS_OK};
    ProtobufCAllocator          allocator = {allowance_alloc, allowance_free, &allowance};
    const Rpc__Error           *e = rpc__error__unpack(
                  &allocator, payload.size, (const uint8_t *)(payload.size > 0 ? payload.data : ""));

    TRY_RETURN(allowance.refusal);
    if (e == NULL)
        return status_new(ST_PROTOCOL_VIOLATION, "an error cannot be read");
    return error_status(e);
}
