/* One replica of a Raft group whose other members say anything: messages of all types with any
 * terms, indexes and entries, at any point between its writes, ticks and elections. It may follow
 * whom it likes, but its invariants hold (raft_check), what it has committed or acknowledged stays
 * in its log, and it does not keep more in memory than it may. */
#include "base/assert.h"
#include "raft/raft.h"
#include "tests/common/any_message.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

enum { STEPS_MAX = 400, ENTRIES_MAX = 5, MEMBERS = 4, LOG_MAX = STEPS_MAX * ENTRIES_MAX + 2 };

struct line {
    uint64_t term;
    uint8_t  type, conf;
};

struct world {
    struct any_source source;
    struct raft      *raft;
    struct raft_ready ready;
    /* The log on disk: lines[i] is the entry `start` + i, the first one is gone. */
    struct line       lines[LOG_MAX];
    uint64_t          start, last;
    uint64_t          write_id, write_end; /* under way; 0: none */
    struct line       written[LOG_MAX];    /* by it */
    uint64_t          write_first;
    uint64_t          told, applied;
    uint64_t          commit; /* highest so far, and the term there */
    bool              supports[MEMBERS + 1], reaches[MEMBERS + 1];
    uint64_t          until;
};

/* ---- the store ---- */

static uint64_t log_first(void *ctx)
{
    return ((struct world *)ctx)->start + 1;
}

static uint64_t log_last(void *ctx)
{
    return ((struct world *)ctx)->last;
}

static bool log_term(void *ctx, uint64_t index, uint64_t *term)
{
    const struct world *w = ctx;

    if (index < w->start || index > w->last)
        return false;
    *term = w->lines[index - w->start].term;
    return true;
}

static uint64_t support(void *ctx, uint64_t id)
{
    return id <= MEMBERS && ((struct world *)ctx)->supports[id];
}

static uint64_t supported_until(void *ctx, uint64_t id, uint64_t epoch)
{
    const struct world *w = ctx;

    return id <= MEMBERS && epoch == 1 && w->reaches[id] ? w->until : 0;
}

static bool lost(void *ctx, uint64_t id)
{
    (void)ctx;
    (void)id;
    return false;
}

static bool reachable(void *ctx, uint64_t id)
{
    return id <= MEMBERS && ((struct world *)ctx)->reaches[id];
}

static void conf_of(uint8_t which, struct raft_conf *out)
{
    static const struct raft_conf confs[] = {
        {.voters = {1, 2, 3}, .voter_count = 3},
        {.voters = {1, 2}, .voter_count = 2},
        {.voters = {1}, .voter_count = 1},
        {.voters = {2, 3}, .voter_count = 2, .learners = {1}, .learner_count = 1},
        {.voters = {2, 3, 4}, .voter_count = 3, .outgoing = {1, 2, 3}, .outgoing_count = 3},
        {.voters = {1, 4}, .voter_count = 2, .outgoing = {2}, .outgoing_count = 1},
        {.voters = {4}, .voter_count = 1},
    };

    *out = confs[which % ARRAY_LEN(confs)];
}

/* ---- what the replica wants ---- */

static void begin_write(struct world *w)
{
    const struct raft_ready *ready = &w->ready;

    ASSERT(w->write_id == 0);
    ASSERT(ready->append_first <= w->last + 1);
    ASSERT(ready->append_end == ready->append_first || ready->append_first > w->commit);
    w->write_id = ready->write_id;
    w->write_first = ready->append_first;
    w->write_end = ready->append_end;
    for (uint64_t i = ready->append_first; i < ready->append_end; i++) {
        const struct raft_entry *e = raft_entry(w->raft, i);

        ASSERT(e != NULL);
        w->written[i - ready->append_first] =
            (struct line){e->term, e->type, e->data.size > 0 ? (uint8_t)e->data.data[0] : 0};
    }
    if (ready->hard_state.commit > w->commit)
        w->commit = ready->hard_state.commit;
}

static void end_write(struct world *w)
{
    uint64_t id = w->write_id;

    if (id == 0)
        return;
    for (uint64_t i = w->write_first; i < w->write_end; i++)
        w->lines[i - w->start] = w->written[i - w->write_first];
    if (w->write_end > w->write_first)
        w->last = w->write_end - 1;
    w->write_id = 0;
    raft_written(w->raft, id);
}

static void take_ready(struct world *w)
{
    raft_ready(w->raft, &w->ready);
    if (w->ready.write_id != 0)
        begin_write(w);
    if (w->ready.apply_end > w->told + 1) {
        ASSERT(w->ready.apply_first == w->told + 1);
        w->told = w->ready.apply_end - 1;
    }
}

static void apply(struct world *w, size_t count)
{
    for (; count > 0 && w->applied < w->told; count--) {
        const struct line *l = &w->lines[++w->applied - w->start];
        struct raft_conf   conf;

        if (l->type != RAFT_ENTRY_CONF)
            continue;
        conf_of(l->conf, &conf);
        raft_set_conf(w->raft, &conf);
    }
    raft_applied(w->raft, w->applied);
}

