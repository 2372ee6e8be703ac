/* Dialogues with a Raft group: scripts/NAME.txt. Commands, a line of dashes, and what the group did
 * then: messages as they leave, and changes of role.
 *
 *     group STORES [leader STORE] [voters N] [message-max N] [inflight N]     a new one
 *     log STORE TERM ... [term N]     the replica has these entries, and is down
 *     start STORE ...          crash STORE ...
 *     cut A B                  both ways; cut A > B: what A sends is lost; heal: nothing is
 *     run MS                   pass MS: without a word about messages
 *     campaign STORE           propose STORE              read STORE      compact STORE INDEX
 *     write STORE COUNT        proposes, and lets pass what it needs
 *     transfer STORE REPLICA   slow STORE disk|apply MS
 *     members STORE VOTERS [outgoing REPLICAS] [learners REPLICAS]        ids with commas between
 *     state                    one line a store           logs            terms of the entries
 *
 * With LINERA_REWRITE=1 the answers are written into the scripts, and the difference is what gets
 * looked at. */
#include "tests/common/test.h"

#include "base/buf.h"
#include "tests/common/raft_world.h"

struct play {
    struct raft_world *world;
    struct buf         answer;
    bool               is_silent;
};

#define U(x) ((unsigned long long)(x))

static void take_line(void *ctx, const char *line)
{
    struct play *p = ctx;

    if (!p->is_silent || strstr(line, "->") == NULL)
        buf_printf(&p->answer, "%s\n", line);
}

/* ---- commands ---- */

struct words {
    char  *word[40];
    size_t count;
};

static uint64_t number(const struct words *w, size_t i)
{
    return i < w->count ? strtoull(w->word[i], NULL, 10) : 0;
}

/* The word after `name`; NULL: it is not there. */
static const char *option(const struct words *w, const char *name)
{
    for (size_t i = 1; i + 1 < w->count; i++) {
        if (strcmp(w->word[i], name) == 0)
            return w->word[i + 1];
    }
    return NULL;
}

static uint64_t number_option(const struct words *w, const char *name)
{
    const char *value = option(w, name);

    return value != NULL ? strtoull(value, NULL, 10) : 0;
}

static void do_group(struct play *p, const struct words *w)
{
    struct raft_world_options o = {
        .stores = (unsigned)number(w, 1),
        .voters = (unsigned)number_option(w, "voters"),
        .message_max = number_option(w, "message-max"),
        .inflight_messages_max = number_option(w, "inflight"),
        .is_calm = true,
    };

    raft_world_free(p->world);
    p->world = raft_world_new(&o);
    if (option(w, "leader") != NULL) {
        raft_campaign(p->world->stores[number_option(w, "leader")].raft);
        raft_world_pump(p->world, number_option(w, "leader"));
        raft_world_run(p->world, 100);
    }
    p->world->trace = take_line;
    p->world->trace_ctx = p;
}

static void do_log(struct play *p, const struct words *w)
{
    uint64_t terms[40] = {0}, term = number_option(w, "term");
    size_t   count = w->count - 2 - (term != 0 ? 2 : 0);

    for (size_t i = 0; i < count; i++)
        terms[i] = number(w, i + 2);
    raft_world_set_log(p->world, number(w, 1), MAX(term, terms[count - 1]), terms, count);
}

static void do_cut(struct play *p, const struct words *w)
{
    uint64_t a = number(w, 1), b = number(w, w->count - 1);

    p->world->cut[a][b] = true;
    if (w->count == 3)
        p->world->cut[b][a] = true;
}

static void do_run(struct play *p, const struct words *w)
{
    p->is_silent = strcmp(w->word[0], "pass") == 0;
    raft_world_run(p->world, p->world->now + number(w, 1));
    p->is_silent = false;
}

static void do_start(struct play *p, const struct words *w)
{
    for (size_t i = 1; i < w->count; i++)
        raft_world_start(p->world, number(w, i));
}

static void do_crash(struct play *p, const struct words *w)
{
    for (size_t i = 1; i < w->count; i++)
        raft_world_crash(p->world, number(w, i));
}

static void do_campaign(struct play *p, const struct words *w)
{
    raft_campaign(p->world->stores[number(w, 1)].raft);
    raft_world_pump(p->world, number(w, 1));
}

