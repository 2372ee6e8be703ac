/* linera-admin autoscale run: polls the cluster, and runs the commands that it asks for. The
 * cluster makes all decisions and keeps all state (lib/control/autoscale). */
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "admin.h"

enum { TICK_US = 20 * 1000, RENEWALS_PER_LEASE = 6, EXEC_FAILED = 127 };

struct runner {
    struct admin *admin;
    uint64_t      poll_us, lease_us; /* 0 until the cluster has responded */
    uint64_t      asked_us;          /* when the last successful request was sent */
    cJSON        *regions;           /* as last printed */
};

/* The caller owns *out. */
static status post(struct runner *r, const char *path, const char *flag, bool value,
                   uint64_t timeout_us, cJSON **out)
{
    cJSON   *body = cJSON_CreateObject();
    uint64_t asked_us = now_us();
    status   st;

    cJSON_AddBoolToObject(body, flag, value);
    st = control_call(r->admin->control, "POST", path, body, timeout_us, out);
    cJSON_Delete(body);
    if (!st_ok(st)) {
        control_try_another(r->admin->control);
        return st;
    }
    r->asked_us = asked_us;
    r->poll_us = (uint64_t)number_of(*out, "poll_us");
    r->lease_us = (uint64_t)number_of(*out, "lease_us");
    return STATUS_OK;
}

static status report(struct runner *r, const cJSON *command, bool has_succeeded)
{
    char   path[80];
    cJSON *answer;

    snprintf(path, sizeof path, "/api/v1/autoscale/attempts/%.0f", number_of(command, "attempt"));
    TRY_RETURN(post(r, path, "succeeded", has_succeeded, r->lease_us / 3, &answer));
    cJSON_Delete(answer);
    return STATUS_OK;
}

/* ---- running a command ---- */

/* The end of the lease, with a margin for the clock offset between nodes. */
static uint64_t lease_end_us(const struct runner *r)
{
    return r->asked_us + r->lease_us - r->lease_us / RENEWALS_PER_LEASE;
}

static void export_member(struct admin *a, const char *variable, const cJSON *o, const char *name)
{
    const char *text = text_of(o, name);

    if (number_of(o, name) != 0)
        text = arena_printf(a->arena, "%.0f", number_of(o, name));
    setenv(variable, text != NULL ? text : "", 1);
}

static _Noreturn void exec_command(struct admin *a, const char *text, const cJSON *command)
{
    export_member(a, "LINERA_SCALE_REGION", command, "region");
    export_member(a, "LINERA_SCALE_NODES", command, "nodes");
    export_member(a, "LINERA_SCALE_NODE", command, "node");
    export_member(a, "LINERA_SCALE_HOST", command, "host");
    dup2(open("/dev/null", O_RDONLY | O_CLOEXEC), STDIN_FILENO);
    dup2(STDERR_FILENO, STDOUT_FILENO);
    execl("/bin/sh", "sh", "-c", text, (char *)NULL);
    _exit(EXEC_FAILED);
}

/* The watchdog process runs the command in its own process group, and exits with the command's exit
 * code. It reads new deadlines from `fd`. If one passes, or the runner closes its end or dies, the
 * watchdog kills the group. */
static _Noreturn void watchdog_main(struct runner *r, const char *text, const cJSON *command,
                                    int fd)
{
    uint64_t end_us = lease_end_us(r);
    pid_t    child;
    int      result;

    if (now_us() >= end_us)
        raise(SIGKILL);
    if (setsid() < 0 || (child = fork()) < 0)
        _exit(EXEC_FAILED);
    if (child == 0)
        exec_command(r->admin, text, command);
    while (now_us() < end_us && !is_interrupted()) {
        if (waitpid(child, &result, WNOHANG) == child)
            _exit(WIFEXITED(result) ? WEXITSTATUS(result) : 128 + WTERMSIG(result));
        if (poll(&(struct pollfd){.fd = fd, .events = POLLIN}, 1, TICK_US / 1000) > 0 &&
            read(fd, &end_us, sizeof end_us) != sizeof end_us)
            break;
    }
    kill(0, SIGKILL);
    _exit(EXEC_FAILED);
}

/* Renew the lease until the watchdog exits, which closes its end of `fd`. */
static status keep_lease(struct runner *r, const cJSON *command, int fd)
{
    uint64_t started_us = now_us(), timeout_us = r->admin->options.timeout_us;

    while (poll(&(struct pollfd){.fd = fd, .events = POLLIN}, 1,
                (int)(r->lease_us / RENEWALS_PER_LEASE / 1000)) <= 0) {
        if (is_interrupted())
            return status_new(ST_CANCELLED, "interrupted");
        if (timeout_us != 0 && now_us() - started_us > timeout_us)
            return status_new(ST_TIMED_OUT, "it ran for longer than --timeout");
        st_clear(report(r, command, false));
        send(fd, &(uint64_t){lease_end_us(r)}, sizeof(uint64_t), MSG_NOSIGNAL);
    }
    return STATUS_OK;
}

