#include "sql/session/monitor/wait_history.h"

#include "base/sort.h"
#include "base/utf8.h"
#include "kv/kv.h"
#include "sql/session/session_internal.h"

enum {
    OPEN_ENTRIES = 256,   /* of a step that is among the recent ones, ... */
    CLOSED_ENTRIES = 24,  /* ... of an older one, ... */
    SUMMED_ENTRIES = 200, /* ... and of a sum over steps */
    RECENT_STEPS = 6,
    CLASSES = PHASE_COUNT + 1,
    TEXT_SIZE_MAX = 1000,
    READ_TEXT_MAX = 64 << 10, /* a longer statement is known by its prefix */
};

/* It has no padding, so it is compared as bytes. */
struct key {
    uint64_t statement, subject;
    uint32_t node, role_oid, database_oid;
    uint8_t  phase, kind;
    char     application[34];
};
_Static_assert(sizeof(struct key) == 64, "struct key has padding");

struct entry {
    struct key key;
    uint64_t   us;
    double     calls;
};

struct step {
    uint64_t      number; /* since 1970 */
    struct entry *entries;
    size_t        count, capacity;
};

struct wait_history {
    struct heap *heap;
    struct step  steps[TIME_STEPS];
};

void wait_history_free(struct wait_history *h)
{
    for (size_t i = 0; h != NULL && i < TIME_STEPS; i++)
        heap_free(h->steps[i].entries);
    heap_free(h);
}

/* ---- recording ---- */

static bool is_rest(const struct entry *e)
{
    return e->key.role_oid == 0;
}

static int compare_sizes(const void *a, const void *b, UNUSED void *ctx)
{
    const struct entry *x = a, *y = b;

    return is_rest(x) != is_rest(y) ? is_rest(x) - is_rest(y) : (x->us < y->us) - (x->us > y->us);
}

/* Keep the largest entries, and sum the others by class. Returns the new count, which is not
 * higher. */
static size_t keep_largest(struct heap *heap, struct entry *entries, size_t count, size_t kept)
{
    uint64_t rest_us[CLASSES] = {0};

    if (count <= kept)
        return count;
    sort_stable(heap, entries, count, sizeof *entries, compare_sizes, NULL);
    for (size_t i = kept; i < count; i++)
        rest_us[entries[i].key.phase] += entries[i].us;
    for (unsigned phase = 0; phase < CLASSES; phase++)
        if (rest_us[phase] > 0)
            entries[kept++] = (struct entry){{.phase = (uint8_t)phase, .kind = SPAN_KIND_COUNT},
                                             .us = rest_us[phase]};
    return kept;
}

static void close_step(struct heap *heap, struct step *s)
{
    struct entry *all = s->entries;

    s->capacity = s->count = keep_largest(heap, all, s->count, CLOSED_ENTRIES);
    s->entries = memcpy(heap_must_alloc(heap, s->count, sizeof *all), all, s->count * sizeof *all);
    heap_free(all);
}

static struct step *step_at(struct wait_history *h, uint64_t number)
{
    struct step *s = &h->steps[number % TIME_STEPS];

    if (s->number == number)
        return s;
    s->number = number;
    s->count = 0;
    for (struct step *old = h->steps; old < h->steps + TIME_STEPS; old++)
        if (old->count > 0 && old->capacity > CLOSED_ENTRIES + CLASSES &&
            number - old->number >= RECENT_STEPS)
            close_step(h->heap, old);
    return s;
}

static struct entry *entry_of(struct heap *heap, struct step *s, const struct key *key)
{
    for (size_t i = 0; i < s->count; i++)
        if (s->entries[i].key.statement == key->statement &&
            memcmp(&s->entries[i].key, key, sizeof *key) == 0)
            return &s->entries[i];
    if (s->count == OPEN_ENTRIES)
        s->count = keep_largest(heap, s->entries, s->count, OPEN_ENTRIES / 2);
    HEAP_GROW(heap, s->entries, s->count, s->capacity);
    s->entries[s->count] = (struct entry){.key = *key};
    return &s->entries[s->count++];
}

/* Before and after its run, the session has only a prefix of a statement's text. */
static uint64_t statement_of(struct sql_session *s)
{
    bool is_whole = s->log.text.data != NULL && s->log.text.size <= READ_TEXT_MAX;
    struct statement_entry *e;
    uint64_t                id;

    if (s->log.id != 0)
        return s->log.id;
    e = statement_stats_get(s->server->stats, s->database, s->user, s->group,
                            is_whole ? s->log.text : slice_cstr(s->query_text));
    id = statement_entry_id(e);
    statement_entry_unref(e);
    return id;
}

struct wait_owner wait_owner_of(struct sql_session *s)
{
    return (struct wait_owner){s->query_text[0] != '\0' ? statement_of(s) : 0,
                               s->identity.login_oid, s->context.database_oid,
                               settings_get(s->settings, SETTING_APPLICATION_NAME)};
}

