/* Dialogues about locks that follow a lease (kv_locks.h). locks/README.md has the language. */
#include <ctype.h>

#include "base/sort.h"
#include "kv/bulk.h"
#include "kv/bulk.pb-c.h"
#include "range/keys.h"
#include "range/pb.h"
#include "tests/common/dialogue.h"
#include "tests/common/kv_tap.h"
#include "tests/common/lease_world.h"
#include "tests/common/store_cluster.h"
#include "tests/unit/env/sim_crashes.h"
#include "txn/batch.h"
#include "txn/txn_internal.h"

enum {
    MS = 1000,
    NODES = 4, /* the last one has no replicas */
    ACTORS = 26,
    STEP_MS = 100,
    BEAT_US = 500 * MS, /* of the gateways' reports */
    LINES_MAX = 200,
    LINE_SIZE = 160,
    SEEDS = 3,
};

/* All keys are letters of one index. */
#define PREFIX "\005\001\001\001\001"

struct bugs {
    uint32_t       kv, store;
    enum bulk_bug  bulk;
    enum lease_bug lease;
};

/* A transaction of the script, named by a capital letter. */
struct actor {
    struct play     *p;
    uint64_t         node, id; /* 0: it has not begun */
    struct txn      *txn;
    txn_savepoint_id savepoint;
    status (*step)(struct actor *a); /* NULL: none is under way */
    char               keys[8];      /* of that step */
    char               title[40];
    enum lock_strength strength;
    enum lock_wait     wait;
};

struct line {
    unsigned order;
    char     text[LINE_SIZE];
};

struct play {
    uint64_t           seed;
    struct bugs        bugs;
    struct sim        *sim;
    bool               has_raft;
    struct lease_world fake;
    struct cluster     real;
    struct kv_tap     *tap;
    struct sim_node   *machines[NODES + 1];
    struct txn_system *txns[NODES + 1]; /* NULL: the node is down */
    struct actor       actors[ACTORS];
    bool               is_in_step;       /* else confirmations are only upkeep */
    struct line        lines[LINES_MAX]; /* of the command that runs */
    size_t             line_count;
    struct buf         answer;
};

/* ---- what happens, in words. Lines are sorted, so that they do not depend on the seed. ---- */

enum { ORDER_RESULTS = 100, ORDER_STATE = 200 };

static void PRINTF(3, 4) say(struct play *p, unsigned order, const char *format, ...)
{
    struct line *l = &p->lines[p->line_count];
    va_list      arguments;

    assert_true(p->line_count < LINES_MAX);
    va_start(arguments, format);
    vsnprintf(l->text, sizeof l->text, format, arguments);
    va_end(arguments);
    l->order = order;
    for (size_t i = 0; i < p->line_count; i++) {
        if (strcmp(p->lines[i].text, l->text) == 0)
            return;
    }
    p->line_count++;
}

static int compare_lines(const void *x, const void *y, void *ctx)
{
    const struct line *a = x, *b = y;

    (void)ctx;
    if (a->order != b->order)
        return a->order < b->order ? -1 : 1;
    return a->order >= ORDER_STATE ? strcmp(a->text, b->text) : 0;
}

static void flush_lines(struct play *p)
{
    sort_stable(NULL, p->lines, p->line_count, sizeof *p->lines, compare_lines, NULL);
    for (size_t i = 0; i < p->line_count; i++)
        buf_printf(&p->answer, "%s\n", p->lines[i].text);
    p->line_count = 0;
}

static char name_of(const struct play *p, uint64_t txn_id)
{
    for (size_t i = 0; i < ACTORS; i++) {
        if (p->actors[i].node != 0 && p->actors[i].id == txn_id)
            return (char)('A' + i);
    }
    return '?';
}

static bool has_actor(const struct play *p, uint64_t node)
{
    for (size_t i = 0; i < ACTORS; i++) {
        if (p->actors[i].node == node && p->actors[i].txn != NULL)
            return true;
    }
    return false;
}

static const char *const strengths[] = {
    [LOCK_SHARE] = " share", [LOCK_NO_KEY_UPDATE] = "", [LOCK_UPDATE] = ""};

