#include "sql/types/tid.h"

#include <string.h>

#include "base/ascii.h"
#include "base/codec.h"
#include "base/keyenc.h"
#include "sql/types/text/string.h"

enum { OID_SIZE = 4, ROW_KEY_SIZE_MAX = 8192, HEAD_SIZE_MAX = 10 };

/* Addresses without a version are stored too, and end with arbitrary bytes of a key. */
#define VERSION_MARK UINT64_C(0xf9c1e85d3ab6047f)
enum { VERSION_SIZE = 4 + 8 };

#define IN_PAGE_MAX ((INT64_C(1) << 48) - 1)

/* ---- values ---- */

/* Reserves `rest` bytes at the end of the value and points *dest at them. */
static slice tid_new(struct arena *a, int64_t head, size_t rest, char **dest)
{
    char  *bytes = arena_alloc(a, HEAD_SIZE_MAX + rest);
    size_t size = put_varint(bytes, zigzag(head));

    *dest = bytes + size;
    return slice_make(bytes, size + rest);
}

static slice tid_of_page(struct arena *a, int64_t address)
{
    return tid_new(a, address, 0, &(char *){NULL});
}

slice tid_of_row(struct arena *a, struct row_address row)
{
    size_t size = OID_SIZE + row.key.size + (row.xmin != 0 ? VERSION_SIZE : 0);
    char  *dest;
    slice  v = tid_new(a, -(int64_t)size, size, &dest);

    put_u32be(dest, row.table);
    if (row.key.size > 0)
        memcpy(dest + OID_SIZE, row.key.data, row.key.size);
    if (row.xmin != 0) {
        put_u32be(dest + size - VERSION_SIZE, row.xmin);
        put_u64be(dest + size - sizeof(uint64_t), VERSION_MARK);
    }
    return v;
}

/* Like tid_in_page(), but consumes the header. The OID and the key remain in *v. */
static int64_t take_head(slice *v)
{
    uint64_t head = 0;

    (void)take_varint(v, &head);
    return MAX(unzigzag(head), INT64_C(-1));
}

/* Remove the version from the end of *v, which has no header. Returns 0 if there is none. */
static uint32_t take_version(slice *v)
{
    if (v->size < OID_SIZE + VERSION_SIZE ||
        get_u64be(v->data + v->size - sizeof(uint64_t)) != VERSION_MARK)
        return 0;
    v->size -= VERSION_SIZE;
    return get_u32be(v->data + v->size);
}

int64_t tid_in_page(slice v)
{
    return take_head(&v);
}

bool tid_open(slice v, struct row_address *out)
{
    if (take_head(&v) >= 0)
        return false;
    out->xmin = take_version(&v);
    out->table = get_u32be(v.data);
    out->key = slice_from(v, OID_SIZE);
    return true;
}

bool tid_take(slice *in, slice *out)
{
    slice    all = *in, rest;
    uint64_t bits;
    int64_t  head;

    if (!take_varint(in, &bits))
        return false;
    head = unzigzag(bits);
    if (head > IN_PAGE_MAX || head < -INT32_MAX ||
        (head < 0 && (-head < OID_SIZE || !take_bytes(in, (size_t)-head, &rest))))
        return false;
    *out = slice_make(all.data, all.size - in->size);
    return true;
}

bool tid_is_sound(slice v)
{
    return tid_take(&v, &(slice){0}) && v.size == 0;
}

/* ---- text: (block,offset), (table,xHEX) or (table,xHEXvXMIN) ---- */

static bool read_key(struct arena *a, slice hex, slice *out)
{
    if (hex.size == 0 || hex.size % 2 != 0 || hex.size / 2 > ROW_KEY_SIZE_MAX)
        return false;
    char *bytes = arena_alloc(a, hex.size / 2);

    for (size_t i = 0; i < hex.size / 2; i++) {
        int high = ascii_hex_value(hex.data[2 * i]), low = ascii_hex_value(hex.data[2 * i + 1]);

        if (high < 0 || low < 0)
            return false;
        bytes[i] = (char)(high << 4 | low);
    }
    *out = slice_make(bytes, hex.size / 2);
    return true;
}

static bool read_row(struct arena *a, uint32_t table, slice text, slice *out)
{
    const char        *mark = memchr(text.data, 'v', text.size);
    struct row_address row = {.table = table};

    if (mark != NULL) {
        size_t  at = (size_t)(mark - text.data);
        int64_t xmin;

        if (!type_parse_int64(slice_from(text, at + 1), &xmin, &(bool){false}) || xmin <= 0 ||
            xmin > UINT32_MAX)
            return false;
        row.xmin = (uint32_t)xmin;
        text.size = at;
    }
    if (!read_key(a, text, &row.key))
        return false;
    *out = tid_of_row(a, row);
    return true;
}