void wait_history_add(struct sql_server *server, struct wait_owner owner,
                      const struct wait_sample *samples, size_t count)
{
    struct key key = {owner.statement, .role_oid = owner.role_oid,
                      .database_oid = owner.database_oid};
    slice      name =
        slice_make(owner.application, strnlen(owner.application, sizeof key.application - 1));
    struct step *step;

    if (server->waits == NULL) {
        server->waits = heap_must_alloc(server->heap, 1, sizeof *server->waits);
        server->waits->heap = server->heap;
    }
    step = step_at(server->waits, env_wall_us(server->env) / TIME_STEP_US);
    (void)utf8_is_valid(name, &name.size);
    memcpy(key.application, name.data, name.size);
    for (const struct wait_sample *x = samples; x < samples + count; x++) {
        struct entry *e;

        key.phase = (uint8_t)x->phase;
        key.kind = (uint8_t)x->culprit.kind;
        key.subject = x->culprit.subject;
        key.node = (uint32_t)x->culprit.node;
        e = entry_of(server->heap, step, &key);
        e->us += x->us;
        e->calls += x->calls;
    }
}

/* ---- listing ---- */

struct listing {
    struct sql_server       *server;
    struct arena            *a;
    const struct time_query *q;
    struct catalog_view     *view; /* NULL: it could not be opened */
    struct time_fact        *facts;
    size_t                   count, capacity;
};

static const char *text_of(const struct listing *l, uint64_t id)
{
    const char *text =
        l->q->detail == TIMES_SUMMED && id != 0 ? statement_stats_text(l->server->stats, id) : NULL;
    slice shown = text != NULL ? slice_make(text, strnlen(text, TEXT_SIZE_MAX)) : SLICE_EMPTY;

    (void)utf8_is_valid(shown, &shown.size);
    return arena_cstr(l->a, shown);
}

static void list_entry(struct listing *l, uint64_t start_us, const struct entry *e)
{
    const struct key       *k = &e->key;
    uint64_t                self = MAX(kv_node_id(sql_server_kv(l->server)), (uint64_t)1);
    const struct role_desc *role = l->view != NULL ? catalog_peek_role(l->view, k->role_oid) : NULL;
    const struct database_desc *database =
        l->view != NULL ? catalog_peek_database(l->view, k->database_oid) : NULL;
    struct culprit culprit = {(enum span_kind)k->kind, k->subject, k->node != 0 ? k->node : self};

    ARENA_GROW(l->a, l->facts, l->count, l->capacity);
    l->facts[l->count++] = (struct time_fact){
        start_us,
        l->q->detail != TIMES_BY_CLASS ? self : 0,
        k->statement,
        e->us,
        e->calls,
        k->role_oid,
        k->database_oid,
        .wait_class = k->phase != PHASE_NONE ? phase_name((enum phase)k->phase) : "cpu",
        .culprit = l->view != NULL ? culprit_text(l->view, l->a, culprit) : "",
        .role = arena_strdup(l->a, role != NULL ? role->name : ""),
        .database = arena_strdup(l->a, database != NULL ? database->name : ""),
        .application = arena_strdup(l->a, k->application),
        .text = text_of(l, k->statement)};
}

static bool is_selected(const struct listing *l, const struct step *s, uint64_t now)
{
    uint64_t start_us = s->number * TIME_STEP_US;

    return s->count > 0 && now - s->number < TIME_STEPS && start_us >= l->q->since_us &&
           (l->q->until_us == 0 || start_us < l->q->until_us);
}

static void list_step(struct listing *l, const struct step *s)
{
    struct entry *entries = memcpy(arena_alloc(l->a, s->count * sizeof *entries), s->entries,
                                   s->count * sizeof *entries);
    size_t        count = l->q->detail == TIMES_BY_CLASS
                              ? keep_largest(l->server->heap, entries, s->count, 0)
                              : s->count;

    for (size_t i = 0; i < count; i++)
        list_entry(l, s->number * TIME_STEP_US, &entries[i]);
}

static void list_sum(struct listing *l, uint64_t now)
{
    const struct step *steps = l->server->waits->steps;
    struct entry      *sums;
    size_t             count = 0;
    struct hmap        by_key;

    for (const struct step *s = steps; s < steps + TIME_STEPS; s++)
        count += is_selected(l, s, now) ? s->count : 0;
    sums = ARENA_ARRAY(l->a, struct entry, count + 1);
    count = 0;
    hmap_init(&by_key, l->server->heap);
    for (const struct step *s = steps; s < steps + TIME_STEPS; s++) {
        for (size_t i = 0; is_selected(l, s, now) && i < s->count; i++) {
            const struct entry *e = &s->entries[i];
            struct entry       *sum = hmap_get(&by_key, slice_make(&e->key, sizeof e->key));

            if (sum == NULL) {
                sum = &sums[count++];
                sum->key = e->key;
                hmap_put(&by_key, slice_make(&e->key, sizeof e->key), sum);
            }
            sum->us += e->us;
            sum->calls += e->calls;
        }
    }
    hmap_deinit(&by_key);
    count = keep_largest(l->server->heap, sums, count, SUMMED_ENTRIES);
    for (size_t i = 0; i < count; i++)
        list_entry(l, 0, &sums[i]);
}

struct time_fact *wait_history_list(struct sql_server *server, struct arena *a,
                                    const struct time_query *q, size_t *count)
{
    struct listing l = {server, a, .q = q};
    uint64_t       now;

    *count = 0;
    if (server->waits == NULL)
        return NULL;
    now = env_wall_us(server->env) / TIME_STEP_US;
    st_clear(catalog_view_open_cached(server->catalog, &l.view));
    if (q->detail == TIMES_SUMMED)
        list_sum(&l, now);
    for (size_t i = 0; q->detail != TIMES_SUMMED && i < TIME_STEPS; i++)
        if (is_selected(&l, &server->waits->steps[i], now))
            list_step(&l, &server->waits->steps[i]);
    catalog_view_close(l.view);
    *count = l.count;
    return l.facts;
}
