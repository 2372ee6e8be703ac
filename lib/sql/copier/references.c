/* The walk uses protobuf reflection on the stored form of a descriptor, so it visits every
 * field. */
#include "sql/copier/references.h"

#include "base/assert.h"
#include "range/pb.h"
#include "rpc/message.h"
#include "sql/catalog/dependencies/edges.h"
#include "sql/catalog/stored/descriptor.pb-c.h"
#include "sql/copier/internal.h"
#include "sql/search/objects.h"
#include "sql/types/user.h"

enum { STORED_SQL = -1 };

static const struct {
    const char *message, *field;
    int         kind; /* enum reference_kind, or STORED_SQL */
} rules[] = {
#define ID(message, field, kind) {#message, #field, REFERENCE_##kind},
#define TEXT(message, field)     {#message, #field, STORED_SQL},
#define OTHER(message, fields)
#include "sql/copier/fields.def"
#undef ID
#undef TEXT
#undef OTHER
};

struct walk {
    struct references *r;
    struct arena      *a;
};

static status walk_message(const struct walk *w, ProtobufCMessage *m);

/* ---- fields by their rules ---- */

void *message_field_values(ProtobufCMessage *m, const ProtobufCFieldDescriptor *f, size_t *count)
{
    void *member = (char *)m + f->offset, *quantifier = (char *)m + f->quantifier_offset;

    if (f->label == PROTOBUF_C_LABEL_REPEATED) {
        *count = *(size_t *)quantifier;
        return *(void **)member;
    }
    *count = (f->flags & PROTOBUF_C_FIELD_FLAG_ONEOF) == 0 || *(uint32_t *)quantifier == f->id;
    return member;
}

static void apply_rule(const struct walk *w, ProtobufCMessage *m, const char *field, int kind)
{
    const ProtobufCFieldDescriptor *f =
        protobuf_c_message_descriptor_get_field_by_name(m->descriptor, field);
    size_t    count;
    void     *values = message_field_values(m, f, &count);
    char    **texts = values;
    uint32_t *ids = values;
    uint64_t *wide_ids = values; /* storage ids come from the counter of OIDs */

    for (size_t i = 0; i < count; i++) {
        if (kind == STORED_SQL)
            texts[i] = text_walk(w->r, w->a, texts[i]);
        else if (f->type == PROTOBUF_C_TYPE_UINT64)
            wide_ids[i] = references_visit(w->r, kind, (uint32_t)wide_ids[i]);
        else
            ids[i] = references_visit(w->r, kind, ids[i]);
    }
}

/* ---- fields whose meaning depends on another field ---- */

static slice walk_mappings(const struct walk *w, slice data)
{
    SCOPED(buf) struct buf out = {.heap = arena_heap(w->a)};
    struct ts_mapping      m;

    while (ts_mapping_next(&data, &m)) {
        m.dictionary = references_visit(w->r, REFERENCE_OBJECT, m.dictionary);
        ts_mapping_put(m, &out);
    }
    return arena_copy(w->a, buf_slice(&out));
}

static status walk_packed_query(const struct walk *w, ProtobufCBinaryData *data)
{
    ProtobufCMessage *query;

    TRY_RETURN(message_from_row(&linera__catalog__query__descriptor, pb_slice(*data),
                                "the query of a statistics object", w->a, &query));
    TRY_RETURN(walk_message(w, query));
    *data = pb_bytes(message_pack(query, w->a));
    return STATUS_OK;
}

static status walk_data(const struct walk *w, Linera__Catalog__Named *n)
{
    if (!object_kind_is_named((enum object_kind)n->kind))
        return status_new(ST_CORRUPT, "descriptor \"%s\" has an unknown kind", n->name);
    switch (named_kinds[n->kind].data) {
    case KIND_DATA_OIDS:
        for (size_t at = 0; at + 4 <= n->data.len; at += 4)
            put_u32le(n->data.data + at,
                      references_visit(w->r, REFERENCE_OBJECT, get_u32le(n->data.data + at)));
        break;
    case KIND_DATA_MAPPINGS:
        n->data = pb_bytes(walk_mappings(w, pb_slice(n->data)));
        break;
    case KIND_DATA_QUERY:
        return walk_packed_query(w, &n->data);
    case KIND_DATA_PLAIN:
        break;
    }
    return STATUS_OK;
}

