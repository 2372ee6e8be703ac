/* linera-dump changes: copies the lines of a linera_json slot to standard output.
 * docs/guides/changes.md has the format and the guarantees.
 *
 * A line is queued, then written, then delivered: synced to a file, read by a command of --exec that
 * has then succeeded, or with --acknowledge taken from a pipe. The slot advances only over
 * transactions whose lines are all delivered. */
#include "transfer.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <poll.h>
#include <signal.h>
#include <spawn.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

enum {
    TICK_MS = 200,          /* between acknowledgements, which are also the heartbeat */
    SILENCE_MS = 10 * 1000, /* a healthy node sends a keepalive every second */
    RECONNECT_MS = 1000,
    BATCH_MS = 1000, /* with --follow, a command gets further transactions for so long */
    DRAIN_MS = 5,    /* no event reports that a pipe is empty */
    QUEUE_SIZE = 64 << 10,
    DATA_HEADER_SIZE = 25,
    KEEPALIVE_SIZE = 18,
};

/* The transactions below `lsn` end within the first `size` bytes of the output. */
struct mark {
    uint64_t lsn, size;
};

struct changes {
    const struct transfer_options *options;
    PGconn                        *conn;
    bool                           has_started, had_slot;
    uint64_t                       end_lsn;
    uint64_t                       line_lsn, line_seq; /* of the last line received */

    int         output; /* standard output, or the pipe to the command */
    mode_t      output_mode;
    bool        is_terminal, advances_slot;
    pid_t       command; /* of --exec; 0: none is running */
    uint64_t    command_started_ms;
    struct buf  queue;
    uint64_t    written;
    bool        has_lost_reader;
    struct mark received, delivered;
    struct mark awaited; /* an earlier `received`: a slow reader never reaches the latest */
    uint64_t    acknowledged_ms;
};

static volatile sig_atomic_t is_stopping;

static void on_signal(int number)
{
    (void)number;
    is_stopping = 1;
}

/* A command would inherit SIG_IGN. */
static void ignore_signal(int number)
{
    (void)number;
}

static uint64_t now_ms(void)
{
    struct timespec t;

    clock_gettime(CLOCK_MONOTONIC, &t);
    return (uint64_t)t.tv_sec * 1000 + (uint64_t)t.tv_nsec / 1000000;
}

/* Returns the events that occurred. */
static int await_events(int fd, short events, int timeout_ms)
{
    struct pollfd p = {.fd = fd, .events = events};

    return poll(&p, 1, timeout_ms) > 0 ? p.revents : 0;
}

static bool parse_lsn(const char *text, uint64_t *out)
{
    unsigned high, low;
    char     rest;

    if (strchr(text, '-') != NULL || sscanf(text, "%8X/%8X%c", &high, &low, &rest) != 2)
        return false;
    *out = (uint64_t)high << 32 | low;
    return true;
}

/* ---- output ---- */

static status output_failure(struct changes *c, int error)
{
    if (c->options->exec != NULL)
        return status_new(ST_IO_ERROR, "the command of --exec did not read all of its input");
    c->has_lost_reader = error == EPIPE;
    return status_new(ST_IO_ERROR, "could not write to standard output: %s", strerror(error));
}

static status update_delivered(struct changes *c)
{
    int unread = 0;

    if (c->command != 0)
        return STATUS_OK;
    if (c->options->exec == NULL) {
        if (S_ISFIFO(c->output_mode) && ioctl(c->output, FIONREAD, &unread) != 0)
            return output_failure(c, errno);
        /* A reader that has exited may not have processed what it read last. */
        if (await_events(c->output, 0, 0) != 0)
            return output_failure(c, EPIPE);
    }
    if (c->received.size + unread <= c->written)
        c->awaited = c->received;
    if (c->awaited.size + unread > c->written)
        return STATUS_OK;
    if (S_ISREG(c->output_mode) && c->awaited.size > c->delivered.size && fsync(c->output) != 0)
        return output_failure(c, errno);
    c->delivered = c->awaited;
    c->awaited = c->received;
    return STATUS_OK;
}

