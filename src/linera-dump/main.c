/* linera-dump: imports and exports data, and inspects and verifies the files of a store.
 * man/linera-dump.1 documents its options, output and exit codes.
 *
 * main.c has the verbs and the main loop. log.c, sst.c, manifest.c and store.c each handle one kind
 * of file, and range.c the replicas. files.c finds and opens files, text.c formats and parses keys
 * and times, and rows.c prints. transfer.h declares the verbs that connect to a server, and
 * backup.h reads backups. */
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "dump.h"
#include "env/file.h"
#include "client/connection_flags.h"
#include "storage/store_files.h"
#include "transfer.h"

enum { FAULTS_SHOWN = 100, CACHE_SIZE = 4 << 20 };

struct showing {
    const char *name;
    dump_fn    *fn;
};

static const struct verb {
    const char    *name;
    struct showing show[5]; /* the first is the default */
    dump_fn       *verify;
} verbs[] = {
    {"log",
     {{"records", dump_log_records},
      {"operations", dump_log_operations},
      {"segments", dump_log_segments}},
     dump_log_verify},
    {"sst",
     {{"entries", dump_sst_entries},
      {"blocks", dump_sst_blocks},
      {"clears", dump_sst_clears},
      {"properties", dump_sst_properties}},
     dump_sst_verify},
    {"manifest",
     {{"tables", dump_manifest_tables},
      {"edits", dump_manifest_edits},
      {"state", dump_manifest_state}},
     dump_manifest_verify},
    {"range", {{"replicas", dump_ranges}}, dump_ranges},
    {"store", {{"files", dump_store_files}}, dump_store_verify},
    {"backup",
     {{"backups", dump_backups},
      {"archives", dump_backup_archives},
      {"tables", dump_backup_tables}},
     NULL},
};

/* The verbs that an option applies to. */
enum { FOR_STORE = BIT(0), FOR_IMPORT = BIT(1), FOR_CSV = BIT(2), FOR_NDJSON = BIT(3) };
enum { FOR_SQL = BIT(4), FOR_SCHEMA = BIT(5), FOR_RESTORE = BIT(6), FOR_BACKUP = BIT(7) };
enum { FOR_ROWS = FOR_CSV | FOR_NDJSON | FOR_SQL, FOR_EXPORT = FOR_ROWS | FOR_SCHEMA };
enum { FOR_CHANGES = BIT(8) };
enum { FOR_SERVER = FOR_IMPORT | FOR_EXPORT | FOR_RESTORE | FOR_CHANGES };

struct verb_option {
    unsigned          verbs;
    struct cli_option option;
};

struct run {
    struct dump dump;
    dump_fn    *fn;
    status      failure;
};

/* ---- faults ---- */

void dump_fault(struct dump *d, slice least, slice greatest, status error)
{
    const char *hint = status_fields(error)->hint;

    if (d->faults++ >= FAULTS_SHOWN)
        return;
    fflush(stdout);
    fprintf(stderr, "%s: %s", PROGRAM, status_message(error));
    if (least.size > 0 || greatest.size > 0)
        fprintf(stderr, "; keys %s to %s", least.size > 0 ? dump_key(d->arena, least) : "the first",
                greatest.size > 0 ? dump_key(d->arena, greatest) : "the last");
    fprintf(stderr, "%s%s\n", hint != NULL ? "; " : "", hint != NULL ? hint : "");
    if (d->faults == FAULTS_SHOWN)
        fprintf(stderr, "%s: further faults are counted but not shown\n", PROGRAM);
}

status dump_count_corruption(struct dump *d, status st)
{
    if (status_code(st) != ST_CORRUPT)
        return st;
    dump_fault(d, SLICE_EMPTY, SLICE_EMPTY, st);
    st_clear(st);
    return STATUS_OK;
}

/* ---- bounds ---- */

bool dump_has_bounds(const struct dump *d)
{
    const struct dump_options *o = &d->options;

    return o->start.size > 0 || o->end.size > 0 || o->since > 0 || o->until > 0;
}

bool dump_wants_key(const struct dump *d, slice key)
{
    const struct dump_options *o = &d->options;

    return key_is_within(key, o->start, o->end);
}

