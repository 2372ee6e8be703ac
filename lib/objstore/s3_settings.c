#include "objstore/s3_settings.h"

#include <cjson/cJSON.h>

#include "base/ascii.h"
#include "base/text_file.h"
#include "env/file.h"
#include "env/secret_command.h"
#include "env/system_file.h"

enum {
    FILE_SIZE_MAX = 256 << 10,
    OUTPUT_SIZE_MAX = 16 << 10,
    PROCESS_TIMEOUT_US = 10 * 1000 * 1000
};

/* Each role has its own keys. The other settings are shared. */
static const struct setting {
    const char *name, *variable, *other_variable;
    size_t      offset;
    bool        is_key;
} settings[] = {
    {"aws_access_key_id", "ACCESS_KEY_ID", NULL, offsetof(struct s3_settings, key_id), true},
    {"aws_secret_access_key", "SECRET_ACCESS_KEY", NULL, offsetof(struct s3_settings, secret),
     true},
    {"aws_session_token", "SESSION_TOKEN", NULL, offsetof(struct s3_settings, token), true},
    {"credential_process", NULL, NULL, offsetof(struct s3_settings, process), true},
    {"region", "REGION", "AWS_DEFAULT_REGION", offsetof(struct s3_settings, region), false},
    {"endpoint_url", "ENDPOINT_URL_S3", "AWS_ENDPOINT_URL", offsetof(struct s3_settings, endpoint),
     false},
    {"addressing_style", "S3_ADDRESSING_STYLE", NULL,
     offsetof(struct s3_settings, addressing_style), false},
    {"ca_bundle", "CA_BUNDLE", NULL, offsetof(struct s3_settings, ca_file), false},
};

static const char **value_of(struct s3_settings *s, const struct setting *which)
{
    return (const char **)(void *)((char *)s + which->offset);
}

/* Printable ASCII without blanks and without any of `forbidden`: it goes into a header or a URL. */
static bool is_word(const char *text, const char *forbidden)
{
    for (const char *c = text; c != NULL && *c != '\0'; c++)
        if ((uint8_t)*c <= ' ' || (uint8_t)*c > '~' || strchr(forbidden, *c) != NULL)
            return false;
    return true;
}

static bool is_endpoint(const char *text)
{
    size_t skip = strncmp(text, "https://", 8) == 0 ? 8 : strncmp(text, "http://", 7) == 0 ? 7 : 0;

    return skip > 0 && text[skip] != '\0' && text[skip] != '/' && is_word(text, "@?#\\");
}

