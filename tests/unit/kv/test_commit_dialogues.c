/* Dialogues about commits over several ranges and their durable latches
 * (kv/store/durable/durable_latch.h). commits/README.md has the language. */
#include <ctype.h>

#include "base/keyenc.h"
#include "kv/bulk.pb-c.h"
#include "kv/store/eval/eval_internal.h"
#include "kv/store/durable/span_latch.h"
#include "kv/switches.h"
#include "range/keys.h"
#include "range/pb.h"
#include "rpc/version.h"
#include "txn/txn_internal.h"
#include "txn/exempt.h"
#include "tests/common/dialogue.h"
#include "tests/common/kv_tap.h"
#include "tests/common/lease_world.h"
#include "tests/unit/env/sim_crashes.h"

enum {
    MS = 1000,
    NODES = 4, /* the last one has no replicas */
    ACTORS = 26,
    STEP_MS = 200,
    LINES_MAX = 100,
    LINE_SIZE = 120,
    SEEDS = 2,
};

/* A transaction of the script, named by a capital letter. */
struct actor {
    struct play       *p;
    struct lease_node *n;
    uint64_t           id;
    status (*step)(struct actor *a, struct buf *result); /* NULL: none is under way */
    char keys[8], title[40];
};

struct play {
    uint64_t           seed;
    uint32_t           bugs; /* enum stage_bug */
    struct sim        *sim;
    struct lease_world w;
    struct kv_tap     *tap;
    struct actor       actors[ACTORS];
    char               lines[LINES_MAX][LINE_SIZE]; /* of the command that runs */
    size_t             line_count;
    struct buf         answer;
    char               moves_lease_of; /* the key, for move_lease() */
    bool               is_quiet;       /* calls are not printed */
};

/* ---- what happens, in words. Lines are sorted, so that they do not depend on the seed. ---- */

static void PRINTF(2, 3) say(struct play *p, const char *format, ...)
{
    va_list arguments;

    assert_true(p->line_count < LINES_MAX);
    va_start(arguments, format);
    vsnprintf(p->lines[p->line_count], LINE_SIZE, format, arguments);
    va_end(arguments);
    for (size_t i = 0; i < p->line_count; i++) {
        if (strcmp(p->lines[i], p->lines[p->line_count]) == 0)
            return;
    }
    p->line_count++;
}

static int compare_lines(const void *a, const void *b)
{
    return strcmp(a, b);
}

static void flush_lines(struct play *p)
{
    qsort(p->lines, p->line_count, LINE_SIZE, compare_lines);
    for (size_t i = 0; i < p->line_count; i++)
        buf_printf(&p->answer, "%s\n", p->lines[i]);
    p->line_count = 0;
}

static char name_of(const struct play *p, uint64_t txn_id)
{
    for (size_t i = 0; i < ACTORS; i++) {
        if (p->actors[i].id == txn_id)
            return (char)('A' + i);
    }
    return '?';
}

static const char *decision_of(hlc_ts ts)
{
    return ts != 0 ? "committed" : "not committed";
}

/* False: the call is no step of a commit. */
static bool put_call(struct buf *out, const Kv__Request *q, const Kv__Answer *a)
{
    static const char *const findings[] = {
        [STAGE_IS_MISSING] = "missing",
        [STAGE_IS_STAGED] = "staged",
        [STAGE_IS_COMMITTED] = "committed",
    };

    switch (q->of_case) {
    case KV__REQUEST__OF_COMMIT:
        buf_printf(out, "%s", q->commit->staging != NULL ? "stage" : "commit");
        return !a->committed->must_split;
    case KV__REQUEST__OF_PREPARE:
        buf_printf(out, "prepare");
        return true;
    case KV__REQUEST__OF_RESOLVE:
        buf_printf(out, "resolve %.*s as %s", SLICE_FMT(pb_slice(q->resolve->key)),
                   decision_of(q->resolve->ts));
        return true;
    case KV__REQUEST__OF_DECIDE:
        if (!q->decide->forget)
            buf_printf(out, "decide: %s", decision_of(a->committed->committed));
        return out->size > 0;
    case KV__REQUEST__OF_PROBE:
        buf_printf(out, "probe %.*s: %s", SLICE_FMT(pb_slice(q->probe->key)),
                   findings[a->probed->finding]);
        return true;
    default:
        return false;
    }
}