bool dump_wants_span(const struct dump *d, slice start, slice end)
{
    const struct dump_options *o = &d->options;

    return key_is_below(o->start, end) && key_is_below(start, o->end);
}

bool dump_wants_time(const struct dump *d, bool has_ts, hlc_ts ts)
{
    const struct dump_options *o = &d->options;

    if (o->since == 0 && o->until == 0)
        return true;
    return has_ts && ts >= o->since && (o->until == 0 || ts < o->until);
}

/* ---- the command line ---- */

struct texts {
    const char *show, *keys, *since, *until, *format;
    bool        no_header, raw, escape_formulas;
};

static const struct verb *find_verb(const char *name)
{
    for (size_t i = 0; i < ARRAY_LEN(verbs); i++)
        if (strcmp(verbs[i].name, name) == 0)
            return &verbs[i];
    return NULL;
}

/* The function for the verb, --show and --verify. Returns NULL after printing a usage error. */
static dump_fn *choose(const struct verb *v, const char *show, const struct dump_options *o)
{
    if (o->rebuild && (o->verify || show != NULL || strcmp(v->name, "store") != 0)) {
        cli_usage_error(
            PROGRAM, "--rebuild can only be used with \"store\", and without --show or --verify");
        return NULL;
    }
    if (o->rebuild)
        return dump_store_rebuild;
    if (o->verify && show != NULL) {
        cli_usage_error(PROGRAM, "--show and --verify cannot be used together");
        return NULL;
    }
    if (o->verify)
        return v->verify;
    for (size_t i = 0; i < ARRAY_LEN(v->show) && v->show[i].name != NULL; i++)
        if (show == NULL || strcmp(v->show[i].name, show) == 0)
            return v->show[i].fn;
    cli_usage_error(PROGRAM, "%s cannot show \"%s\"", v->name, show);
    return NULL;
}

static bool parse_bounds(struct dump *d, const struct texts *t)
{
    struct dump_options *o = &d->options;
    status               st = STATUS_OK;

    if (t->keys != NULL)
        TRY(st, dump_parse_keys(d->arena, t->keys, &o->start, &o->end), fail);
    if (t->since != NULL)
        TRY(st, dump_parse_time(t->since, &o->since), fail);
    if (t->until != NULL)
        TRY(st, dump_parse_time(t->until, &o->until), fail);
    return true;

fail:
    cli_usage_error(PROGRAM, "%s%s%s", status_message(st),
                    status_fields(st)->hint != NULL ? ": " : "",
                    status_fields(st)->hint != NULL ? status_fields(st)->hint : "");
    st_clear(st);
    return false;
}

static void choose_format(struct dump_options *o, const struct texts *t)
{
    o->format = isatty(STDOUT_FILENO) ? TABLE_FORMAT_TABLE : TABLE_FORMAT_TSV;
    if (t->format != NULL)
        table_format_parse(t->format, &o->format);
    o->guard = t->format != NULL && !t->raw ? GUARD_FORMULAS : GUARD_NONE;
    o->header = !t->no_header && (t->format != NULL || isatty(STDOUT_FILENO));
}

/* Parse the verb and its path. Returns false if the program should exit with *code. */
static bool take_words(struct run *run, const struct texts *t, const char **words, size_t count,
                       int *code)
{
    const struct verb *v = count > 0 ? find_verb(words[0]) : NULL;

    *code = CLI_USAGE;
    if (v == NULL && count > 0 && access(words[0], F_OK) == 0) {
        cli_usage_error(PROGRAM, "specify log, sst, manifest, range or store before \"%s\"",
                        words[0]);
    } else if (v == NULL) {
        cli_usage_error(PROGRAM, count > 0 ? "unknown command \"%s\"" : "%smissing command",
                        count > 0 ? words[0] : "");
    } else if (count < 2) {
        cli_usage_error(PROGRAM, "%s requires a file or directory", v->name);
    } else if (v->verify == dump_ranges && (t->since != NULL || t->until != NULL)) {
        cli_usage_error(PROGRAM, "--since and --until do not apply to ranges");
    } else if ((run->dump.options.backup.as_of != NULL || run->dump.options.backup.id != NULL) &&
               (t->show == NULL || strcmp(t->show, "tables") != 0)) {
        cli_usage_error(PROGRAM, "--as-of and --backup-id require --show tables");
    } else if ((run->fn = choose(v, t->show, &run->dump.options)) != NULL &&
               parse_bounds(&run->dump, t)) {
        run->dump.options.path = run->dump.options.backup.url = words[1];
        choose_format(&run->dump.options, t);
        return true;
    }
    return false;
}

