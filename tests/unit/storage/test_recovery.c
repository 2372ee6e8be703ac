/* What recovery makes of a store that lacks a file. */
#include "env/file.h"
#include "storage/ingest.h"
#include "storage/wal/raft_log.h"
#include "tests/unit/env/sim_crashes.h"
#include "tests/unit/env/sim_fixture.h"

struct scenario {
    struct sim      *sim;
    struct sim_node *node;
    const char      *path;
    char             message[400]; /* of the last error */
    char             manifest[100];
    unsigned         put_count, victim; /* the victim is a position in the directory */
    bool             empties, has_victim;
    const char      *suffix; /* of a victim that is cut */
    size_t           cut_at;
};

static void scenario_init(struct scenario *s)
{
    *s = (struct scenario){.sim = sim_new(test_seed(1), NULL), .path = "store"};
    s->node = sim_add_node(s->sim, "n", sim_idle_main, s);
}

static struct engine_options options_of(const struct scenario *s)
{
    return (struct engine_options){
        .path = s->path, .log_segment_size = 4096, .memtable_size = 1 << 20};
}

static void put(struct engine *e, unsigned n)
{
    struct engine_batch b;
    char                key[16], value[600];

    memset(value, (int)n, sizeof value);
    snprintf(key, sizeof key, "key/%04u", n);
    engine_batch_init(&b, NULL);
    assert_st_ok(engine_batch_put(&b, slice_cstr(key), 1, slice_make(value, sizeof value)));
    assert_st_ok(engine_commit(e, &b, true));
    engine_batch_deinit(&b);
}

static void write_until_killed(struct env *env, void *arg)
{
    struct scenario      *s = arg;
    struct engine_options o = options_of(s);
    struct engine        *e;

    assert_st_ok(engine_open(env, &o, &e));
    for (unsigned n = 0; n < s->put_count; n++)
        put(e, n);
    sim_crash_at_io(s->node, 1, SIM_POWER_LOSS);
    put(e, s->put_count);
    fail_msg("the node has not crashed");
}

/* Keys [0, 20) in tables, keys [20, 30) in the log alone. */
static void write_store(struct env *env, void *arg)
{
    struct engine_options o = options_of(arg);
    struct engine        *e;

    assert_st_ok(engine_open(env, &o, &e));
    for (unsigned n = 0; n < 20; n++)
        put(e, n);
    assert_st_ok(engine_checkpoint(e));
    for (unsigned n = 20; n < 30; n++)
        put(e, n);
    engine_close(e);
}

static void write_little(struct env *env, void *arg)
{
    struct engine_options o = options_of(arg);
    struct engine        *e;

    assert_st_ok(engine_open(env, &o, &e));
    put(e, 0);
    engine_close(e);
}

static status check_keys(struct engine *e, unsigned count)
{
    struct engine_value v;
    char                key[16];

    for (unsigned n = 0; n < count; n++) {
        snprintf(key, sizeof key, "key/%04u", n);
        TRY_RETURN(engine_get(e, NULL, slice_cstr(key), 1, &v));
        assert_true(v.found && v.value.size == 600 && v.value.data[599] == (char)n);
    }
    return STATUS_OK;
}

static void check_store(struct env *env, void *arg)
{
    struct engine_options o = options_of(arg);
    struct engine        *e;

    assert_st_ok(engine_open(env, &o, &e));
    assert_st_ok(check_keys(e, 30));
    engine_close(e);
}

static void copy_store(struct env *env, void *arg)
{
    struct engine_options o = options_of(arg);
    struct engine        *e;

    assert_st_ok(engine_open(env, &o, &e));
    assert_st_ok(engine_copy(e, "copy"));
    engine_close(e);
}

static void fail_to_open(struct env *env, struct scenario *s, enum status_code code)
{
    struct engine_options o = options_of(s);
    struct engine        *e;
    status                st = engine_open(env, &o, &e);

    assert_int_equal(status_code(st), code);
    snprintf(s->message, sizeof s->message, "%s", status_message(st));
    st_clear(st);
}