static void show(void *play, const struct tapped *m)
{
    SCOPED(buf) struct buf text = {0};
    const Kv__Request     *q = (const Kv__Request *)m->request;
    const Kv__Answer      *a = (const Kv__Answer *)m->answer;

    if (((struct play *)play)->is_quiet || !m->is_served ||
        m->request->descriptor != &kv__request__descriptor)
        return;
    if (q->of_case == KV__REQUEST__OF_COMMIT && a == NULL)
        say(play, "%d -> %d %c refused: %s", (int)m->from, (int)m->to, name_of(play, q->txn_id),
            status_message(m->error));
    else if (a != NULL && !a->moved && put_call(&text, q, a))
        say(play, "%d -> %d %c %s", (int)m->from, (int)m->to, name_of(play, q->txn_id),
            buf_cstr(&text));
}

/* ---- records in memory ---- */

static void show_latch(struct play *p, int node, const struct durable_latch *h)
{
    static const char *const states[] = {
        [PART_LATCHED] = "prepared",   [PART_STAGING] = "staging",     [PART_STAGED] = "staged",
        [PART_DOUBTFUL] = "doubtful",  [PART_COMMITTED] = "committed", [PART_REFUSED] = "refused",
        [PART_FORGOTTEN] = "forgotten"};
    const char *latch = h->has_latch ? ", latched" : "";

    if (h->kind == DURABLE_SPAN)
        say(p, "%d holds %c: span %.*s..<%.*s%s", node, name_of(p, h->txn_id),
            SLICE_FMT(h->span.start), SLICE_FMT(h->span.end), latch);
    else
        say(p, "%d holds %c: %.*s %s%s", node, name_of(p, h->txn_id), SLICE_FMT(h->key),
            states[h->state], latch);
}

static void do_held(struct play *p, const struct words *w)
{
    (void)w;
    for (int node = 1; node <= NODES; node++) {
        if (!p->w.nodes[node].is_open)
            continue;
        LIST_FOR_EACH (it, &kv_evaluator(p->w.nodes[node].kv)->durable.all)
            show_latch(p, node, CONTAINER_OF(it, struct durable_latch, link));
    }
    if (p->line_count == 0)
        say(p, "no store holds a record");
}

/* ---- records in the engine, read as docs/reference/formats.md says ---- */

static void put_fields(struct buf *out, const ProtobufCMessageDescriptor *type, slice value)
{
    ProtobufCMessage *m =
        protobuf_c_message_unpack(type, NULL, value.size, (const uint8_t *)value.data);

    assert_non_null(m);
    buf_printf(out, "%s", type->short_name);
    for (const ProtobufCFieldDescriptor *f = type->fields; f < type->fields + type->n_fields; f++) {
        const void                *member = (const char *)m + f->offset;
        const ProtobufCBinaryData *all = member;
        size_t                     count = 1;

        if (f->label == PROTOBUF_C_LABEL_REPEATED) {
            count = *(const size_t *)(const void *)((const char *)m + f->quantifier_offset);
            all = *(const ProtobufCBinaryData *const *)member;
        }
        if (f->type != PROTOBUF_C_TYPE_BYTES ? *(const uint64_t *)member == 0
                                             : count == 0 || all[0].len == 0)
            continue;
        buf_printf(out, " %s", f->name);
        if (f->type != PROTOBUF_C_TYPE_BYTES || strcmp(f->name, "batch") == 0)
            continue;
        for (size_t i = 0; i < count; i++)
            buf_printf(out, "%c%c", i == 0 ? '=' : ',', all[i].data[0]);
    }
    protobuf_c_message_free_unpacked(m, NULL);
}

static void show_stored(struct play *p, slice key, slice value)
{
    SCOPED(buf) struct buf record_key = {0};
    SCOPED(buf) struct buf text = {0};
    slice                  rest = slice_from(key, 1);

    if (key.data[0] != KEY_SPACE_LOCAL || !keyenc_take_bytes(&rest, &record_key))
        return;
    if (value.data[0] <= COMMIT_MARK) {
        buf_printf(&text, "%d ", value.data[0]);
        put_fields(&text, &kv__staged_record__descriptor, slice_from(value, 1));
    } else {
        put_fields(&text,
                   rest.data[0] == 'p'   ? &kv__prepared_record__descriptor
                   : rest.data[0] == 'f' ? &bulk__span_latch__descriptor
                                         : &kv__decision_record__descriptor,
                   value);
    }
    say(p, "%c %c %c: %s", record_key.data[0], rest.data[0], name_of(p, get_u64be(rest.data + 1)),
        buf_cstr(&text));
}

