#include "client/scratch.h"

#include <errno.h>
#include <fcntl.h>
#include <ftw.h>
#include <libgen.h>
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/random.h>
#include <sys/wait.h>
#include <unistd.h>

#include <sodium.h>

#include "client/connect.h"
#include "client/store_key.h"

#define NODE_PROGRAM "linera-node"
#define SUPERUSER    "linera_scratch"
#define ANY_PORT     "127.0.0.1:0"

enum { WORDS_MAX = 32, LINE_MAX_SIZE = 8192, OPEN_DIRECTORIES = 16, CANNOT_RUN = 127 };

static status system_error(const char *what)
{
    return status_new(ST_IO_ERROR, "could not %s: %s", what, strerror(errno));
}

static const char *path_in(const struct scratch *s, const char *name)
{
    return arena_printf(s->arena, "%s/%s", s->directory, name);
}

/* Prefer the binary next to this program, which is from the same release. */
static const char *find_program(struct arena *a)
{
    char        self[PATH_MAX] = "";
    const char *beside;

    if (readlink("/proc/self/exe", self, sizeof self - 1) <= 0)
        return NODE_PROGRAM;
    beside = arena_printf(a, "%s/" NODE_PROGRAM, dirname(self));
    return access(beside, X_OK) == 0 ? beside : NODE_PROGRAM;
}

static void list_words(const struct scratch *s, const char *words[WORDS_MAX])
{
    const char *const options[][2] = {{"--store", path_in(s, "store")},
                                      {"--certs", path_in(s, "certs")},
                                      {"--user", s->superuser},
                                      {"--sql", ANY_PORT},
                                      {"--http", ANY_PORT},
                                      {"--rpc", ANY_PORT},
                                      {"--log-level", "error"},
                                      {"--backup-to", s->backup_url},
                                      {"--backup-credentials", s->credentials_file},
                                      {"--store-key", s->is_encrypted ? "/dev/stdin" : NULL}};
    size_t            count = 0;

    words[count++] = find_program(s->arena);
    words[count++] = "--admin-only";
    for (size_t i = 0; i < ARRAY_LEN(options); i++) {
        if (options[i][1] != NULL) {
            words[count++] = options[i][0];
            words[count++] = options[i][1];
        }
    }
    words[count] = NULL;
}

/* Runs in the child. A separate process group shields the node from terminal signals. */
static void become_node(const struct scratch *s, const char *const *words, pid_t parent, int input,
                        int output)
{
    if (prctl(PR_SET_PDEATHSIG, SIGKILL) != 0 || getppid() != parent || setpgid(0, 0) != 0 ||
        dup2(input, STDIN_FILENO) < 0 || dup2(output, STDOUT_FILENO) < 0 ||
        fcntl(s->lifeline, F_SETFD, 0) != 0)
        _exit(CANNOT_RUN);
    signal(SIGTTOU, SIG_IGN); /* it reports errors to our terminal */
    unsetenv("NOTIFY_SOCKET");
    execvp(words[0], (char *const *)(uintptr_t)words);
    fprintf(stderr, "%s: could not run %s: %s\n", s->program, words[0], strerror(errno));
    _exit(CANNOT_RUN);
}

/* Returns a pipe that contains a new store key, followed by EOF. */
static status pipe_key(int *out)
{
    uint8_t key[STORE_KEY_BYTES];
    char    hex[2 * STORE_KEY_BYTES + 1];
    int     ends[2];
    status  st;

    if (getrandom(key, sizeof key, 0) != sizeof key || pipe2(ends, O_CLOEXEC) != 0)
        return system_error("generate a key for the scratch node");
    sodium_bin2hex(hex, sizeof hex, key, sizeof key);
    st = write(ends[1], hex, 2 * STORE_KEY_BYTES) > 0 ? STATUS_OK : system_error("write to a pipe");
    close(ends[1]);
    *out = ends[0];
    return st;
}

/* *line stays empty if the node exits instead, or a signal is caught. */
static status spawn(struct scratch *s, char line[LINE_MAX_SIZE])
{
    const char *words[WORDS_MAX];
    pid_t       self = getpid();
    int         input = -1, output[2] = {-1, -1};
    size_t      size = 0;
    ssize_t     n;
    status      st;

    list_words(s, words);
    TRY(st, pipe_key(&input), done);
    TRY(st, pipe2(output, O_CLOEXEC) == 0 ? STATUS_OK : system_error("create a pipe"), done);
    s->pid = fork();
    if (s->pid == 0)
        become_node(s, words, self, input, output[1]);
    st = s->pid > 0 ? STATUS_OK : system_error("start the scratch node");
    close(output[1]);
    while (st_ok(st) && strchr(line, '\n') == NULL &&
           (n = read(output[0], line + size, LINE_MAX_SIZE - 1 - size)) > 0)
        size += (size_t)n;
    close(output[0]);
done:
    if (input >= 0)
        close(input);
    return st;
}

