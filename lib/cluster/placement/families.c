#include "cluster/placement/families.h"

#include "base/assert.h"
#include "base/sort.h"

enum { PRIMARY_INDEX = 1 };

static slice head_of(const struct family_member *m)
{
    return index_head_slice(&m->head);
}

static uint64_t storage_of(slice key, bool *is_primary)
{
    uint64_t storage_id = 0, index_id = 0;

    (void)key_take_index(&key, &storage_id, &index_id);
    *is_primary = index_id == PRIMARY_INDEX;
    return storage_id;
}

/* A primary index begins with its table, which is where other splits put a boundary. */
static slice first_key(const struct family_member *m)
{
    slice index = key_group(head_of(m));
    bool  is_primary;

    (void)storage_of(index, &is_primary);
    return is_primary ? slice_make(index.data, index.size - 2) : index;
}

static bool has_key(const struct family_member *m, slice key)
{
    slice index = key_group(head_of(m));

    return slice_cmp(key, first_key(m)) >= 0 &&
           (slice_cmp(key, index) < 0 || slice_starts_with(key, index));
}

static int compare_to_key(const void *member, const void *key, UNUSED void *ctx)
{
    slice k = *(const slice *)key;

    return has_key(member, k) ? 0 : slice_cmp(first_key(member), k);
}

/* Of the first member that ends after the key. */
static size_t position_of(const struct families *all, slice key)
{
    return sort_lower_bound(all->at, all->count, sizeof *all->at, &key, compare_to_key, NULL);
}

const struct family_member *families_find(const struct families *all, slice key)
{
    size_t at = position_of(all, key);

    return at < all->count && has_key(&all->at[at], key) ? &all->at[at] : NULL;
}

const struct family_member *families_next_in(const struct families *all, const struct range_desc *d,
                                             const struct family_member *after)
{
    size_t from = after != NULL ? (size_t)(after - all->at) + 1 : 0;

    RANGE_FOR_EACH_SPAN (span, d) {
        size_t at = position_of(all, span.start);

        at = MAX(at, from);
        if (at < all->count && key_is_below(first_key(&all->at[at]), span.end))
            return &all->at[at];
    }
    return NULL;
}

static void append(struct families *f, struct arena *a, const struct family_member *m)
{
    ARENA_GROW(a, f->at, f->count, f->capacity);
    f->at[f->count++] = *m;
}

struct families families_select(const struct families *all, struct arena *a, uint64_t family)
{
    struct families f = {0};

    for (size_t i = 0; i < all->count; i++) {
        if (all->at[i].family == family)
            append(&f, a, &all->at[i]);
    }
    return f;
}

/* ---- the record ---- */

static bool take_member(slice *record, struct family_member *m)
{
    uint64_t size;
    slice    index;

    if (!key_take_ordered_u64(record, &m->family) || m->family == 0 ||
        !key_take_ordered_u64(record, &size) || size > MIN(record->size, sizeof m->head.data))
        return false;
    m->head.size = (uint8_t)size;
    index = slice_make(record->data, size);
    *record = slice_from(*record, size);
    if (size > 0)
        memcpy(m->head.data, index.data, size);
    return key_take_index(&index, &(uint64_t){0}, &(uint64_t){0});
}

struct families families_decode(struct arena *a, slice record)
{
    struct families      all = {0};
    struct family_member m = {0};

    while (all.count < FAMILIES_MEMBERS_MAX && take_member(&record, &m) &&
           position_of(&all, first_key(&m)) == all.count)
        append(&all, a, &m);
    return all;
}

void families_encode(const struct families *all, struct buf *record)
{
    for (size_t i = 0; i < all->count; i++) {
        buf_put_ordered_u64(record, all->at[i].family);
        buf_put_ordered_u64(record, all->at[i].head.size);
        buf_append(record, all->at[i].head.data, all->at[i].head.size);
    }
}

/* ---- changes ---- */

static uint64_t family_of(const struct families *all, slice key)
{
    const struct family_member *m = families_find(all, key);

    return m != NULL ? m->family : 0;
}

/* An index without a family counts as one member. */
static size_t count_members(const struct families *all, uint64_t family)
{
    size_t count = family == 0;

    for (size_t i = 0; i < all->count; i++)
        count += all->at[i].family == family;
    return count;
}

static bool may_join(const struct families *all, slice index, slice other)
{
    SCOPED(buf) struct buf primary = {0};
    bool                   is_primary;

    key_append_index(&primary, storage_of(index, &is_primary), PRIMARY_INDEX);
    return is_primary || slice_starts_with(other, buf_slice(&primary)) ||
           (family_of(all, other) != 0 &&
            family_of(all, other) == family_of(all, buf_slice(&primary)));
}

