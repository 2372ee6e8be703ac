#include "range/keys.h"

#include <errno.h>
#include <stdlib.h>

#include "base/ascii.h"
#include "base/compiler.h"
#include "base/keyenc.h"
#include "range/region_partition.h"
#include "range/shard.h"

#define SHARD_WORD "/shard"
#define LABEL_WORD "/@"

size_t key_put_ordered_u64(void *p, uint64_t v)
{
    uint8_t *at = p;
    size_t   size = 0;

    while (size < sizeof v && v >> 8 * size != 0)
        size++;
    at[0] = (uint8_t)size;
    for (size_t i = size; i > 0; i--, v >>= 8)
        at[i] = (uint8_t)v;
    return size + 1;
}

bool key_take_ordered_u64(slice *s, uint64_t *out)
{
    uint64_t v = 0;
    size_t   size;

    if (s->size == 0)
        return false;
    size = (uint8_t)s->data[0];
    /* A leading zero byte would give a number two encodings. */
    if (size > sizeof v || s->size < size + 1 || (size > 0 && s->data[1] == 0))
        return false;
    for (size_t i = 1; i <= size; i++)
        v = v << 8 | (uint8_t)s->data[i];
    *out = v;
    *s = slice_from(*s, size + 1);
    return true;
}

void buf_put_ordered_u64(struct buf *b, uint64_t v)
{
    b->size += key_put_ordered_u64(buf_reserve(b, KEY_ORDERED_U64_SIZE_MAX), v);
}

void key_append_system(struct buf *b)
{
    buf_put_u8(b, KEY_SPACE_SYSTEM);
}

bool key_is_system(slice key)
{
    return key.size > 0 && (uint8_t)key.data[0] == KEY_SPACE_SYSTEM;
}

void key_append_table(struct buf *b, uint64_t storage_id)
{
    buf_put_u8(b, KEY_SPACE_TABLE);
    buf_put_ordered_u64(b, storage_id);
}

void key_append_index(struct buf *b, uint64_t storage_id, uint64_t index_id)
{
    key_append_table(b, storage_id);
    buf_put_ordered_u64(b, index_id);
}

void key_append_local(struct buf *b, slice key)
{
    buf_put_u8(b, KEY_SPACE_LOCAL);
    keyenc_put_bytes(b, key, KEY_ASC);
}

void key_append_local_end(struct buf *b, slice end)
{
    size_t from = b->size;

    if (end.size > 0) {
        key_append_local(b, end);
        return;
    }
    key_append_local(b, SLICE_EMPTY);
    b->size = from + 2;
    b->data[from + 1]++; /* the tag of bytes */
}

bool key_take_local(slice *key)
{
    slice rest = slice_from(*key, 1);

    if (key->size == 0 || key->data[0] != KEY_SPACE_LOCAL || keyenc_peek(rest) != KEYENC_BYTES ||
        !keyenc_skip(&rest))
        return false;
    *key = rest;
    return true;
}

bool key_take_index(slice *key, uint64_t *storage_id, uint64_t *index_id)
{
    slice rest = slice_from(*key, 1);

    if (key->size == 0 || key->data[0] != KEY_SPACE_TABLE ||
        !key_take_ordered_u64(&rest, storage_id) || !key_take_ordered_u64(&rest, index_id))
        return false;
    *key = rest;
    return true;
}

slice key_group(slice key)
{
    slice    rest = key;
    uint64_t storage_id, index_id;

    if (key_take_index(&rest, &storage_id, &index_id))
        return slice_make(key.data, key.size - rest.size);
    return slice_make(key.data, MIN(key.size, (size_t)1));
}

static size_t prefix_end_size(slice prefix)
{
    size_t size = prefix.size;

    while (size > 0 && (uint8_t)prefix.data[size - 1] == 0xff)
        size--;
    return size;
}