static void do_propose(struct play *p, const struct words *w)
{
    if (raft_world_propose(p->world, number(w, 1)) == 0)
        buf_printf(&p->answer, "%s refuses\n", w->word[1]);
}

static void do_write(struct play *p, const struct words *w)
{
    p->is_silent = true;
    for (uint64_t i = 0; i < number(w, 2); i++)
        do_propose(p, w);
    raft_world_run(p->world, p->world->now + 20);
    p->is_silent = false;
}

static void do_transfer(struct play *p, const struct words *w)
{
    if (!raft_transfer(p->world->stores[number(w, 1)].raft, number(w, 2)))
        buf_printf(&p->answer, "%s refuses\n", w->word[1]);
    raft_world_pump(p->world, number(w, 1));
}

static void do_read(struct play *p, const struct words *w)
{
    size_t count = p->world->read_count;

    raft_world_read(p->world, number(w, 1));
    if (p->world->read_count == count)
        buf_printf(&p->answer, "%s refuses\n", w->word[1]);
}

static void do_slow(struct play *p, const struct words *w)
{
    struct raft_store *s = &p->world->stores[number(w, 1)];

    *(strcmp(w->word[2], "disk") == 0 ? &s->disk_ms : &s->apply_ms) = number(w, 3);
}

static size_t parse_ids(const char *text, uint64_t *out)
{
    size_t count = 0;

    while (text != NULL && *text != '\0') {
        char *end;

        out[count++] = strtoull(text, &end, 10);
        text = *end == ',' ? end + 1 : end;
    }
    return count;
}

static void do_members(struct play *p, const struct words *w)
{
    struct raft_conf c = {0};

    c.voter_count = parse_ids(w->word[2], c.voters);
    c.outgoing_count = parse_ids(option(w, "outgoing"), c.outgoing);
    c.learner_count = parse_ids(option(w, "learners"), c.learners);
    if (raft_world_propose_conf(p->world, number(w, 1), &c) == 0)
        buf_printf(&p->answer, "%s refuses\n", w->word[1]);
}

static void do_state(struct play *p, const struct words *w)
{
    static const char *const roles[] = {"follower", "pre-candidate", "candidate", "leader"};

    (void)w;
    for (uint64_t i = 1; i <= p->world->options.stores; i++) {
        const struct raft_store *s = &p->world->stores[i];
        struct raft_status       st;

        if (s->raft == NULL) {
            buf_printf(&p->answer, "store %llu is down\n", U(i));
            continue;
        }
        raft_status(s->raft, &st);
        buf_printf(&p->answer,
                   "%llu: %s of %llu, term %llu, last %llu, commit %llu, applied %llu%s\n",
                   U(s->id), roles[st.role], U(st.leader), U(st.term), U(st.last), U(st.commit),
                   U(st.applied), raft_lease_until(s->raft) > p->world->now ? ", lease" : "");
    }
}

static void do_logs(struct play *p, const struct words *w)
{
    (void)w;
    for (uint64_t i = 1; i <= p->world->options.stores; i++) {
        const struct raft_world_disk *d = p->world->stores[i].disk;

        buf_printf(&p->answer, "%llu:", U(i));
        for (uint64_t k = d->first; k <= d->last; k++)
            buf_printf(&p->answer, " %llu", U(d->entries[k].term));
        buf_append_cstr(&p->answer, "\n");
    }
}

static void do_heal(struct play *p, const struct words *w)
{
    (void)w;
    memset(p->world->cut, 0, sizeof p->world->cut);
}

static void do_compact(struct play *p, const struct words *w)
{
    raft_world_compact(p->world, number(w, 1), number(w, 2));
}

static const struct {
    const char *name;
    void (*run)(struct play *p, const struct words *w);
} commands[] = {
    {"group", do_group},       {"log", do_log},     {"start", do_start},
    {"crash", do_crash},       {"cut", do_cut},     {"heal", do_heal},
    {"run", do_run},           {"pass", do_run},    {"campaign", do_campaign},
    {"propose", do_propose},   {"read", do_read},   {"compact", do_compact},
    {"transfer", do_transfer}, {"slow", do_slow},   {"members", do_members},
    {"write", do_write},       {"state", do_state}, {"logs", do_logs},
};

