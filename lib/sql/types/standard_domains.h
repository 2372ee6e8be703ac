/* lib/sql/types/standard_domains.h: the domains of information_schema, which are the only built-in
 * domains. catalog/named/standard_domains.h has their checks and defaults. */
#ifndef LINERA_SQL_TYPES_STANDARD_DOMAINS_H
#define LINERA_SQL_TYPES_STANDARD_DOMAINS_H

#include "sql/types/ops.h"

enum {
    OID_CARDINAL_NUMBER = 13221,
    OID_CHARACTER_DATA = 13224,
    OID_SQL_IDENTIFIER = 13226,
    OID_TIME_STAMP = 13232,
    OID_YES_OR_NO = 13234,
};

/* Whether the type is one of them, or the array of one. No other type has an OID between them. */
static inline bool type_is_standard_domain(uint32_t oid)
{
    return oid >= OID_CARDINAL_NUMBER - 1 && oid <= OID_YES_OR_NO && type_by_oid(oid) != NULL;
}

enum { OID_LO = 2000020000 }; /* the domain of the extension lo */

/* One of those domains, or this one. */
static inline bool type_is_builtin_domain(uint32_t oid)
{
    return type_is_standard_domain(oid) || oid == OID_LO;
}

/* Shared by all domains: the I/O of the base type, plus the constraint checks. */
TYPE_IO_DECLARE(domain);

#define DOMAIN_OVER(base, typmod) TYPE_IO(domain), .base_oid = (base), .base_typmod = (typmod)

#define OPS_cardinal_number DOMAIN_OVER(OID_INT4, -1), TYPE_ORDER(integer)
#define OPS_character_data  DOMAIN_OVER(OID_VARCHAR, -1), TYPE_ORDER(text)
#define OPS_sql_identifier  DOMAIN_OVER(OID_NAME, -1), TYPE_ORDER(text)
#define OPS_time_stamp      DOMAIN_OVER(OID_TIMESTAMPTZ, 2), TYPE_ORDER(integer)
#define OPS_yes_or_no       DOMAIN_OVER(OID_VARCHAR, 7), TYPE_ORDER(text) /* varchar(3) */
#define OPS_lo              DOMAIN_OVER(OID_OID, -1), TYPE_ORDER(integer)

#endif
