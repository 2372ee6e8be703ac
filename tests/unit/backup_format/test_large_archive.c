/* What restores and retention cost in a large archive, by counts. The simulated object store lists
 * 50 names in one request. */
#include "tests/common/repository_world.h"

enum { BACKUPS = 20, SEGMENTS_PER_BACKUP = 200, END = (BACKUPS + 1) * SEGMENTS_PER_BACKUP };
enum { SEGMENT_IDS = 1000, TABLES = 100, TABLE_SEGMENTS = 20, ROW_SIZE = 4000 };

struct cost {
    uint64_t lists, gets, bytes, removes, us;
};

/* The cost since the last call. */
static struct cost measure(const struct repo *r, const char *what)
{
    static struct cost         last;
    struct objstore_sim_counts n = objstore_sim_counts(r->objects);
    struct cost                now = {n.lists, n.gets, n.get_bytes, n.removes, sim_now_us(r->sim)};
    struct cost c = {now.lists - last.lists, now.gets - last.gets, now.bytes - last.bytes,
                     now.removes - last.removes, now.us - last.us};

    last = now;
    if (what != NULL)
        print_message("%s: %d lists, %d gets of %d bytes, %d removes, %d ms\n", what, (int)c.lists,
                      (int)c.gets, (int)c.bytes, (int)c.removes, (int)(c.us / 1000));
    return c;
}

/* ---- many layers ---- */

static const char *pairs_at(const struct repo *r, int time)
{
    return arena_printf(r->arena, "a=%d", time);
}

static void write_long_archive(struct repo *r)
{
    for (int at = SEGMENTS_PER_BACKUP; at < END; at++) {
        if (at % SEGMENTS_PER_BACKUP == 0)
            repo_full(r, at / SEGMENTS_PER_BACKUP, at, pairs_at(r, at));
        repo_segment(r, SEGMENT_IDS + at + 1, at > SEGMENTS_PER_BACKUP ? SEGMENT_IDS + at : 0,
                     at / SEGMENTS_PER_BACKUP, at, at + 1, pairs_at(r, at + 1));
    }
    measure(r, NULL);
}

static struct cost restore(struct repo *r, const char *what, struct restore_point_request q,
                           int time)
{
    assert_string_equal(repo_read(r, q), pairs_at(r, time));
    return measure(r, what);
}

REPO_TEST(recent_points)
{
    struct repository_contents all;
    struct cost                c;

    write_long_archive(r);
    assert_st_ok(repository_list(r->env, r->store, r->arena, &all));
    assert_int_equal(measure(r, "list").gets, BACKUPS);
    c = restore(r, "the newest point", (struct restore_point_request){0}, END);
    assert_in_range(c.lists, 1, 11);
    assert_in_range(c.gets, 1, BACKUPS + 2 * SEGMENTS_PER_BACKUP + 5);
    c = restore(r, "a recent point", (struct restore_point_request){.as_of = AT(END - 190)},
                END - 190);
    assert_in_range(c.lists, 1, 7);
    assert_in_range(c.gets, 1, BACKUPS + 25);
    c = restore(r, "one backup", (struct restore_point_request){.backup_id = 1},
                SEGMENTS_PER_BACKUP);
    assert_int_equal(c.lists, 1);
    repo_full(r, BACKUPS + 1, END - 5, "a=0 b=0");
    c = restore(r, "after a backup that no segment names", (struct restore_point_request){0}, END);
    assert_in_range(c.lists, 1, 15);
}

static struct cost retain(struct repo *r, const char *what, struct retention keep)
{
    struct forget_decision *decisions;
    size_t                  count;

    measure(r, NULL);
    assert_st_ok(repository_forget(r->env, r->store, &(struct forget_request){.keep = keep},
                                   r->arena, &decisions, &count));
    assert_st_ok(
        repository_prune_forgotten(r->env, r->store, decisions, count, &(struct prune_result){0}));
    return measure(r, what);
}

REPO_TEST(retention_passes)
{
    struct prune_result left;
    struct cost         c;

    write_long_archive(r);
    c = retain(r, "nothing to remove", (struct retention){.last = BACKUPS, .within_us = 100000000});
    assert_in_range(c.lists, 1, 9);
    assert_int_equal(c.removes, 0);
    c = retain(r, "one backup to remove", (struct retention){.last = BACKUPS - 1});
    /* A layer has a folder with one file, a manifest, and the mark that it is gone. */
    assert_in_range(c.lists, 1, SEGMENTS_PER_BACKUP + 9);
    assert_int_equal(c.removes, 3 * SEGMENTS_PER_BACKUP);
    assert_in_range(c.us, 1, c.removes * 1000); /* a request takes 2.4 ms on average */
    assert_st_ok(repository_prune(r->env, r->store, true, &left));
    assert_int_equal(left.objects, 0);
    restore(r, NULL, (struct restore_point_request){.as_of = AT(401)}, 401);
}