/* Fails only because of the output. The next read reports a broken connection. */
static status acknowledge(struct changes *c)
{
    SCOPED(buf) struct buf message = {0};

    TRY_RETURN(update_delivered(c));
    buf_put_u8(&message, 'r');
    for (int i = 0; i < 3; i++) /* written, flushed, applied */
        buf_put_u64be(&message, c->advances_slot ? c->delivered.lsn : 0);
    buf_put_u64be(&message, 0); /* the time */
    buf_put_u8(&message, 0);    /* no reply is requested */
    if (PQputCopyData(c->conn, (const char *)message.data, (int)message.size) == 1)
        PQflush(c->conn);
    c->acknowledged_ms = now_ms();
    return STATUS_OK;
}

static status tick(struct changes *c)
{
    return now_ms() >= c->acknowledged_ms + TICK_MS ? acknowledge(c) : STATUS_OK;
}

/* Unlike sh, bash can report the failure of any part of a pipeline. */
static status start_command(struct changes *c)
{
    const char                *argv[] = {"bash", "-o", "pipefail", "-c", c->options->exec, NULL};
    posix_spawn_file_actions_t actions;
    int                        ends[2], error;
    pid_t                      pid;

    if (pipe2(ends, O_CLOEXEC) != 0)
        return status_new(ST_IO_ERROR, "could not create a pipe: %s", strerror(errno));
    posix_spawn_file_actions_init(&actions);
    posix_spawn_file_actions_adddup2(&actions, ends[0], STDIN_FILENO);
    error = posix_spawnp(&pid, argv[0], &actions, NULL, (char **)(uintptr_t)argv, environ);
    posix_spawn_file_actions_destroy(&actions);
    close(ends[0]);
    if (error != 0) {
        close(ends[1]);
        return status_new(ST_IO_ERROR, "could not run bash for --exec: %s", strerror(error));
    }
    c->command = pid;
    c->output = ends[1];
    c->command_started_ms = now_ms();
    return STATUS_OK;
}

/* End the input of the command, if one is running, and wait for it. After an error, nothing more
 * may be acknowledged. */
static status end_command(struct changes *c)
{
    int   unread = 0, code = 0;
    pid_t ended;

    if (c->command == 0)
        return STATUS_OK;
    for (bool has_reader = true;
         ioctl(c->output, FIONREAD, &unread) == 0 && unread > 0 && has_reader;) {
        has_reader = await_events(c->output, 0, DRAIN_MS) == 0;
        st_clear(tick(c)); /* only a heartbeat while the command runs, so it cannot fail */
    }
    close(c->output);
    while ((ended = waitpid(c->command, &code, WNOHANG)) == 0) {
        poll(NULL, 0, DRAIN_MS);
        st_clear(tick(c));
    }
    c->command = 0;
    if (ended < 0)
        return status_new(ST_IO_ERROR, "could not wait for the command of --exec: %s",
                          strerror(errno));
    if (code != 0)
        return status_hint(status_new(ST_IO_ERROR, "the command of --exec %s %d",
                                      WIFEXITED(code) ? "exited with code" : "was ended by signal",
                                      WIFEXITED(code) ? WEXITSTATUS(code) : WTERMSIG(code)),
                           "the next run repeats its changes");
    return unread > 0 ? output_failure(c, EPIPE) : STATUS_OK;
}

/* A writable pipe takes PIPE_BUF bytes without blocking. Whole lines are preferred, so that a
 * signal rarely has to wait for the reader. */
static size_t write_size(const struct changes *c, slice rest)
{
    if (S_ISREG(c->output_mode) || rest.size <= PIPE_BUF)
        return rest.size;

    const char *end = memrchr(rest.data, '\n', PIPE_BUF);
    return end != NULL ? (size_t)(end + 1 - rest.data) : PIPE_BUF;
}

/* After a signal, this completes the current line and drops the others. */
static status write_queue(struct changes *c)
{
    slice rest = buf_slice(&c->queue);

    if (c->is_terminal) { /* only stdio guards it */
        if (fwrite(buf_cstr(&c->queue), 1, rest.size, stdout) < rest.size)
            return output_failure(c, errno);
        c->written += rest.size;
        rest = SLICE_EMPTY;
    }
    if (c->options->exec != NULL && c->command == 0 && rest.size > 0 && !is_stopping)
        TRY_RETURN(start_command(c));
    for (bool is_in_line = false; rest.size > 0 && (is_in_line || !is_stopping);) {
        TRY_RETURN(tick(c));
        if (await_events(c->output, POLLOUT, TICK_MS) == 0)
            continue;

        ssize_t n = write(c->output, rest.data, write_size(c, rest));
        if (n < 0 && errno != EINTR && errno != EAGAIN) {
            int error = errno;

            TRY_RETURN(end_command(c)); /* its exit code is the better explanation */
            return output_failure(c, error);
        }
        if (n > 0) {
            is_in_line = rest.data[n - 1] != '\n';
            rest = slice_from(rest, (size_t)n);
            c->written += (uint64_t)n;
        }
    }
    buf_reset(&c->queue);
    return tick(c);
}