static const char *words_for(status st)
{
    if (st_ok(st))
        return "ok";
    if (txn_is_lock_loss(st))
        return "40001, a lock was lost";
    if (st == STATUS_NO_DATA)
        return "not found";
    return status_code(st) == ST_LOCK_NOT_AVAILABLE ? "busy" : status_message(st);
}

static char letter_of(slice key)
{
    return key.size >= sizeof PREFIX ? key.data[sizeof PREFIX - 1] : '?';
}

/* A span ends right behind a key, or where a range begins. */
static void put_bounds(struct buf *out, ProtobufCBinaryData start, ProtobufCBinaryData end)
{
    buf_printf(out, " %c", letter_of(pb_slice(start)));
    if (end.len > 0)
        buf_printf(out, "..%s%c", end.len > sizeof PREFIX ? "" : "<", letter_of(pb_slice(end)));
}

static void put_stamp(struct buf *out, const Kv__Stamp *s)
{
    buf_printf(out, " r%dt%d", (int)s->range_id, (int)s->term);
}

static void put_reclaim(struct buf *out, const Kv__Reclaim *q, const Kv__Reclaimed *reclaimed)
{
    for (size_t i = 0; i < q->n_claims; i++) {
        const Kv__ClaimResult *v = reclaimed->each[i];

        buf_printf(out, "%s", i > 0 ? "," : "");
        put_bounds(out, q->claims[i]->key, q->claims[i]->end);
        put_stamp(out, q->claims[i]->stamp);
        buf_printf(out, ": %s",
                   v->stamp != NULL ? v->kept ? "kept" : "taken"
                   : v->has_gap     ? "gap"
                   : v->serves      ? "refused"
                                    : "not here");
        if (v->stamp != NULL && !slice_eq(pb_slice(v->end), pb_slice(q->claims[i]->end)))
            put_bounds(out, q->claims[i]->key, v->end);
        if (v->stamp != NULL)
            put_stamp(out, v->stamp);
        if (v->stamp != NULL && !v->serves)
            buf_printf(out, " but not served");
    }
}

static void put_confirm(struct buf *out, const Kv__Confirm *q, const Kv__Confirmed *answer)
{
    for (size_t i = 0; i < q->n_stamps; i++) {
        buf_printf(out, "%s", i > 0 ? "," : "");
        put_stamp(out, q->stamps[i]);
        buf_printf(out, ": %s",
                   answer->held[i]                           ? "held"
                   : q->stamps[i]->epoch < answer->kept_from ? "released"
                                                             : "not held");
    }
}

/* False: the call says nothing about locks. */
static bool put_call(struct buf *out, const Kv__Request *q, const Kv__Answer *a)
{
    switch (a->moved ? KV__REQUEST__OF__NOT_SET : q->of_case) {
    case KV__REQUEST__OF_LOCK:
        buf_printf(out, " %c%s: %s", letter_of(pb_slice(q->lock->key)),
                   strengths[q->lock->strength], a->locked->granted ? "granted" : "busy");
        if (a->locked->granted)
            put_stamp(out, a->locked->stamp);
        return true;
    case KV__REQUEST__OF_BATCH:
        buf_printf(out, ": granted");
        for (size_t i = 0; i < a->batched->n_stamps; i++)
            put_stamp(out, a->batched->stamps[i]);
        return true;
    case KV__REQUEST__OF_RECLAIM:
        put_reclaim(out, q->reclaim, a->reclaimed);
        return true;
    case KV__REQUEST__OF_CONFIRM:
        put_confirm(out, q->confirm, a->confirmed);
        if (q->confirm->n_stamps == 0)
            buf_printf(out, ": %s", a->confirmed->runs ? "runs" : "has ended");
        return true;
    case KV__REQUEST__OF_COMMIT:
        for (size_t i = 0; q->commit->locks != NULL && i < q->commit->locks->n_stamps; i++)
            put_stamp(out, q->commit->locks->stamps[i]);
        buf_printf(out, ": %s",
                   a->committed->unconfirmed ? "unproved"
                   : a->committed->committed ? "committed"
                                             : "not committed");
        return true;
    default:
        return false;
    }
}