static void open_corrupt(struct env *env, void *arg)
{
    fail_to_open(env, arg, ST_CORRUPT);
}

/* The first file in the directory that ends so. */
static bool find_file(struct env *env, const char *suffix, char *path, size_t size)
{
    struct arena *arena = arena_new(env_heap(env), NULL);
    const char  **names;
    size_t        count;
    bool          found = false;

    assert_st_ok(env_list_dir(env, "store", arena, &names, &count));
    for (size_t i = 0; i < count && !found; i++) {
        found = strlen(names[i]) >= strlen(suffix) &&
                strcmp(names[i] + strlen(names[i]) - strlen(suffix), suffix) == 0;
        if (found)
            snprintf(path, size, "store/%s", names[i]);
    }
    arena_free(arena);
    return found;
}

static void lose(struct env *env, const char *suffix)
{
    char path[100];

    assert_true(find_file(env, suffix, path, sizeof path));
    assert_st_ok(env_unlink(env, path));
}

static void lose_current(struct env *env, void *arg)
{
    (void)arg;
    lose(env, "current");
}

static void lose_identity(struct env *env, void *arg)
{
    (void)arg;
    lose(env, "identity");
}

static void lose_tables(struct env *env, void *arg)
{
    char path[100];

    (void)arg;
    while (find_file(env, ".sst", path, sizeof path))
        assert_st_ok(env_unlink(env, path));
}

/* All but the newest, which by now is one that was written to. */
static void lose_segments(struct env *env, void *arg)
{
    char path[100], next[100];

    (void)arg;
    lose(env, ".log");
    while (find_file(env, ".log", path, sizeof path)) {
        assert_st_ok(env_rename(env, path, "store/kept"));
        if (!find_file(env, ".log", next, sizeof next)) {
            assert_st_ok(env_rename(env, "store/kept", path));
            return;
        }
        assert_st_ok(env_unlink(env, "store/kept"));
    }
}

/* All of it is in tables, but for an entry of a Raft log. */
static void write_raft_log(struct env *env, void *arg)
{
    struct engine_options o = options_of(arg);
    struct engine        *e;
    struct raft_batch     b;

    assert_st_ok(engine_open(env, &o, &e));
    put(e, 0);
    raft_batch_init(&b, env_heap(env));
    assert_st_ok(raft_batch_append(
        &b, 1, &(struct raft_entry){.index = 1, .term = 1, .data = SLICE_LIT("entry")}));
    assert_st_ok(raft_log_write(engine_raft_log(e), &b, true));
    raft_batch_deinit(&b);
    assert_st_ok(engine_checkpoint(e));
    engine_close(e);
}

/* The log ends behind its first record now, as if a torn write had been the last thing. */
static void lose_end_of_log(struct env *env, void *arg)
{
    static const char zeros[3000];
    struct env_file  *f;
    char              path[100];

    (void)arg;
    assert_true(find_file(env, ".log", path, sizeof path));
    assert_st_ok(env_file_open(env, path, ENV_WRITE, &f));
    assert_st_ok(env_file_write_at(f, zeros, sizeof zeros, 256, ENV_INLINE));
    env_file_close(f);
}

/* The only segment seems never to have been begun. */
static void damage_header(struct env *env, void *arg)
{
    struct env_file *f;
    char             path[100];

    (void)arg;
    assert_true(find_file(env, ".log", path, sizeof path));
    assert_st_ok(env_file_open(env, path, ENV_WRITE, &f));
    assert_st_ok(env_file_write_at(f, "x", 1, 20, ENV_INLINE));
    env_file_close(f);
}

