#include "sql/exec/flat_row.h"

#include <string.h>

#include "base/assert.h"

enum { HEAD_SIZE = FLAT_SIZE_BYTES + 8 };

static enum datum_kind kind_of(const struct row_shape *s, size_t column)
{
    return s->types[column] != NULL ? s->types[column]->datum_kind : DATUM_SLICE;
}

static size_t value_size(enum datum_kind kind, datum v)
{
    switch (kind) {
    case DATUM_BOOL:
        return 1;
    case DATUM_INT:
    case DATUM_FLOAT:
        return 8;
    case DATUM_INTERVAL:
    case DATUM_UUID:
        return sizeof v;
    case DATUM_SLICE:
        return 4 + v.s.size;
    }
    UNREACHABLE();
}

size_t flat_row_measure(const struct row_shape *s, const datum *values, const bool *nulls)
{
    size_t size = HEAD_SIZE + (s->count + 7) / 8;

    for (size_t i = 0; i < s->count; i++)
        size += nulls[i] ? 0 : value_size(kind_of(s, i), values[i]);
    return size;
}

static char *put_value(struct mem_account *account, char *at, enum datum_kind kind, datum v)
{
    switch (kind) {
    case DATUM_BOOL:
        *at = v.b;
        break;
    case DATUM_INT:
    case DATUM_FLOAT:
        memcpy(at, &v, 8);
        break;
    case DATUM_INTERVAL:
    case DATUM_UUID:
        memcpy(at, &v, sizeof v);
        break;
    case DATUM_SLICE:
        put_u32le(at, (uint32_t)v.s.size);
        if (UNLIKELY(v.s.size > ARENA_VALUE_LARGE))
            mem_account_copy(account, at + 4, v.s.data, v.s.size);
        else if (v.s.size > 0)
            memcpy(at + 4, v.s.data, v.s.size);
        break;
    }
    return at + value_size(kind, v);
}

void flat_row_write(const struct row_shape *s, uint64_t tag, const datum *values, const bool *nulls,
                    struct mem_account *account, char *to, size_t size)
{
    uint8_t *bitmap = (uint8_t *)to + HEAD_SIZE;
    char    *at = to + HEAD_SIZE + (s->count + 7) / 8;

    put_u32le(to, (uint32_t)(size - FLAT_SIZE_BYTES));
    put_u64le(to + FLAT_SIZE_BYTES, tag);
    for (size_t i = 0; i < s->count; i++) {
        bitmap[i / 8] = (uint8_t)((i % 8 > 0 ? bitmap[i / 8] : 0) | nulls[i] << i % 8);
        if (!nulls[i])
            at = put_value(account, at, kind_of(s, i), values[i]);
    }
    DASSERT(at <= to + size);
}

/* Returns where the next value begins. */
static ALWAYS_INLINE const char *take_value(const char *at, enum datum_kind kind, datum *out)
{
    switch (kind) {
    case DATUM_BOOL:
        out->b = *at != 0;
        return at + 1;
    case DATUM_INT:
    case DATUM_FLOAT:
        memcpy(out, at, 8);
        return at + 8;
    case DATUM_INTERVAL:
    case DATUM_UUID:
        memcpy(out, at, sizeof *out);
        return at + sizeof *out;
    case DATUM_SLICE:
        out->s = slice_make(at + 4, get_u32le(at));
        return at + 4 + out->s.size;
    }
    UNREACHABLE();
}

static bool is_null(const char *row, size_t column)
{
    return ((uint8_t)row[HEAD_SIZE + column / 8] >> column % 8) & 1;
}

void flat_row_read(const struct row_shape *s, const char *row, struct kept_row out)
{
    const char *next = row + HEAD_SIZE + (s->count + 7) / 8;

    for (size_t i = 0; i < s->count; i++) {
        memset(&out.values[i], 0, sizeof(datum));
        out.nulls[i] = is_null(row, i);
        if (!out.nulls[i])
            next = take_value(next, kind_of(s, i), &out.values[i]);
    }
}

void flat_row_put(const struct row_shape *s, const char *row, struct column *columns, size_t at)
{
    const char *next = row + HEAD_SIZE + (s->count + 7) / 8;

    for (size_t i = 0; i < s->count; i++) {
        datum *value = &columns[i].values[at];
        bool   null = is_null(row, i);

        memset(value, 0, sizeof *value);
        columns[i].nulls[at] = null;
        if (!null)
            next = take_value(next, kind_of(s, i), value);
    }
}