static status complete(struct s3_settings *s, enum objstore_role role)
{
    if ((s->key_id == NULL || s->secret == NULL) && s->process == NULL) {
        if (role == OBJSTORE_RETENTION)
            return status_hint(
                status_new(ST_CONFIG_ERROR,
                           "the credentials that may delete backups from S3 are missing"),
                "Add a section [retention] to the --backup-credentials file. Without a file, "
                "set "
                "LINERA_RETENTION_ACCESS_KEY_ID and LINERA_RETENTION_SECRET_ACCESS_KEY.");
        return status_hint(status_new(ST_CONFIG_ERROR, "the credentials for S3 are missing"),
                           "Put aws_access_key_id and aws_secret_access_key into the section "
                           "[default] of the file of "
                           "--backup-credentials. Without a file, set AWS_ACCESS_KEY_ID and "
                           "AWS_SECRET_ACCESS_KEY.");
    }
    if (!is_word(s->key_id, "") || !is_word(s->token, ""))
        return status_new(
            ST_CONFIG_ERROR,
            "the key id or session token of S3 has a blank or a character outside ASCII");
    if (s->region == NULL)
        s->region = "us-east-1";
    if (s->region[strspn(
            s->region, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_")] != '\0')
        return status_new(ST_CONFIG_ERROR,
                          "the region of S3 may have only letters, digits, - and _");
    if (s->addressing_style == NULL)
        s->addressing_style = "auto";
    if (strcmp(s->addressing_style, "auto") != 0 && strcmp(s->addressing_style, "path") != 0 &&
        strcmp(s->addressing_style, "virtual") != 0)
        return status_new(ST_CONFIG_ERROR,
                          "the addressing style of S3 must be auto, path or virtual");
    if (s->endpoint != NULL && !is_endpoint(s->endpoint))
        return status_new(ST_CONFIG_ERROR, "the endpoint of S3 must be https://host[:port] or "
                                           "http://host[:port], without a user or a query");
    return STATUS_OK;
}

/* Take the text before the first `mark` off *rest; all of it if there is no mark. */
static slice take_until(slice *rest, char mark)
{
    const char *at = memchr(rest->data, mark, rest->size);
    slice       part = slice_make(rest->data, at != NULL ? (size_t)(at - rest->data) : rest->size);

    *rest = slice_from(*rest, part.size + 1);
    return ascii_trim(part);
}

status s3_settings_parse(struct arena *a, slice text, enum objstore_role role,
                         struct s3_settings *out)
{
    slice section = SLICE_LIT("[default]");

    *out = (struct s3_settings){0};
    TRY_RETURN(status_wrap(text_file_check_narrow(text), "could not read the credentials for S3"));
    text = text_file_body(text);
    for (size_t number = 1; text.size > 0; number++) {
        slice line = ascii_trim(text_file_take_line(&text)), name;

        if (line.size == 0 || line.data[0] == '#' || line.data[0] == ';')
            continue;
        TRY_RETURN(
            status_wrap(text_file_check_word(line), "line %zu of the credentials file", number));
        if (line.data[0] == '[' && line.data[line.size - 1] == ']') {
            section = line;
            continue;
        }
        if (memchr(line.data, '=', line.size) == NULL)
            return status_new(
                ST_CONFIG_ERROR,
                "line %zu of the credentials file is neither [section] nor name = value", number);
        name = take_until(&line, '=');
        line = ascii_trim(line);
        for (const struct setting *s = settings; s < settings + ARRAY_LEN(settings); s++)
            if (line.size > 0 && ascii_eq_any_case(name, s->name) &&
                slice_eq_cstr(section, s->is_key && role == OBJSTORE_RETENTION ? "[retention]"
                                                                               : "[default]"))
                *value_of(out, s) = arena_cstr(a, line);
    }
    return complete(out, role);
}

static status read_variables(struct arena *a, enum objstore_role role, struct s3_settings *out)
{
    *out = (struct s3_settings){0};
    for (const struct setting *s = settings; s < settings + ARRAY_LEN(settings); s++) {
        if (s->variable == NULL)
            continue;
        const char *start = s->is_key && role == OBJSTORE_RETENTION ? "LINERA_RETENTION_" : "AWS_";
        const char *value = system_variable(arena_printf(a, "%s%s", start, s->variable));

        if (value == NULL && s->other_variable != NULL)
            value = system_variable(s->other_variable);
        *value_of(out, s) = arena_strdup(a, value);
    }
    return complete(out, role);
}

static const char *text_member(struct arena *a, const cJSON *object, const char *name)
{
    const char *text = cJSON_GetStringValue(cJSON_GetObjectItem(object, name));

    return text != NULL && text[0] != '\0' ? arena_strdup(a, text) : NULL;
}

/* Expiration is not needed: the command runs again when the server refuses the keys. */
static status MAY_YIELD run_process(struct env *env, struct arena *a, enum objstore_role role,
                                    struct s3_settings *s)
{
    struct secret_command how = {.noun = "key for S3", .timeout_us = PROCESS_TIMEOUT_US};
    char                 *output = arena_alloc(a, OUTPUT_SIZE_MAX);
    size_t                size;
    cJSON                *keys;

    TRY_RETURN(secret_command_await(env, &how, s->process, output, OUTPUT_SIZE_MAX, &size));
    keys = size <= OUTPUT_SIZE_MAX ? cJSON_ParseWithLength(output, size) : NULL;
    s->key_id = text_member(a, keys, "AccessKeyId");
    s->secret = text_member(a, keys, "SecretAccessKey");
    s->token = text_member(a, keys, "SessionToken");
    cJSON_Delete(keys);
    if (s->key_id == NULL || s->secret == NULL)
        return status_new(
            ST_CONFIG_ERROR,
            "credential_process must print a JSON object with AccessKeyId and SecretAccessKey");
    return complete(s, role);
}

status s3_settings_read(struct env *env, struct arena *a, const char *file, enum objstore_role role,
                        struct s3_settings *out)
{
    enum env_pool before;
    slice         text;
    status        st, refusal;

    if (file == NULL)
        return read_variables(a, role, out);
    before = env_set_file_pool(env, ENV_POOL_IO);
    st = env_file_read_all(env, file, FILE_SIZE_MAX, a, &text);
    env_set_file_pool(env, before);
    if (st_ok(st)) {
        TRY_RETURN(s3_settings_parse(a, text, role, out));
        return out->key_id != NULL && out->secret != NULL ? STATUS_OK
                                                          : run_process(env, a, role, out);
    }
    /* UNDEFINED_FILE would mean that an object is missing. */
    refusal = status_new(ST_CONFIG_ERROR, "could not read the credentials for S3: %s",
                         status_message(st));
    st_clear(st);
    return refusal;
}
