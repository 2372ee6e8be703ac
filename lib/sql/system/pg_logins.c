/* Client authentication views: pg_hba_file_rules, pg_ident_file_mappings, pg_stat_ssl. The column
 * "error" is always null, because invalid rules cannot be set. */
#include <gmp.h>

#include "auth/name_map.h"
#include "auth/rules.h"
#include "cluster/setting_read.h"
#include "sql/facts.h"
#include "sql/system/rows.h"
#include "sql/types/container/array.h"

static status row_words(struct rows *r, size_t at, const struct word_list *list)
{
    datum *values = ARENA_ARRAY(r->a, datum, list->count);

    if (list->count == 0)
        return STATUS_OK;
    for (size_t i = 0; i < list->count; i++)
        values[i].s = slice_cstr(list->words[i].text);
    r->nulls[at] = false;
    return array_build(r->a, type_by_oid(OID_TEXT), values, NULL, list->count, &r->values[at].s);
}

static status rule_row(struct rows *r, const struct auth_rule *x, size_t position)
{
    row_begin(r);
    row_int(r, COLUMN_AT(pg_hba_file_rules, rule_number), (int64_t)position + 1);
    row_int(r, COLUMN_AT(pg_hba_file_rules, line_number), x->line);
    row_text(r, COLUMN_AT(pg_hba_file_rules, type), x->type);
    TRY_RETURN(row_words(r, COLUMN_AT(pg_hba_file_rules, database), &x->databases));
    TRY_RETURN(row_words(r, COLUMN_AT(pg_hba_file_rules, user_name), &x->users));
    if (x->address.size > 0) {
        row_text(r, COLUMN_AT(pg_hba_file_rules, address), ip_text(r->a, &x->address));
        row_text(r, COLUMN_AT(pg_hba_file_rules, netmask), ip_text(r->a, &x->mask));
    } else if (x->transports != TRANSPORT_SOCKET) {
        row_text(r, COLUMN_AT(pg_hba_file_rules, address), "all");
    }
    row_text(r, COLUMN_AT(pg_hba_file_rules, auth_method), auth_method_name(x->method));
    TRY_RETURN(row_words(r, COLUMN_AT(pg_hba_file_rules, options), &x->options));
    return row_end(r);
}

status scan_pg_hba_file_rules(struct rows *r)
{
    struct auth_rules all;
    const char       *text;

    TRY_RETURN(cluster_setting_read(r->c->txn, r->a, RULES_SETTING, &text));
    TRY_RETURN(rules_parse(r->a, text, &all));
    for (size_t i = 0; i < all.count; i++)
        TRY_RETURN(rule_row(r, &all.rules[i], i));
    return STATUS_OK;
}

status scan_pg_ident_file_mappings(struct rows *r)
{
    struct name_map all;
    const char     *text;

    TRY_RETURN(cluster_setting_read(r->c->txn, r->a, NAME_MAP_SETTING, &text));
    TRY_RETURN(name_map_parse(r->a, text, &all));
    for (size_t i = 0; i < all.count; i++) {
        const struct name_mapping *m = &all.mappings[i];

        row_begin(r);
        row_int(r, COLUMN_AT(pg_ident_file_mappings, line_number), m->line);
        row_text(r, COLUMN_AT(pg_ident_file_mappings, map_name), m->map);
        row_text(r, COLUMN_AT(pg_ident_file_mappings, sys_name), m->name);
        row_text(r, COLUMN_AT(pg_ident_file_mappings, pg_username), m->role);
        TRY_RETURN(row_end(r));
    }
    return STATUS_OK;
}

/* Returns NULL if `hex` is not a number. */
static const char *to_decimal(struct arena *a, const char *hex)
{
    const char *text = NULL;
    mpz_t       n;

    if (mpz_init_set_str(n, hex, 16) == 0)
        text = mpz_get_str(arena_alloc(a, mpz_sizeinbase(n, 10) + 2), 10, n);
    mpz_clear(n);
    return text;
}

static status describe_tls(struct rows *r, const struct session_tls *tls)
{
    row_bool(r, COLUMN_AT(pg_stat_ssl, ssl), tls->version != NULL);
    if (tls->version == NULL)
        return STATUS_OK;
    const char *serial = to_decimal(r->a, tls->serial);

    row_text(r, COLUMN_AT(pg_stat_ssl, version), tls->version);
    row_text(r, COLUMN_AT(pg_stat_ssl, cipher), tls->cipher);
    row_int(r, COLUMN_AT(pg_stat_ssl, bits), tls->bits);
    if (serial == NULL)
        return STATUS_OK;
    row_text(r, COLUMN_AT(pg_stat_ssl, client_dn), tls->subject);
    row_text(r, COLUMN_AT(pg_stat_ssl, issuer_dn), tls->issuer);
    return row_input(r, COLUMN_AT(pg_stat_ssl, client_serial), serial);
}

/* A row for each session that the user may see. The first column is its process id. */
static status each_connection(struct rows *r,
                              status (*describe)(struct rows *r, const struct session_tls *tls))
{
    struct activity all = {0};

    if (r->c->facts != NULL)
        TRY_RETURN(
            r->c->facts->activity(r->c, r->a, &(struct activity_query){.sessions = true}, &all));
    for (size_t i = 0; i < all.session_count; i++) {
        if (all.sessions[i].is_hidden)
            continue;
        row_begin(r);
        row_int(r, 0, all.sessions[i].process_id);
        TRY_RETURN(describe(r, &all.sessions[i].tls));
        TRY_RETURN(row_end(r));
    }
    return STATUS_OK;
}

status scan_pg_stat_ssl(struct rows *r)
{
    return each_connection(r, describe_tls);
}

static status describe_no_gssapi(struct rows *r, UNUSED const struct session_tls *tls)
{
    row_bool(r, COLUMN_AT(pg_stat_gssapi, gss_authenticated), false);
    row_bool(r, COLUMN_AT(pg_stat_gssapi, encrypted), false);
    row_bool(r, COLUMN_AT(pg_stat_gssapi, credentials_delegated), false);
    return STATUS_OK;
}

status scan_pg_stat_gssapi(struct rows *r)
{
    return each_connection(r, describe_no_gssapi);
}