static bool put_request(const struct play *p, struct buf *out, const struct tapped *m)
{
    const Kv__Request *q = (const Kv__Request *)m->request;

    buf_printf(out, "%s", m->kind);
    if (q->of_case == KV__REQUEST__OF_ANNOUNCE) {
        for (size_t i = 0; i < q->announce->n_leases; i++)
            buf_printf(out, " r%dt%d", (int)q->announce->leases[i]->range_id,
                       (int)q->announce->leases[i]->term);
        return !m->is_served && has_actor(p, m->to);
    }
    if (q->txn_id != 0)
        buf_printf(out, " %c", name_of(p, q->txn_id));
    if (!m->is_served || (q->txn_id == 0 && !p->is_in_step))
        return false;
    if (m->answer != NULL)
        return put_call(out, q, (const Kv__Answer *)m->answer);
    if (q->of_case == KV__REQUEST__OF_LOCK)
        buf_printf(out, " %c", letter_of(pb_slice(q->lock->key)));
    buf_printf(out, ": %s", words_for(m->error));
    return status_code(m->error) !=
           ST_CANCELLED; /* a long wait times out, and is requested again */
}

static bool put_end(const struct play *p, struct buf *out, const Kv__End *m)
{
    if (m->undo != NULL)
        buf_printf(out, "undo %c", name_of(p, m->undo->txn_id));
    for (size_t i = 0; i < m->n_ended; i++)
        buf_printf(out, "end %c", name_of(p, m->ended[i]));
    return out->size > 0;
}

static bool put_bulk(const struct play *p, struct buf *out, const Bulk__Request *q,
                     const Bulk__Answer *a)
{
    if (a == NULL || q->kind != BULK__REQUEST__KIND__CONDENSE || a->more)
        return false;
    buf_printf(out, "condense %c:", name_of(p, q->txn_id));
    for (size_t i = 0; i < a->n_locks; i++)
        put_bounds(out, a->locks[i]->start, a->locks[i]->end);
    return true;
}

static void show(void *play, const struct tapped *m)
{
    SCOPED(buf) struct buf text = {0};
    struct play           *p = play;

    if (strcmp(m->kind, "end") == 0 ? put_end(p, &text, (const Kv__End *)m->request)
        : strcmp(m->kind, "bulk") == 0
            ? put_bulk(p, &text, (const Bulk__Request *)m->request, (const Bulk__Answer *)m->answer)
            : put_request(p, &text, m))
        say(p, (unsigned)(10 * MIN(m->from, m->to) + MAX(m->from, m->to)), "%d -> %d %s",
            (int)m->from, (int)m->to, buf_cstr(&text));
}

/* ---- the cluster ---- */

static void note_node(struct play *p, uint64_t id, struct env *env, struct rpc *rpc,
                      struct txn_system *txns)
{
    p->txns[id] = txns;
    bulk_plant(txns->bulk, p->bugs.bulk);
    kv_tap_attach(p->tap, id, env, rpc);
}

static void open_fake(struct lease_node *n)
{
    note_node(n->arg, n->id, n->env, n->rpc, n->txns);
}

static size_t all_nodes(void *ctx, uint64_t *nodes, size_t max)
{
    (void)ctx;
    for (size_t i = 0; i < NODES && i < max; i++)
        nodes[i] = i + 1;
    return NODES;
}

static void open_real(struct cluster_node *n)
{
    struct play       *p = CONTAINER_OF(n->c, struct play, real);
    struct kv_options  o = {.clock = n->clock,
                            .engine = n->engine,
                            .replicator = store_replicator(n->store),
                            .rpc = n->rpc,
                            .node_id = n->id,
                            .nodes = all_nodes,
                            .bugs = p->bugs.kv};
    struct kv         *kv;
    struct txn_system *txns;

    assert_st_ok(kv_open(n->env, &o, &kv));
    assert_st_ok(txn_system_new(n->env, n->clock, kv, &txns));
    note_node(p, n->id, n->env, n->rpc, txns);
}

struct key {
    char bytes[sizeof PREFIX + 1];
};

static slice key_of(struct key *k, char letter)
{
    snprintf(k->bytes, sizeof k->bytes, PREFIX "%c", letter);
    return slice_cstr(k->bytes);
}

/* A change to a real range, at its leaseholder. */
struct change {
    struct cluster_node *n;
    const char          *verb;
    slice                key;
    uint64_t             range_id, other;
};

