/* Some options only shape a new cluster. Later starts and joining nodes must not override what an
 * administrator has chosen since, so they only report a difference. */
#include <strings.h>

#include "base/log.h"
#include "node/node_internal.h"
#include "sql/catalog/catalog.h"

static const char *isolation_of(const struct role_desc *bootstrap)
{
    for (size_t i = 0; i < bootstrap->settings.count; i++) {
        const struct stored_setting *s = &bootstrap->settings.items[i];

        if (s->database_oid == STORED_FOR_EVERYBODY &&
            strcmp(s->name, "default_transaction_isolation") == 0)
            return s->value;
    }
    return "serializable";
}

static void report_isolation(const struct node *n, const struct catalog_view *v)
{
    const struct role_desc *bootstrap = catalog_peek_role(v, OID_ROLE_BOOTSTRAP);
    const char             *wanted = n->options.default_isolation;

    if (wanted != NULL && bootstrap != NULL && strcasecmp(wanted, isolation_of(bootstrap)) != 0)
        log_warn(env_log(n->env),
                 "--default-isolation is ignored for an existing cluster; use ALTER ROLE ALL SET "
                 "default_transaction_isolation",
                 kv_str("wanted", wanted), kv_str("isolation", isolation_of(bootstrap)));
}

/* New databases follow template1. */
static void report_dialect(const struct node *n, const struct catalog_view *v)
{
    const struct database_desc *template = catalog_peek_database(v, OID_DATABASE_TEMPLATE1);
    const char *wanted = n->options.default_dialect;
    const char *found = dialect_name(template != NULL ? template->dialect : DIALECT_15);

    if (wanted != NULL && strcmp(wanted, found) != 0)
        log_warn(env_log(n->env),
                 "--default-dialect is ignored for an existing cluster; use ALTER DATABASE ... "
                 "DIALECT, also for template1",
                 kv_str("wanted", wanted), kv_str("dialect", found));
}

status first_start_report_options(const struct node *n)
{
    struct catalog_view *v;

    TRY_RETURN(catalog_view_open_cached(n->catalog, &v));
    report_isolation(n, v);
    report_dialect(n, v);
    catalog_view_close(v);
    return STATUS_OK;
}
