#include "audit/entry.h"

#include <sodium.h>

#include "base/ascii.h"
#include "base/format.h"

enum { NAME_SIZE_MAX = 256, HEX_SIZE = 2 * DIGEST_SIZE };

#define SEQ_START      "{\"seq\":"
#define PREVIOUS_START ",\"previous\":\""
#define HASH_START     ",\"hash\":\""

/* ---- writing ---- */

size_t entry_text_size(slice text)
{
    SCOPED(buf) struct buf b = {0};

    while (text.size > 0)
        json_put_printable(&text, &b);
    return b.size;
}

/* An unauthenticated client chooses the names in a refused login, so they may contain any bytes. */
static void put_text(struct buf *b, const char *name, const char *value, size_t size_max)
{
    slice  rest = value != NULL ? slice_cstr(value) : SLICE_EMPTY;
    size_t start;

    buf_append_cstr(b, ",\"");
    buf_append_cstr(b, name);
    buf_append_cstr(b, rest.size > 0 ? "\":\"" : "\":null");
    if (rest.size == 0)
        return;
    for (start = b->size; rest.size > 0 && b->size - start < size_max;)
        json_put_printable(&rest, b);
    buf_append_cstr(b, rest.size > 0 ? "...\"" : "\"");
}

void entry_put_member(struct buf *b, const char *name, const char *value)
{
    put_text(b, name, value, NAME_SIZE_MAX);
}

static void put_time(struct buf *b, uint64_t wall_us)
{
    buf_append_cstr(b, ",\"time\":\"");
    format_time_us(b, wall_us);
    buf_append_cstr(b, "\"");
}

static void put_digest(struct buf *b, const char *start, const struct digest *d)
{
    char hex[HEX_SIZE + 1];

    buf_append_cstr(b, start);
    buf_append_cstr(b, sodium_bin2hex(hex, sizeof hex, d->bytes, sizeof d->bytes));
    buf_put_u8(b, '"');
}

void entry_put(struct buf *b, struct chain_pos *head, uint64_t node_id, uint64_t wall_us,
               const struct audit_event *e)
{
    static const char *const outcomes[] = {"allowed", "refused", "failed"};
    size_t                   start = b->size;

    buf_printf(b, SEQ_START "%llu,\"node\":%llu", (unsigned long long)++head->seq,
               (unsigned long long)node_id);
    put_time(b, wall_us);
    entry_put_member(b, "class", audit_class_name(e->class));
    entry_put_member(b, "outcome", outcomes[e->outcome]);
    entry_put_member(b, "user", e->user);
    entry_put_member(b, "role", e->role);
    entry_put_member(b, "peer", e->peer);
    entry_put_member(b, "database", e->database);
    if (e->process_id != 0)
        buf_printf(b, ",\"session\":%u", e->process_id);
    else
        entry_put_member(b, "session", NULL);
    put_text(b, "objects", e->objects, ENTRY_TEXT_SIZE_MAX);
    put_text(b, "action", e->action, ENTRY_TEXT_SIZE_MAX);
    entry_put_member(b, "sqlstate", e->sqlstate);
    entry_put_member(b, "reason", e->reason);
    put_digest(b, PREVIOUS_START, &head->hash);
    head->hash = digest_of(slice_from(buf_slice(b), start));
    put_digest(b, HASH_START, &head->hash);
    buf_put_u8(b, '}');
}

/* ---- reading ---- */

/* Remove what put_digest() wrote from the end of the line. Only its canonical spelling is
 * accepted. */
static bool take_digest(slice *line, const char *start, struct digest *out)
{
    size_t      size = strlen(start) + HEX_SIZE + 1;
    const char *hex;
    char        again[HEX_SIZE + 1];

    if (line->size < size || line->data[line->size - 1] != '"')
        return false;
    line->size -= size;
    hex = line->data + line->size + strlen(start);
    return memcmp(line->data + line->size, start, strlen(start)) == 0 &&
           sodium_hex2bin(out->bytes, DIGEST_SIZE, hex, HEX_SIZE, NULL, NULL, NULL) == 0 &&
           memcmp(sodium_bin2hex(again, sizeof again, out->bytes, DIGEST_SIZE), hex, HEX_SIZE) == 0;
}

static bool read_seq(slice line, uint64_t *seq)
{
    enum { DIGITS_MAX = 18 };
    size_t at = strlen(SEQ_START), end = MIN(line.size, at + DIGITS_MAX);

    if (line.size < at || memcmp(line.data, SEQ_START, at) != 0)
        return false;
    for (*seq = 0; at < end && ascii_is_digit(line.data[at]); at++)
        *seq = *seq * 10 + (uint64_t)(line.data[at] - '0');
    return *seq > 0 && at < line.size && line.data[at] == ',';
}

bool entry_check(slice line, struct chain_pos *pos, struct digest *previous)
{
    struct digest found;

    if (line.size == 0 || line.data[--line.size] != '}' ||
        !take_digest(&line, HASH_START, &pos->hash))
        return false;
    found = digest_of(line);
    return memcmp(&found, &pos->hash, sizeof found) == 0 &&
           take_digest(&line, PREVIOUS_START, previous) && read_seq(line, &pos->seq);
}