bool families_would_link(const struct families *all, const struct load_link *link)
{
    slice    x = index_head_slice(&link->x), y = index_head_slice(&link->y);
    uint64_t of_x = family_of(all, x), of_y = family_of(all, y);

    return (of_x == 0 || of_x != of_y) && !slice_eq(key_group(x), key_group(y)) &&
           (of_x != 0 || may_join(all, x, y)) && (of_y != 0 || may_join(all, y, x)) &&
           all->count + 2 <= FAMILIES_MEMBERS_MAX &&
           count_members(all, of_x) + count_members(all, of_y) <= FAMILY_MEMBERS_MAX;
}

/* Move the index to the family, together with its own family. */
static void join(struct families *all, struct arena *a, const struct index_head *head,
                 uint64_t family)
{
    struct family_member m = {*head, family};
    uint64_t             old = family_of(all, head_of(&m));
    size_t               at = position_of(all, head_of(&m));

    for (size_t i = 0; i < all->count; i++) {
        if (all->at[i].family == old)
            all->at[i].family = family;
    }
    if (old != 0)
        return;
    append(all, a, &m);
    memmove(&all->at[at + 1], &all->at[at], (all->count - 1 - at) * sizeof m);
    all->at[at] = m;
}

void families_link(struct families *all, struct arena *a, const struct load_link *link)
{
    uint64_t family = 1;

    if (!families_would_link(all, link))
        return;
    for (size_t i = 0; i < all->count; i++)
        family = MAX(family, all->at[i].family + 1);
    join(all, a, &link->x, family);
    join(all, a, &link->y, family);
}

static void remove_at(struct families *all, size_t at)
{
    memmove(&all->at[at], &all->at[at + 1], (--all->count - at) * sizeof *all->at);
}

void families_remove(struct families *all, slice key)
{
    size_t               at = position_of(all, key);
    struct family_member gone;

    if (families_find(all, key) == NULL)
        return;
    gone = all->at[at];
    while (at < all->count && slice_starts_with(head_of(&all->at[at]), first_key(&gone)))
        remove_at(all, at);
    if (count_members(all, gone.family) != 1)
        return;
    for (at = 0; all->at[at].family != gone.family;)
        at++;
    remove_at(all, at);
}

/* ---- keys ---- */

slice family_key(struct arena *a, const struct family_member *m, slice cut)
{
    char *key;

    if (cut.size == 0)
        return arena_copy(a, first_key(m));
    key = arena_alloc(a, m->head.size + cut.size);
    memcpy(key, m->head.data, m->head.size);
    memcpy(key + m->head.size, cut.data, cut.size);
    return slice_make(key, m->head.size + cut.size);
}

slice family_cut_of(const struct family_member *m, slice key)
{
    if (!slice_starts_with(key, head_of(m)))
        return SLICE_EMPTY;
    key = slice_from(key, m->head.size);
    return slice_make(key.data, MIN(key.size, (size_t)RANGE_BOUND_SIZE_MAX - INDEX_HEAD_SIZE_MAX));
}

static struct kv_span span_of(struct arena *a, const struct family_member *m, slice from, slice to)
{
    return (struct kv_span){family_key(a, m, from), to.size > 0
                                                        ? family_key(a, m, to)
                                                        : key_prefix_end(a, key_group(head_of(m)))};
}

struct span_list family_spans(struct arena *a, const struct families *f, slice from, slice to)
{
    struct kv_span *spans = ARENA_ARRAY(a, struct kv_span, f->count + 1);

    ASSERT(key_is_below(from, to));
    for (size_t i = 0; i < f->count; i++)
        spans[i] = span_of(a, &f->at[i], from, to);
    return (struct span_list){spans, f->count};
}

/* Whether the range lacks some of the anchor's keys between two cuts. *from moves to the first. */
static bool lacks_anchor(struct arena *a, const struct family_member *anchor,
                         const struct range_desc *d, slice *from, slice to)
{
    struct kv_span wanted = span_of(a, anchor, *from, to), found;
    slice          end;

    if (!range_desc_span_at(d, wanted.start, &found))
        return true;
    end = family_cut_of(anchor, found.end);
    if (end.size == 0 || slice_cmp(end, *from) <= 0 || !key_is_below(end, to))
        return false;
    *from = end;
    return true;
}

const struct family_member *family_find_misplaced(struct arena *a, const struct families *f,
                                                  const struct range_desc *d, slice *cut)
{
    for (size_t i = 1; i < f->count; i++) {
        const struct family_member *m = &f->at[i];
        struct kv_span              values = {head_of(m), key_prefix_end(a, head_of(m))};

        RANGE_FOR_EACH_SPAN (span, d) {
            slice to = family_cut_of(m, span.end);

            *cut = family_cut_of(m, span.start);
            if (key_is_below(values.start, span.end) && key_is_below(span.start, values.end) &&
                key_is_below(*cut, to) && lacks_anchor(a, f->at, d, cut, to))
                return m;
        }
    }
    return NULL;
}