static unsigned kind_of_verb(const char *name)
{
    return strcmp(name, "import") == 0    ? FOR_IMPORT
           : strcmp(name, "csv") == 0     ? FOR_CSV
           : strcmp(name, "ndjson") == 0  ? FOR_NDJSON
           : strcmp(name, "sql") == 0     ? FOR_SQL
           : strcmp(name, "schema") == 0  ? FOR_SCHEMA
           : strcmp(name, "restore") == 0 ? FOR_RESTORE
           : strcmp(name, "backup") == 0  ? FOR_BACKUP
           : strcmp(name, "changes") == 0 ? FOR_CHANGES
           : find_verb(name) != NULL      ? FOR_STORE
                                          : 0;
}

static bool is_given(const struct cli_option *o)
{
    switch (o->kind) {
    case CLI_FLAG:
        return *(const bool *)o->value;
    case CLI_TEXT:
    case CLI_CHOICE:
        return *(const char *const *)o->value != NULL;
    case CLI_LIST:
        return ((const struct cli_list *)o->value)->count > 0;
    default:
        return *(const uint64_t *)o->value != 0;
    }
}

static int run_transfer(unsigned verb, struct transfer_options *x, const char **words, size_t count)
{
    const char *argument = count > 1 ? words[1] : NULL;

    if (x->backup.url == NULL &&
        (x->backup.id != NULL || x->backup.key != NULL || x->backup.credentials != NULL))
        return cli_usage_error(PROGRAM,
                               "--backup-id, --key and --backup-credentials require --backup");
    if (x->backup.url != NULL && (x->url != NULL || x->diff))
        return cli_usage_error(PROGRAM, "--url and --diff cannot be used with --backup");
    if (x->backup.url != NULL && (x->host != NULL || x->port != NULL || x->user != NULL))
        return cli_usage_error(PROGRAM,
                               "--host, --port and --username cannot be used with --backup");
    if (x->backup.url != NULL)
        x->as_of = NULL; /* it selects the restore point of the backup */
    if (x->diff)
        return count == 3 ? transfer_diff(x, words[1], words[2])
                          : cli_usage_error(PROGRAM, "--diff requires two databases or files");
    if (verb == FOR_RESTORE)
        return transfer_restore(x, argument != NULL ? argument : "-");
    if (verb == FOR_IMPORT)
        return argument != NULL
                   ? transfer_import(x, argument)
                   : cli_usage_error(PROGRAM, "import requires a file (\"-\" for standard input)");
    if (argument != NULL && x->database != NULL)
        return cli_usage_error(PROGRAM, "the database is specified twice");
    if (argument != NULL)
        x->database = argument;
    if (x->backup.url != NULL && x->database != NULL && connect_is_url(x->database))
        return cli_usage_error(PROGRAM, "with --backup the database is a name, not a URL");
    if (verb == FOR_CHANGES)
        return transfer_changes(x);
    if (verb == FOR_SQL || verb == FOR_SCHEMA)
        return transfer_sql(x, verb == FOR_SQL);
    return transfer_export(x, verb == FOR_CSV ? FILE_CSV : FILE_NDJSON);
}

/* Returns CLI_DONE, or the exit code. `argument` follows the verb, and may be NULL. */
static int take_connection(struct transfer_options *x, struct connection_flags *f,
                           const char *argument)
{
    const char *database = f->database != NULL ? f->database : argument;
    int         code;

    if (x->backup.url != NULL && f->http != NULL)
        return cli_usage_error(PROGRAM, "--http cannot be used with --backup");
    if (database != NULL && strstr(database, "://") != NULL)
        f->http = NULL; /* the URL names the server */
    code = connection_flags_apply(f, PROGRAM, CONNECTION_SQL);
    x->url = f->url;
    x->host = f->host;
    x->port = f->port;
    x->user = f->user;
    x->database = f->database;
    return code;
}