static void change_main(struct env *env, void *arg)
{
    static const uint64_t followers[] = {2, 3};
    const struct change  *c = arg;
    struct store         *s = c->n->store;

    (void)env;
    if (strcmp(c->verb, "split") == 0)
        assert_st_ok(store_split(s, c->range_id, c->key, c->other));
    else if (strcmp(c->verb, "merge") == 0)
        assert_st_ok(store_merge(s, c->range_id, c->other));
    else if (strcmp(c->verb, "lease") == 0)
        assert_st_ok(store_transfer_lease(s, c->range_id, c->other));
    else
        assert_st_ok(store_change_replicas(
            s, c->range_id, &(struct replica_change){.add = followers, .add_count = 2}));
}

static void change_range(struct play *p, const char *verb, char letter, uint64_t other)
{
    struct key         k = {0};
    struct change      c = {.verb = verb, .key = key_of(&k, letter), .other = other};
    struct range_lease lease;
    uint64_t           leader;

    assert_true(p->has_raft);
    c.n = stores_await_lease(&p->real, c.key, SECOND_US);
    assert_int_equal(replicator_find(store_replicator(c.n->store), c.key, &lease, &leader),
                     RANGE_HERE);
    c.range_id = lease.range_id;
    sim_do(p->sim, c.n->machine, change_main, &c);
}

static void do_cluster(struct play *p, const struct words *w)
{
    static const struct sim_options calm = {
        .latency_min_us = 100, .latency_max_us = 100, .ordered = true};
    static const char *const bounds[] = {PREFIX "m"};

    p->has_raft = w->count > 1 && strcmp(w->word[1], "raft") == 0;
    p->tap = kv_tap_new(show, p);
    if (p->has_raft) {
        p->real = (struct cluster){.on_open = open_real, .options = {.bugs = p->bugs.store}};
        stores_open(&p->real, NODES, p->seed, &calm);
        p->sim = p->real.sim;
        stores_await_up(&p->real);
        change_range(p, "replicate", 'a', 0);
    } else {
        p->sim = sim_new(p->seed, &calm);
        lease_world_init(&p->fake, p->sim, bounds, ARRAY_LEN(bounds));
        p->fake.bug = p->bugs.lease;
        p->fake.kv_bugs = p->bugs.kv;
    }
    for (uint64_t i = 1; i <= NODES; i++)
        p->machines[i] = p->has_raft ? p->real.nodes[i].machine
                                     : lease_world_add(&p->fake, i < NODES, open_fake, p)->machine;
    /* Begin shortly after a report, so that short scripts see none. */
    sim_run_us(p->sim, 4 * BEAT_US + 50 * MS - sim_now_us(p->sim));
}

static size_t fake_range(const struct words *w)
{
    return w->word[1][0] >= 'm';
}

static bool have_leases_begun(void *play)
{
    const struct lease_world *w = &((struct play *)play)->fake;

    for (size_t i = 0; i < w->range_count; i++) {
        if (w->ranges[i].leader != 0 && w->ranges[i].begun_term != w->ranges[i].term)
            return false;
    }
    return true;
}

static void run_ms(struct play *p, const struct words *w, uint64_t usual_ms)
{
    sim_run_us(p->sim,
               MS * (words_option(w, "for") != NULL ? words_number_option(w, "for") : usual_ms));
}

static bool has_leader(void *range)
{
    return ((struct lease_range *)range)->leader != 0;
}

static void do_lease(struct play *p, const struct words *w)
{
    if (p->has_raft) {
        change_range(p, "lease", w->word[1][0], words_number(w, 2));
    } else {
        lease_world_move(&p->fake, fake_range(w), words_number(w, 2));
        assert_int_equal(
            sim_run_until(p->sim, has_leader, &p->fake.ranges[fake_range(w)], SECOND_US), SIM_DONE);
        assert_int_equal(sim_run_until(p->sim, have_leases_begun, p, SECOND_US), SIM_DONE);
    }
    run_ms(p, w, 40);
}

static void do_change(struct play *p, const struct words *w)
{
    change_range(p, w->word[0], w->word[1][0], words_number(w, 2));
    run_ms(p, w, 40);
}

static void do_crash(struct play *p, const struct words *w)
{
    uint64_t node = words_number(w, 1);

    assert_false(p->has_raft);
    lease_world_crash(&p->fake, node);
    p->txns[node] = NULL;
    for (struct actor *a = p->actors; a < p->actors + ACTORS; a++)
        a->txn = a->node == node ? NULL : a->txn;
    run_ms(p, w, 1);
}