static bool read_tid(struct arena *a, slice text, slice *out)
{
    int64_t block, offset;
    bool    overflow;

    if (text.size < 3 || text.data[0] != '(' || text.data[text.size - 1] != ')')
        return false;
    slice       inner = slice_make(text.data + 1, text.size - 2);
    const char *comma = memchr(inner.data, ',', inner.size);

    if (comma == NULL ||
        !type_parse_int64(slice_make(inner.data, (size_t)(comma - inner.data)), &block,
                          &overflow) ||
        block < INT32_MIN || block > UINT32_MAX)
        return false;
    slice second = slice_from(inner, (size_t)(comma - inner.data) + 1);

    if (second.size > 0 && second.data[0] == 'x')
        return read_row(a, (uint32_t)block, slice_from(second, 1), out);
    if (!type_parse_int64(second, &offset, &overflow) || offset < 0 || offset > UINT16_MAX)
        return false;
    *out = tid_of_page(a, (int64_t)(uint32_t)block << 16 | offset);
    return true;
}

status tid_input(UNUSED struct sql_context *c, struct arena *a, const struct type *t, slice text,
                 UNUSED int32_t typmod, datum *out)
{
    return read_tid(a, ascii_trim(text), &out->s) ? STATUS_OK : type_syntax_error(t, text);
}

status tid_output(UNUSED struct sql_context *c, UNUSED const struct type *t, datum v,
                  struct buf *out)
{
    int64_t address = take_head(&v.s);

    if (address >= 0) {
        buf_printf(out, "(%lld,%lld)", (long long)(address >> 16), (long long)(address & 0xffff));
        return STATUS_OK;
    }
    uint32_t xmin = take_version(&v.s);

    buf_printf(out, "(%u,x", get_u32be(v.s.data));
    for (size_t i = OID_SIZE; i < v.s.size; i++) {
        buf_put_u8(out, (uint8_t) "0123456789abcdef"[(uint8_t)v.s.data[i] >> 4]);
        buf_put_u8(out, (uint8_t) "0123456789abcdef"[v.s.data[i] & 15]);
    }
    if (xmin != 0)
        buf_printf(out, "v%u", xmin);
    buf_put_u8(out, ')');
    return STATUS_OK;
}

/* ---- the binary form: clients expect six bytes ---- */

status tid_receive(UNUSED struct sql_context *c, struct arena *a, UNUSED const struct type *t,
                   slice bytes, UNUSED int32_t typmod, datum *out)
{
    TRY_RETURN(type_receive_size(bytes, 6));
    out->s = tid_of_page(a, (int64_t)get_u32be(bytes.data) << 16 | get_u16be(bytes.data + 4));
    return STATUS_OK;
}

status tid_send(UNUSED struct sql_context *c, UNUSED const struct type *t, datum v, struct buf *out)
{
    int64_t address = tid_in_page(v.s);

    if (address < 0)
        return status_hint(
            status_new(ST_FEATURE_NOT_SUPPORTED, "the ctid of a row has no binary format"),
            "Select ctid::text, and compare with $1::text::tid.");
    buf_put_u32be(out, (uint32_t)(address >> 16));
    buf_put_u16be(out, (uint16_t)address);
    return STATUS_OK;
}

/* ---- order ---- */

int tid_compare(datum a, datum b)
{
    uint64_t x = (uint64_t)take_head(&a.s), y = (uint64_t)take_head(&b.s);

    if (x != y)
        return (x > y) - (x < y);
    uint32_t first = take_version(&a.s), second = take_version(&b.s);
    int      order = slice_cmp(a.s, b.s);

    return order != 0 || first == 0 || second == 0 ? order : (first > second) - (first < second);
}

uint64_t tid_hash(datum v)
{
    int64_t address = take_head(&v.s);

    (void)take_version(&v.s);
    return address >= 0 ? integer_hash((datum){.i = address}) : text_hash(v);
}

void tid_key_encode(datum v, struct buf *out, UNUSED bool *exact)
{
    int64_t address = take_head(&v.s);

    if (address >= 0)
        keyenc_put_int64(out, address, KEY_ASC);
    else
        keyenc_put_bytes(out, v.s, KEY_ASC);
}

status tid_key_decode(struct arena *a, slice *key, datum *out)
{
    slice   rest = *key;
    int64_t address;

    if (keyenc_take_int64(&rest, &address)) {
        if (address < 0 || address > IN_PAGE_MAX)
            return key_corrupt("tid");
        *key = rest;
        out->s = tid_of_page(a, address);
        return STATUS_OK;
    }
    TRY_RETURN(text_key_decode(a, key, out));
    if (out->s.size < OID_SIZE)
        return key_corrupt("tid");
    out->s = tid_of_row(
        a, (struct row_address){.table = get_u32be(out->s.data),
                                .key = slice_from(out->s, OID_SIZE)}); /* with any version */
    return STATUS_OK;
}
