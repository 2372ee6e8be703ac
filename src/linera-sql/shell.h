/* src/linera-sql/shell.h: the state and internal interfaces of the SQL shell. All state is in
 * struct shell, except for what readline callbacks and signal handlers need (interactive.c). */
#ifndef LINERA_SQL_SHELL_H
#define LINERA_SQL_SHELL_H

#include <libpq-fe.h>
#include <stdbool.h>
#include <stdio.h>

#include "base/arena.h"
#include "base/buf.h"
#include "client/cli.h"
#include "client/connect.h"
#include "client/lexer.h"
#include "client/table.h"

#define PROGRAM "linera-sql"

/* A three-way setting. For expanded output, AUTO applies only to results wider than the
 * terminal. */
enum toggle { TOGGLE_OFF, TOGGLE_ON, TOGGLE_AUTO };

/* The output options of \pset. The strings in `style` are owned. */
struct printing {
    struct table_style     style; /* `out` and `expanded` are set for each result */
    enum toggle            expanded;
    enum toggle            pager;  /* ON: if the result is longer than the terminal; AUTO: always */
    bool                   wide;   /* tables may be wider than the terminal */
    bool                   nested; /* the JSON formats nest json, arrays and composites */
    enum spreadsheet_guard named_guard; /* for a format that was asked for by name */
    int                    columns;     /* target width for tables; 0: the terminal's */
};

struct variable {
    char            *name, *value;
    struct variable *next;
};

/* One \if block. */
struct condition {
    bool              active;    /* the current branch is executed */
    bool              taken;     /* a branch was taken, or none may be: skip the rest */
    bool              else_seen; /* only \endif may follow */
    size_t            pending;   /* buffer size at its start: a branch is all or nothing */
    struct condition *outer;
};

/* An input source; included files form a stack. */
struct input {
    FILE         *file; /* NULL: the terminal, or -c */
    const char   *name; /* for messages; NULL: none */
    int           line;
    struct input *outer;
};

/* How \g and similar commands run the next statement. */
enum go { GO_PRINT, GO_SET, GO_EXEC, GO_DESCRIBE };

struct go_options {
    enum go what;
    bool    expanded;
    char   *target; /* a file or |program; NULL: the normal output */
    char   *prefix; /* for \gset variables */
    char  **values; /* from \bind */
    int     value_count;
    bool    bound;
};

struct shell {
    PGconn           *conn;
    bool              differs_from_psql; /* see struct connect_target; cleared after the notice */
    PGcancel         *cancel;
    bool              interactive;
    bool              stop_on_error;
    bool              single_transaction;
    bool              never_asks; /* for a password */
    bool              has_json_errors;
    bool              timing;
    struct printing   print;
    FILE             *out;       /* \o */
    bool              out_pipe;  /* `out` is a pipe to a program */
    int               out_errno; /* of a failed write to `out` */
    struct variable  *variables;
    struct buf        buffer;   /* the query buffer: the statement being typed */
    struct buf        previous; /* the previous statement, for \g and \e */
    struct lexer      scan;
    struct condition *conditions;
    struct input     *input;
    int               nesting; /* depth of \i */
    struct go_options go;
    char             *restricted; /* the \restrict key: only \unrestrict is accepted */
    PGresult         *last_error;
    bool              failed;        /* an error occurred; sets a script's exit code */
    bool              quit;          /* run no more of the current input */
    bool              prompts_again; /* on a terminal: `quit` only returns to the prompt */
    int               exit;          /* the exit code */
};

/* ---- message.c: errors and notices ---- */

/* Print one line to stderr, prefixed with the current file and line number. */
void shell_error(struct shell *s, const char *fmt, ...) PRINTF(2, 3);
/* The same with the severity and SQLSTATE (or NULL) that --error-format json shows. */
void shell_message(struct shell *s, const char *severity, const char *sqlstate, const char *fmt,
                   ...) PRINTF(4, 5);
/* Print an error or a notice of the server. */
void shell_report(struct shell *s, const PGresult *r);
/* Like shell_error(); returns whether to continue. */
bool shell_failed(struct shell *s, const char *fmt, ...) PRINTF(2, 3);
/* The same for an error that has already been printed. */
bool shell_note_failure(struct shell *s);

/* ---- shell.c: variables ---- */

const char *variable_get(const struct shell *s, const char *name);
void        variable_set(struct shell *s, const char *name, const char *value); /* NULL: unset */
void        variables_free(struct shell *s);
/* \set: like variable_set(), but also applies variables that control the shell. */
void        variable_assign(struct shell *s, const char *name, const char *value);
/* Parse a Boolean as psql does: on, off, true, no, 1 ... or a prefix of one. Returns false if it is
 * invalid. */
