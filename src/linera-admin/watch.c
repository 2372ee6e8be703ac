/* --watch: runs a verb repeatedly. A terminal shows the latest result. A pipe gets every result,
 * each preceded by a timestamp line. */
#include <time.h>
#include <unistd.h>

#include "admin.h"

enum { INTERVAL_US = 2 * 1000 * 1000, INTERVAL_MIN_US = 100 * 1000, SCREEN_SIZE = 1 << 20 };

static void begin_screen(const struct admin *a)
{
    time_t    now = time(NULL);
    struct tm parts;
    char      text[16] = "";

    if (localtime_r(&now, &parts) != NULL)
        strftime(text, sizeof text, "%H:%M:%S", &parts);
    terminal_control(stdout, "\033[H\033[2J");
    printf("%s %s, %s; press Ctrl-C to quit\n\n", PROGRAM, a->operation->verb, text);
}

/* The timestamp line would break a machine-readable format, so it then goes to standard error. */
static void begin_answer(const struct admin *a)
{
    time_t    now = time(NULL);
    struct tm parts;
    char      text[32] = "";

    if (gmtime_r(&now, &parts) != NULL)
        strftime(text, sizeof text, "%Y-%m-%dT%H:%M:%SZ", &parts);
    fprintf(is_human_format(a) ? stdout : stderr, "--- %s\n", text);
}

status watch_verb(struct admin *a, verb_fn *verb)
{
    static char screen[SCREEN_SIZE];
    bool        redraws = isatty(STDOUT_FILENO) && is_human_format(a);
    uint64_t    pause_us = cJSON_HasObjectItem(a->values, "interval")
                               ? (uint64_t)number_of(a->values, "interval")
                               : INTERVAL_US;

    if (pause_us < INTERVAL_MIN_US)
        return status_new(ST_SYNTAX_ERROR, "--interval must be at least 100ms");
    if (redraws) /* the old screen stays until the new one is complete */
        setvbuf(stdout, screen, _IOFBF, sizeof screen);
    for (bool is_first = true;; is_first = false) {
        int    exit = CLI_DONE;
        status st;

        if (redraws)
            begin_screen(a);
        else
            begin_answer(a);
        st = verb(a, &exit);
        if (cli_flush(stdout) != 0 || (is_first && !st_ok(st)))
            return st;
        if (!st_ok(st)) { /* node failures are what the user is watching for */
            (void)cli_fail(PROGRAM, st);
            control_try_another(a->control);
        }
        a->options.header &= is_human_format(a);
        arena_reset(a->arena);
        nanosleep(
            &(struct timespec){(time_t)(pause_us / 1000000), (long)(pause_us % 1000000) * 1000},
            NULL);
    }
}