static void do_restart(struct play *p, const struct words *w)
{
    lease_world_restart(&p->fake, words_number(w, 1));
    run_ms(p, w, 1);
}

static void do_cut(struct play *p, const struct words *w)
{
    kv_tap_cut(p->tap, words_number(w, 1), strcmp(w->word[0], "cut") == 0);
    run_ms(p, w, 1);
}

static void do_mute(struct play *p, const struct words *w)
{
    kv_tap_mute(p->tap, words_number(w, 1));
}

static void do_hold(struct play *p, const struct words *w)
{
    kv_tap_hold(p->tap, words_number(w, 1), words_number(w, 2), w->word[3],
                strcmp(w->word[0], "hold-answer") == 0);
}

static void do_release(struct play *p, const struct words *w)
{
    kv_tap_release(p->tap);
    run_ms(p, w, 40);
}

static void do_repeat(struct play *p, const struct words *w)
{
    kv_tap_repeat(p->tap, words_number(w, 1), words_number(w, 2), w->word[3]);
    run_ms(p, w, 5);
}

static void do_run(struct play *p, const struct words *w)
{
    run_ms(p, w, words_number(w, 1));
}

static void do_locks(struct play *p, const struct words *w)
{
    SCOPED(arena) struct arena *a = arena_new(NULL, NULL);

    (void)w;
    for (int node = 1; node <= NODES; node++) {
        size_t                  count = 0;
        const struct lock_info *all =
            p->txns[node] != NULL ? txn_system_locks(p->txns[node], a, &count) : NULL;

        for (size_t i = 0; i < count; i++)
            say(p, ORDER_STATE, "%d has %c%s: %s %c", node, letter_of(all[i].key),
                strengths[all[i].strength], all[i].granted ? "held by" : "wanted by",
                name_of(p, all[i].owner_id));
    }
    if (p->line_count == 0)
        say(p, ORDER_STATE, "no store has a lock");
}

/* ---- transactions ---- */

static status step_begin(struct actor *a)
{
    TRY_RETURN(txn_begin(a->p->txns[a->node],
                         &(struct txn_options){.isolation = TXN_READ_COMMITTED}, &a->txn));
    a->id = txn_id(a->txn);
    return STATUS_OK;
}

static status step_lock(struct actor *a)
{
    struct key k;

    for (const char *letter = a->keys; *letter != '\0'; letter++)
        TRY_RETURN(txn_lock(a->txn, key_of(&k, *letter), a->strength, a->wait, NULL));
    return STATUS_OK;
}

/* Several keys get their locks in one batch. */
static status step_put(struct actor *a)
{
    struct key k;
    status     st = STATUS_OK;

    txn_defer_begin(a->txn);
    for (const char *letter = a->keys; *letter != '\0' && st_ok(st); letter++)
        st = txn_put(a->txn, key_of(&k, *letter), SLICE_LIT("value"));
    return txn_defer_end(a->txn, st);
}

static status step_get(struct actor *a)
{
    SCOPED(arena) struct arena *arena = arena_new(NULL, NULL);
    struct key                  k = {0};
    slice                       value;
    bool                        found;

    txn_step(a->txn);
    TRY_RETURN(txn_get(a->txn, key_of(&k, a->keys[0]), arena, &value, &found));
    return found ? STATUS_OK : STATUS_NO_DATA;
}

static status step_statement(struct actor *a)
{
    txn_step(a->txn);
    return txn_confirm_locks(a->txn);
}

static status step_condense(struct actor *a)
{
    return bulk_condense_locks(a->txn->system->bulk, &a->txn->kv);
}

static status step_savepoint(struct actor *a)
{
    return txn_savepoint(a->txn, &a->savepoint);
}

static status step_undo(struct actor *a)
{
    return txn_rollback_to(a->txn, a->savepoint);
}

static status step_rollback(struct actor *a)
{
    txn_free(a->txn);
    a->txn = NULL;
    return STATUS_OK;
}

static status step_commit(struct actor *a)
{
    status st = txn_commit(a->txn);

    st_clear(step_rollback(a));
    return st;
}

