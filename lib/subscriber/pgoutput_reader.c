#include "subscriber/pgoutput_reader.h"

#include "pgwire/wire.h"
#include "sql/types/text/string.h"
#include "subscriber/source.h"

enum { COLUMNS_MAX = 1600 };

struct known_relation {
    struct stream_relation relation;
    struct arena          *arena;
};

void pgoutput_reader_init(struct pgoutput_reader *r, struct heap *heap)
{
    *r = (struct pgoutput_reader){heap, .scratch = arena_new(heap, NULL)};
    umap_init(&r->relations, heap);
}

static void forget(struct known_relation *k)
{
    if (k != NULL)
        arena_free(k->arena);
}

void pgoutput_reader_deinit(struct pgoutput_reader *r)
{
    uint64_t oid;
    void    *known;

    for (size_t at = 0; umap_next(&r->relations, &at, &oid, &known);)
        forget(known);
    umap_deinit(&r->relations);
    arena_free(r->scratch);
}

/* ---- fields ---- */

static status check(bool holds, const char *fault)
{
    return holds ? STATUS_OK
                 : status_new(ST_PROTOCOL_VIOLATION, "invalid logical replication message: %s",
                              fault);
}

static status take_u32(slice *m, uint32_t *out)
{
    return wire_take_i32(m, (int32_t *)out);
}

static status take_u64(slice *m, uint64_t *out)
{
    slice bytes;

    TRY_RETURN(wire_take_bytes(m, sizeof *out, &bytes));
    *out = get_u64be(bytes.data);
    return STATUS_OK;
}

static status take_name(slice *m, struct arena *a, bool is_sql_ascii, const char **out)
{
    char *name;

    TRY_RETURN(wire_take_cstr(m, out));
    TRY_RETURN(source_text(a, is_sql_ascii, slice_cstr(*out), &name));
    name[name_cut(slice_cstr(name)).size] = '\0';
    *out = name;
    return STATUS_OK;
}

/* The tuple begins with one of the letters in `kinds`. */
static status take_tuple(slice *m, const struct stream_relation *r, const char *kinds, slice *out)
{
    struct tuple_value v;
    uint8_t            kind;
    int16_t            count;

    TRY_RETURN(wire_take_u8(m, &kind));
    TRY_RETURN(check(kind != 0 && strchr(kinds, kind) != NULL, "a tuple is missing"));
    TRY_RETURN(wire_take_i16(m, &count));
    TRY_RETURN(check((size_t)count == r->column_count, "a tuple does not match its relation"));
    *out = *m;
    while (count-- > 0)
        TRY_RETURN(check(tuple_take(m, &v), "a value is malformed"));
    out->size -= m->size;
    return STATUS_OK;
}

/* ---- messages ---- */

static status take_relation(slice m, struct arena *a, bool is_sql_ascii, struct stream_relation *r)
{
    uint8_t byte;
    int16_t count;

    TRY_RETURN(take_u32(&m, &r->oid));
    TRY_RETURN(take_name(&m, a, is_sql_ascii, &r->schema));
    TRY_RETURN(take_name(&m, a, is_sql_ascii, &r->name));
    TRY_RETURN(wire_take_u8(&m, &byte));
    r->identity = (char)byte;
    TRY_RETURN(wire_take_i16(&m, &count));
    TRY_RETURN(check(count >= 0 && count <= COLUMNS_MAX, "a relation has too many columns"));
    r->column_count = (size_t)count;
    r->columns = ARENA_ARRAY(a, struct stream_column, r->column_count);
    for (size_t i = 0; i < r->column_count; i++) {
        TRY_RETURN(wire_take_u8(&m, &byte));
        r->key_count += r->columns[i].is_key = (byte & 1) != 0;
        TRY_RETURN(take_name(&m, a, is_sql_ascii, &r->columns[i].name));
        TRY_RETURN(take_u32(&m, &r->columns[i].type));
        TRY_RETURN(wire_take_i32(&m, &r->columns[i].typmod));
    }
    return wire_take_end(m);
}

static status read_relation(struct pgoutput_reader *r, slice m)
{
    struct arena          *a = arena_new(r->heap, NULL);
    struct known_relation *k = ARENA_NEW(a, struct known_relation);
    status                 st = take_relation(m, a, r->is_sql_ascii, &k->relation);

    k->arena = a;
    k->relation.serial = ++r->serial;
    forget(st_ok(st) ? umap_put(&r->relations, k->relation.oid, k) : k);
    return st_ok(st) ? STATUS_NO_DATA : st;
}

