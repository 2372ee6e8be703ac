/* Waiting for a job. The job outlives both the queried node and this program. */
#include <errno.h>
#include <signal.h>
#include <string.h>
#include <unistd.h>

#include "admin.h"

enum {
    PAUSE_MIN_US = 10 * 1000,
    PAUSE_MAX_US = 250 * 1000,
    SILENCE_US = 60 * 1000 * 1000, /* with no node responding; outlasts a restart */
};

static volatile sig_atomic_t interrupted, doomed;

static void note_signal(int number)
{
    int saved = errno;

    interrupted = number;
    if (doomed != 0)
        kill(doomed, SIGKILL);
    errno = saved;
}

void kill_on_interrupt(int pid)
{
    doomed = pid;
}

void catch_interrupts(void)
{
    const int numbers[] = {SIGINT, SIGTERM, SIGHUP};

    for (size_t i = 0; i < ARRAY_LEN(numbers); i++) {
        struct sigaction before;

        if (sigaction(numbers[i], NULL, &before) == 0 && before.sa_handler != SIG_IGN) /* nohup */
            sigaction(numbers[i], &(struct sigaction){.sa_handler = note_signal}, NULL);
    }
}

bool is_interrupted(void)
{
    return interrupted != 0;
}

static bool is_in_state(const cJSON *job, const char *state)
{
    return text_of(job, "state") != NULL && strcmp(text_of(job, "state"), state) == 0;
}

static bool has_ended(const cJSON *job)
{
    return is_in_state(job, "succeeded") || is_in_state(job, "failed") ||
           is_in_state(job, "cancelled");
}

static void show_progress(const cJSON *job, bool is_heard)
{
    const char *phase = is_in_state(job, "running") ? text_of(job, "phase") : NULL;
    double      total = number_of(job, "rows_total");

    terminal_control(stderr, TERMINAL_CLEAR_LINE);
    fprintf(stderr, "job %.0f: %.60s", number_of(job, "id"),
            !is_heard       ? "no node is responding"
            : phase != NULL ? phase
                            : text_of(job, "state"));
    if (is_heard && total > 0)
        fprintf(stderr, ", %.0f %%", MIN(100 * number_of(job, "rows_done") / total, 100.0));
}

static bool is_transient(status st)
{
    switch (status_code(st)) {
    case ST_INSUFFICIENT_PRIVILEGE:
    case ST_INVALID_AUTHORIZATION:
    case ST_INVALID_PASSWORD:
    case ST_UNDEFINED_OBJECT:
        return false;
    default:
        return true;
    }
}

/* Keep updating the member "job" of `document` until the job ends. */
static status follow(struct admin *a, cJSON *document, double id)
{
    uint64_t    began_us = now_us(), heard_us = began_us, pause_us = PAUSE_MIN_US;
    const char *token = a->job_token;

    while (!has_ended(cJSON_GetObjectItem(document, "job"))) {
        cJSON *answer;
        char   path[64];
        status st;

        if (a->options.has_timeout && now_us() - began_us > a->options.timeout_us)
            return status_new(ST_TIMED_OUT, "job %.0f has not finished yet", id);
        if (!is_interrupted())
            usleep((useconds_t)pause_us);
        if (is_interrupted())
            return status_new(ST_CANCELLED, "stopped waiting for job %.0f", id);
        pause_us = MIN(pause_us * 5 / 4, (uint64_t)PAUSE_MAX_US);
        snprintf(path, sizeof path, "/api/v1/jobs/%.0f", id);
        st = control_call(a->control, "GET", path, NULL, API_TIMEOUT_US, &answer);
        if (st_ok(st)) {
            cJSON_ReplaceItemInObject(document, "job", cJSON_DetachItemFromObject(answer, "job"));
            cJSON_Delete(answer);
            heard_us = now_us();
        } else if (status_code(st) == ST_INSUFFICIENT_PRIVILEGE && token != NULL) {
            control_use_token(a->control, token); /* the restore has changed the logins */
            token = NULL;
        } else if (!is_transient(st) || a->is_scratch || now_us() - heard_us > SILENCE_US) {
            return status_wrap(st, "could not get the status of job %.0f", id);
        } else {
            control_try_another(a->control);
        }
        if (isatty(STDERR_FILENO))
            show_progress(cJSON_GetObjectItem(document, "job"), st_ok(st));
        st_clear(st);
    }
    return STATUS_OK;
}

status wait_for_job(struct admin *a, cJSON *document)
{
    double id = number_of(cJSON_GetObjectItem(document, "job"), "id");
    status st;

    catch_interrupts();
    st = follow(a, document, id);
    if (isatty(STDERR_FILENO))
        terminal_control(stderr, TERMINAL_CLEAR_LINE);
    if (st_ok(st) || a->is_scratch)
        return st;
    return status_hint(st, "the job continues; use \"job show %.0f\" or \"job cancel %.0f\"", id,
                       id);
}

status job_outcome(const cJSON *job)
{
    const char  *error = text_of(job, "error"), *detail = text_of(job, "detail");
    const cJSON *warning;
    status       st;

    cJSON_ArrayForEach(warning, cJSON_GetObjectItem(job, "warnings"))
        fprintf(stderr, "%s: warning: %s\n", PROGRAM, cJSON_GetStringValue(warning));
    if (is_in_state(job, "succeeded"))
        return STATUS_OK;
    if (is_in_state(job, "cancelled"))
        return status_new(ST_WRONG_STATE, "job %.0f was cancelled", number_of(job, "id"));
    st = status_new(ST_WRONG_STATE, "job %.0f failed: %s%s%s", number_of(job, "id"),
                    error != NULL ? error : "", detail != NULL ? "; " : "",
                    detail != NULL ? detail : "");
    return text_of(job, "hint") != NULL ? status_hint(st, "%s", text_of(job, "hint")) : st;
}

status verb_job_show(struct admin *a, int *exit)
{
    cJSON       *answer;
    const cJSON *job;

    TRY_RETURN(send_request(a, &answer));
    print_answer(a, answer, exit);
    job = cJSON_GetObjectItem(answer, "job");
    fflush(stdout);
    st_clear(job_outcome(job));
    cJSON_Delete(answer);
    return STATUS_OK;
}