/* The parsed command line. */
static struct {
    struct dump_options     store;
    struct texts            texts;
    struct transfer_options transfer;
    struct connection_flags connection;
} given;

/* For all verbs that connect to a server. */
static const struct cli_option connection_options[] = {CONNECTION_OPTIONS(&given.connection, true)};

static const struct verb_option verb_options[] = {
    {FOR_SERVER, {"username", 0, CLI_TEXT, "ROLE", "same as --user", NULL, &given.connection.user}},
    {FOR_SERVER,
     {"database", 0, CLI_TEXT, "NAME", "same as --dbname", NULL, &given.connection.database}},
    {FOR_IMPORT | FOR_EXPORT,
     {"table", 't', CLI_LIST, "TABLE",
      "import: target table (default: the file name); otherwise: tables to dump (default: all)",
      NULL, &given.transfer.tables}},
    {FOR_ROWS,
     {"where", 0, CLI_TEXT, "CONDITION",
      "sql, csv, ndjson: dump only the rows that match this condition", NULL,
      &given.transfer.where}},
    {FOR_EXPORT | FOR_BACKUP,
     {"as-of", 0, CLI_TEXT, "TIME",
      "sql, schema, csv, ndjson, backup: read the data as of this time, such as -10m", NULL,
      &given.transfer.as_of}},
    {FOR_EXPORT,
     {"backup", 0, CLI_TEXT, "URL",
      "sql, schema, csv, ndjson: read from the backups at this URL instead of a server", NULL,
      &given.transfer.backup.url}},
    {FOR_EXPORT | FOR_BACKUP,
     {"backup-id", 0, CLI_TEXT, "ID", "backup to read (default: the latest restore point)", NULL,
      &given.transfer.backup.id}},
    {FOR_EXPORT | FOR_BACKUP,
     {"key", 0, CLI_TEXT, "FILE", "key for encrypted backups; '|COMMAND' reads it from a command",
      NULL, &given.transfer.backup.key}},
    {FOR_EXPORT | FOR_BACKUP,
     {"backup-credentials", 0, CLI_TEXT, "FILE",
      "S3 credentials file (default: the AWS_* variables)", NULL,
      &given.transfer.backup.credentials}},
    {FOR_EXPORT,
     {"output", 'o', CLI_TEXT, "PATH",
      "sql, schema: output file; csv, ndjson: output directory, with one file per table", NULL,
      &given.transfer.output}},
    {FOR_ROWS | FOR_RESTORE,
     {"jobs", 'j', CLI_TEXT, "N",
      "sql, csv, ndjson, restore: number of parallel connections (default: 1)", NULL,
      &given.transfer.jobs}},
    {FOR_SQL | FOR_SCHEMA,
     {"for", 0, CLI_CHOICE, "SYSTEM",
      "sql, schema: target system; postgresql omits LineraDB-specific clauses", "linera|postgresql",
      &given.transfer.target}},
    {FOR_SQL | FOR_SCHEMA,
     {"roles", 0, CLI_FLAG, NULL, "sql, schema: include the cluster's roles and their passwords",
      NULL, &given.transfer.roles}},
    {FOR_SCHEMA,
     {"diff", 0, CLI_FLAG, NULL,
      "schema: compare two databases or files; exit with 5 if they differ", NULL,
      &given.transfer.diff}},
    {FOR_CHANGES,
     {"slot", 0, CLI_TEXT, "NAME", "changes: replication slot to read", NULL,
      &given.transfer.slot}},
    {FOR_CHANGES,
     {"create-slot", 0, CLI_FLAG, NULL, "changes: create the slot if it does not exist", NULL,
      &given.transfer.create_slot}},
    {FOR_CHANGES,
     {"publication", 0, CLI_LIST, "NAME", "changes: print only the changes of this publication",
      NULL, &given.transfer.publications}},
    {FOR_CHANGES,
     {"follow", 0, CLI_FLAG, NULL, "changes: wait for more changes, and reconnect after failures",
      NULL, &given.transfer.follow}},
    {FOR_CHANGES,
     {"end-lsn", 0, CLI_TEXT, "LSN", "changes: end at this position instead of the present", NULL,
      &given.transfer.end_lsn}},
    {FOR_CHANGES,
     {"peek", 0, CLI_FLAG, NULL, "changes: do not advance the slot", NULL, &given.transfer.peek}},
    {FOR_CHANGES,
     {"exec", 0, CLI_TEXT, "COMMAND",
      "changes: pipe the lines to this command, and advance the slot when it succeeds", NULL,
      &given.transfer.exec}},
    {FOR_CHANGES,
     {"acknowledge", 0, CLI_FLAG, NULL,
      "changes: advance the slot as soon as a pipe's reader has read the lines", NULL,
      &given.transfer.acknowledge}},
    {FOR_CHANGES,
     {"transactions", 0, CLI_FLAG, NULL, "changes: also print begin and commit lines", NULL,
      &given.transfer.transactions}},
    {FOR_CSV | FOR_IMPORT | FOR_STORE | FOR_BACKUP,
     {"raw", 0, CLI_FLAG, NULL,
      "do not prefix spreadsheet formulas with '; import: keep that prefix", NULL,
      &given.texts.raw}},
    {FOR_CSV | FOR_IMPORT,
     {"escape-formulas", 0, CLI_FLAG, NULL,
      "csv: also quote text that looks like a number or date; import: the file has such quotes",
      NULL, &given.texts.escape_formulas}},
    {FOR_IMPORT,
     {"rejects", 0, CLI_TEXT, "FILE",
      "import: skip bad rows and write them to this file, with line number and reason", NULL,
      &given.transfer.rejects}},
    {FOR_IMPORT,
     {"dry-run", 'n', CLI_FLAG, NULL,
      "import: read the file and print the new table's definition, but change nothing", NULL,
      &given.transfer.dry_run}},
    {FOR_IMPORT,
     {"type", 0, CLI_LIST, "COLUMN=TYPE", "import: set the type of a column of the new table", NULL,
      &given.transfer.types}},
    {FOR_IMPORT,
     {"ignore", 0, CLI_LIST, "COLUMN", "import: skip this column of the file", NULL,
      &given.transfer.ignored}},
    {FOR_IMPORT,
     {"null", 0, CLI_LIST, "TEXT", "import: read this text as NULL in every column", NULL,
      &given.transfer.nulls}},
    {FOR_IMPORT,
     {"decimal", 0, CLI_CHOICE, "MARK", "import: decimal mark", "point|comma",
      &given.transfer.decimal}},
    {FOR_IMPORT,
     {"date-order", 0, CLI_CHOICE, "ORDER", "import: order of day, month and year", DATE_ORDERS,
      &given.transfer.date_order}},
    {FOR_IMPORT,
     {"encoding", 0, CLI_TEXT, "NAME", "import: file encoding, as an iconv name (default: UTF-8)",
      NULL, &given.transfer.encoding}},
    {FOR_IMPORT,
     {"separator", 0, CLI_TEXT, "CHARACTER", "import: field separator: a character, tab or none",
      NULL, &given.transfer.separator}},
    {FOR_IMPORT,
     {"quoting", 0, CLI_CHOICE, "STYLE", "import: quoting style", CSV_QUOTINGS,
      &given.transfer.quoting}},
    {FOR_IMPORT,
     {"header", 0, CLI_FLAG, NULL, "import: the first row is a header, and the second row is data",
      NULL, &given.transfer.header}},
    {FOR_IMPORT,
     {"skip", 0, CLI_TEXT, "N", "import: skip exactly N lines at the start", NULL,
      &given.transfer.skip}},
    {FOR_IMPORT,
     {"last-line", 0, CLI_NUMBER, "N", "import: skip the rows after line N", NULL,
      &given.transfer.last_line}},
    {FOR_IMPORT,
     {"pad-rows", 0, CLI_FLAG, NULL, "import: fill short rows with NULL", NULL,
      &given.transfer.pad_rows}},
    {FOR_IMPORT,
     {"keep-empty-rows", 0, CLI_FLAG, NULL, "import: load rows of empty cells as rows of NULLs",
      NULL, &given.transfer.keep_empty_rows}},
    {FOR_IMPORT,
     {"round", 0, CLI_FLAG, NULL,
      "import: round values that have more digits than their column keeps", NULL,
      &given.transfer.round}},
    {FOR_IMPORT,
     {"rows-in", 0, CLI_TEXT, "MEMBER", "import: the JSON object member that contains the rows",
      NULL, &given.transfer.rows_in}},
    {FOR_IMPORT,
     {"max-row", 0, CLI_SIZE, "SIZE", "import: maximum row size (default: 16MiB)", NULL,
      &given.transfer.max_row}},
    {FOR_STORE | FOR_BACKUP,
     {"show", 's', CLI_TEXT, "WHAT",
      "log: records, operations, segments; sst: entries, blocks, clears, properties; manifest: "
      "tables, edits, state; backup: backups, archives, tables (default: the first)",
      NULL, &given.texts.show}},
    {FOR_STORE,
     {"verify", 0, CLI_FLAG, NULL, "verify everything; exit with 5 if corruption is found", NULL,
      &given.store.verify}},
    {FOR_STORE,
     {"rebuild", 0, CLI_FLAG, NULL, "store: rebuild damaged metadata files from the other files",
      NULL, &given.store.rebuild}},
    {FOR_STORE,
     {"keys", 'k', CLI_TEXT, "A..B",
      "show only keys from A up to but excluding B; A alone: keys with prefix A", NULL,
      &given.texts.keys}},
    {FOR_STORE,
     {"since", 0, CLI_TEXT, "TIME", "show only versions at or after this time", NULL,
      &given.texts.since}},
    {FOR_STORE,
     {"until", 0, CLI_TEXT, "TIME", "show only versions before this time", NULL,
      &given.texts.until}},
    {FOR_STORE,
     {"store-key", 0, CLI_TEXT, "FILE",
      "key for an encrypted store; '|COMMAND' reads it from a command", NULL, &given.store.key}},
    {FOR_STORE,
     {"values", 0, CLI_FLAG, NULL, "also print values, in hexadecimal", NULL, &given.store.values}},
    {FOR_STORE | FOR_BACKUP | FOR_IMPORT,
     {"format", 'F', CLI_CHOICE, "FORMAT",
      "output format; default: table, or tsv in a pipe; import: input format", TABLE_FORMATS,
      &given.texts.format}},
    {FOR_STORE | FOR_BACKUP | FOR_IMPORT | FOR_CSV,
     {"no-header", 0, CLI_FLAG, NULL, "omit the column headers; import: the file has no header",
      NULL, &given.texts.no_header}},
};

