#include "sql/ddl/privileges/password.h"

#include "auth/password.h"
#include "sql/types/text/sql_ascii.h"

static status hash(const struct ddl *d, slice password, struct role_desc *role)
{
    const char *method = NULL;

    TRY_RETURN(text_to_bytes(d->c, d->a, password, &password));
    if (d->c->setting_get != NULL)
        TRY_RETURN(d->c->setting_get(d->c, SLICE_LIT("password_encryption"), d->a, &method));
    if (method != NULL && strcmp(method, "md5") == 0)
        return password_to_md5(d->a, password, slice_cstr(role->name), &role->verifier);
    return password_to_scram(d->c->env, d->a, password, &role->verifier);
}

static status check_verifier(const struct ddl *d, const struct verifier *v, bool *is_empty)
{
    if (!verifier_is_within_limits(v))
        return status_new(ST_LIMIT_EXCEEDED,
                          "a SCRAM verifier must have 1 to %d iterations and 1 to %d bytes of salt",
                          PASSWORD_ITERATIONS_MAX, PASSWORD_SALT_SIZE_MAX);
    return password_fits(d->c->env, v, SLICE_LIT(""), is_empty);
}

static status store(const struct ddl *d, const char *text, struct role_desc *role, bool *is_empty)
{
    struct verifier v;
    const char     *of_empty;

    role->verifier = text;
    if (verifier_parse(d->a, text, &v))
        return check_verifier(d, &v, is_empty);
    if (!password_is_md5(text))
        return hash(d, slice_cstr(text), role);
    TRY_RETURN(password_to_md5(d->a, SLICE_EMPTY, slice_cstr(role->name), &of_empty));
    *is_empty = strcmp(text, of_empty) == 0;
    return STATUS_OK;
}

status ddl_set_password(const struct ddl *d, const char *text, struct role_desc *role)
{
    bool is_empty = text != NULL && text[0] == '\0';

    if (given(text))
        TRY_RETURN(store(d, text, role, &is_empty));
    if (is_empty)
        ddl_notice(
            d, status_new(ST_SUCCESS, "empty string is not a valid password, clearing password"));
    if (text == NULL || is_empty)
        role->verifier = NULL;
    return STATUS_OK;
}

void ddl_rename_password(const struct ddl *d, struct role_desc *role)
{
    if (role->verifier == NULL || !password_is_md5(role->verifier))
        return;
    /* No password matches this. Without one, the role could log in on loopback. */
    role->verifier = "md500000000000000000000000000000000";
    ddl_notice(d, status_new(ST_SUCCESS, "MD5 password cleared because of role rename"));
}
