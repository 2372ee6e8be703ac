#include "objstore/sim.h"

#include "base/budget.h"
#include "base/prng.h"
#include "base/sort.h"
#include "objstore/objstore_internal.h"

enum { LATENCY_MIN_US = 200, LATENCY_SPREAD_US = 2000, BYTES_PER_US = 200, PAGE_COUNT = 50 };

struct object {
    char    *url, *data;
    size_t   size;
    uint64_t written_us;
};

struct objstore_sim {
    struct heap               *heap;
    struct prng                rng;
    struct objstore_sim_faults faults;
    struct objstore_sim_counts counts;
    struct object             *objects; /* sorted */
    size_t                     count, capacity;
};

struct objstore_sim *objstore_sim_new(uint64_t seed)
{
    struct heap         *heap = heap_new();
    struct objstore_sim *m = heap_must_alloc(heap, 1, sizeof *m);

    m->heap = heap;
    prng_init(&m->rng, seed);
    return m;
}

void objstore_sim_free(struct objstore_sim *m)
{
    if (m != NULL)
        heap_destroy(m->heap);
}

void objstore_sim_set_faults(struct objstore_sim *m, const struct objstore_sim_faults *faults)
{
    m->faults = faults != NULL ? *faults : (struct objstore_sim_faults){0};
}

struct objstore_sim_counts objstore_sim_counts(const struct objstore_sim *m)
{
    struct objstore_sim_counts counts = m->counts;

    counts.objects = m->count;
    return counts;
}

/* ---- objects ---- */

static int compare_url(const void *object, const void *url, void *ctx)
{
    (void)ctx;
    return strcmp(((const struct object *)object)->url, url);
}

static size_t position_of(const struct objstore_sim *m, const char *url)
{
    return sort_lower_bound(m->objects, m->count, sizeof *m->objects, url, compare_url, NULL);
}

static struct object *find(const struct objstore_sim *m, const char *url)
{
    size_t i = position_of(m, url);

    return i < m->count && strcmp(m->objects[i].url, url) == 0 ? &m->objects[i] : NULL;
}

static void insert(struct objstore_sim *m, const char *url, slice data, uint64_t now_us)
{
    size_t        i = position_of(m, url);
    struct object o = {heap_strdup(m->heap, url), heap_must_alloc(m->heap, 1, data.size + 1),
                       data.size, now_us};

    if (data.size > 0)
        memcpy(o.data, data.data, data.size);
    HEAP_GROW(m->heap, m->objects, m->count, m->capacity);
    memmove(m->objects + i + 1, m->objects + i, (m->count++ - i) * sizeof o);
    m->objects[i] = o;
    m->counts.stored_bytes += data.size;
}

const char *objstore_sim_object(const struct objstore_sim *m, size_t position, slice *data)
{
    if (position >= m->count)
        return NULL;
    if (data != NULL)
        *data = slice_make(m->objects[position].data, m->objects[position].size);
    return m->objects[position].url;
}

bool objstore_sim_flip(struct objstore_sim *m, const char *url, uint64_t offset)
{
    struct object *o = find(m, url);

    if (o == NULL || offset >= o->size)
        return false;
    o->data[offset] ^= 0x10;
    return true;
}

bool objstore_sim_lose(struct objstore_sim *m, const char *url)
{
    struct object *o = find(m, url);

    if (o == NULL)
        return false;
    m->counts.stored_bytes -= o->size;
    heap_free(o->url);
    heap_free(o->data);
    memmove(o, o + 1, (size_t)(m->objects + --m->count - o) * sizeof *o);
    return true;
}

/* ---- requests ---- */

static status fail_by_chance(struct objstore *s, uint32_t ppm, const char *what)
{
    struct objstore_sim *m = s->state;

    if (ppm == 0 || prng_below(&m->rng, 1000000) >= ppm)
        return STATUS_OK;
    m->counts.faults++;
    return status_new(ST_CONNECTION_FAILURE, "could not reach \"%s\": %s", s->location.url, what);
}

/* Wait for the one-way latency between the node and the store. */
static status MAY_YIELD sleep_one_way(struct objstore *s, size_t size)
{
    struct objstore_sim *m = s->state;
    uint64_t             us = LATENCY_MIN_US + size / BYTES_PER_US +
                  prng_below(&m->rng, LATENCY_SPREAD_US + m->faults.slow_us / 2);

    TRY_RETURN(env_sleep_us(s->env, us));
    return fail_by_chance(s, m->faults.is_away ? 1000000 : 0, "the store is away");
}