static status step_skip(struct actor *a)
{
    struct key k = {0};
    bool       is_skipped;

    TRY_RETURN(txn_lock(a->txn, key_of(&k, a->keys[0]), LOCK_UPDATE, LOCK_SKIP, &is_skipped));
    return is_skipped ? status_new(ST_LOCK_NOT_AVAILABLE, "skipped") : STATUS_OK;
}

/* A transaction of its own that asks whether the key is free. */
static status step_try(struct actor *a)
{
    status st;

    TRY_RETURN(step_begin(a));
    a->wait = LOCK_NOWAIT;
    st = step_lock(a);
    st_clear(step_rollback(a));
    return st;
}

static const struct {
    const char *name;
    status (*run)(struct actor *a);
} steps[] = {
    {"begin", step_begin},       {"lock", step_lock},
    {"share", step_lock},        {"put", step_put},
    {"get", step_get},           {"statement", step_statement},
    {"condense", step_condense}, {"savepoint", step_savepoint},
    {"undo", step_undo},         {"rollback", step_rollback},
    {"commit", step_commit},     {"try", step_try},
    {"skip", step_skip},
};

static void step_main(struct env *env, void *arg)
{
    struct actor *a = arg;
    status        st = a->step(a);

    (void)env;
    if (a->step != step_begin || !st_ok(st))
        say(a->p, ORDER_RESULTS + (unsigned)(a - a->p->actors), "%s: %s", a->title, words_for(st));
    st_clear(st);
    a->step = NULL;
}

static bool is_idle(void *actor)
{
    return ((struct actor *)actor)->step == NULL;
}

static bool do_step(struct play *p, const struct words *w)
{
    struct actor *a = &p->actors[w->word[0][0] - 'A'];
    uint64_t      within_ms = words_number_option(w, "within");
    bool          has_keys =
        w->count > 2 && strcmp(w->word[2], "at") != 0 && strcmp(w->word[2], "within") != 0;

    assert_true(is_idle(a));
    for (size_t i = 0; i < ARRAY_LEN(steps); i++)
        a->step = strcmp(steps[i].name, w->word[1]) == 0 ? steps[i].run : a->step;
    if (a->step == NULL)
        return false;
    a->p = p;
    a->node = words_option(w, "at") != NULL ? words_number_option(w, "at") : a->node;
    a->strength = strcmp(w->word[1], "share") == 0 ? LOCK_SHARE : LOCK_UPDATE;
    a->wait = LOCK_WAIT;
    snprintf(a->keys, sizeof a->keys, "%s", has_keys ? w->word[2] : "");
    snprintf(a->title, sizeof a->title, "%s %s%s%s", w->word[0], w->word[1], has_keys ? " " : "",
             has_keys ? w->word[2] : "");
    assert_st_ok(env_spawn(sim_node_env(p->machines[a->node]), "step", step_main, a, NULL));
    p->is_in_step = true;
    if (sim_run_until(p->sim, is_idle, a, MS * (within_ms > 0 ? within_ms : STEP_MS)) != SIM_DONE)
        say(p, ORDER_RESULTS + ACTORS, "%s: waits", a->title);
    p->is_in_step = false;
    sim_run_us(p->sim, MS / 2); /* for messages that nobody answers */
    return true;
}

/* ---- scripts ---- */

static const struct {
    const char *name;
    void (*run)(struct play *p, const struct words *w);
} commands[] = {
    {"cluster", do_cluster},  {"lease", do_lease},     {"split", do_change},
    {"merge", do_change},     {"crash", do_crash},     {"restart", do_restart},
    {"cut", do_cut},          {"heal", do_cut},        {"hold", do_hold},
    {"hold-answer", do_hold}, {"release", do_release}, {"repeat", do_repeat},
    {"run", do_run},          {"locks", do_locks},     {"mute", do_mute},
};

static void play_close(struct play *p)
{
    sim_free(p->sim);
    lease_world_free(&p->fake);
    kv_tap_free(p->tap);
    *p = (struct play){.seed = p->seed, .bugs = p->bugs, .answer = p->answer};
}