bool        bool_parse(const char *text, bool *out);
/* Whether the variable is set to anything other than a false value. */
bool        variable_is_on(const struct shell *s, const char *name);
/* Whether commands print confirmations: on a terminal, unless QUIET is set. */
bool        shell_confirms(const struct shell *s);

/* ---- connection.c, password.c ---- */

/* The new connection replaces the old one only if it succeeds. Otherwise prints an error and
 * returns the matching exit code. */
enum cli_exit shell_connect(struct shell *s, const struct connect_target *t);
/* Report a lost connection, and drop all remaining input, which may depend on the session's state.
 * That ends a script. On a terminal, the shell reconnects to any host in the URL that responds.
 * `sent`: a statement was in flight, and its outcome is unknown. */
void          shell_lose_connection(struct shell *s, bool sent);
/* Read a line from the terminal without echo. Returns NULL if standard input is not a terminal, or
 * the user canceled. Free the result with password_free(), which accepts NULL. */
char         *password_ask(const char *prompt);
void          password_free(char *password);

/* ---- input.c: lines, statements, files, conditions ---- */

/* Process one line; statements end at an unquoted semicolon. Returns false to stop. */
bool shell_line(struct shell *s, const char *line);
/* Process a file; "-" is standard input. */
bool shell_file(struct shell *s, const char *path);
/* Process the argument of -c: statements, or one backslash command. */
bool shell_text(struct shell *s, const char *text);
/* Whether a statement is unfinished, which the prompt shows. */
bool shell_pending(const struct shell *s);
/* Whether the current \if branch is active. */
bool shell_active(const struct shell *s);
/* Clear the query buffer. */
void shell_forget(struct shell *s);
/* Run the query buffer, or the previous statement if it is empty, as s->go specifies. */
bool shell_go(struct shell *s);
/* Handle \if, \elif, \else and \endif; returns false for any other command. `args` is evaluated
 * only if its value matters. */
bool condition_command(struct shell *s, const char *name, const char **args, bool *keep_going);
void conditions_free(struct shell *s);

/* ---- run.c: statements and their results ---- */

/* Substitute variables, run the SQL text and print its results, as s->go specifies. Returns false
 * if it failed and the shell should stop. */
bool      shell_run(struct shell *s, const char *sql);
/* Run an internal query and return its result. Returns NULL after printing an error. */
PGresult *shell_query(struct shell *s, const char *sql);
void      go_reset(struct shell *s);
/* Open a file or |program for writing, and set *pipe for a program. Returns NULL after printing an
 * error. */
FILE     *target_open(struct shell *s, const char *target, bool *pipe);
/* Prints an error if any write failed. */
void      target_close(struct shell *s, FILE *f, bool pipe);
/* For \timing. */
double    now_ms(void);
void      print_time(struct shell *s, double since_ms);
/* The data transfer of COPY ... FROM STDIN and of COPY ... TO STDOUT. copy_send() returns false on
 * failure. */
bool      copy_send(struct shell *s, FILE *in, bool until_mark);
void      copy_receive(struct shell *s, FILE *out);
/* Skip the data lines in a script after the server has rejected their COPY, because they are not
 * SQL. */
void      copy_skip(struct shell *s);

/* ---- substitute.c: references to variables ---- */

/* Whether the server has standard_conforming_strings = off. */
bool   shell_all_escape(const struct shell *s);
/* Replace :name, :'name', :"name" and :{?name} outside of quotes and comments. */
void   substitute_variables(const struct shell *s, const char *text, struct buf *out);
/* Expand the variable reference at text[at], which is a colon, and append its value to *out with
 * the requested quoting. Returns the length of the reference, or 0 if there is none. */
size_t substitute_variable(const struct shell *s, const char *text, size_t at, size_t size,
                           struct buf *out);

/* ---- words.c: arguments of backslash commands ---- */

/* The next argument, with quotes removed and variables substituted, or NULL. Advances *at past it.
 * The caller frees the result. */
char *word_next(struct shell *s, const char **at);
/* The same, but keeps double quotes: for a name that goes into a statement. */
char *word_next_sql(struct shell *s, const char **at);
/* The same for an object name: see name_fold(). */
char *word_next_name(struct shell *s, const char **at);
/* Normalize an identifier in place, as SQL does: fold unquoted parts to lower case, and remove the
 * double quotes. */
