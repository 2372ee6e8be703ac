#include "auth/directory.h"

#include "base/buf.h"

/* DNs (RFC 4514 §2.4) and filters (RFC 4515 §3) both accept any byte as \XX. */
static void put_escaped(struct buf *out, char c, bool is_special)
{
    if (is_special || (uint8_t)c < ' ')
        buf_printf(out, "\\%02x", (uint8_t)c);
    else
        buf_put_u8(out, (uint8_t)c);
}

const char *directory_dn(struct arena *a, const struct ldap_options *o, const char *user)
{
    SCOPED(buf) struct buf name = {.heap = arena_heap(a)};

    /* Inner spaces stay, because Active Directory does not unescape DOMAIN\NAME. */
    for (const char *c = user; *c != '\0'; c++)
        put_escaped(&name, *c,
                    strchr("\"#+,;<=>\\", *c) != NULL ||
                        (*c == ' ' && (c == user || c[1] == '\0')));
    return arena_printf(a, "%s%s%s", o->prefix, buf_cstr(&name), o->suffix);
}

const char *directory_filter(struct arena *a, const struct ldap_options *o, const char *user)
{
    SCOPED(buf) struct buf filter = {.heap = arena_heap(a)};
    const char            *rest = o->search.filter, *hole;

    while ((hole = strstr(rest, LDAP_USER_PLACEHOLDER)) != NULL) {
        buf_append(&filter, rest, (size_t)(hole - rest));
        for (const char *c = user; *c != '\0'; c++)
            put_escaped(&filter, *c, strchr("()*\\", *c) != NULL);
        rest = hole + strlen(LDAP_USER_PLACEHOLDER);
    }
    return arena_printf(a, "%s%s", buf_cstr(&filter), rest);
}

status directory_check_password(struct env *env, const struct ldap_options *o, const char *user,
                                slice password, uint64_t deadline_us)
{
    SCOPED(arena) struct arena *a = arena_new(env_heap(env), NULL);
    struct env_ldap_request     r = {.starts_tls = o->starts_tls,
                                     .ca_file = o->ca_file,
                                     .password = password,
                                     .search = o->search};

    ASSERT(o->url_count > 0);
    if (o->search.base != NULL)
        r.search.filter = directory_filter(a, o, user);
    else
        r.dn = directory_dn(a, o, user);
    for (size_t i = 0;; i++) {
        uint64_t now_us = MIN(env_mono_us(env), deadline_us);
        status   st;

        r.url = o->urls[i];
        r.deadline_us = now_us + (deadline_us - now_us) / (o->url_count - i);
        st = env_ldap_bind(env, &r);
        if (i + 1 == o->url_count ||
            (status_code(st) != ST_CONNECTION_FAILURE && status_code(st) != ST_TIMED_OUT))
            return st;
        st_clear(st);
    }
}
