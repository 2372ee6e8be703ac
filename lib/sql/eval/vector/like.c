/* The kernel of LIKE. A pattern is cut at each %, and its parts are searched as bytes: in UTF-8 no
 * character is found inside another. */
#include <string.h>

#include "sql/eval/vector/kernels.h"
#include "sql/eval/vector/loops.h"
#include "sql/eval/vector/simd.h"
#include "sql/types/order.h"

enum { PARTS_MAX = 8 };

/* head%parts[0]%parts[1]...%tail */
struct pattern {
    slice  head, tail;
    slice  parts[PARTS_MAX];
    size_t part_count;
    const char *(*find)(slice text, slice part);
};

bool is_like(const struct function *fn, bool *negated)
{
    static const char *const names[] = {"textlike",    "textnlike", "bpcharlike",
                                        "bpcharnlike", "namelike",  "namenlike"};

    for (size_t i = 0; fn->user == NULL && i < ARRAY_LEN(names); i++) {
        *negated = i % 2 == 1;
        if (strcmp(fn->name, names[i]) == 0)
            return true;
    }
    return false;
}

static bool cut_pattern(slice s, struct pattern *out)
{
    size_t start = 0;

    *out = (struct pattern){.find = simd()->find};
    if (s.size >= VALUE_PAUSES_FROM)
        return false;
    for (size_t i = 0; i < s.size; i++) {
        if (s.data[i] == '_' || s.data[i] == '\\' || out->part_count == PARTS_MAX)
            return false;
        if (s.data[i] != '%')
            continue;
        if (start == 0)
            out->head = slice_make(s.data, i);
        else if (i > start)
            out->parts[out->part_count++] = slice_make(s.data + start, i - start);
        start = i + 1;
    }
    out->tail = slice_from(s, start);
    return start > 0;
}

static inline bool has_at(const char *p, slice part)
{
    return *p == part.data[0] && memcmp(p, part.data, part.size) == 0;
}

static inline bool matches(const struct pattern *p, slice s)
{
    if (s.size < p->head.size + p->tail.size || (p->head.size > 0 && !has_at(s.data, p->head)) ||
        (p->tail.size > 0 && !has_at(s.data + s.size - p->tail.size, p->tail)))
        return false;
    s = slice_from(s, p->head.size);
    s.size -= p->tail.size;
    for (size_t i = 0; i < p->part_count; i++) {
        const char *found = p->find(s, p->parts[i]);

        if (found == NULL)
            return false;
        s = slice_from(s, (size_t)(found - s.data) + p->parts[i].size);
    }
    return true;
}

bool select_like(struct vector *text, const struct vector *pattern, bool wanted,
                 struct live_rows rows, struct arena *a, struct live_rows *out)
{
    enum { BYTES_MAX = 1 << 20 }; /* more need the pauses that the function makes */
    struct pattern p;
    const datum   *datums;
    size_t         bytes = 0;

    if (pattern->form != VECTOR_CONSTANT || !cut_pattern(pattern->constant.s, &p))
        return false;
    vector_to_datums(text, rows, a);
    datums = text->datums;
    FOR_LIVE(rows, row, bytes += datums[row].s.size);
    if (bytes > BYTES_MAX)
        return false;
    SELECT_LIVE(*out, rows, a, row, matches(&p, datums[row].s) == wanted);
    return true;
}
