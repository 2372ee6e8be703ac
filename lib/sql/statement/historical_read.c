#include "sql/statement/historical_read.h"

#include "env/env.h"
#include "retention/history.h"
#include "sql/catalog/database_traits.h"
#include "sql/catalog/change.h"
#include "sql/catalog/history/historical_view.h"
#include "txn/historical.h"

status historical_read_open(struct sql_context *c, hlc_ts ts, struct historical_read **out)
{
    struct catalog_view *present = catalog_view_present(c->catalog);
    struct txn_system   *txns = catalog_view_txns(present);
    struct txn_options   options = {
          .isolation = TXN_SNAPSHOT, .as_of = ts, .process_id = c->process_id, .account = c->account};
    struct historical_read *p;
    status                  st;

    TRY_RETURN(catalog_view_validate(present));
    TRY_RETURN(history_follow(txns, catalog_permanent_version(present)));
    if (ts == 0)
        TRY_RETURN(hlc_now(txn_system_clock(txns), &options.as_of));
    p = heap_must_alloc(env_heap(c->env), 1, sizeof *p);
    *p = (struct historical_read){.references = 1, .ts = options.as_of};
    TRY(st, txn_begin(txns, &options, &p->txn), fail);
    TRY(st, ts == 0 ? history_protect_present(p->txn) : history_protect(p->txn, HISTORY_CATALOG),
        fail);
    TRY(st, catalog_view_open(catalog_view_catalog(present), p->txn, c->database_oid, &p->view),
        fail);
    catalog_view_set_dialect(p->view, sql_dialect(c));
    catalog_view_set_quoting(p->view, c->settings.quotes_all);
    *out = p;
    return STATUS_OK;

fail:
    historical_read_unref(p);
    return st;
}

struct historical_read *historical_read_ref(struct historical_read *p)
{
    if (p != NULL)
        p->references++;
    return p;
}

void historical_read_unref(struct historical_read *p)
{
    if (p == NULL || --p->references > 0)
        return;
    catalog_view_close(p->view);
    txn_free(p->txn);
    heap_free(p);
}