static void run_command(struct play *p, char *line)
{
    struct words w = {0};

    for (char *word = strtok(line, " "); word != NULL && w.count < 40; word = strtok(NULL, " "))
        w.word[w.count++] = word;
    for (size_t i = 0; w.count > 0 && i < ARRAY_LEN(commands); i++) {
        if (strcmp(commands[i].name, w.word[0]) == 0) {
            commands[i].run(p, &w);
            return;
        }
    }
    fail_msg("no such command: %s", line);
}

/* ---- scripts ---- */

static void read_script(const char *path, struct buf *out)
{
    FILE  *f = fopen(path, "r");
    size_t n;

    assert_non_null(f);
    do {
        n = fread(buf_reserve(out, 4096), 1, 4096, f);
        buf_advance(out, n);
    } while (n > 0);
    fclose(f);
}

static void write_script(const char *path, const struct buf *text)
{
    FILE *f = fopen(path, "w");

    assert_non_null(f);
    assert_int_equal(fwrite(text->data, 1, text->size, f), text->size);
    assert_int_equal(fclose(f), 0);
}

/* Play it; the script as it should read goes to `out`. */
static void play_text(struct play *p, char *text, struct buf *out)
{
    bool in_answer = false;

    for (char *line = text, *end; *line != '\0'; line = end + 1) {
        end = strchr(line, '\n');
        assert_non_null(end);
        *end = '\0';
        if (strcmp(line, "----") == 0) {
            buf_printf(out, "----\n%s", buf_cstr(&p->answer));
            buf_reset(&p->answer);
            in_answer = true;
        } else if (*line == '\0' || !in_answer) {
            buf_printf(out, "%s\n", line);
            in_answer = false;
            if (*line != '\0' && *line != '#')
                run_command(p, line);
        }
    }
    if (p->world != NULL && p->world->wrong.size > 0)
        buf_printf(out, "WRONG: %s\n", buf_cstr(&p->world->wrong));
}

static void play_script(const char *name)
{
    struct play     p = {0};
    struct buf text SCOPED(buf);
    struct buf copy SCOPED(buf);
    struct buf out  SCOPED(buf);
    char            path[200];

    buf_init(&p.answer, NULL);
    buf_init(&text, NULL);
    buf_init(&copy, NULL);
    buf_init(&out, NULL);
    snprintf(path, sizeof path, "tests/unit/raft/scripts/%s.txt", name);
    read_script(path, &text);
    buf_append_slice(&copy, buf_slice(&text));
    buf_cstr(&copy);
    play_text(&p, copy.data, &out);
    raft_world_free(p.world);
    buf_deinit(&p.answer);
    if (getenv("LINERA_REWRITE") != NULL)
        write_script(path, &out);
    else if (!slice_eq(buf_slice(&text), buf_slice(&out)))
        fail_msg("%s is now:\n%s", path, buf_cstr(&out));
}

#define SCRIPTS(X)                                                                                 \
    X(election, "a group elects a leader, and is quiet then")                                      \
    X(logs, "a new leader makes all logs like its own")                                            \
    X(old_terms, "entries of earlier terms are not committed by counting")                         \
    X(progress, "what is lost is sent again, and nothing else")                                    \
    X(snapshot, "a follower that lacks what is gone gets a snapshot")                              \
    X(members, "members change in steps whose quorums meet")                                       \
    X(transfer, "leadership is handed over without a gap, or stays")                               \
    X(partition, "whoever was cut off disturbs nobody")                                            \
    X(one_way, "a leader that hears nobody resigns")                                               \
    X(reads, "a read index is confirmed by a quorum, in the leader's term")                        \
    X(support, "support that has lapsed counts again when it is confirmed")

#define X(script, sentence)                                                                        \
    static void play_##script(void **state)                                                        \
    {                                                                                              \
        (void)state;                                                                               \
        play_script(#script);                                                                      \
    }
SCRIPTS(X)
#undef X

int main(void)
{
    const struct CMUnitTest tests[] = {
#define X(script, sentence) T(sentence, play_##script),
        SCRIPTS(X)
#undef X
    };

    return cmocka_run_group_tests_name("raft_scripts", tests, NULL, NULL);
}
