/* lib/sql/session/job_settings.h: the settings of a job that runs users' expressions, such as an
 * index build or a subscription. */
#ifndef LINERA_SQL_SESSION_JOB_SETTINGS_H
#define LINERA_SQL_SESSION_JOB_SETTINGS_H

#include "sql/context.h"

/* Give a context of background_run() the stored settings that a login of the role to its database
 * gets; 0: no role. current_setting() shows them, and those that affect values take effect. The
 * search path and the role stay as they are. `a` is the arena of the attempt. */
status MAY_YIELD job_take_settings(struct sql_context *c, struct arena *a, uint32_t role_oid)
    MUST_CHECK;
/* The same for the owner of a table, which may have been dropped. */
status MAY_YIELD job_take_owner_settings(struct sql_context *c, struct arena *a, uint32_t table_oid)
    MUST_CHECK;
/* After either: replace one of those settings. */
status job_override_setting(struct sql_context *c, const char *name, const char *value) MUST_CHECK;

/* For sql_context.login_settings. It leaves `c` unchanged. */
status MAY_YIELD job_login_settings(struct sql_context *c, struct arena *a, uint32_t role_oid,
                                    bool adds_own, struct sql_settings *out) MUST_CHECK;

#endif