/* Node 3 is never down. */
static void stored_main(struct env *env, void *play)
{
    struct play        *p = play;
    struct engine_iter *it;

    (void)env;
    assert_st_ok(engine_iter_open(p->w.nodes[3].engine,
                                  &(struct engine_iter_options){.mode = ENGINE_ITER_META}, &it));
    assert_st_ok(engine_iter_first(it));
    while (it->valid) {
        show_stored(p, it->key, it->value);
        assert_st_ok(engine_iter_next(it));
    }
    engine_iter_close(it);
    if (p->line_count == 0)
        say(p, "no record is stored");
}

static void do_stored(struct play *p, const struct words *w)
{
    (void)w;
    sim_run_us(p->sim, 10 * MS);
    assert_st_ok(env_spawn(p->w.nodes[3].env, "stored", stored_main, p, NULL));
    sim_run_us(p->sim, MS);
}

/* ---- the cluster ---- */

static void open_node(struct lease_node *n)
{
    kv_tap_attach(((struct play *)n->arg)->tap, n->id, n->env, n->rpc);
}

static void play_close(struct play *p)
{
    sim_free(p->sim);
    lease_world_free(&p->w);
    kv_tap_free(p->tap);
    *p = (struct play){.seed = p->seed, .bugs = p->bugs, .answer = p->answer};
}

static void do_cluster(struct play *p, const struct words *w)
{
    static const char *const bounds[] = {"m", "t"};
    size_t                   ranges = w->count > 1 ? words_number(w, 1) : 2;

    play_close(p);
    p->sim = sim_new(p->seed, NULL);
    p->tap = kv_tap_new(show, p);
    lease_world_init(&p->w, p->sim, bounds, ranges - 1);
    p->w.eval.bugs = p->bugs;
    p->w.ranges[1].leader = p->w.ranges[2].leader = 2;
    for (int node = 1; node <= NODES; node++)
        lease_world_add(&p->w, node < NODES, open_node, p);
    sim_run_us(p->sim, 100 * MS);
}

static void do_two_phases(struct play *p, const struct words *w)
{
    kv_set_switches(p->w.nodes[words_number(w, 2)].kv,
                    (struct kv_switches){.no_parallel_commits = true});
}

static void do_version(struct play *p, const struct words *w)
{
    struct rpc_versions v = {RPC_VERSION_MIN, RPC_VERSION_MAX, (uint32_t)words_number(w, 1)};

    for (int node = 1; node <= NODES; node++)
        rpc_set_versions(p->w.nodes[node].rpc, v);
}

static void do_records(struct play *p, const struct words *w)
{
    p->w.writes_old_records = strcmp(w->word[1], "old") == 0;
}

static void do_lease(struct play *p, const struct words *w)
{
    char key = w->word[1][0];

    lease_world_move(&p->w, key >= 't' ? p->w.range_count - 1 : key >= 'm', words_number(w, 2));
    sim_run_us(p->sim, STEP_MS * MS);
}

static void do_crash(struct play *p, const struct words *w)
{
    lease_world_crash(&p->w, words_number(w, 1));
}

static void do_mishap(struct play *p, const struct words *w)
{
    size_t number = p->w.proposed_count + words_number(w, 1);

    *(strcmp(w->word[0], "lapse") == 0 ? &p->w.lapses : &p->w.abandons) = number;
}

static void do_hold(struct play *p, const struct words *w)
{
    kv_tap_hold(p->tap, words_number(w, 1), words_number(w, 2), w->word[3],
                strcmp(w->word[0], "hold-answer") == 0);
}

static void do_release(struct play *p, const struct words *w)
{
    (void)w;
    kv_tap_release(p->tap);
    sim_run_us(p->sim, STEP_MS * MS);
}

