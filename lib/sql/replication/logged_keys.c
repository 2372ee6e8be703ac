#include "sql/replication/logged_keys.h"

#include "base/assert.h"
#include "base/buf.h"
#include "base/codec.h"
#include "sql/exec/sorted_set.h"
#include "sql/types/type.h"

/* ORDER has the inverted timestamp and the position, both big-endian. */
enum { TABLE, KEY, ORDER, VALUE, IS_UNCHANGED, IS_LISTED, COLUMN_COUNT };

struct logged_keys {
    struct sql_context *c;
    struct sorted_set  *set; /* NULL: it is empty */
    struct arena       *row;
    struct logged_key   next;
    struct buf          taken; /* the last key; it names its storage, and so its table */
    hlc_ts              taken_ts;
    uint64_t            taken_position; /* if that entry was a listed one; else 0 */
    bool                has_next, is_at_end;
};

static void logged_keys_deinit(void *keys)
{
    struct logged_keys *s = keys;

    sorted_set_free(s->set);
    arena_free(s->row);
    buf_deinit(&s->taken);
}

struct logged_keys *logged_keys_new(struct sql_context *c, struct arena *a)
{
    struct logged_keys *s = ARENA_NEW(a, struct logged_keys);

    *s = (struct logged_keys){
        .c = c, .row = arena_new(arena_heap(a), c->account), .taken.heap = arena_heap(a)};
    arena_on_end(a, logged_keys_deinit, s);
    return s;
}

status logged_keys_add(struct logged_keys *s, uint64_t position, const struct logged_key *k)
{
    static const uint32_t types[COLUMN_COUNT] = {OID_INT8,  OID_BYTEA, OID_BYTEA,
                                                 OID_BYTEA, OID_BOOL,  OID_BOOL};
    char                  order[16] = {0};
    datum                 values[COLUMN_COUNT] = {{.i = k->table_oid},
                                                  {.s = k->key},
                                                  {.s = slice_make(order, sizeof order)},
                                                  {.s = k->is_unchanged ? SLICE_EMPTY : k->value},
                                                  {.b = k->is_unchanged},
                                                  {.b = k->is_listed}};

    ASSERT(!s->has_next && !s->is_at_end);
    put_u64be(order, ~k->ts);
    put_u64be(order + 8, position);
    if (s->set == NULL)
        s->set = sorted_set_open(s->c, types, COLUMN_COUNT, VALUE);
    return sorted_set_add(s->set, values, (bool[COLUMN_COUNT]){false});
}

status logged_keys_peek(struct logged_keys *s, const struct logged_key **out)
{
    datum values[COLUMN_COUNT];
    bool  nulls[COLUMN_COUNT];

    while (!s->has_next && !s->is_at_end) {
        status st;

        arena_reset(s->row);
        st = s->set != NULL ? sorted_set_next(s->set, s->row, values, nulls) : STATUS_NO_DATA;
        s->is_at_end = st == STATUS_NO_DATA;
        if (s->is_at_end)
            break;
        TRY_RETURN(st);
        s->next = (struct logged_key){(uint32_t)values[TABLE].i,
                                      values[KEY].s,
                                      values[VALUE].s,
                                      values[IS_UNCHANGED].b,
                                      ~get_u64be(values[ORDER].s.data),
                                      .is_listed = values[IS_LISTED].b};
        s->has_next = s->next.ts != s->taken_ts || !slice_eq(s->next.key, buf_slice(&s->taken));
        if (!s->has_next) {
            s->next.position = s->taken_position;
            s->has_next = s->taken_position != 0;
        }
        if (s->next.is_listed)
            s->next.position = get_u64be(values[ORDER].s.data + 8);
        TRY_RETURN(sql_maybe_yield(s->c));
    }
    *out = s->has_next ? &s->next : NULL;
    return STATUS_OK;
}

void logged_keys_take(struct logged_keys *s)
{
    ASSERT(s->has_next);
    buf_set(&s->taken, s->next.key);
    s->taken_ts = s->next.ts;
    s->taken_position = s->next.is_listed ? s->next.position : 0;
    s->has_next = false;
}