static void restore(struct world *w, uint64_t term, uint64_t index, uint64_t log_term, uint8_t conf)
{
    struct raft_conf c;

    /* As the store does: lib/range/replica/snapshot.c. */
    if (log_term == 0 || term < log_term || !raft_wants_snapshot(w->raft, term, index, log_term))
        return;
    end_write(w);
    if (!raft_wants_snapshot(w->raft, term, index, log_term))
        return;
    conf_of(conf, &c);
    w->start = w->last = w->told = w->applied = w->commit = index;
    w->lines[0] = (struct line){.term = log_term};
    raft_restore(w->raft, index, log_term, &c);
}

/* ---- what the others say ---- */

/* Mostly about what it is now. */
static uint64_t near(struct world *w, uint64_t now)
{
    uint8_t b = any_u8(&w->source);

    if (b < 160)
        return now + b % 8 - (b % 8 > 4 ? 8 : 0);
    return b < 224 ? b % 16 : any_u64(&w->source);
}

static void step(struct world *w, uint8_t type)
{
    struct raft_entry   entries[ENTRIES_MAX];
    struct raft_status  now;
    struct raft_message m = {.type = (enum raft_message_type)type, .to = 1, .entries = entries};
    uint8_t             flags = any_u8(&w->source);

    raft_status(w->raft, &now);
    m.from = any_u8(&w->source) % (MEMBERS + 1);
    m.term = near(w, now.term);
    m.reject = (flags & 1) != 0;
    m.transfer = (flags & 2) != 0;
    m.index = near(w, now.last);
    m.log_term = near(w, now.term);
    m.commit = near(w, now.commit);
    if ((flags & 4) != 0) {
        m.hint = near(w, now.last);
        m.hint_term = near(w, now.term);
        m.context = any_u64(&w->source);
        m.epoch = any_u64(&w->source);
    }
    m.entry_count = flags / 8 % (ENTRIES_MAX + 1);
    for (size_t i = 0; i < m.entry_count; i++) {
        uint8_t what = any_u8(&w->source);

        entries[i] = (struct raft_entry){.index = m.index + 1 + i,
                                         .term = what < 128 ? m.term : near(w, m.log_term),
                                         .type = what % 8 == 7 ? RAFT_ENTRY_CONF : what % 4,
                                         .data = slice_make("0123456789" + what % 8, 1)};
    }
    raft_step(w->raft, &m);
}

static void toggle(struct world *w, uint8_t what)
{
    uint64_t id = 2 + what / 2 % (MEMBERS - 1);

    if (what % 2 == 0)
        w->supports[id] = !w->supports[id];
    else
        w->reaches[id] = !w->reaches[id];
    raft_peer_changed(w->raft, id);
}

static void act(struct world *w, uint8_t what)
{
    struct raft_status now;

    raft_status(w->raft, &now);
    switch (what) {
    case 0:
        end_write(w);
        break;
    case 1:
        apply(w, 1 + any_u8(&w->source) % 4);
        break;
    case 2:
        (void)raft_propose(w->raft, 0, any_u8(&w->source) % 3, SLICE_LIT("0"));
        break;
    case 3:
        raft_campaign(w->raft);
        break;
    case 4:
        (void)raft_transfer(w->raft, any_u8(&w->source) % (MEMBERS + 1));
        break;
    case 5:
        raft_spread_commit(w->raft);
        break;
    case 6:
        toggle(w, any_u8(&w->source));
        break;
    case 7:
        raft_snapshot_sent(w->raft, any_u8(&w->source) % (MEMBERS + 1), near(w, now.last),
                           any_u8(&w->source) % 2 == 0);
        break;
    case 8: {
        uint64_t term = near(w, now.term), index = near(w, now.last), log_term = near(w, now.term);

        restore(w, term, index, log_term, any_u8(&w->source));
        break;
    }
    default:
        if (raft_needs_tick(w->raft))
            raft_tick(w->raft);
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static struct world world; /* lines behind the end of its log may be of an earlier run */
    struct world       *w = &world;
    struct raft_driver driver = {w,         log_first, log_last, log_term, support, supported_until,
                                 reachable, lost,      NULL,     NULL};
    struct raft_conf   conf;
    struct raft_options o = {.id = 1, .seed = 1, .conf = &conf, .applied = 1, .driver = &driver};

    w->source = (struct any_source){.in = slice_make(data, size)};
    w->write_id = 0;
    memset(w->supports, 0, sizeof w->supports);
    w->start = w->last = w->told = w->applied = w->commit = 1;
    w->lines[0].term = 1;
    w->until = 1;
    for (size_t i = 1; i <= MEMBERS; i++)
        w->reaches[i] = true;
    o.hard_state = (struct raft_hard_state){.term = 1, .commit = 1};
    conf_of(any_u8(&w->source), &conf);
    if (!st_ok(raft_new(NULL, &o, &w->raft)))
        UNREACHABLE();
    for (int i = 0; i < STEPS_MAX && w->source.in.size > 0; i++) {
        uint8_t what = any_u8(&w->source);

        if (what % 32 <= RAFT_SNAPSHOT)
            step(w, what % 32);
        else
            act(w, what % 32 - RAFT_SNAPSHOT - 1);
        raft_check(w->raft);
        if (what < 224) /* else more comes before it can do anything */
            take_ready(w);
        raft_check(w->raft);
    }
    raft_free(w->raft);
    return 0;
}
