/* lib/sql/session/settings.h: a session's settings (GUCs in PostgreSQL): SET, SHOW and RESET,
 * defaults, rollback, and the flags that say who may change a setting and which are reported to the
 * client. settings.def lists them. */
#ifndef LINERA_SQL_SESSION_SETTINGS_H
#define LINERA_SQL_SESSION_SETTINGS_H

#include "base/arena.h"
#include "base/heap.h"
#include "base/slice.h"
#include "base/status.h"

struct arena;
struct buf;
struct settings;

enum setting_kind { SETTING_BOOL, SETTING_INT, SETTING_REAL, SETTING_STRING, SETTING_ENUM };

enum setting_flags {
    SETTING_REPORT = 1 << 0,     /* a change sends ParameterStatus */
    SETTING_READ_ONLY = 1 << 1,  /* SHOW only */
    SETTING_NO_EFFECT = 1 << 2,  /* accepted for compatibility, with a notice */
    SETTING_LIST = 1 << 3,       /* a list of names: search_path, DateStyle */
    SETTING_UNLISTED = 1 << 4,   /* in SHOW ALL and pg_settings only with its extension, if any */
    SETTING_SUPERUSER = 1 << 5,  /* SET needs a superuser, or GRANT SET ON PARAMETER */
    SETTING_IDENTITY = 1 << 6,   /* holds the OID of a role; RESET ALL leaves it alone */
    SETTING_OF_ROLE = 1 << 7,    /* only ALTER ROLE ... SET changes it, for open sessions too */
    SETTING_OF_START = 1 << 8,   /* fixed when the node starts */
    SETTING_OF_SERVER = 1 << 9,  /* of the node, not of a session */
    SETTING_OF_LOGIN = 1 << 10,  /* can be set only at session start */
    SETTING_STAYS = 1 << 11,     /* settings_save() omits it, like SETTING_OF_ROLE */
    SETTING_SECRET = 1 << 12,    /* only superusers and pg_read_all_settings see it */
    SETTING_SINCE_17 = 1 << 13,  /* unknown in the dialect 15 */
    SETTING_BEFORE_17 = 1 << 14, /* unlisted in the dialect 17 */
    /* With SETTING_NO_EFFECT: to ignore it would change a result, or what is recorded. So only
     * values that describe what the server does are accepted. */
    SETTING_STRICT = 1 << 15,
    SETTING_FIXED = SETTING_READ_ONLY | SETTING_OF_START | SETTING_OF_SERVER,
};

enum setting_id {
#define X(id, name, kind, fallback, unit, min, max, values, flags, category, text) SETTING_##id,
#include "sql/session/settings.def"
#undef X
    SETTING_COUNT
};

struct setting_def {
    const char       *name;
    enum setting_kind kind;
    const char       *fallback; /* the default */
    const char       *unit;     /* "ms", "kB" ... or NULL: what a bare number means */
    double            min, max; /* SETTING_INT, SETTING_REAL */
    const char       *values;   /* SETTING_ENUM: "a|b|c" */
    unsigned          flags;
    const char       *category; /* pg_settings.category */
    const char       *text;     /* pg_settings.short_desc */
};

const struct setting_def *setting_def_at(size_t position); /* NULL after the last */
/* The position of a setting, by case-insensitive name; -1: unknown. */
int                       setting_find(slice name);
/* 22023: the value is not of the setting's kind, or out of its range. */
status  setting_check(struct heap *heap, enum setting_id id, const char *value) MUST_CHECK;
/* A checked value of a SETTING_INT in the setting's unit: 5000 for "5s". A Boolean is 0 or 1. */
int64_t setting_number(enum setting_id id, const char *value);
/* For a name that setting_find() does not know: fails unless it consists of identifiers separated
 * by dots. */
status  setting_check_custom_name(slice name) MUST_CHECK;

/* Called before a value is stored, to apply it. An error rejects the value and must change nothing.
 * The callback may set *canonical, which is NULL on entry, to the form to store and show; that is
 * borrowed until the next call. */
typedef status (*setting_apply)(void *ctx, enum setting_id id, const char *value,
                                const char **canonical);
/* Called when a reported setting changes, including by RESET or rollback. */
typedef void (*setting_report)(void *ctx, const char *name, const char *value);

/* The values and the undo log are charged to `account`, which may be NULL. */
struct settings *settings_new(struct heap *heap, struct mem_account *account, setting_apply apply,
                              setting_report report, void *ctx);
void             settings_free(struct settings *s);

/* The current value, numbers in the setting's unit; lives until the setting changes. */
const char *settings_get(const struct settings *s, enum setting_id id);
/* The value that RESET restores, and the source of the current value as pg_settings names it:
 * "default", "override" (the server), "client" (the startup packet) or "session". */
const char *settings_get_reset(const struct settings *s, enum setting_id id);
const char *settings_get_source(const struct settings *s, enum setting_id id);
/* The startup value that was just set came from `source`, a string constant, not from the
 * client. */
void        settings_note_source(struct settings *s, enum setting_id id, const char *source);
/* A value as SHOW prints it: "5s" rather than "5000". */
const char *setting_with_unit(struct arena *a, enum setting_id id, const char *value);
int64_t     settings_get_int(const struct settings *s,
                             enum setting_id        id); /* in the setting's unit; bools 0, 1 */

enum setting_scope {
    SETTING_FOR_SESSION,     /* SET: until the session ends, undone by rollback */
    SETTING_FOR_TRANSACTION, /* SET LOCAL */
    SETTING_AT_START,        /* startup packet: becomes the value that RESET restores */
};

/* Check, normalise and apply a value; NULL resets. Errors: 22023, 55P02, 53200. */
status settings_set(struct settings *s, enum setting_id id, const char *value,
                    enum setting_scope scope) MUST_CHECK;
/* For values that the server itself knows (transaction_isolation, is_superuser): no check, no undo.
 */
void   settings_force(struct settings *s, enum setting_id id, const char *value);

/* For a SETTING_FIXED: the value that this node has. */
void settings_preset(struct settings *s, enum setting_id id, const char *value);

/* Undefined names with a dot are stored as text, like PostgreSQL's customized options. */
status      settings_set_custom(struct settings *s, slice name, const char *value,
                                enum setting_scope scope) MUST_CHECK;
const char *settings_get_custom(const struct settings *s, slice name); /* NULL: none */

/* Set a mark for a savepoint, and roll back to it. At commit, SET stays and SET LOCAL is
 * dropped. */
size_t settings_mark(const struct settings *s);
void   settings_rollback_to(struct settings *s, size_t mark);
/* A routine ends, whose SET clauses were the first `count` changes after the mark. Undo them,
 * unless a session-level SET has replaced them. Later changes of other settings stay. */
void   settings_end_scope(struct settings *s, size_t mark, size_t count);
void   settings_end_transaction(struct settings *s, bool committed);
void   settings_reset_all(struct settings *s);

/* Append the current values that differ from their defaults, except those that cannot affect a
 * plan. No encoding is a prefix of another. */
void settings_put_for_plans(const struct settings *s, struct buf *out);

/* For session state transfer: serialize the values that apply once the transaction has committed.
 * The version increases whenever these may have changed. */
uint64_t settings_version(const struct settings *s);
void     settings_save(const struct settings *s, struct buf *out);
/* Replace all values with the saved ones, outside a transaction. False: the bytes are malformed. */
bool     settings_load(struct settings *s, slice saved) MUST_CHECK;

#endif
