/* lib/client/cli.h: command-line parsing, error reporting and exit codes for all programs. As in
 * git's parse-options, one table of options drives the parser and --help. Tests compare --help with
 * the man pages and shell completions. */
#ifndef LINERA_CLIENT_CLI_H
#define LINERA_CLIENT_CLI_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include "base/status.h"

enum cli_exit {
    CLI_DONE = 0,
    CLI_FAILED = 1,
    CLI_USAGE = 2,
    CLI_NO_CONNECTION = 3,
    CLI_NOT_AUTHORISED = 4,
    CLI_VIOLATION = 5,
    CLI_TIMED_OUT = 6,
    CLI_INCONCLUSIVE = 7,
    CLI_INTERRUPTED = 130,
};

/* Flush an output stream; returns 0 or errno. The first failure on standard output is saved for
 * cli_finish(), because a later write may succeed and the stream does not record the cause. */
int cli_flush(FILE *out);

enum cli_kind {
    CLI_FLAG,     /* no argument: bool */
    CLI_TEXT,     /* const char * */
    CLI_NUMBER,   /* uint64_t */
    CLI_SIZE,     /* uint64_t bytes: "64MiB" */
    CLI_DURATION, /* uint64_t us: "250ms" */
    CLI_CHOICE,   /* const char *, one of `choices` */
    CLI_LIST,     /* struct cli_list: may be given several times */
};

enum { CLI_LIST_MAX = 256 };

struct cli_list {
    const char *items[CLI_LIST_MAX];
    char        letters[CLI_LIST_MAX]; /* of each item's option, for options that share a list */
    size_t      count;
};

struct cli_option {
    const char   *name;   /* without dashes */
    char          letter; /* 0: none */
    enum cli_kind kind;
    const char   *argument; /* placeholder in --help: "HOST:PORT" */
    const char   *text;     /* one line for --help; NULL: a hidden option */
    const char   *choices;  /* CLI_CHOICE: "table|tsv|csv" */
    void         *value;    /* output, typed by `kind`; unchanged if the option is absent */
};

struct cli {
    const char              *program;
    const char              *usage;   /* follows the program name */
    const char              *purpose; /* one line */
    const struct cli_option *options; /* terminated by an entry without a name */
    size_t                   positional_max;
};

/* Parse argv, and handle -h/--help and --version. Returns true if the program should continue;
 * otherwise *exit is its exit code. *positional points into argv and has *positional_count entries.
 * "--" ends the options. */
bool cli_parse(const struct cli *c, int argc, char **argv, const char ***positional,
               size_t *positional_count, int *exit);

/* Set an option as if it were on the command line. `value` is borrowed; a flag ignores it. */
status cli_store(const struct cli_option *o, const char *value) MUST_CHECK;

/* Print "linera-node: <message>; <hint>" to stderr, free the status and return the matching exit
 * code. */
int cli_fail(const char *program, status st);

/* Print a one-line usage error that ends in "try --help"; returns CLI_USAGE. */
int cli_usage_error(const char *program, const char *fmt, ...) PRINTF(2, 3);

/* The operating system user name. Not thread-safe. */
const char *cli_system_user(void);

/* Make SIGPIPE terminate the program silently. Call this first. */
void cli_start(void);
/* Prepare the output of a client program: guard the terminal (terminal.h), and treat text as UTF-8 when computing display widths, even if the locale has another encoding, as in
 * cron jobs (LANG=C). */
void cli_start_output(void);
/* Flush stdout, so that a full disk does not look like success. Returns `code`, or prints an error
 * and returns CLI_FAILED. */
int  cli_finish(const char *program, int code);

#endif