void key_append_prefix_end(struct buf *b, slice prefix)
{
    size_t size = prefix_end_size(prefix);

    if (size == 0)
        return;
    buf_append(b, prefix.data, size);
    b->data[b->size - 1]++;
}

slice key_prefix_end(struct arena *a, slice prefix)
{
    size_t size = prefix_end_size(prefix);
    char  *end;

    if (size == 0)
        return SLICE_EMPTY;
    end = arena_alloc(a, size);
    memcpy(end, prefix.data, size);
    end[size - 1]++;
    return slice_make(end, size);
}

slice key_next(struct arena *a, slice key)
{
    /* arena_copy() puts a zero byte after the copy. */
    slice next = arena_copy(a, key);

    next.size++;
    return next;
}

static const struct {
    uint8_t     space;
    const char *name;
} spaces[] = {
    {KEY_SPACE_LOCAL, "/local"},   {KEY_SPACE_META1, "/meta1"}, {KEY_SPACE_META2, "/meta2"},
    {KEY_SPACE_SYSTEM, "/system"}, {KEY_SPACE_TABLE, "/table"},
};

static const char *space_name(uint8_t space)
{
    for (size_t i = 0; i < ARRAY_LEN(spaces); i++)
        if (spaces[i].space == space)
            return spaces[i].name;
    return "";
}

/* The first key of a table, a common range boundary. */
static bool is_table_prefix(slice key, uint64_t *storage_id)
{
    slice rest = slice_from(key, 1);

    return key.data[0] == KEY_SPACE_TABLE && key_take_ordered_u64(&rest, storage_id) &&
           rest.size == 0;
}

/* Whether take_label() would read it back. */
static bool is_printable(slice label)
{
    for (size_t i = 1; i + 1 < label.size; i++)
        if (label.data[i] <= ' ' || label.data[i] > '~' || label.data[i] == '/')
            return false;
    return label.size > 0;
}

const char *key_print(struct arena *a, slice key)
{
    static const char digits[] = "0123456789abcdef";
    const char       *head;
    slice             rest = key;
    uint64_t          storage_id, index_id;
    unsigned          shard;
    char             *hex;

    if (key.size == 0)
        return "/";
    if (key.size == 1 && key.data[0] == KEY_SPACE_TABLE)
        return "/table";
    if (is_table_prefix(key, &storage_id))
        return arena_printf(a, "/table/%llu", (unsigned long long)storage_id);
    if (key_take_index(&rest, &storage_id, &index_id)) {
        head = arena_printf(a, "/table/%llu/%llu", (unsigned long long)storage_id,
                            (unsigned long long)index_id);
        if (is_printable(region_label_of(rest))) {
            slice name = region_label_name(region_label_take(&rest));

            head = arena_printf(a, "%s" LABEL_WORD "%.*s", head, (int)name.size, name.data);
        }
        if (shard_take(&rest, &shard))
            head = arena_printf(a, "%s" SHARD_WORD "%u", head, shard);
    } else {
        /* With its prefix name, a table key without ids would be parsed as one that has them. */
        head = key.data[0] == KEY_SPACE_TABLE ? "" : space_name((uint8_t)key.data[0]);
        rest = slice_from(key, head[0] != '\0');
    }
    hex = arena_alloc(a, rest.size * 2 + 1);
    for (size_t i = 0; i < rest.size; i++) {
        hex[2 * i] = digits[(uint8_t)rest.data[i] >> 4];
        hex[2 * i + 1] = digits[rest.data[i] & 15];
    }
    hex[rest.size * 2] = '\0';
    return arena_printf(a, "%s/%s", head, hex);
}

/* Consume "/<number>", and append it to `b` as an ordered number. */
static bool take_id(const char **text, struct buf *b)
{
    char              *end;
    unsigned long long id;

    if (**text != '/' || (*text)[1] < '0' || (*text)[1] > '9')
        return false;
    errno = 0;
    id = strtoull(*text + 1, &end, 10);
    if (errno != 0 || (*end != '/' && *end != '\0'))
        return false;
    buf_put_ordered_u64(b, id);
    *text = end;
    return true;
}

