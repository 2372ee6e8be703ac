/* Interactive mode: readline editing and history, the prompt, and interrupts. */
#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <readline/readline.h>

#include "shell.h"

/* Readline callbacks and signal handlers have no context argument, so their state is global. It is
 * set once before the loop begins. */
static struct shell         *the_shell;
static volatile sig_atomic_t reading, interrupted;
static bool                  gave_up; /* Ctrl-C abandoned the line that readline() returned */

enum { CONTROL_C = 'C' & 0x1f };

static char **complete(const char *text, int start, int end)
{
    (void)end;
    rl_attempted_completion_over = 1; /* no file names */
    rl_completion_suppress_append = 0;
    return complete_line(the_shell, rl_line_buffer, text, start);
}

/* At the prompt, abandon the line. During a statement, cancel it; PQcancel() is safe in a signal
 * handler. */
static void on_interrupt(int signum)
{
    char message[256];

    (void)signum;
    if (reading)
        interrupted = 1;
    else if (the_shell->cancel != NULL)
        PQcancel(the_shell->cancel, message, sizeof message);
}

/* Wait for a key or an interrupt. Neither can be lost between the check and the wait. */
static void await_key(int fd)
{
    struct pollfd p = {.fd = fd, .events = POLLIN};
    sigset_t      interrupt, before;

    sigemptyset(&interrupt);
    sigaddset(&interrupt, SIGINT);
    sigprocmask(SIG_BLOCK, &interrupt, &before);
    while (!interrupted && ppoll(&p, 1, NULL, &before) < 0 && errno == EINTR)
        rl_check_signals(); /* the window size may have changed */
    sigprocmask(SIG_SETMASK, &before, NULL);
}

/* Readline's input function. An interrupt is delivered as the key Ctrl-C, so readline is never left
 * in an inconsistent state. */
static int get_key(FILE *in)
{
    unsigned char c;
    ssize_t       n;

    await_key(fileno(in));
    if (interrupted) {
        interrupted = 0;
        return CONTROL_C;
    }
    do
        n = read(fileno(in), &c, 1);
    while (n < 0 && errno == EINTR);
    return n == 1 ? c : EOF;
}

/* The readline command bound to Ctrl-C. */
static int give_up(int count, int key)
{
    (void)count, (void)key;
    rl_crlf();
    gave_up = true;
    rl_done = 1;
    return 0;
}

/* As in psql: the database, then what is open (= for nothing, - for a statement, or the open
 * quote), then the transaction status. */
static const char *prompt(struct shell *s, char *text, size_t size)
{
    PGTransactionStatusType t = PQtransactionStatus(s->conn);
    char                    state = '=';

    if (!shell_active(s))
        state = '@';
    else if (s->scan.open != '\0')
        state = s->scan.open == 'e' ? '\'' : s->scan.open;
    else if (s->scan.brackets > 0)
        state = '(';
    else if (shell_pending(s))
        state = '-';
    snprintf(text, size, "%s%c%s ", PQstatus(s->conn) == CONNECTION_OK ? PQdb(s->conn) : "!", state,
             t == PQTRANS_INTRANS   ? "*>"
             : t == PQTRANS_INERROR ? "!>"
                                    : ">");
    for (char *c = text; *c != '\0'; c++) /* readline bypasses the guard of the terminal */
        memset(c, '?', text_control_size(c, strlen(c)));
    return text;
}

/* ---- lines ---- */

/* `entry` collects lines until the statement is complete. */
static void remember(struct shell *s, struct buf *entry, const char *line)
{
    if (*line == '\0' && entry->size == 0)
        return;
    if (entry->size > 0)
        buf_put_u8(entry, '\n');
    buf_append_cstr(entry, line);
    if (shell_pending(s))
        return;
    history_remember(s, buf_cstr(entry));
    buf_reset(entry);
}

static void print_first_help(void)
{
    printf("You are using linera-sql, the SQL shell for LineraDB. End each statement with a "
           "semicolon.\n"
           "  \\h [STATEMENT]  help on SQL syntax\n"
           "  \\?              help on shell commands\n"
           "  \\d [NAME]       list tables, or describe one\n"
           "  \\q              quit (or type exit or quit)\n");
}

/* Handle a line that is only "exit", "quit" or "help". Within a statement the word may be a name,
 * so it is kept and a hint is printed. Returns false if the line belongs to the statement. */
static bool take_plain_word(struct shell *s, const char *line)
{
    const char *start = line + strspn(line, " \t");
    slice       word = slice_make(start, strcspn(start, " \t;"));
    bool        is_help = word_is_among(word, "help");

    if (!word_is_among(word, "exit|quit|help") ||
        start[word.size + strspn(start + word.size, " \t;")] != '\0')
        return false;
    if (shell_pending(s)) {
        printf("Use Ctrl-C to clear the query buffer, or Ctrl-D to quit.\n");
        return false;
    }
    if (is_help)
        print_first_help();
    s->quit = !is_help;
    return true;
}

/* ---- the loop ---- */

static void set_up(struct shell *s)
{
    struct sigaction action = {.sa_handler = on_interrupt};

    the_shell = s;
    sigaction(SIGINT, &action, NULL); /* no SA_RESTART: it must interrupt \watch's sleep */
    rl_outstream = terminal_unguarded();
    rl_readline_name = "linera-sql";
    rl_attempted_completion_function = complete;
    rl_basic_word_break_characters = " \t\n(),;=<>+*:'";
    rl_catch_signals = 0; /* on_interrupt() must see them first */
    rl_getc_function = get_key;
    rl_initialize(); /* reads ~/.inputrc, which our binding must override */
    rl_bind_key_in_map(CONTROL_C, give_up, emacs_standard_keymap);
    rl_bind_key_in_map(CONTROL_C, give_up, vi_insertion_keymap);
    rl_bind_key_in_map(CONTROL_C, give_up, vi_movement_keymap);
    history_load();
}

/* NULL at the end of input. */
static char *read_line(struct shell *s)
{
    char  text[256];
    char *line;

    gave_up = false;
    reading = 1;
    line = readline(prompt(s, text, sizeof text));
    reading = 0;
    return line;
}

/* Ctrl-C at the prompt discards the unfinished input. */
static void forget(struct shell *s, struct buf *entry)
{
    buf_reset(entry);
    shell_forget(s);
    conditions_free(s);
}

/* Pasted text arrives as one string, but a backslash command ends with its line. */
static void run_lines(struct shell *s, const char *text)
{
    SCOPED(buf) struct buf copy = {0};

    buf_append(&copy, text, strlen(text) + 1);
    for (char *rest = copy.data; rest != NULL && !s->quit;)
        if (!shell_line(s, strsep(&rest, "\n")))
            return;
}

/* Whether to read another line. Clears what is left of input that was abandoned. */
static bool continues(struct shell *s, struct buf *entry)
{
    if (s->prompts_again) {
        s->prompts_again = s->quit = false;
        s->exit = CLI_DONE;
        forget(s, entry);
    }
    return !s->quit;
}

void interactive_loop(struct shell *s)
{
    SCOPED(buf) struct buf entry = {0};
    char                  *line;

    set_up(s);
    if (shell_confirms(s))
        printf("linera-sql: type \\? for commands, \\h for SQL syntax, \\q to quit.\n");
    while (continues(s, &entry) && (line = read_line(s)) != NULL) {
        if (gave_up) {
            forget(s, &entry);
        } else if (!take_plain_word(s, line)) {
            run_lines(s, line);
            remember(s, &entry, line);
        }
        free(line);
    }
    if (!s->quit)
        putchar('\n');
    signal(SIGINT, SIG_DFL);
}