/* ---- the stream ---- */

static void advance(struct changes *c, uint64_t lsn)
{
    if (lsn > c->received.lsn)
        c->received = (struct mark){MIN(lsn, c->end_lsn), c->written + c->queue.size};
}

/* The first has the slot's position. A run up to the present goes beyond that and confirms a whole
 * keepalive, so that the slot of an idle database does not expire. */
static void take_keepalive(struct changes *c, uint64_t lsn)
{
    if (c->options->end_lsn == NULL)
        c->end_lsn = MAX(c->end_lsn, lsn + (c->received.lsn == 0));
    advance(c, lsn);
}

/* libpq ends each message with a zero byte. */
static status take_message(struct changes *c, slice message)
{
    char     op[16], lsn_text[18];
    uint64_t lsn, seq;

    if (message.data[0] == 'k' && message.size >= KEEPALIVE_SIZE) {
        take_keepalive(c, get_u64be(message.data + 1));
        return STATUS_OK;
    }
    if (message.data[0] != 'w' || message.size < DATA_HEADER_SIZE ||
        sscanf((const char *)message.data + DATA_HEADER_SIZE,
               "{\"op\":\"%15[a-z]\",\"lsn\":\"%17[^\"]\",\"seq\":%" SCNu64, op, lsn_text,
               &seq) != 3 ||
        !parse_lsn(lsn_text, &lsn))
        return status_new(ST_PROTOCOL_VIOLATION, "unexpected message in the replication stream");
    if (lsn >= c->end_lsn) {
        advance(c, c->end_lsn);
        return STATUS_OK;
    }
    if (lsn == c->line_lsn && seq <= c->line_seq) /* the connection broke in this transaction */
        return STATUS_OK;
    c->line_lsn = lsn;
    c->line_seq = seq;

    bool is_commit = strcmp(op, "commit") == 0;
    if (c->options->transactions || !(is_commit || strcmp(op, "begin") == 0)) {
        buf_append_slice(&c->queue, slice_from(message, DATA_HEADER_SIZE));
        buf_put_u8(&c->queue, '\n');
    }
    if (is_commit)
        advance(c, get_u64be(message.data + 1));
    return c->queue.size >= QUEUE_SIZE ? write_queue(c) : STATUS_OK;
}

/* Wait for at most one tick. Time spent on the output does not count as silence. */
static status await_input(PGconn *conn, int *silence_ms)
{
    *silence_ms = await_events(PQsocket(conn), POLLIN, TICK_MS) != 0 ? 0 : *silence_ms + TICK_MS;
    if (*silence_ms >= SILENCE_MS)
        return status_new(ST_CONNECTION_FAILURE, "the server has stopped responding");
    return PQconsumeInput(conn) ? STATUS_OK
                                : status_new(ST_CONNECTION_FAILURE, "the connection was lost");
}

/* Unlike server_end_copy(), this also returns if only the server has ended its half. */
static status end_of_stream(PGconn *conn)
{
    PGresult *result = PQgetResult(conn);
    status    st = connect_result(conn, result);

    PQclear(result);
    return st;
}

/* With --follow, end the command between two transactions, so that the slot can advance. */
static status end_batch_if_due(struct changes *c)
{
    if (c->command == 0 || !c->options->follow || c->received.size < c->written + c->queue.size ||
        now_ms() < c->command_started_ms + BATCH_MS)
        return STATUS_OK;
    TRY_RETURN(write_queue(c));
    TRY_RETURN(end_command(c));
    return acknowledge(c);
}

static status receive(struct changes *c)
{
    for (int silence_ms = 0; !is_stopping && c->received.lsn < c->end_lsn;) {
        TRY_RETURN(end_batch_if_due(c));

        char *data;
        int   size = PQgetCopyData(c->conn, &data, true);

        if (size > 0) {
            status st = take_message(c, slice_make(data, (size_t)size));

            PQfreemem(data);
            TRY_RETURN(st);
            continue;
        }
        TRY_RETURN(write_queue(c));
        if (size == -1)
            TRY_RETURN(end_of_stream(c->conn));
        if (size < 0)
            return status_new(ST_CONNECTION_FAILURE, "the server has ended the stream");
        TRY_RETURN(await_input(c->conn, &silence_ms));
    }
    return write_queue(c);
}