static void do_run(struct play *p, const struct words *w)
{
    p->is_quiet = strcmp(w->word[0], "quietly") == 0;
    sim_run_us(p->sim, words_number(w, 1) * MS);
    p->is_quiet = false;
}

/* ---- steps ---- */

static status step_write(struct actor *a, struct buf *result)
{
    struct txn *t;
    status      st = STATUS_OK;

    TRY_RETURN(txn_begin(a->n->txns, NULL, &t));
    a->id = txn_id(t);
    if (strstr(a->title, "linger") != NULL)
        st = txn_get(t, SLICE_LIT("a"), NULL, &(slice){0}, &(bool){false});
    if (strstr(a->title, "linger") != NULL && st_ok(st))
        st = env_sleep_us(a->n->env, 3 * STEP_MS * MS / 2);
    for (const char *key = a->keys; *key != '\0' && st_ok(st); key++)
        st = (key > a->keys && strstr(a->title, "cover") != NULL ? txn_write_covered : txn_put)(
            t, slice_make(key, 1), slice_make(a->title, 1));
    if (st_ok(st))
        st = txn_commit(t);
    txn_free(t);
    buf_printf(result, " committed");
    return st;
}

static status step_read(struct actor *a, struct buf *result)
{
    SCOPED(arena) struct arena *arena = arena_new(NULL, NULL);
    struct txn                 *t;
    status                      st = STATUS_OK;

    TRY_RETURN(txn_begin(a->n->txns, NULL, &t));
    for (const char *key = a->keys; *key != '\0' && st_ok(st); key++) {
        slice value;
        bool  found = false;

        st = txn_get(t, slice_make(key, 1), arena, &value, &found);
        buf_printf(result, " %c=%c", *key, found ? value.data[0] : '-');
    }
    txn_free(t);
    return st;
}

static void move_lease(UNUSED struct sim *s, void *play)
{
    struct play *p = play;

    kv_tap_hold(p->tap, 3, 2, "probe", false);
    lease_world_move(&p->w, p->moves_lease_of >= 'm', 3);
}

/* The read of the first key only pushes its writer, as any other transaction could. */
static status step_refresh(struct actor *a, struct buf *result)
{
    struct txn            *t;
    struct txn_unvalidated unvalidated;
    slice                  value;
    bool                   found = false, has_changed = false;
    status                 st;

    TRY_RETURN(txn_begin(a->n->txns, NULL, &t));
    txn_begin_unvalidated(t, &unvalidated);
    st = txn_get(t, slice_make(a->keys, 1), NULL, &value, &found);
    txn_end_unvalidated(t, &unvalidated);
    if (st_ok(st))
        st = env_sleep_us(a->n->env, 3 * STEP_MS * MS / 4);
    if (st_ok(st))
        st = txn_get(t, slice_make(a->keys + 1, 1), NULL, &value, &found);
    buf_printf(result, " %c %s", a->keys[1], found ? "exists" : "is absent");
    a->p->moves_lease_of = a->keys[1];
    sim_after_us(a->p->sim, 0, move_lease, a->p);
    if (st_ok(st))
        st = env_sleep_us(a->n->env, STEP_MS * MS / 8);
    if (st_ok(st))
        st = txn_advance_if_unchanged(t, &has_changed);
    buf_printf(result, has_changed ? ", changed" : ", unchanged");
    txn_free(t);
    return st;
}

static status step_span_latch(struct actor *a, struct buf *result)
{
    struct kv_span     span = {slice_make(a->keys, 1), slice_make(a->keys + 1, 1)};
    struct evaluator  *e = kv_evaluator(a->n->kv);
    struct range_lease lease;
    uint64_t           leader;
    hlc_ts             ts = 0;

    assert_int_equal(replicator_find(&a->n->replicator, span.start, &lease, &leader), RANGE_HERE);
    a->id = (uint64_t)a->title[0];
    buf_printf(result, " ok");
    return strstr(a->title, "unlatch") != NULL
               ? span_latch_release(e, &lease, a->id, span, 0)
               : span_latch_acquire(e, &lease, a->id, span, SLICE_EMPTY, &ts);
}

static void step_main(struct env *env, void *actor)
{
    SCOPED(buf) struct buf result = {0};
    struct actor          *a = actor;
    status                 st = a->step(a, &result);

    (void)env;
    if (st_ok(st))
        say(a->p, "%s:%s", a->title, buf_cstr(&result));
    else
        say(a->p, "%s: %s", a->title, status_message(st));
    st_clear(st);
    a->step = NULL;
}