static enum reference_kind kind_of_own_oid(const Linera__Catalog__Descriptor *d)
{
    switch (d->of_case) {
    case LINERA__CATALOG__DESCRIPTOR__OF_SCHEMA:
        return REFERENCE_SCHEMA;
    case LINERA__CATALOG__DESCRIPTOR__OF_DATABASE:
        return REFERENCE_DATABASE;
    case LINERA__CATALOG__DESCRIPTOR__OF_ROLE:
        return REFERENCE_ROLE;
    case LINERA__CATALOG__DESCRIPTOR__OF_STATISTICS:
        return REFERENCE_LINK;
    default:
        return REFERENCE_OWN;
    }
}

/* Runs before the rules of fields.def, while the other fields still have their old ids. */
static status walk_special_fields(const struct walk *w, ProtobufCMessage *m)
{
    Linera__Catalog__Descriptor *descriptor = (void *)m;
    Linera__Catalog__Column     *column = (void *)m;
    Linera__Catalog__AclEntry   *entry = (void *)m;

    if (m->descriptor == &linera__catalog__named__descriptor)
        return walk_data(w, (void *)m);
    if (m->descriptor == &linera__catalog__descriptor__descriptor)
        descriptor->oid = references_visit(w->r, kind_of_own_oid(descriptor), descriptor->oid);
    if (m->descriptor == &linera__catalog__column__descriptor && column->has_missing &&
        !w->r->skips_constants)
        column->missing_text = constant_walk(w->r, w->a, column->type, column->missing_text);
    if (m->descriptor == &linera__catalog__column__descriptor && column->dropped)
        column->collation = 0; /* it may be gone */
    /* An entry without a creator is about a built-in object. */
    if (m->descriptor == &linera__catalog__acl_entry__descriptor && entry->creator != 0)
        entry->oid = references_visit(w->r, REFERENCE_SCHEMA, entry->oid);
    return STATUS_OK;
}

static status walk_message(const struct walk *w, ProtobufCMessage *m)
{
    const ProtobufCMessageDescriptor *type = m->descriptor;

    if (m->n_unknown_fields > 0)
        return status_hint(status_new(ST_FEATURE_NOT_SUPPORTED,
                                      "cannot copy a descriptor that a newer version has extended"),
                           "Connect to a node of the newer version.");
    TRY_RETURN(walk_special_fields(w, m));
    for (size_t i = 0; i < ARRAY_LEN(rules); i++)
        if (strcmp(rules[i].message, type->short_name) == 0)
            apply_rule(w, m, rules[i].field, rules[i].kind);
    for (const ProtobufCFieldDescriptor *f = type->fields; f < type->fields + type->n_fields; f++) {
        size_t             count = 0;
        ProtobufCMessage **nested =
            f->type == PROTOBUF_C_TYPE_MESSAGE ? message_field_values(m, f, &count) : NULL;

        for (size_t i = 0; i < count; i++)
            if (nested[i] != NULL)
                TRY_RETURN(walk_message(w, nested[i]));
    }
    return STATUS_OK;
}

status references_rewrite(struct references *r, struct arena *a, slice stored, slice *out)
{
    ProtobufCMessage *m;

    TRY_RETURN(
        message_from_row(&linera__catalog__descriptor__descriptor, stored, "a descriptor", a, &m));
    TRY_RETURN(walk_message(&(struct walk){r, a}, m));
    if (out != NULL)
        *out = message_pack(m, a);
    return STATUS_OK;
}

status references_walk(struct references *r, struct heap *heap, struct descriptor d,
                       struct object **out)
{
    SCOPED(arena) struct arena *a = arena_new(heap, NULL);
    SCOPED(buf) struct buf      stored = {.heap = heap};
    slice                       rewritten;

    object_encode(d.kind, d.oid, 1, d.any, &stored);
    TRY_RETURN(references_rewrite(r, a, buf_slice(&stored), out != NULL ? &rewritten : NULL));
    return out != NULL ? object_decode(heap, rewritten, out) : STATUS_OK;
}

