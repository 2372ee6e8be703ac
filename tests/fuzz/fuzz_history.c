/* Histories of any content, JSON or EDN: they are judged by every model, or refused, never a crash;
 * and what was read is written in a form that reads back as the same. */
#include <string.h>

#include "base/assert.h"
#include "check/check.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static const char *const models[] = {"append",     "register",  "bank",  "set",   "long-fork",
                                     "write-skew", "monotonic", "locks", "notify"};

/* All values of the text, each on a line. False: some of it is none. */
static bool rewrite(slice text, enum value_syntax from, enum value_syntax to, struct buf *out)
{
    struct arena       *arena = arena_new(NULL, NULL);
    struct value_reader r;
    struct value        v;
    status              st;
    bool                good;

    value_reader_init(&r, text, from);
    while (st_ok(st = value_next(&r, arena, &v))) {
        value_write(out, &v, to);
        buf_put_u8(out, '\n');
    }
    good = st == STATUS_NO_DATA;
    st_clear(st);
    value_reader_deinit(&r);
    arena_free(arena);
    return good;
}

/* The first writing may lose something, a keyword in JSON or the sign of zero; no later one does.
 */
static void write_again(slice text, enum value_syntax from, enum value_syntax to)
{
    SCOPED(buf) struct buf first = {0}, second = {0}, third = {0};

    if (!rewrite(text, from, to, &first))
        return;
    ASSERT(rewrite(buf_slice(&first), to, to, &second));
    ASSERT(rewrite(buf_slice(&second), to, to, &third));
    ASSERT(slice_eq(buf_slice(&second), buf_slice(&third)));
}

static void judge(const struct history *h, const char *model, enum elle_time time)
{
    const struct check_options options = {
        .model = model, .level = ELLE_SERIALIZABLE, .time = time, .total = CHECK_UNKNOWN};
    SCOPED(buf) struct buf text = {0};
    struct check          *c;
    status                 st = check_history(h, &options, &c);

    if (!st_ok(st)) {
        st_clear(st);
        return;
    }
    for (size_t i = 0; i < c->count; i++) {
        ASSERT(c->findings[i].op_count > 0);
        for (size_t k = 0; k < c->findings[i].op_count; k++)
            check_put_op(&text, h, c->findings[i].ops[k]);
    }
    check_free(c);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    slice           text = slice_make(data, size);
    struct history *h;
    status          st = history_read(text, &h);

    write_again(text, history_syntax(text), VALUE_JSON);
    write_again(text, history_syntax(text), VALUE_EDN);
    if (!st_ok(st)) {
        st_clear(st);
        return 0;
    }
    for (size_t m = 0; m < ARRAY_LEN(models); m++) {
        for (enum elle_time time = ELLE_TIMELESS; time <= ELLE_PER_KEY; time++)
            judge(h, models[m], time);
    }
    history_free(h);
    return 0;
}