/* Damage that makes the next open rewrite the manifest. */
static void tear_manifest(struct env *env, void *arg)
{
    struct scenario *s = arg;
    struct env_file *f;
    uint64_t         size;

    assert_true(find_file(env, ".manifest", s->manifest, sizeof s->manifest));
    assert_st_ok(env_file_open(env, s->manifest, ENV_WRITE, &f));
    assert_st_ok(env_file_size(f, &size));
    assert_st_ok(env_file_write_at(f, "torn", 4, size - 4, ENV_INLINE));
    env_file_close(f);
}

static void check_manifest(struct env *env, void *arg)
{
    struct scenario *s = arg;
    char             path[100];

    assert_true(find_file(env, ".manifest", path, sizeof path));
    assert_string_equal(path, s->manifest);
}

static void assert_says(const struct scenario *s, const char *words)
{
    if (strstr(s->message, words) == NULL)
        fail_msg("\"%s\" does not say \"%s\"", s->message, words);
}

static void no_current(void **state)
{
    struct scenario s;

    (void)state;
    scenario_init(&s);
    sim_do(s.sim, s.node, write_store, &s);
    sim_do(s.sim, s.node, lose_current, &s);
    sim_do(s.sim, s.node, open_corrupt, &s);
    assert_says(&s, "has tables, but its file \"current\" is gone");
    sim_do(s.sim, s.node, lose_tables, &s);
    sim_do(s.sim, s.node, open_corrupt, &s);
    assert_says(&s, "the log begins with record ");
    sim_free(s.sim);
}

static void no_segment(void **state)
{
    struct scenario s;

    (void)state;
    scenario_init(&s);
    sim_do(s.sim, s.node, write_store, &s);
    sim_do(s.sim, s.node, lose_segments, &s);
    sim_do(s.sim, s.node, open_corrupt, &s);
    assert_says(&s, "the segment before it is missing or damaged");
    sim_free(s.sim);
}

static void lost_raft_entry(void **state)
{
    struct scenario s;

    (void)state;
    scenario_init(&s);
    sim_do(s.sim, s.node, write_raft_log, &s);
    sim_do(s.sim, s.node, lose_end_of_log, &s);
    sim_do(s.sim, s.node, open_corrupt, &s);
    assert_says(&s, "a record is damaged");
    sim_free(s.sim);
}

/* Its records were all in tables, but for one of a Raft log. */
static void damaged_header(void **state)
{
    struct scenario s;

    (void)state;
    scenario_init(&s);
    sim_do(s.sim, s.node, write_raft_log, &s);
    sim_do(s.sim, s.node, damage_header, &s);
    sim_do(s.sim, s.node, open_corrupt, &s);
    assert_says(&s, "its header is damaged");
    sim_free(s.sim);
}

/* An open that finds damage changes nothing, so that the store can still be repaired. */
static void refused_as_it_is(void **state)
{
    struct scenario s;

    (void)state;
    scenario_init(&s);
    sim_do(s.sim, s.node, write_store, &s);
    sim_do(s.sim, s.node, tear_manifest, &s);
    sim_do(s.sim, s.node, lose_segments, &s);
    sim_do(s.sim, s.node, open_corrupt, &s);
    sim_do(s.sim, s.node, check_manifest, &s);
    sim_free(s.sim);
}

static void no_identity(void **state)
{
    struct scenario s;

    (void)state;
    for (int little = 0; little < 2; little++) {
        scenario_init(&s);
        sim_do(s.sim, s.node, little ? write_little : write_store, &s);
        sim_do(s.sim, s.node, lose_identity, &s);
        sim_do(s.sim, s.node, open_corrupt, &s);
        assert_says(&s, "has lost its identity file");
        /* Nothing was deleted on the way. */
        sim_do(s.sim, s.node, lose_segments, &s);
        sim_free(s.sim);
    }
}