/* ---- roles ---- */

struct role_search {
    struct references r;
    struct umap      *locked;
    struct arena     *a;
    uint32_t         *found;
    size_t            count, capacity;
};

static uint32_t note_role(struct references *r, enum reference_kind kind, uint32_t id)
{
    struct role_search *s = CONTAINER_OF(r, struct role_search, r);

    if (kind == REFERENCE_ROLE && umap_put(s->locked, id, s->locked) == NULL) {
        ARENA_GROW(s->a, s->found, s->count, s->capacity);
        s->found[s->count++] = id;
    }
    return id;
}

status references_lock_roles(struct catalog_view *v, struct umap *locked, struct descriptor d)
{
    SCOPED(arena) struct arena *a = arena_new(locked->heap, NULL);
    struct role_search          s = {.r = {note_role}, .locked = locked, .a = a};

    TRY_RETURN(references_walk(&s.r, locked->heap, d, NULL));
    for (size_t i = 0; i < s.count; i++) {
        if (s.found[i] == OID_ROLE_BOOTSTRAP || role_is_predefined(s.found[i]))
            continue;
        TRY_RETURN(catalog_lock(v, OBJECT_ROLE, s.found[i], false));
        if (catalog_peek_role(v, s.found[i]) == NULL)
            return status_new(ST_SERIALIZATION,
                              "could not serialize access due to a concurrent drop of role %u",
                              s.found[i]);
    }
    return STATUS_OK;
}

/* ---- checking that fields.def and the edges are complete ---- */

struct edge_search {
    struct references r;
    struct umap       targets;
    bool              is_complete;
};

static void note_edge(void *search, const struct edge *e)
{
    struct edge_search *s = search;

    umap_put(&s->targets, e->target % OID_ARRAY_OFFSET, s);
}

static uint32_t find_edge(struct references *r, enum reference_kind kind, uint32_t id)
{
    struct edge_search *s = CONTAINER_OF(r, struct edge_search, r);

    if (kind != REFERENCE_OWN && kind != REFERENCE_LINK && kind != REFERENCE_STORAGE &&
        type_oid_is_user(id) && !umap_has(&s->targets, id % OID_ARRAY_OFFSET))
        s->is_complete = false;
    return id;
}

bool references_are_edges(struct heap *heap, struct descriptor d)
{
    struct edge_search s = {.r = {find_edge, .skips_constants = true}, .is_complete = true};

    if (object_kind_is_named(d.kind) && d.named->data.size > 0) /* its needs stand for its data */
        return true;
    umap_init(&s.targets, heap);
    descriptor_edges(d, ~0U, note_edge, &s);
    st_clear(references_walk(&s.r, heap, d, NULL));
    umap_deinit(&s.targets);
    return s.is_complete;
}

static bool is_listed(struct arena *a, const char *message, const char *field)
{
    static const char *const lists[][2] = {
#define ID(message, field, kind) {#message, " " #field " "},
#define TEXT(message, field)     {#message, " " #field " "},
#define OTHER(message, fields)   {#message, " " fields " "},
#include "sql/copier/fields.def"
    };
    const char *word = arena_printf(a, " %s ", field);

    for (size_t i = 0; i < ARRAY_LEN(lists); i++)
        if (strcmp(lists[i][0], message) == 0 && strstr(lists[i][1], word) != NULL)
            return true;
    return false;
}

static const char *find_unlisted(struct arena *a, const ProtobufCMessageDescriptor *type)
{
    const char *found = NULL;

    for (size_t i = 0; i < type->n_fields && found == NULL; i++) {
        const ProtobufCFieldDescriptor *f = &type->fields[i];

        if (!is_listed(a, type->short_name, f->name))
            found = arena_printf(a, "%s.%s", type->short_name, f->name);
        else if (f->type == PROTOBUF_C_TYPE_MESSAGE)
            found = find_unlisted(a, f->descriptor);
    }
    return found;
}

const char *references_find_unlisted(struct arena *a)
{
    return find_unlisted(a, &linera__catalog__descriptor__descriptor);
}
