/* linera-admin backup ... and restore. */
#include <limits.h>
#include <stdlib.h>
#include <string.h>

#include <sodium.h>

#include "admin.h"
#include "base/format.h"
#include "client/store_key.h"
#include "backup_format/layer.h"

_Static_assert((int)STORE_KEY_BYTES == (int)BACKUP_KEY_SIZE, "both keys have the same formats");

static const struct answer_column archive_columns[] = {
    COLUMN("Archive restores from", "restorable_from", TEXT),
    COLUMN("To", "to", TEXT),
    COLUMN("Size", "size_bytes", BYTES),
    MINOR_COLUMN("Segments", "segments", NUMBER),
    MINOR_COLUMN("Cluster", "cluster", TEXT),
    {0},
};

/* Symbolic links are not resolved, because the node compares the path with its allowed prefixes. */
void make_url_absolute(struct admin *a)
{
    const char *url = text_of(a->values, "url");
    char        here[PATH_MAX];

    if (url == NULL || url[0] == '\0' || url[0] == '/' || strchr(url, ':') != NULL ||
        realpath(".", here) == NULL)
        return;
    url += strncmp(url, "./", 2) == 0 ? 2 : strcmp(url, ".") == 0;
    replace_text(a->values, "url",
                 arena_printf(a->arena, "%s/%s", here[1] != '\0' ? here : "", url));
}

/* Convert --key FILE to the parameter "key" if the operation reads backups, and to "public_key"
 * otherwise. */
static status load_key(struct admin *a)
{
    const char              *source = text_of(a->values, "key_file");
    bool                     reads = operation_parameter(a->operation, "key") != NULL;
    struct backup_secret     secret;
    struct backup_public_key half;
    char                     hex[2 * BACKUP_KEY_SIZE + 1];

    if (source == NULL)
        return STATUS_OK;
    if (text_of(a->values, "public_key") != NULL)
        return status_new(ST_SYNTAX_ERROR, "--key and --public-key cannot be used together");
    if (sodium_init() < 0)
        return status_new(ST_INTERNAL, "could not initialize libsodium");
    TRY_RETURN(backup_key_read(source, secret.bytes));
    half = backup_public_key_of(&secret);
    sodium_bin2hex(hex, sizeof hex, secret.bytes, BACKUP_KEY_SIZE);
    if (reads)
        cJSON_AddStringToObject(a->values, "key", hex);
    else
        cJSON_AddStringToObject(a->values, "public_key", backup_public_key_text(&half).text);
    sodium_memzero(&secret, sizeof secret);
    sodium_memzero(hex, sizeof hex);
    return STATUS_OK;
}

status verb_backup_public_key(struct admin *a, int *exit)
{
    TRY_RETURN(load_key(a));
    cJSON_DeleteItemFromObject(a->values, "key_file");
    cJSON_AddNumberToObject(a->values, "version", 1);
    print_answer(a, a->values, exit);
    return STATUS_OK;
}

status verb_with_key(struct admin *a, int *exit)
{
    TRY_RETURN(load_key(a));
    return verb_plain(a, exit);
}

/* Operations on a repository take time proportional to its size. */
static void lift_read_timeout(struct admin *a)
{
    if (!a->options.has_timeout)
        a->options.timeout_us = 0;
    a->read_timeout_us = a->options.timeout_us;
}

static status send_slow_request(struct admin *a, cJSON **out)
{
    TRY_RETURN(load_key(a));
    lift_read_timeout(a);
    TRY_RETURN(send_request(a, out));
    if (text_of(*out, "note") != NULL)
        fprintf(stderr, "%s: %s\n", PROGRAM, text_of(*out, "note"));
    return STATUS_OK;
}

/* ---- jobs ---- */

/* The responding node may not have access to the directory; the ID is known in any case. */
static void add_details(struct admin *a, cJSON *document)
{
    cJSON *shown;
    status st;

    a->read_timeout_us = API_TIMEOUT_US;
    st = api_get(a, &shown, "/api/v1/backups/show?url=%s&backup=%s",
                 escaped(a, text_of(a->values, "url")),
                 text_of(cJSON_GetObjectItem(document, "backup"), "id"));

    if (!st_ok(st)) {
        (void)cli_fail(
            PROGRAM,
            status_wrap(st, "the backup is complete, but its details could not be retrieved"));
        return;
    }
    cJSON_ReplaceItemInObject(document, "backup", cJSON_DetachItemFromObject(shown, "backup"));
    cJSON_Delete(shown);
}