/* The server stores the last acknowledgement and releases the slot before it ends the stream. */
static status finish(struct changes *c)
{
    char *data;

    TRY_RETURN(end_command(c));
    TRY_RETURN(acknowledge(c));
    while (!is_stopping && c->delivered.size < c->received.size) {
        poll(NULL, 0, DRAIN_MS);
        TRY_RETURN(update_delivered(c));
        TRY_RETURN(c->delivered.size < c->received.size ? tick(c) : acknowledge(c));
    }
    PQputCopyEnd(c->conn, NULL);
    for (int size, silence_ms = 0; (size = PQgetCopyData(c->conn, &data, true)) >= 0;) {
        PQfreemem(data);
        if (size == 0)
            TRY_RETURN(await_input(c->conn, &silence_ms));
    }
    return end_of_stream(c->conn);
}

/* ---- connecting ---- */

static const char *quote_text(struct arena *a, const char *text)
{
    SCOPED(buf) struct buf quoted = {0};

    for (; *text != '\0'; text++)
        buf_append(&quoted, *text == '\'' ? "''" : text, *text == '\'' ? 2 : 1);
    return arena_printf(a, "'%s'", buf_cstr(&quoted));
}

/* Whether nothing would tell that the reader of the output has processed its lines. */
static bool is_unconfirmed(const struct changes *c)
{
    return c->advances_slot && !S_ISREG(c->output_mode) && c->options->exec == NULL &&
           !c->options->acknowledge;
}

static int refuse_output(void)
{
    return cli_usage_error(
        PROGRAM,
        "standard output is not a regular file, so the changes would be lost if its reader "
        "failed; use --exec COMMAND to acknowledge them when the command has succeeded, "
        "--peek to leave them in the slot, or --acknowledge to accept that risk");
}

/* Check or create the slot, and find the present. */
static status prepare(struct changes *c, struct arena *a)
{
    const struct transfer_options *o = c->options;
    const char                    *slot = quote_text(a, o->slot);
    PGresult                      *result;

    TRY_RETURN(connect_query(c->conn,
                             arena_printf(a,
                                          "SELECT pg_current_wal_lsn(), (SELECT plugin FROM "
                                          "pg_replication_slots WHERE slot_name = %s)",
                                          slot),
                             &result));
    const char *plugin = arena_strdup(a, PQgetvalue(result, 0, 1));
    if (!o->follow && o->end_lsn == NULL)
        parse_lsn(PQgetvalue(result, 0, 0), &c->end_lsn);
    PQclear(result);
    c->had_slot = *plugin != '\0';
    if (strcmp(plugin, "linera_json") == 0)
        return STATUS_OK;
    if (*plugin != '\0')
        return status_new(ST_WRONG_STATE,
                          "replication slot \"%s\" uses the plugin %s, not linera_json", o->slot,
                          plugin);
    if (!o->create_slot)
        return status_hint(
            status_new(ST_UNDEFINED_OBJECT, "replication slot \"%s\" does not exist", o->slot),
            "use --create-slot to create it");
    return connect_query(
        c->conn,
        arena_printf(a, "SELECT pg_create_logical_replication_slot(%s, 'linera_json')", slot),
        NULL);
}

/* As connect_query(), but a silent server fails it. */
static status run_command(PGconn *conn, const char *sql)
{
    PQsendQuery(conn, sql);
    for (int silence_ms = 0;;) {
        while (PQisBusy(conn))
            TRY_RETURN(await_input(conn, &silence_ms));

        PGresult *result = PQgetResult(conn);
        bool      is_last = result == NULL || PQresultStatus(result) == PGRES_COPY_BOTH;
        status    st = is_last ? STATUS_OK : connect_result(conn, result);

        PQclear(result);
        if (is_last || !st_ok(st))
            return st;
    }
}