/* The process that created the directories may have been killed before their names were durable. */
static void killed_making(void **state)
{
    bool was_killed = true;

    (void)state;
    for (uint64_t io = 1; was_killed; io++) {
        struct scenario s;

        scenario_init(&s);
        s.path = "several/directories/store";
        sim_crash_at_io(s.node, io, SIM_KILL);
        was_killed = !sim_try(s.sim, s.node, write_little, &s);
        sim_crash_at_io(s.node, 0, SIM_KILL);
        if (was_killed)
            sim_restart(s.node);
        sim_do(s.sim, s.node, write_store, &s);
        sim_crash(s.node, SIM_POWER_LOSS);
        sim_restart(s.node);
        sim_do(s.sim, s.node, check_store, &s);
        sim_free(s.sim);
    }
}

static void lose_victim(struct env *env, void *arg)
{
    struct scenario *s = arg;
    struct arena    *arena = arena_new(env_heap(env), NULL);
    const char     **names;
    size_t           count;

    assert_st_ok(env_list_dir(env, "store", arena, &names, &count));
    s->has_victim = s->victim < count;
    if (s->has_victim) {
        const char *path = arena_printf(arena, "store/%s", names[s->victim]);

        assert_st_ok(s->empties ? env_file_replace(env, path, SLICE_EMPTY) : env_unlink(env, path));
    }
    arena_free(arena);
}

static void read_all_or_fail(struct env *env, void *arg)
{
    const struct scenario *s = arg;
    struct engine_options  o = options_of(s);
    struct engine         *e;
    status                 st = engine_open(env, &o, &e);

    if (st_ok(st)) {
        st = check_keys(e, s->put_count);
        engine_close(e);
    }
    assert_true(st_ok(st) || status_code(st) == ST_CORRUPT || status_code(st) == ST_UNDEFINED_FILE);
    st_clear(st);
}

/* Returns false if the store has fewer files. */
static bool crash_and_lose(unsigned put_count, unsigned victim, bool empties)
{
    struct scenario s;

    scenario_init(&s);
    s.put_count = put_count;
    s.victim = victim;
    s.empties = empties;
    assert_false(sim_try(s.sim, s.node, write_until_killed, &s));
    sim_restart(s.node);
    sim_do(s.sim, s.node, lose_victim, &s);
    sim_do(s.sim, s.node, read_all_or_fail, &s);
    sim_free(s.sim);
    return s.has_victim;
}

static void any_file_after_crash(void **state)
{
    (void)state;
    for (unsigned put_count = 1; put_count < 120; put_count += 1 + put_count / 8)
        for (unsigned victim = 0; crash_and_lose(put_count, victim, false); victim++)
            assert_true(crash_and_lose(put_count, victim, true));
}

/* Bulk loads leave no log records, so only the manifest knows of their tables. */
static void load_until_killed(struct env *env, void *arg)
{
    struct scenario      *s = arg;
    struct engine_options o = options_of(s);
    struct engine        *e;

    assert_st_ok(engine_open(env, &o, &e));
    for (unsigned n = 0; n < s->put_count; n++) {
        struct engine_builder *b;
        char                   key[16], value[600];

        memset(value, (int)n, sizeof value);
        snprintf(key, sizeof key, "key/%04u", n);
        assert_st_ok(engine_builder_open(e, &(struct engine_builder_options){0}, &b));
        assert_st_ok(engine_builder_put(b, slice_cstr(key), 1, slice_make(value, sizeof value)));
        assert_st_ok(engine_ingest(e, b, 0, 0));
        engine_builder_close(b);
    }
    sim_crash_at_io(s->node, 1, SIM_POWER_LOSS);
    put(e, s->put_count);
    fail_msg("the node has not crashed");
}