static status run_command(struct runner *r, const char *text, const cJSON *command)
{
    int    fds[2], result = 0;
    pid_t  watchdog;
    status st;

    if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, fds) != 0)
        return status_new(ST_WRONG_STATE, "could not create a socket: %s", strerror(errno));
    if ((watchdog = fork()) == 0) {
        close(fds[0]);
        watchdog_main(r, text, command, fds[1]);
    }
    close(fds[1]);
    st = watchdog > 0
             ? keep_lease(r, command, fds[0])
             : status_new(ST_WRONG_STATE, "could not start a process: %s", strerror(errno));
    close(fds[0]);
    while (watchdog > 0 && waitpid(watchdog, &result, 0) < 0 && errno == EINTR)
        continue;
    TRY_RETURN(st);
    if (WIFSIGNALED(result))
        return status_new(ST_WRONG_STATE, "it was killed because its lease could not be renewed");
    return result == 0 ? STATUS_OK
                       : status_new(ST_WRONG_STATE, "exit code %d", WEXITSTATUS(result));
}

static status execute(struct runner *r, const cJSON *command)
{
    const char *action = number_of(command, "node") != 0 ? "remove" : "add";

    TRY_RETURN(status_wrap(run_command(r, text_of(r->admin->values, action), command),
                           "the %s command failed", action));
    return status_wrap(report(r, command, true), "could not report the %s command's success",
                       action);
}

/* ---- polling ---- */

static bool is_same_decision(const cJSON *x, const cJSON *y)
{
    static const char *const names[] = {"region", "nodes", "target", "step", "reason"};

    for (size_t i = 0; i < ARRAY_LEN(names); i++)
        if (!cJSON_Compare(cJSON_GetObjectItem(x, names[i]), cJSON_GetObjectItem(y, names[i]),
                           true))
            return false;
    return true;
}

/* Takes the regions out of `answer`. */
static void print_changes(struct runner *r, cJSON *answer)
{
    cJSON *regions = cJSON_DetachItemFromObject(answer, "regions");

    for (int i = 0; i < cJSON_GetArraySize(regions); i++) {
        const cJSON *o = cJSON_GetArrayItem(regions, i);
        const char  *name = text_of(o, "region"), *step = text_of(o, "step");

        if (name == NULL || is_same_decision(o, cJSON_GetArrayItem(r->regions, i)))
            continue;
        fprintf(stderr, "%s%ssize %.0f, target %.0f (%s)%s%s\n", name, name[0] != '\0' ? ": " : "",
                number_of(o, "nodes"), number_of(o, "target"), text_of(o, "reason"),
                step != NULL ? ": " : "", step != NULL ? step : "");
    }
    cJSON_Delete(r->regions);
    r->regions = regions;
}

static status poll_cluster(struct runner *r, bool is_dry, int *exit)
{
    cJSON *answer;
    status st = STATUS_OK;

    TRY_RETURN(post(r, "/api/v1/autoscale/advance", "dry_run", is_dry, API_TIMEOUT_US, &answer));
    if (is_dry)
        print_answer(r->admin, answer, exit);
    else
        print_changes(r, answer);
    if (!is_dry && cJSON_HasObjectItem(answer, "command"))
        st = execute(r, cJSON_GetObjectItem(answer, "command"));
    cJSON_Delete(answer);
    return st;
}

static bool has_command(const struct admin *a, const char *name)
{
    return text_of(a->values, name) != NULL && text_of(a->values, name)[0] != '\0';
}

status verb_autoscale_run(struct admin *a, int *exit)
{
    struct runner r = {.admin = a};
    bool          is_dry = flag_of(a->values, "dry_run");
    status        st;

    if (!is_dry && !(has_command(a, "add") && has_command(a, "remove")))
        return status_new(ST_SYNTAX_ERROR, "autoscale run needs --add and --remove, or --dry-run");
    signal(SIGCHLD, SIG_DFL); /* if it were ignored, exit codes would be lost */
    catch_interrupts();
    st = poll_cluster(&r, is_dry, exit);
    /* Errors are fatal only until the cluster has responded. */
    while (!is_dry && !flag_of(a->values, "once") && r.poll_us != 0 && !is_interrupted()) {
        if (!st_ok(st))
            report_error(st);
        poll(NULL, 0, (int)(r.poll_us / 1000));
        st = is_interrupted() ? STATUS_OK : poll_cluster(&r, false, exit);
    }
    if (is_interrupted())
        *exit = CLI_INTERRUPTED;
    cJSON_Delete(r.regions);
    return st;
}