/* Returns true if a verb that inspects a store's files is ready to run. Verbs that connect to a
 * server are run here. */
static bool parse(int argc, char **argv, struct run *run, int *code)
{
    struct cli_option options[CONNECTION_OPTION_COUNT + ARRAY_LEN(verb_options) + 1] = {{0}};
    const struct cli  cli = {
         PROGRAM,
         "import FILE|- [options]\n"
          "       " PROGRAM " sql|schema|csv|ndjson [DATABASE] [options]\n"
          "       " PROGRAM " sql|schema|csv|ndjson [DATABASE] --backup URL [options]\n"
          "       " PROGRAM " backup URL [options]\n"
          "       " PROGRAM " schema --diff A B [options]\n"
          "       " PROGRAM " restore [FILE|-] [options]\n"
          "       " PROGRAM " changes [DATABASE] --slot NAME [options]\n"
          "       " PROGRAM " log|sst|manifest|range|store PATH [options]",
         "Import, export and restore data, or inspect and verify the files of a store.", options, 3};
    const char **words;
    size_t       count;

    memcpy(options, connection_options, sizeof connection_options);
    for (size_t i = 0; i < ARRAY_LEN(verb_options); i++)
        options[CONNECTION_OPTION_COUNT + i] = verb_options[i].option;
    if (!cli_parse(&cli, argc, argv, &words, &count, code))
        return false;
    if (count == 3 && !given.transfer.diff) {
        *code = cli_usage_error(PROGRAM, "unexpected argument \"%s\"", words[2]);
        return false;
    }
    unsigned verb = count > 0 ? kind_of_verb(words[0]) : 0;
    for (size_t i = 0; verb != 0 && options[i].name != NULL; i++) {
        unsigned allowed = i < CONNECTION_OPTION_COUNT
                               ? FOR_SERVER
                               : verb_options[i - CONNECTION_OPTION_COUNT].verbs;

        if ((allowed & verb) == 0 && is_given(&options[i])) {
            *code = cli_usage_error(PROGRAM, "--%s cannot be used with \"%s\"", options[i].name,
                                    words[0]);
            return false;
        }
    }
    given.transfer.backup.as_of = given.transfer.as_of;
    run->dump.options = given.store;
    run->dump.options.backup = given.transfer.backup;
    if ((verb & FOR_SERVER) == 0)
        return take_words(run, &given.texts, words, count, code);
    given.transfer.guard = given.texts.raw               ? GUARD_NONE
                           : given.texts.escape_formulas ? GUARD_CONVERSIONS
                                                         : GUARD_FORMULAS;
    given.transfer.format = given.texts.format;
    given.transfer.no_header = given.texts.no_header;
    *code = take_connection(&given.transfer, &given.connection, count > 1 ? words[1] : NULL);
    if (*code == CLI_DONE)
        *code = cli_finish(PROGRAM, run_transfer(verb, &given.transfer, words, count));
    return false;
}