/* ---- many tables ---- */

static slice table_key(const struct repo *r, int table)
{
    return slice_cstr(arena_printf(r->arena, "t%03d", table));
}

/* One incompressible row for each table, which begins with the time. Ten tables share a block. */
static void write_wide_segment(struct repo *r, int to)
{
    struct layer_header h = {.id = SEGMENT_IDS + to,
                             .kind = LAYER_ARCHIVE,
                             .cluster = 1,
                             .base = 1,
                             .parent = to > 2 ? SEGMENT_IDS + to - 1 : 0,
                             .from = AT(to - 1),
                             .to = AT(to)};
    slice               receipts[TABLES / 10];
    char                row[ROW_SIZE] = {(char)to};

    for (int i = 0; i < TABLES / 10; i++) {
        struct data_segment_writer *w = data_segment_writer_new(r->env, r->store, h.id, &r->key);

        for (int t = 10 * i; t < 10 * i + 10; t++) {
            struct layer_section s = {table_key(r, t), table_key(r, t + 1), h.from, h.to, false};

            env_random(r->env, row + 1, sizeof row - 1);
            assert_st_ok(data_segment_begin_section(w, &s));
            assert_st_ok(data_segment_add(w, s.start, h.to, false, slice_make(row, sizeof row)));
        }
        assert_st_ok(data_segment_finish(w, r->arena, &receipts[i]));
        data_segment_writer_free(w);
    }
    assert_st_ok(
        layer_finish(r->env, r->store, &h, &r->key, receipts, ARRAY_LEN(receipts), SLICE_EMPTY));
}

static status note_time(void *time, UNUSED slice key, slice value)
{
    *(int *)time = (uint8_t)value.data[0];
    return STATUS_OK;
}

/* The time of the table's row, or 0 if the scan is refused. */
static int scan_table(const struct repo *r, struct restore_point *m, int table)
{
    int time = 0;

    st_clear(restore_point_scan(m, table_key(r, table), table_key(r, table + 1), note_time, &time));
    return time;
}

REPO_TEST(one_table)
{
    struct restore_span   span = {table_key(r, 42), table_key(r, 43)};
    struct restore_point *m;

    repo_set_secret(r, 1);
    repo_full(r, 1, 1, "t042=old t043=old");
    for (int to = 2; to <= 1 + TABLE_SEGMENTS; to++)
        write_wide_segment(r, to);
    measure(r, NULL);
    assert_st_ok(repo_open(r, (struct restore_point_request){0}, &m));
    uint64_t all_bytes = measure(r, "all tables").bytes;
    restore_point_close(m);

    r->options.defers_from = SLICE_LIT("t");
    assert_st_ok(repo_open(r, (struct restore_point_request){0}, &m));
    assert_st_ok(restore_point_load(m, &span, 1));
    assert_int_equal(scan_table(r, m, 42), 1 + TABLE_SEGMENTS);
    assert_int_equal(scan_table(r, m, 43), 0);
    assert_in_range(measure(r, "one table").bytes, 1, all_bytes / 8);
    /* No row of another table was sorted. */
    assert_in_range(restore_point_size(m, SLICE_LIT("a"), SLICE_LIT("z")), ROW_SIZE,
                    2 * ROW_SIZE - 1);
    restore_point_close(m);

    /* The repair of an orphaned table reads rows before the restore has chosen its tables. */
    assert_st_ok(repo_open(r, (struct restore_point_request){0}, &m));
    assert_int_equal(scan_table(r, m, 43), 1 + TABLE_SEGMENTS);
    assert_st_ok(restore_point_load(m, &span, 1));
    assert_int_equal(scan_table(r, m, 42), 1 + TABLE_SEGMENTS);
    restore_point_close(m);
}

REPO_TEST(marked_segment)
{
    repo_full(r, 1, 1, "a=1");
    write_wide_segment(r, 2);
    assert_st_ok(layer_abandon(r->store, SEGMENT_IDS + 2));
    assert_int_equal(retain(r, NULL, (struct retention){.last = 1}).removes, 0);
    assert_string_equal(repo_faults(r), "");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        T("a restore lists the archive only from its backup on", recent_points),
        T("retention lists only the segments that it removes, and removes them concurrently",
          retention_passes),
        T("a restore of one table reads and sorts only the changes of that table", one_table),
        T("a recent segment that is marked as gone but has a manifest keeps its files",
          marked_segment),
    };

    return cmocka_run_group_tests_name("large archives", tests, NULL, NULL);
}