/* Credentials for another cluster must not be sent to this node. */
static void replace_credentials(const struct scratch *s)
{
    static const char *const prefixes[] = {"PG", "LINERA_API_TOKEN", PASSWORD_VARIABLE,
                                           "LINERA_URL"};

    for (size_t i = 0; i < ARRAY_LEN(prefixes); i++) {
        for (char **e = environ; *e != NULL;) {
            if (strncmp(*e, prefixes[i], strlen(prefixes[i])) != 0 || strchr(*e, '=') == NULL) {
                e++;
                continue;
            }
            unsetenv(arena_cstr(s->arena, slice_make(*e, strcspn(*e, "="))));
            e = environ;
        }
    }
    setenv(CERTS_VARIABLE, path_in(s, "certs"), 1);
    setenv(USER_VARIABLE, s->superuser, 1);
}

static int remove_entry(const char *path, const struct stat *info, int kind, struct FTW *place)
{
    (void)info, (void)kind, (void)place;
    return remove(path);
}

static void remove_directory(const struct scratch *s)
{
    if (nftw(s->directory, remove_entry, OPEN_DIRECTORIES, FTW_DEPTH | FTW_PHYS) != 0)
        dprintf(STDERR_FILENO, "%s: could not remove %s: %s\n", s->program, s->directory,
                strerror(errno));
}

/* Runs in a child, with all signals blocked. The pipe reaches EOF when the program and the node
 * have both exited, even by SIGKILL. A separate session keeps the janitor alive if their process
 * group is killed. */
static void become_janitor(const struct scratch *s, const int ends[2])
{
    char byte;

    setsid();
    close(ends[1]);
    close(STDIN_FILENO);
    close(STDOUT_FILENO);
    while (read(ends[0], &byte, 1) < 0 && errno == EINTR) {
    }
    remove_directory(s);
    _exit(0);
}

static status make_directory(struct scratch *s, const int ends[2])
{
    const char *temp = getenv("TMPDIR");
    char        real[PATH_MAX];

    temp = temp != NULL && temp[0] != '\0' ? temp : "/var/tmp"; /* /tmp is often in memory */
    if (realpath(temp, real) != NULL)
        s->directory = mkdtemp(arena_printf(s->arena, "%s/linera-scratch-XXXXXX", real));
    if (s->directory == NULL)
        return status_hint(system_error(arena_printf(s->arena, "create a directory in %s", temp)),
                           "set TMPDIR to a directory with enough space for the data");
    s->janitor = fork();
    if (s->janitor == 0)
        become_janitor(s, ends);
    if (s->janitor > 0)
        return STATUS_OK;
    status st = system_error("start a process");
    remove_directory(s);
    return st;
}

status scratch_open(struct scratch *s)
{
    sigset_t all, before;
    int      ends[2];

    if (pipe2(ends, O_CLOEXEC) != 0)
        return system_error("create a pipe");
    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, &before);
    status st = make_directory(s, ends);
    pthread_sigmask(SIG_SETMASK, &before, NULL);
    close(ends[0]);
    s->lifeline = ends[1];
    if (!st_ok(st))
        close(ends[1]);
    return st;
}

status scratch_start(struct scratch *s)
{
    char *line = arena_zalloc(s->arena, LINE_MAX_SIZE, 1);

    s->superuser = s->superuser != NULL ? s->superuser : SUPERUSER;
    TRY_RETURN(spawn(s, line));
    cJSON      *ready = cJSON_Parse(line);
    const char *http = cJSON_GetStringValue(cJSON_GetObjectItem(ready, "http"));
    const char *sql = cJSON_GetStringValue(cJSON_GetObjectItem(ready, "sql"));
    status      st;

    if (http == NULL || sql == NULL) {
        st = status_new(ST_WRONG_STATE, "the scratch node did not start");
    } else {
        s->sql_port = arena_strdup(s->arena, strrchr(sql, ':') + 1);
        replace_credentials(s);
        st = control_open(arena_printf(s->arena, "https://%s", http), &s->control);
    }
    cJSON_Delete(ready);
    return st;
}

static void wait_for(pid_t pid)
{
    while (waitpid(pid, NULL, 0) < 0 && errno == EINTR) {
    }
}

void scratch_close(struct scratch *s)
{
    control_close(s->control);
    if (s->pid > 0) {
        kill(s->pid, SIGKILL);
        wait_for(s->pid);
    }
    if (s->janitor > 0) {
        close(s->lifeline);
        wait_for(s->janitor);
    }
}

/* The settings of a restored database must not affect the row counts. */
status scratch_connect(const struct scratch *s, const char *database, PGconn **out)
{
    const char *const names[] = {"host",        "port",    "user",   "dbname",          "sslmode",
                                 "sslrootcert", "sslcert", "sslkey", "client_encoding", "options",
                                 NULL};
    const char *const values[] = {
        "127.0.0.1",
        s->sql_port,
        s->superuser,
        database,
        "verify-full",
        path_in(s, "certs/ca.crt"),
        arena_printf(s->arena, "%s/certs/client.%s.crt", s->directory, s->superuser),
        arena_printf(s->arena, "%s/certs/client.%s.key", s->directory, s->superuser),
        "UTF8",
        "-c statement_timeout=0 -c transaction_timeout=0 -c search_path=pg_catalog -c "
        "linera.as_of=",
        NULL};
    PGconn *conn = PQconnectdbParams(names, values, 0);
    status  st = PQstatus(conn) == CONNECTION_OK ? STATUS_OK : connect_failure(conn);

    if (st_ok(st))
        *out = conn;
    else
        PQfinish(conn);
    return st;
}