/* ---- the run ---- */

/* Every SSTable in the directory, including those that the manifest does not list: they hold data
 * too. */
static status show_tables(struct dump *d, dump_fn *fn)
{
    const char *dir = d->options.path, **names;
    size_t      count;
    uint64_t    number;
    status      st = STATUS_OK;

    TRY_RETURN(dump_lock_store(d));
    TRY_RETURN(env_list_dir(d->env, dir, d->arena, &names, &count));
    for (size_t i = 0; i < count && st_ok(st); i++) {
        if (store_file_kind(names[i], &number) != STORE_FILE_TABLE)
            continue;
        d->options.path = arena_printf(d->arena, "%s/%s", dir, names[i]);
        st = fn(d);
    }
    return st;
}

static void run_fiber(struct env *env, void *arg)
{
    struct run  *run = arg;
    struct dump *d = &run->dump;

    d->codec = block_codec_new(env_heap(env));
    d->cache = cache_new(env_heap(env), CACHE_SIZE);
    run->failure =
        d->options.rebuild ? STATUS_OK : dump_open_keys(d); /* which need the store's identity */
    if (st_ok(run->failure))
        run->failure =
            run->fn == dump_sst_entries && dump_is_dir(d) ? show_tables(d, run->fn) : run->fn(d);
    keyring_free(d->keyring);
    cache_free(d->cache);
    block_codec_free(d->codec);
    env_stop(env);
}