static bool run_command(void *play, const struct words *w)
{
    struct play *p = play;
    bool         is_known = isupper(w->word[0][0]) && w->count > 1 && do_step(p, w);

    if (strcmp(w->word[0], "cluster") == 0)
        play_close(p);
    for (size_t i = 0; i < ARRAY_LEN(commands); i++) {
        if (strcmp(commands[i].name, w->word[0]) == 0) {
            commands[i].run(p, w);
            is_known = true;
        }
    }
    flush_lines(p);
    return is_known;
}

static void play_script(const char *path, uint64_t seed, struct bugs bugs, struct buf *out)
{
    struct play *p = heap_must_alloc(NULL, 1, sizeof *p);

    p->seed = seed;
    p->bugs = bugs;
    dialogue_play(path, run_command, p, &p->answer, out);
    play_close(p);
    buf_deinit(&p->answer);
    heap_free(p);
}

#define PATH(script) "tests/unit/kv/locks/" script ".txt"
#define SCRIPT(script, sentence)                                                                   \
    {                                                                                              \
        .name = (sentence), .test_func = reads_as_recorded, .initial_state = (char[])              \
        {                                                                                          \
            PATH(script)                                                                           \
        }                                                                                          \
    }

static void reads_as_recorded(void **path)
{
    unsigned long long seed, to;

    for (test_seed_range(&seed, &to, SEEDS); test_at_seed(seed, to); seed++) {
        SCOPED(buf) struct buf out = {0};

        play_script(*path, seed, (struct bugs){0}, &out);
        dialogue_expect(*path, &out);
    }
}

static const struct {
    const char *name, *path;
    struct bugs bugs;
} plants[] = {
    {"a transaction continues without a lost lock", PATH("gaps"), {.kv = KV_BUG_SILENT_LOSS}},
    {"a late claim ignores released locks", PATH("stalls"), {.kv = KV_BUG_NO_HISTORY}},
    {"a late claim skips a lease", PATH("stalls"), {.kv = KV_BUG_ANY_STAMP}},
    {"the locks of a batch are not claimed", PATH("transfer"), {.kv = KV_BUG_BATCH_UNCLAIMED}},
    {"locks on spans are not claimed", PATH("spans"), {.bulk = BULK_BUG_NO_SPAN_CLAIMS}},
    {"a merge keeps the term", PATH("ranges"), {.store = STORE_BUG_MERGE_SAME_TERM}},
    {"a store serves after its lease", PATH("confirm"), {.lease = LEASE_BUG_STALE}},
    {"a store is not told of its leases", PATH("transfer"), {.lease = LEASE_BUG_SILENT}},
};

static bool changes_script(uint64_t seed, uint32_t plant)
{
    SCOPED(buf) struct buf out = {0};

    play_script(plants[plant].path, seed, plants[plant].bugs, &out);
    if (getenv("LINERA_TRACE") != NULL) {
        fputs(buf_cstr(&out), stdout);
        fflush(stdout);
    }
    return !dialogue_reads(plants[plant].path, &out);
}

static void planted(void **state)
{
    (void)state;
    for (uint32_t i = 0; i < ARRAY_LEN(plants); i++)
        test_notices(changes_script, i, plants[i].name, 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        SCRIPT("transfer", "locks follow a lease that moves, wherever their gateway is"),
        SCRIPT("latched",
               "in a parallel commit, the latch of a written key takes over from its lock"),
        SCRIPT("failure", "locks outlive their leaseholder, unless no lease begins in time"),
        SCRIPT("collecting", "a new lease grants no lock before it has collected the claims"),
        SCRIPT("gaps", "a claim passes only to the next lease, unless that has granted the lock"),
        SCRIPT("stalls", "a late claim succeeds if no lease since has granted a conflicting lock"),
        SCRIPT("waiters", "waiters ask the new leaseholder, and still wait for the holder"),
        SCRIPT("gateways", "a store keeps the locks of a silent gateway for two seconds"),
        SCRIPT("late", "late and repeated messages neither lose a lock nor keep one"),
        SCRIPT("ended", "a request that does not wait finds no lock of a transaction that is over"),
        SCRIPT("confirm", "a transaction commits only when its locks are known to be held"),
        SCRIPT("ranges", "locks hold through splits and merges, and a lost one stays lost"),
        SCRIPT("spans", "a lock on a span follows its lease, and is cut where ranges end"),
        T("each planted bug changes a dialogue", planted),
    };

    return cmocka_run_group_tests_name("lock dialogues", tests, NULL, NULL);
}