static status MAY_YIELD arrive(struct objstore *s, size_t size, uint64_t *counter)
{
    const struct objstore_sim *m = s->state;

    ++*counter;
    TRY_RETURN(sleep_one_way(s, size));
    return fail_by_chance(s, m->faults.error_ppm, "the store answers with an error");
}

static status MAY_YIELD acknowledge(struct objstore *s)
{
    const struct objstore_sim *m = s->state;

    TRY_RETURN(sleep_one_way(s, 0));
    return fail_by_chance(s, m->faults.lost_answer_ppm, "the answer was lost");
}

static const char *url_of(struct arena *a, const struct objstore *s, const char *name)
{
    return arena_printf(a, "%s/%s", s->location.url, name);
}

static status sim_put(struct objstore *s, const char *name, slice data)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(s->env), NULL);
    struct objstore_sim        *m = s->state;
    const char                 *url = url_of(a, s, name);

    TRY_RETURN(arrive(s, data.size, &m->counts.puts));
    TRY_RETURN(fail_by_chance(s, m->faults.cut_ppm, "the upload was cut"));
    if (find(m, url) != NULL)
        return status_new(ST_DUPLICATE_FILE, "\"%s\" exists", url);
    if (m->faults.is_full)
        return budget_error(BUDGET_DISK, NULL, "could not write \"%s\": the store is full", url);
    insert(m, url, data, env_wall_us(s->env));
    m->counts.put_bytes += data.size;
    return acknowledge(s);
}

static status sim_get(struct objstore *s, const char *name, uint64_t offset, size_t size,
                      struct buf *out)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(s->env), NULL);
    struct objstore_sim        *m = s->state;
    const char                 *url = url_of(a, s, name);
    const struct object        *o;
    slice                       part;

    TRY_RETURN(arrive(s, 0, &m->counts.gets));
    o = find(m, url);
    if (o == NULL)
        return status_new(ST_UNDEFINED_FILE, "could not read \"%s\": it does not exist", url);
    part = slice_from(slice_make(o->data, o->size), offset);
    part.size = MIN(part.size, size);
    buf_append_slice(out, part);
    m->counts.get_bytes += part.size;
    TRY_RETURN(sleep_one_way(s, part.size));
    return fail_by_chance(s, m->faults.cut_ppm, "the download was cut");
}

static status sim_remove(struct objstore *s, const char *name)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(s->env), NULL);
    struct objstore_sim        *m = s->state;
    const char                 *url = url_of(a, s, name);

    TRY_RETURN(arrive(s, 0, &m->counts.removes));
    if (m->faults.forbids_remove)
        return status_new(ST_INSUFFICIENT_PRIVILEGE, "cannot remove \"%s\": access is denied", url);
    (void)objstore_sim_lose(m, url);
    return acknowledge(s);
}

/* Pages are copies, as in S3: the store may change while the callback runs. */
static status sim_list(struct objstore *s, struct objstore_listing *l)
{
    struct objstore_sim *m = s->state;
    size_t               count = PAGE_COUNT, skip = strlen(s->location.url) + 1;

    while (count == PAGE_COUNT) {
        SCOPED(arena) struct arena *a = arena_new(env_heap(s->env), NULL);
        const char                 *folder = url_of(a, s, l->folder);
        const char                 *after = url_of(a, s, buf_cstr(&l->after));
        struct objstore_entry       page[PAGE_COUNT];

        TRY_RETURN(arrive(s, 0, &m->counts.lists));
        count = 0;
        for (size_t i = position_of(m, strcmp(after, folder) > 0 ? after : folder);
             i < m->count && count < PAGE_COUNT; i++) {
            const struct object *o = &m->objects[i];

            if (strncmp(o->url, folder, strlen(folder)) != 0)
                break;
            if (strcmp(o->url, after) != 0 && objstore_name_is_valid(slice_cstr(o->url + skip)))
                page[count++] =
                    (struct objstore_entry){arena_strdup(a, o->url + skip), o->size, o->written_us};
        }
        TRY_RETURN(sleep_one_way(s, 0));
        for (size_t i = 0; i < count; i++)
            if (!objstore_listing_add(l, &page[i]))
                return STATUS_OK;
    }
    return STATUS_OK;
}

static status sim_open(struct objstore *s)
{
    s->state = s->access.sim;
    if (s->state == NULL)
        return status_new(ST_INVALID_PARAMETER_VALUE, "cannot use \"%s\" outside a simulation",
                          s->location.url);
    return STATUS_OK;
}

const struct objstore_backend objstore_sim_backend = {sim_open, NULL,       sim_put,
                                                      sim_get,  sim_remove, sim_list};