static status take_relations(struct pgoutput_reader *r, slice *m, size_t count,
                             struct stream_change *c)
{
    const struct stream_relation **list;

    TRY_RETURN(check(count > 0 && count <= umap_count(&r->relations), "a relation is unknown"));
    arena_reset(r->scratch);
    c->relations = list = ARENA_ARRAY(r->scratch, const struct stream_relation *, count);
    for (; c->relation_count < count; c->relation_count++) {
        uint32_t oid;

        TRY_RETURN(take_u32(m, &oid));
        list[c->relation_count] = umap_get(&r->relations, oid);
        TRY_RETURN(check(list[c->relation_count] != NULL, "a relation is unknown"));
    }
    return STATUS_OK;
}

static status take_event(struct pgoutput_reader *r, slice *m, struct stream_change *c)
{
    uint32_t count;

    switch (c->kind) {
    case CHANGE_BEGIN:
        TRY_RETURN(take_u64(m, &c->commit_lsn));
        TRY_RETURN(take_u64(m, (uint64_t *)&c->commit_us));
        return take_u32(m, &c->xid);
    case CHANGE_COMMIT:
        TRY_RETURN(wire_take_u8(m, &(uint8_t){0}));
        TRY_RETURN(take_u64(m, &c->commit_lsn));
        TRY_RETURN(take_u64(m, &c->lsn));
        TRY_RETURN(take_u64(m, (uint64_t *)&c->commit_us));
        return check(c->commit_lsn == r->begin.commit_lsn && c->lsn > c->commit_lsn,
                     "a commit has the wrong LSN");
    case CHANGE_TRUNCATE:
        TRY_RETURN(take_u32(m, &count));
        TRY_RETURN(wire_take_u8(m, &c->truncate_options));
        return take_relations(r, m, count, c);
    default:
        break;
    }
    TRY_RETURN(take_relations(r, m, 1, c));
    if (c->kind == CHANGE_DELETE ||
        (c->kind == CHANGE_UPDATE && !slice_starts_with(*m, SLICE_LIT("N"))))
        TRY_RETURN(take_tuple(m, c->relations[0], "KO", &c->before));
    return c->kind != CHANGE_DELETE ? take_tuple(m, c->relations[0], "N", &c->after) : STATUS_OK;
}

static status take_message(const struct pgoutput_reader *r, slice m, struct stream_change *c)
{
    uint8_t     flags;
    const char *prefix;
    uint32_t    size;

    *c = r->begin;
    c->kind = CHANGE_MESSAGE;
    TRY_RETURN(wire_take_u8(&m, &flags));
    c->is_transactional = flags != 0;
    TRY_RETURN(check(c->is_transactional == r->is_in_transaction, "it is out of order"));
    TRY_RETURN(take_u64(&m, &c->lsn));
    TRY_RETURN(wire_take_cstr(&m, &prefix));
    c->before = slice_cstr(prefix);
    TRY_RETURN(take_u32(&m, &size));
    TRY_RETURN(wire_take_bytes(&m, size, &c->after));
    return wire_take_end(m);
}

status pgoutput_read(struct pgoutput_reader *r, slice message, struct stream_change *out)
{
    uint8_t kind;

    TRY_RETURN(wire_take_u8(&message, &kind));
    if (kind == 'R')
        return read_relation(r, message);
    if (kind == CHANGE_MESSAGE && r->has_messages)
        return take_message(r, message, out);
    if (kind == 'Y' || kind == 'O' || kind == 'M') /* a type, an origin, a custom message */
        return STATUS_NO_DATA;
    TRY_RETURN(check(kind != 0 && strchr(CHANGE_KINDS, kind) != NULL, "its type is unknown"));
    TRY_RETURN(check(r->is_in_transaction == (kind != CHANGE_BEGIN), "it is out of order"));
    *out = r->begin;
    out->kind = (enum change_kind)kind;
    TRY_RETURN(take_event(r, &message, out));
    if (kind == CHANGE_BEGIN)
        r->begin = *out;
    r->is_in_transaction = kind != CHANGE_COMMIT;
    return wire_take_end(message);
}
