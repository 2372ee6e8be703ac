#include "sql/statement/shared_plans.h"

#include "base/assert.h"
#include "base/hmap.h"
#include "base/list.h"
#include "sql/catalog/catalog.h"
#include "sql/knobs.h"
#include "sql/parse/own_syntax.h"
#include "sql/statement/prepared.h"

enum {
    PLANS_MAX = OTHER_PLANS_MAX + 1,
    EXPIRY_US = 1000 * 1000, /* for clients that connect for each request */
    SIZE_DIVISOR = 16,       /* one tree or plan may take this part of the limit */
};

struct shared_statement {
    struct list          link; /* in `idle` or `used`; in neither once it has been evicted */
    struct shared_plans *all;
    struct arena        *arena;
    size_t               users;
    slice                key, environment; /* the key begins with the environment */
    bool                 is_listed;        /* in `by_key` */
    uint64_t             version;          /* of the catalog, at the first binding */
    /* As in struct prepared. */
    slice                text;
    const PgQuery__Node *node;
    struct syntax_shape  syntax;
    size_t               param_count;
    uint32_t            *param_types;
    struct bind_literals literals;
    bool                 is_shape, has_rows;

    size_t          plan_count;
    struct planned *plans[PLANS_MAX]; /* newest first; owned references */
};

struct shared_plans {
    struct heap         *heap;
    struct mem_account   account;
    size_t               size_max;
    plan_environment_fn *environment;
    struct hmap          by_key;
    struct list          idle; /* without users, least recently used first */
    struct list          used;
    struct buf           key;      /* scratch */
    bool                 was_used; /* since the last shared_plans_expire() */
};

/* ---- eviction ---- */

/* Bytes of a statement outside its arena. The map has a second copy of the key. */
static size_t overhead_of(size_t key_size)
{
    return sizeof(struct shared_statement) + 2 * key_size;
}

static void unlist(struct shared_statement *s)
{
    if (s->is_listed)
        hmap_remove(&s->all->by_key, s->key);
    s->is_listed = false;
}

static void evict(struct shared_statement *s)
{
    unlist(s);
    list_remove(&s->link);
    while (s->plan_count > 0)
        planned_unref(s->plans[--s->plan_count]);
    if (s->users > 0)
        return;
    mem_account_release(&s->all->account, overhead_of(s->key.size));
    arena_free(s->arena);
    heap_free(s);
}

static void evict_first(struct list *list)
{
    evict(CONTAINER_OF(list->next, struct shared_statement, link));
}

void shared_plans_evict(struct shared_plans *all)
{
    while (!list_empty(&all->idle))
        evict_first(&all->idle);
    while (!list_empty(&all->used))
        evict_first(&all->used);
}

uint64_t shared_plans_expire(struct shared_plans *all, uint64_t now_us)
{
    if (!all->was_used) {
        shared_plans_evict(all);
        return 0;
    }
    all->was_used = false;
    return now_us + EXPIRY_US;
}

/* Invariant 4. */
static bool finds_space(struct shared_plans *all, size_t size)
{
    if (size > all->size_max / SIZE_DIVISOR)
        return false;
    while (!list_empty(&all->idle) &&
           (all->account.used + size > all->size_max || KNOB_CHANCE(PLAN_EVICTION_CHANCE)))
        evict_first(&all->idle);
    return all->account.used + size <= all->size_max;
}

static void move_to(struct list *list, struct shared_statement *s)
{
    list_remove(&s->link);
    list_push_back(list, &s->link);
}

void shared_statement_unref(struct shared_statement *s)
{
    if (s == NULL || --s->users > 0)
        return;
    s->all->was_used = true;
    if (s->is_listed)
        move_to(&s->all->idle, s);
    else
        evict(s);
}

struct shared_plans *shared_plans_new(struct heap *heap, struct mem_account *pool, size_t size_max,
                                      plan_environment_fn *environment)
{
    struct shared_plans *all = heap_must_alloc(heap, 1, sizeof *all);

    *all = (struct shared_plans){.heap = heap, .size_max = size_max, .environment = environment};
    mem_account_init(&all->account, pool, "shared plans", 0);
    hmap_init(&all->by_key, heap);
    list_init(&all->idle);
    list_init(&all->used);
    buf_init(&all->key, heap);
    return all;
}

void shared_plans_free(struct shared_plans *all)
{
    if (all == NULL)
        return;
    shared_plans_evict(all);
    ASSERT(all->account.used == 0);
    hmap_deinit(&all->by_key);
    buf_deinit(&all->key);
    heap_free(all);
}

/* ---- plans ---- */

/* Sets all->key. */
static bool finds_environment(struct shared_plans *all, const struct sql_context *c)
{
    enum { KEPT_SIZE = 64 << 10 }; /* the buffer is not charged to any account */

    if (all->key.size > KEPT_SIZE) {
        buf_deinit(&all->key);
        buf_init(&all->key, all->heap);
    }
    buf_reset(&all->key);
    return all->environment(c, &all->key);
}

static bool has_environment(const struct shared_statement *s, const struct sql_context *c)
{
    return finds_environment(s->all, c) && slice_eq(buf_slice(&s->all->key), s->environment);
}

/* Invariant 1. */
static bool may_share(const struct sql_context *c, const struct planned *p)
{
    return !p->has_unstable_literal && !p->wants_keys && p->settings == c->settings.generation &&
           p->version == catalog_version(c->catalog) && catalog_version_is_common(c->catalog);
}

