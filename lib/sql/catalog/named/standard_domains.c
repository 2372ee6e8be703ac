#include "sql/catalog/named/standard_domains.h"

static struct domain_check not_negative = {13222, "cardinal_number_domain_check", "(value >= 0)",
                                           true, NULL};
static struct domain_check yes_or_no = {
    13235, "yes_or_no_check",
    "((value)::text = ANY ((ARRAY['YES'::character varying, 'NO'::character varying])::text[]))",
    true, NULL};

#define DOMAIN(oid_, name_, ...)                                                                   \
    {                                                                                              \
        .kind = OBJECT_TYPE, .oid = (oid_), .name = (name_), .schema_oid = OID_SCHEMA_INFORMATION, \
        .owner_oid = OID_ROLE_BOOTSTRAP, .type = {                                                 \
            TYPE_DOMAIN,                                                                           \
            __VA_ARGS__                                                                            \
        }                                                                                          \
    }

static const struct named_desc domains[] = {
    DOMAIN(OID_CARDINAL_NUMBER, "cardinal_number", .over = OID_INT4, .typmod = -1, .check_count = 1,
           .checks = &not_negative),
    DOMAIN(OID_CHARACTER_DATA, "character_data", .over = OID_VARCHAR, .typmod = -1,
           .collation = OID_COLLATION_C),
    DOMAIN(OID_SQL_IDENTIFIER, "sql_identifier", .over = OID_NAME, .typmod = -1,
           .collation = OID_COLLATION_C),
    DOMAIN(OID_TIME_STAMP, "time_stamp", .over = OID_TIMESTAMPTZ, .typmod = 2,
           .default_text = "CURRENT_TIMESTAMP(2)"),
    DOMAIN(OID_YES_OR_NO, "yes_or_no", .over = OID_VARCHAR, .typmod = 7,
           .collation = OID_COLLATION_C, .check_count = 1, .checks = &yes_or_no),
};

const struct named_desc *standard_domain_at(size_t position)
{
    return position < ARRAY_LEN(domains) ? &domains[position] : NULL;
}

const struct named_desc *standard_domain(uint32_t oid)
{
    for (size_t i = 0; i < ARRAY_LEN(domains); i++)
        if (domains[i].oid == oid)
            return &domains[i];
    return NULL;
}

const struct named_desc *catalog_pin_type(struct catalog_view *v, uint32_t oid)
{
    static const struct named_desc lo = DOMAIN(OID_LO, "lo", .over = OID_OID, .typmod = -1);

    if (oid == OID_LO) /* it has no constraints, and its extension gives it a schema */
        return &lo;
    return oid < OID_FIRST_USER ? standard_domain(oid) : catalog_pin_named(v, oid);
}
