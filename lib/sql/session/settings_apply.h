/* lib/sql/session/settings_apply.h: connects the settings of a session to its state. */
#ifndef LINERA_SQL_SESSION_SETTINGS_APPLY_H
#define LINERA_SQL_SESSION_SETTINGS_APPLY_H

#include "sql/context.h"
#include "sql/session/settings.h"

struct database_desc;
struct stored_setting;

/* Put a value into effect if it changes how values are read or printed. Sessions and jobs share
 * these settings. */
status context_apply_setting(struct sql_context *c, enum setting_id id, const char *value,
                             const char **canonical) MUST_CHECK;

/* stored_settings.c: visit the settings that a login of the role to the database gets. A later one
 * overrides an earlier one. `source` is as in pg_settings. */
typedef status stored_setting_visit(void *ctx, const struct stored_setting *x, const char *source);
status MAY_YIELD stored_settings_visit(struct catalog_view *v, const struct database_desc *database,
                                       uint32_t role_oid, stored_setting_visit *visit, void *ctx)
    MUST_CHECK;

/* Put a value into effect in the session `ctx`. This is the callback of settings_new() that runs
 * before the value is stored, so a rejected value never takes effect. */
status session_apply_setting(void *ctx, enum setting_id id, const char *value,
                             const char **canonical) MUST_CHECK;

/* The callback of settings_new() for a change. The session `ctx` reports it before its next
 * ReadyForQuery. */
void session_note_setting_changed(void *ctx, const char *name, const char *value);

/* The index of a reported setting in sql_session.reported. */
size_t session_reported_position(size_t id);

/* Like setting_find(), without the settings that the session's dialect lacks. */
int         session_find_setting(const struct sql_session *s, slice name);
/* The name of the installed extension that reserves the prefix of this setting, or NULL. */
const char *session_setting_extension(const struct sql_session *s, slice name);

/* For a name that is no setting. Fails unless it may be a customized option. A misspelt setting
 * of the server or of an installed extension must not pass for one. */
status session_check_custom_name(const struct sql_session *s, slice name) MUST_CHECK;
/* settings_honoured.c. FEATURE_NOT_SUPPORTED: a SETTING_STRICT cannot have this normalised value. */
status setting_check_honoured(enum setting_id id, const char *value) MUST_CHECK;

#endif