/* Corruption is a failure (exit 1) when it is met in passing, and a violation (exit 5) under
 * --verify. */
static int conclude(struct run *run)
{
    struct dump *d = &run->dump;

    if (st_ok(run->failure) || d->rows.count > 0)
        rows_end(&d->rows);
    if (!st_ok(run->failure)) {
        fflush(stdout);
        return cli_fail(PROGRAM, run->failure);
    }
    if (d->faults == 0)
        return CLI_DONE;
    return d->options.verify ? CLI_VIOLATION : CLI_FAILED;
}

int main(int argc, char **argv)
{
    struct run run = {.dump = {.arena = arena_new(NULL, NULL)}};
    int        code;

    cli_start();
    cli_start_output();
    if (!parse(argc, argv, &run, &code)) {
        arena_free(run.dump.arena);
        return code;
    }
    rows_init(&run.dump.rows, NULL, run.dump.options.format, run.dump.options.header);
    run.dump.rows.style.guard = run.dump.options.guard;
    run.failure = env_new(&(struct env_options){.name = "dump"}, &run.dump.env);
    if (st_ok(run.failure))
        run.failure = env_spawn(run.dump.env, "dump", run_fiber, &run, NULL);
    if (st_ok(run.failure))
        env_run(run.dump.env);
    code = conclude(&run); /* the error is in the worker's heap */
    rows_deinit(&run.dump.rows);
    env_free(run.dump.env);
    arena_free(run.dump.arena);
    return cli_finish(PROGRAM, code);
}