/* The JSON document is printed even if the job has failed. */
static status run_job(struct admin *a, int *exit, void (*complete)(struct admin *, cJSON *))
{
    cJSON *document;
    status st = STATUS_OK;

    TRY_RETURN(send_slow_request(a, &document));
    a->job_token = arena_strdup(a->arena, text_of(cJSON_GetObjectItem(document, "job"), "token"));
    cJSON_DeleteItemFromObject(cJSON_GetObjectItem(document, "job"), "token");
    if (flag_of(a->values, "detach")) {
        a->operation = operation_of_verb("restore"); /* it prints the job */
        complete = NULL;
    } else if (st_ok(st = wait_for_job(a, document))) {
        st = job_outcome(cJSON_GetObjectItem(document, "job"));
    }
    if (st_ok(st) && complete != NULL)
        complete(a, document);
    if (st_ok(st) || a->options.format == TABLE_FORMAT_JSON)
        print_answer(a, document, exit);
    cJSON_Delete(document);
    return st;
}

status verb_backup_create(struct admin *a, int *exit)
{
    return run_job(a, exit, add_details);
}

status verb_restore(struct admin *a, int *exit)
{
    return run_job(a, exit, NULL);
}

/* ---- a repository ---- */

static const char *size_text(struct admin *a, const cJSON *o)
{
    SCOPED(buf) struct buf text = {0};

    format_size(&text, (uint64_t)number_of(o, "size_bytes"));
    return arena_strdup(a->arena, buf_cstr(&text));
}

status verb_backup_list(struct admin *a, int *exit)
{
    cJSON       *answer;
    const cJSON *x, *archives;

    TRY_RETURN(send_slow_request(a, &answer));
    print_answer(a, answer, exit);
    archives = cJSON_GetObjectItem(answer, "archives");
    if (is_human_format(a) && cJSON_GetArraySize(archives) > 0) {
        putchar('\n');
        print_list(a, answer, "archives", archive_columns);
    }
    fflush(stdout);
    cJSON_ArrayForEach(x, cJSON_GetObjectItem(answer, "faults"))
        fprintf(stderr, "%s: %s: %s\n", PROGRAM, text_of(x, "object"), text_of(x, "message"));
    cJSON_Delete(answer);
    return STATUS_OK;
}

status verb_backup_verify(struct admin *a, int *exit)
{
    cJSON *answer;
    int    faults;

    if (flag_of(a->values, "restore")) {
        TRY_RETURN(load_key(a));
        lift_read_timeout(a);
        return verify_by_restore(a, exit);
    }
    if (text_of(a->values, "as_of") != NULL || text_of(a->values, "credentials") != NULL)
        return status_new(ST_SYNTAX_ERROR, "--as-of and --backup-credentials require --restore");
    TRY_RETURN(send_slow_request(a, &answer));
    faults = cJSON_GetArraySize(cJSON_GetObjectItem(answer, "faults"));
    if (faults > 0 || !is_human_format(a))
        print_answer(a, answer, exit);
    fflush(stdout);
    fprintf(stderr, "read %.0f manifest%s and %.0f file%s, %s: ", number_of(answer, "links"),
            number_of(answer, "links") == 1 ? "" : "s", number_of(answer, "files"),
            number_of(answer, "files") == 1 ? "" : "s", size_text(a, answer));
    fprintf(stderr,
            faults == 0   ? "no faults\n"
            : faults == 1 ? "%d fault\n"
                          : "%d faults\n",
            faults);
    cJSON_Delete(answer);
    return STATUS_OK;
}

status verb_backup_forget(struct admin *a, int *exit)
{
    cJSON       *answer;
    const cJSON *x, *pruned;
    int          forgotten = 0;

    TRY_RETURN(send_slow_request(a, &answer));
    print_answer(a, answer, exit);
    cJSON_ArrayForEach(x, cJSON_GetObjectItem(answer, "backups")) forgotten += !flag_of(x, "kept");
    fflush(stdout);
    fprintf(stderr, flag_of(a->values, "dry_run") ? "would forget %d" : "forgot %d", forgotten);
    fprintf(stderr, " backup%s", forgotten == 1 ? "" : "s");
    pruned = cJSON_GetObjectItem(answer, "pruned");
    if (pruned != NULL)
        fprintf(stderr, ", and freed %s", size_text(a, pruned));
    else if (forgotten > 0 && !flag_of(a->values, "dry_run"))
        fprintf(stderr, "; run \"backup prune\" to free the space");
    fputc('\n', stderr);
    cJSON_Delete(answer);
    return STATUS_OK;
}

status verb_backup_prune(struct admin *a, int *exit)
{
    cJSON *answer;

    TRY_RETURN(send_slow_request(a, &answer));
    print_answer(a, answer, exit);
    cJSON_Delete(answer);
    return STATUS_OK;
}