static void do_step(struct play *p, const struct words *w)
{
    struct actor *a = &p->actors[w->word[0][0] - 'A'];
    const char   *verb = w->word[1];

    if (a->step != NULL) {
        say(p, "%s: still waits", a->title);
        return;
    }
    a->p = p;
    a->n = &p->w.nodes[words_number_option(w, "at")];
    a->step =
        strcmp(verb, "write") == 0 || strcmp(verb, "linger") == 0 || strcmp(verb, "cover") == 0
            ? step_write
        : strcmp(verb, "read") == 0    ? step_read
        : strcmp(verb, "refresh") == 0 ? step_refresh
                                       : step_span_latch;
    snprintf(a->keys, sizeof a->keys, "%s", w->word[2]);
    snprintf(a->title, sizeof a->title, "%s %s %s", w->word[0], verb, w->word[2]);
    assert_st_ok(env_spawn(a->n->env, "step", step_main, a, NULL));
    sim_run_us(p->sim, STEP_MS * MS);
    if (a->step != NULL)
        say(p, "%s: waits", a->title);
}

/* ---- scripts ---- */

static const struct {
    const char *name;
    void (*run)(struct play *p, const struct words *w);
} commands[] = {
    {"cluster", do_cluster},  {"two-phases", do_two_phases},
    {"records", do_records},  {"lease", do_lease},
    {"crash", do_crash},      {"hold", do_hold},
    {"hold-answer", do_hold}, {"release", do_release},
    {"run", do_run},          {"held", do_held},
    {"stored", do_stored},    {"write", do_step},
    {"read", do_step},        {"latch", do_step},
    {"unlatch", do_step},     {"quietly", do_run},
    {"lapse", do_mishap},     {"abandon", do_mishap},
    {"refresh", do_step},     {"linger", do_step},
    {"cover", do_step},       {"version", do_version},
};

static bool run_command(void *play, const struct words *w)
{
    struct play *p = play;
    const char  *verb = w->word[isupper(w->word[0][0]) && w->count > 2];
    size_t       i = 0;

    while (i < ARRAY_LEN(commands) && strcmp(commands[i].name, verb) != 0)
        i++;
    if (i == ARRAY_LEN(commands))
        return false;
    commands[i].run(p, w);
    for (int node = 1; node <= NODES; node++) {
        if (p->w.nodes[node].is_open)
            durable_latch_check(kv_evaluator(p->w.nodes[node].kv));
    }
    flush_lines(p);
    return true;
}

static void play_script(const char *path, uint64_t seed, uint32_t bugs, struct buf *out)
{
    struct play *p = heap_must_alloc(NULL, 1, sizeof *p);

    p->seed = seed;
    p->bugs = bugs;
    dialogue_play(path, run_command, p, &p->answer, out);
    play_close(p);
    buf_deinit(&p->answer);
    heap_free(p);
}

#define PATH(script) "tests/unit/kv/commits/" script ".txt"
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

        play_script(*path, seed, 0, &out);
        dialogue_expect(*path, &out);
    }
}

static const struct {
    const char *name;
    uint32_t    bug;
} plants[] = {
    {"a new lease does not latch staged parts", STAGE_BUG_NO_RESTORE},
    {"a part that was found missing is staged later", STAGE_BUG_NO_REFUSAL},
    {"a resolved part leaves no marker", STAGE_BUG_NO_MARKER},
};

static bool changes_script(uint64_t seed, uint32_t plant)
{
    SCOPED(buf) struct buf out = {0};

    play_script(PATH("staged"), seed, plants[plant].bug, &out);
    return !dialogue_reads(PATH("staged"), &out);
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
        SCRIPT("staged", "a parallel commit has committed exactly when all its parts are staged"),
        SCRIPT("prepared", "a prepared part keeps its latch until it knows the anchor's decision"),
        SCRIPT("span_latches", "a span latch follows its lease as it shrinks, and changes format"),
        T("each planted bug changes a dialogue", planted),
    };

    return cmocka_run_group_tests_name("commit dialogues", tests, NULL, NULL);
}