static status start(struct changes *c)
{
    const struct transfer_options *o = c->options;
    SCOPED(arena) struct arena    *a = arena_new(NULL, NULL);
    SCOPED(buf) struct buf         command = {0}, names = {0};

    TRY_RETURN(server_connect(o, &c->conn));
    TRY_RETURN(run_command(
        c->conn,
        "SET TimeZone = 'UTC'; SET search_path = ''; SET standard_conforming_strings = on"));
    if (!c->has_started)
        TRY_RETURN(prepare(c, a));
    if (is_unconfirmed(c)) /* this run may only create the slot */
        return STATUS_OK;
    buf_printf(&command, "START_REPLICATION SLOT %s LOGICAL %X/%X", quote_name(a, o->slot),
               (unsigned)(c->received.lsn >> 32), (unsigned)c->received.lsn);
    for (size_t i = 0; i < o->publications.count; i++)
        buf_printf(&names, "%s%s", i > 0 ? "," : "", quote_name(a, o->publications.items[i]));
    if (names.size > 0)
        buf_printf(&command, " (publication_names %s)", quote_text(a, buf_cstr(&names)));
    TRY_RETURN(run_command(c->conn, buf_cstr(&command)));
    c->has_started = true;
    return STATUS_OK;
}

static status stream_once(struct changes *c)
{
    status st;

    TRY(st, start(c), done);
    if (!c->has_started)
        goto done;
    TRY(st, receive(c), done);
    st = finish(c);
done:
    PQfinish(c->conn);
    c->conn = NULL;
    return st;
}

/* The SQLSTATE classes are connection, rollback and shutdown. A slot stays in use until its node
 * notices that the previous connection is broken. */
static bool is_transient(status st)
{
    const char *state = status_sqlstate(st);

    return status_code(st) == ST_OBJECT_IN_USE || strncmp(state, "080", 3) == 0 ||
           strncmp(state, "40", 2) == 0 || strncmp(state, "57", 2) == 0;
}

static status stream(struct changes *c)
{
    while (!is_stopping) {
        status st = stream_once(c);

        if (st_ok(st) || !c->options->follow || !c->has_started || !is_transient(st))
            return st;
        fprintf(stderr, "%s: %s; reconnecting\n", PROGRAM, status_message(st));
        st_clear(st);
        poll(NULL, 0, RECONNECT_MS);
        TRY_RETURN(update_delivered(c));
    }
    return STATUS_OK;
}

int transfer_changes(const struct transfer_options *o)
{
    struct changes   c = {o, .end_lsn = UINT64_MAX, .output = STDOUT_FILENO};
    struct sigaction stop = {.sa_handler = on_signal, .sa_flags = SA_RESETHAND};
    struct stat      output;

    if (o->slot == NULL)
        return cli_usage_error(PROGRAM, "changes requires --slot");
    if (o->end_lsn != NULL && !parse_lsn(o->end_lsn, &c.end_lsn))
        return cli_usage_error(PROGRAM, "--end-lsn must look like 16/B374D848, not \"%s\"",
                               o->end_lsn);
    if (fstat(STDOUT_FILENO, &output) != 0)
        return cli_fail(PROGRAM, output_failure(&c, errno));
    if (o->acknowledge && (o->peek || o->exec != NULL))
        return cli_usage_error(PROGRAM, "--acknowledge cannot be used with --peek or --exec");
    c.output_mode = o->exec != NULL ? S_IFIFO : output.st_mode;
    c.is_terminal = o->exec == NULL && isatty(STDOUT_FILENO);
    c.advances_slot = !o->peek && (o->acknowledge || !c.is_terminal);
    if (is_unconfirmed(&c) && (!o->create_slot || o->follow))
        return refuse_output();
    sigaction(SIGINT, &stop, NULL);
    sigaction(SIGTERM, &stop, NULL);
    signal(SIGPIPE, ignore_signal);
    signal(SIGCHLD, SIG_DFL); /* if it is ignored, a command leaves no exit code */

    status st = stream(&c);
    st_clear(end_command(&c)); /* after a failure or a signal; its lines are not acknowledged */
    buf_deinit(&c.queue);
    signal(SIGPIPE, SIG_DFL);
    if (c.has_lost_reader)
        raise(SIGPIPE);
    if (!st_ok(st))
        return cli_fail(PROGRAM, st);
    if (is_unconfirmed(&c) && c.had_slot)
        return refuse_output();
    return is_stopping && (!o->follow || o->end_lsn != NULL) ? CLI_INTERRUPTED : CLI_DONE;
}