void  name_fold(char *name);
/* Whether it is one of "a|b|c". Case matters only for choices that begin with a backslash. */
bool  word_is_among(slice word, const char *choices);
/* The rest of the line, trimmed. */
char *word_rest(const char **at);

/* ---- nested.c: structured values as JSON ---- */

struct shape;

/* Whether results are converted to nested JSON. That queries the catalog, so the results wait until
 * all have arrived. */
bool                nested_is_wanted(const struct shell *s);
/* The structure of a type, allocated in `a`; NULL for a scalar. If the lookup fails, prints a
 * warning and returns NULL. */
const struct shape *nested_shape(struct shell *s, struct arena *a, Oid type);
/* Convert a value of that type to single-line JSON, allocated in `a`. */
const char         *nested_json(struct arena *a, const struct shape *shape, const char *text);

/* ---- transaction.c: AUTOCOMMIT and ON_ERROR_ROLLBACK ---- */

/* Call before a statement. Returns false, after printing an error, if it must not run. *is_guarded:
 * a savepoint was set. */
bool transaction_prepare(struct shell *s, const char *sql, bool *is_guarded);
/* Call after a guarded statement: rolls back to the savepoint if it failed, or else releases the
 * savepoint. */
void transaction_finish(struct shell *s, const char *sql);

/* ---- print.c: results ---- */

/* How the JSON formats print a scalar type. */
enum table_kind    print_kind_of(Oid type);
void               print_result(struct shell *s, const PGresult *r);
/* Print a table to s->out, through the pager if it is long. */
void               print_table(struct shell *s, const struct table *t);
/* The style that print_table() would use, without `out`. */
struct table_style print_style_for(const struct shell *s, const struct table *t);
/* Open the pager for output that is known to be longer than the terminal; NULL if paging is off. */
FILE              *pager_open_for_long(const struct shell *s);
/* Print text, through a pager if it is longer than the terminal. */
void               page_text(struct shell *s, const char *text, size_t size);

/* ---- stream.c: results that arrive row by row ---- */

struct stream;

/* Whether the results of the next statement may be printed before they are complete. */
bool stream_is_wanted(const struct shell *s);
/* Take ownership of a single-row result. *stream is NULL before the first row. */
void stream_add(struct shell *s, struct stream **stream, PGresult *row);
/* If the result is complete, print the rest of it. *stream becomes NULL. */
void stream_end(struct shell *s, struct stream **stream, bool is_complete);

/* ---- backslash commands ---- */

/* Run one command, given without its backslash. *rest is set to the text after its arguments.
 * Returns false to stop. */
bool        meta_run(struct shell *s, const char *command, const char **rest);
/* The name of the command at `position`; NULL after the last. */
const char *meta_name(size_t position);

typedef bool meta_fn(struct shell *s, const char *name, const char **args);

meta_fn do_connect, do_conninfo;                             /* connection.c */
meta_fn do_password;                                         /* password.c */
meta_fn do_history;                                          /* history.c */
meta_fn do_status;                                           /* status.c */
meta_fn do_list, do_nodes, do_ranges;                        /* describe.c */
meta_fn do_show_definition, do_edit_definition;              /* definition.c */
meta_fn do_go, do_explain, do_watch, do_bind;                /* go.c */
meta_fn do_copy;                                             /* copy.c */
meta_fn do_large_object;                                     /* large_object.c */
meta_fn do_edit, do_print_buffer, do_write_buffer, do_reset; /* edit.c */
meta_fn do_pset, do_aligned, do_tuples_only, do_separator, do_html, do_expanded, do_format,
    do_title; /* pset.c */
/* Free the strings that the settings own. */
void    printing_free(struct printing *p);
meta_fn do_sql_help; /* help.c */

enum { LINE_NUMBER_MAX = 1000 * 1000 * 1000 };

/* edit.c: edit `text`, starting at `line` unless that is 0. The result replaces the query buffer,
 * and its complete statements run. With `needs_change`, an unchanged text is discarded. Returns
 * false to stop. */
bool edit_text(struct shell *s, const struct buf *text, int line, bool needs_change);

/* ---- interactive.c, history.c, complete.c: the terminal ---- */

void   interactive_loop(struct shell *s);
/* Read the history file. */
void   history_load(void);
/* Add a complete statement or command to the history, and to the history file without its
 * literals. */
void   history_remember(const struct shell *s, const char *entry);
/* After an error that a placeholder from the history file may have caused, say how to keep literals. */
void   history_explain_error(struct shell *s, const PGresult *error);
/* The completions for `text`, which begins at `start` in the line being edited, in readline's
 * format. */
char **complete_line(struct shell *s, const char *line, const char *text, int start);

#endif