/* Cuts or zeroes the newest file with the suffix from s->cut_at on, if it has data there. */
static void cut_victim(struct env *env, void *arg)
{
    struct scenario            *s = arg;
    SCOPED(arena) struct arena *a = arena_new(env_heap(env), NULL);
    const char                **names, *path = "";
    size_t                      count;
    slice                       bytes;

    assert_st_ok(env_list_dir(env, "store", a, &names, &count));
    for (size_t i = 0; i < count; i++) {
        const char *name = arena_printf(a, "store/%s", names[i]);

        if (strstr(name, s->suffix) != NULL && strcmp(name, path) > 0)
            path = name;
    }
    assert_st_ok(env_file_read_all(env, path, 1 << 20, a, &bytes));
    char *changed = memcpy(arena_zalloc(a, bytes.size, 1), bytes.data, s->cut_at);

    s->has_victim = memcmp(changed, bytes.data, bytes.size) != 0;
    assert_st_ok(
        env_file_replace(env, path, slice_make(changed, s->empties ? bytes.size : s->cut_at)));
}

static void cut_everywhere(env_fn *write, unsigned count, const char *suffix, bool zeroes)
{
    struct scenario s;
    size_t          at = 0;

    do {
        scenario_init(&s);
        s.put_count = count;
        s.suffix = suffix;
        s.cut_at = at;
        s.empties = zeroes;
        assert_false(sim_try(s.sim, s.node, write, &s));
        sim_restart(s.node);
        sim_do(s.sim, s.node, cut_victim, &s);
        sim_do(s.sim, s.node, read_all_or_fail, &s);
        sim_free(s.sim);
        at += 8; /* the alignment of records */
    } while (s.has_victim);
    assert_true(at > 400);
}

static void cut_files(void **state)
{
    (void)state;
    cut_everywhere(load_until_killed, 3, ".manifest", false);
    cut_everywhere(load_until_killed, 3, ".manifest", true);
    cut_everywhere(write_until_killed, 2, ".log", false);
}

static void copy_of_reopened(void **state)
{
    struct scenario s;

    (void)state;
    scenario_init(&s);
    sim_do(s.sim, s.node, write_store, &s);
    sim_do(s.sim, s.node, copy_store, &s);
    sim_do(s.sim, s.node, check_store, &s);
    s.path = "copy";
    sim_do(s.sim, s.node, check_store, &s);
    sim_free(s.sim);
}

static void take_all_space(struct scenario *s)
{
    sim_disk_set_faults(s->node, &(struct sim_disk_faults){.space_max = sim_disk_used(s->node)});
}

static void start_on_full_disk(struct env *env, void *arg)
{
    struct engine_options o = options_of(arg);

    o.log_segment_size = 1 << 20;
    for (int start = 0; start < 8; start++) {
        struct engine      *e;
        struct engine_batch b;

        assert_st_ok(engine_open(env, &o, &e));
        take_all_space(arg);
        engine_batch_init(&b, NULL);
        assert_st_ok(engine_batch_delete(&b, SLICE_LIT("key"), 1 + start));
        assert_st_ok(engine_commit(e, &b, true));
        engine_batch_deinit(&b);
        engine_close(e);
        take_all_space(arg);
    }
}

static void disk_stays_full(void **state)
{
    struct scenario s;

    (void)state;
    scenario_init(&s);
    sim_do(s.sim, s.node, start_on_full_disk, &s);
    sim_free(s.sim);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        T("a segment that was begun is missed, though all that tables hold of it is there",
          damaged_header),
        T("an opening that finds damage changes nothing", refused_as_it_is),
        T("a store that has lost \"current\" is damaged, not empty", no_current),
        T("a log that begins behind the tables is damage", no_segment),
        T("a log that ends before the tables do may have lost Raft entries", lost_raft_entry),
        T("a store that has lost its identity is damaged, and keeps its files", no_identity),
        T("after a crash, a store that has lost any one file reports that or has all commits",
          any_file_after_crash),
        T("after a crash, a store whose manifest or log was cut anywhere reports that or has all "
          "commits",
          cut_files),
        T("a store starts repeatedly while another writer takes all space that is freed",
          disk_stays_full),
        T("a kill during the creation of a store does not harm the next start", killed_making),
        T("a copy of a reopened store is whole", copy_of_reopened),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