/* Consume "/@<name>", if present. */
static void take_label(const char **text, struct buf *b)
{
    slice name;

    if (strncmp(*text, LABEL_WORD, strlen(LABEL_WORD)) != 0)
        return;
    *text += strlen(LABEL_WORD);
    name = slice_make(*text, strcspn(*text, "/"));
    region_label_append(b, name);
    *text += name.size;
}

/* Consume "/shard<number>", if present. */
static void take_shard(const char **text, struct buf *b)
{
    const char   *digits;
    char         *end;
    unsigned long shard;

    if (strncmp(*text, SHARD_WORD, strlen(SHARD_WORD)) != 0)
        return;
    digits = *text + strlen(SHARD_WORD);
    shard = strtoul(digits, &end, 10);
    if (!ascii_is_digit(*digits) || shard > UINT8_MAX)
        return;
    shard_append(b, (unsigned)shard);
    *text = end;
}

/* Parse the rest: "/<hex>", "/" or nothing. */
static bool take_hex(const char *text, struct buf *b)
{
    if (*text == '\0')
        return true;
    for (text++; text[0] != '\0'; text += 2) {
        int high = ascii_hex_value(text[0]), low = high < 0 ? -1 : ascii_hex_value(text[1]);

        if (low < 0)
            return false;
        buf_put_u8(b, (uint8_t)(high << 4 | low));
    }
    return true;
}

static bool parse_key(const char *text, struct buf *b)
{
    for (size_t i = 0; i < ARRAY_LEN(spaces); i++) {
        size_t size = strlen(spaces[i].name);

        if (strncmp(text, spaces[i].name, size) != 0 || (text[size] != '/' && text[size] != '\0'))
            continue;
        text += size;
        buf_put_u8(b, spaces[i].space);
        if (spaces[i].space == KEY_SPACE_TABLE && *text != '\0' &&
            (!take_id(&text, b) || (*text != '\0' && !take_id(&text, b))))
            return false;
        if (spaces[i].space == KEY_SPACE_TABLE) {
            take_label(&text, b);
            take_shard(&text, b);
        }
        break;
    }
    return (*text == '/' || *text == '\0') && take_hex(text, b);
}

status key_parse(struct arena *a, const char *text, slice *out)
{
    struct buf b;
    bool       good;

    buf_init(&b, arena_heap(a));
    good = text[0] == '/' && parse_key(text, &b);
    if (good)
        *out = arena_copy(a, buf_slice(&b));
    buf_deinit(&b);
    return good ? STATUS_OK
                : status_hint(status_new(ST_INVALID_PARAMETER_VALUE, "\"%s\" is not a key", text),
                              "Keys read /table/<storage>/<index>/<hex>, /system/<hex> or /<hex>.");
}

#define SUMMARY_OF_SYSTEM (UINT64_C(1) << 47)

uint64_t key_summary(slice key)
{
    uint64_t id, index_id, head;
    slice    rest = key.size > 3 ? slice_from(key, 3) : SLICE_EMPTY;

    if (!key_is_system(key) || key.size < 2)
        return key_take_index(&key, &id, &index_id) ? id % SUMMARY_OF_SYSTEM : 0;
    head = SUMMARY_OF_SYSTEM | (uint64_t)(key.data[1] & 0x7f) << 40;
    if (!key_take_ordered_u64(&rest, &id) || rest.size > 0 || id > UINT32_MAX)
        return head;
    return head | (uint64_t)(uint8_t)key.data[2] << 32 | id;
}

struct key_summary key_summary_unpack(uint64_t summary)
{
    if (summary < SUMMARY_OF_SYSTEM)
        return (struct key_summary){.storage_id = summary};
    return (struct key_summary){0, (uint8_t)(summary >> 40 & 0x7f), (uint8_t)(summary >> 32),
                                (uint32_t)summary};
}