/* After a schema change, a binding may parse other literals. The plan then points into p->arena. */
static bool has_shared_literals(const struct prepared *p)
{
    const struct bind_literals *own = &p->literals, *shared = &p->shared->literals;

    return own->count == shared->count &&
           (own->count == 0 ||
            memcmp(own->items, shared->items, own->count * sizeof *own->items) == 0);
}

static void add_plan(struct prepared *p)
{
    struct shared_statement *s = p->shared;
    struct planned          *plan = p->planned;
    size_t                   kept = 0;

    for (size_t i = 0; i < s->plan_count; i++) {
        if (s->plans[i]->version == plan->version && kept < PLANS_MAX - 1)
            s->plans[kept++] = s->plans[i];
        else
            planned_unref(s->plans[i]);
    }
    memmove(&s->plans[1], &s->plans[0], kept * sizeof *s->plans);
    s->plans[0] = plan;
    s->plan_count = kept + 1;
    plan->references++;
    plan->is_shared = true;
    p->shared_settings = plan->settings;
    arena_set_account(plan->arena, &s->all->account);
    move_to(&s->all->used, s);
}

void shared_statement_add_plan(const struct sql_context *c, struct prepared *p)
{
    if (may_share(c, p->planned) && has_shared_literals(p) && has_environment(p->shared, c) &&
        finds_space(p->shared->all, arena_size(p->planned->arena)))
        add_plan(p);
}

struct planned *const *shared_statement_plans(const struct sql_context *c, struct prepared *p,
                                              size_t *count)
{
    *count = 0;
    if (p->shared == NULL || p->shared->plan_count == 0 || !has_environment(p->shared, c))
        return NULL;
    p->shared_settings = c->settings.generation;
    *count = p->shared->plan_count;
    return p->shared->plans;
}

/* ---- statements ---- */

/* A binding changes the list of literals, so each user has a copy of it. */
static void use(struct shared_statement *s, struct prepared *p)
{
    size_t count = s->literals.count;

    p->shared = s;
    s->users++;
    move_to(&s->all->used, s);
    if (s->literals.arena == NULL)
        return;
    p->literals = (struct bind_literals){.arena = p->arena, .count = count, .capacity = count};
    if (count > 0)
        p->literals.items = memcpy(ARENA_ARRAY(p->arena, struct bind_literal, count),
                                   s->literals.items, count * sizeof *s->literals.items);
}

struct prepared *shared_plans_open(struct shared_plans *all, struct sql_context *c, slice key,
                                   const char *name)
{
    struct shared_statement *s;
    struct prepared         *p;

    if (key.size > all->size_max / SIZE_DIVISOR || !finds_environment(all, c))
        return NULL;
    buf_append_slice(&all->key, key);
    s = hmap_get(&all->by_key, buf_slice(&all->key));
    if (s == NULL || (s->plan_count > 0 && s->plans[0]->version != s->version)) /* invariant 2 */
        return NULL;
    p = prepared_new(c, name);
    p->text = s->text;
    p->node = s->node;
    p->syntax = s->syntax;
    p->param_count = s->param_count;
    p->param_types = s->param_types;
    p->is_shape = s->is_shape;
    p->has_rows = s->has_rows;
    if (s->plan_count > 0) {
        p->planned = s->plans[0];
        p->planned->references++;
        p->plan_used = true;
        p->shared_settings = c->settings.generation;
    }
    use(s, p);
    return p;
}

/* Takes over p->arena, and stores all->key after the struct. */
static struct shared_statement *statement_new(struct shared_plans *all, struct prepared *p,
                                              size_t environment_size)
{
    struct shared_statement *s = heap_must_alloc(all->heap, 1, sizeof *s + all->key.size);
    const char              *key = memcpy(s + 1, all->key.data, all->key.size);

    *s = (struct shared_statement){.all = all,
                                   .arena = p->arena,
                                   .key = slice_make(key, all->key.size),
                                   .environment = slice_make(key, environment_size),
                                   .version = p->planned != NULL ? p->planned->version : 0,
                                   .text = p->text,
                                   .node = p->node,
                                   .syntax = p->syntax,
                                   .param_count = p->param_count,
                                   .param_types = p->param_types,
                                   .literals = p->literals,
                                   .is_shape = p->is_shape,
                                   .has_rows = p->has_rows};
    list_init(&s->link);
    p->arena = arena_new(arena_heap(s->arena), arena_account(s->arena));
    arena_set_account(s->arena, &all->account);
    mem_account_charge(&all->account, overhead_of(s->key.size));
    return s;
}

void shared_plans_add(struct shared_plans *all, struct sql_context *c, slice key,
                      struct prepared *p)
{
    struct shared_statement *s;
    size_t                   environment_size;

    ASSERT(p->shared == NULL);
    if (own_syntax_of(p->node) != NULL || p->given_types != NULL ||
        (p->planned != NULL ? !may_share(c, p->planned) : statement_is_plannable(p->node)) ||
        !finds_environment(all, c))
        return;
    environment_size = all->key.size;
    if (!finds_space(all, overhead_of(environment_size + key.size) + prepared_size(p)))
        return;
    buf_append_slice(&all->key, key);
    s = hmap_get(&all->by_key, buf_slice(&all->key));
    if (s != NULL && s->users == 0)
        evict(s);
    else if (s != NULL) /* its users continue to share it */
        unlist(s);
    s = statement_new(all, p, environment_size);
    hmap_put(&all->by_key, s->key, s);
    s->is_listed = true;
    use(s, p);
    if (p->planned != NULL)
        add_plan(p);
}
