/* pgcrypto: hashes and ciphers by OpenSSL, password hashes by libcrypt. */
#include <crypt.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>

#include "base/ascii.h"
#include "env/env.h"
#include "sql/func/implement.h"
#include "sql/func/text/text.h"
#include "sql/types/text/sql_ascii.h"
#include "sql/types/text/string.h"
#include "sql/types/type.h"
#include "sql/value_log.h"

enum {
    INLINE_SIZE_MAX = 256 << 10, /* larger inputs are offloaded to a thread */
    RANDOM_SIZE_MAX = 1024,
    BCRYPT_COST_MAX = 16,      /* takes seconds, and cannot be cancelled */
    XDES_ROUNDS_MAX = 1000000, /* likewise */
};

static void run(struct fn_call *call, bool is_long, env_job_fn *job, void *arg)
{
    if (is_long)
        env_offload(call->context->env, ENV_POOL_CPU, job, arg);
    else
        job(arg);
}

/* ---- digest() and hmac() ---- */

struct hashing {
    const EVP_MD *hash;
    slice         data;
    const slice  *key; /* NULL: none */
    uint8_t       result[EVP_MAX_MD_SIZE];
    unsigned      size; /* 0: it failed */
};

static void compute_hash(void *arg)
{
    struct hashing *h = arg;
    bool            ok = h->key == NULL
                             ? EVP_Digest(h->data.data, h->data.size, h->result, &h->size, h->hash, NULL) == 1
                             : HMAC(h->hash, h->key->size > 0 ? h->key->data : "", (int)h->key->size,
                                    (const uint8_t *)h->data.data, h->data.size, h->result, &h->size) != NULL;

    if (!ok) {
        h->size = 0;
        ERR_clear_error();
    }
}

/* (data, [key,] algorithm) */
FN(pg_digest)
{
    slice          name = name_cut(args[call->arg_count - 1].s);
    slice          key = args[1].s;
    struct hashing h = {.hash = EVP_get_digestbyname(arena_cstr(call->arena, name)),
                        .data = args[0].s,
                        .key = call->arg_count == 3 ? &key : NULL};

    if (call->fn->arg_types[0] == OID_TEXT) {
        TRY_RETURN(text_to_bytes(call->context, call->arena, h.data, &h.data));
        TRY_RETURN(text_to_bytes(call->context, call->arena, key, &key));
    }
    if (h.hash != NULL)
        run(call, h.data.size + args[1].s.size > INLINE_SIZE_MAX, compute_hash, &h);
    if (h.size == 0)
        return status_new(ST_INVALID_PARAMETER_VALUE, "Cannot use \"%.*s\": No such hash algorithm",
                          SLICE_FMT(name));
    return fn_return_text(call, slice_make(h.result, h.size), out);
}

/* ---- passwords ---- */

static status cost_too_high(int64_t cost)
{
    return status_new(ST_LIMIT_EXCEEDED, "cost of a bcrypt hash is %d, maximum is %d", (int)cost,
                      BCRYPT_COST_MAX);
}

/* Four digits of base 64 follow the underscore, the lowest first. */
static status check_xdes_rounds(slice salt)
{
    static const char digits[] = "./0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz";
    int               rounds = 0;

    for (size_t i = 4; i > 0; i--) {
        const char *digit = i < salt.size ? memchr(digits, salt.data[i], sizeof digits - 1) : NULL;

        if (digit == NULL)
            return status_new(ST_INVALID_PARAMETER_VALUE, "invalid salt");
        rounds = rounds * 64 + (int)(digit - digits);
    }
    if (rounds <= XDES_ROUNDS_MAX)
        return STATUS_OK;
    return status_new(ST_LIMIT_EXCEEDED, "cost of an xdes hash is %d rounds, maximum is %d", rounds,
                      XDES_ROUNDS_MAX);
}

/* libcrypt supports more methods, some with unbounded cost. */
static status check_salt(slice salt)
{
    if (salt.size > 6 && slice_starts_with(salt, SLICE_LIT("$2")) && salt.data[3] == '$') {
        int cost = (salt.data[4] - '0') * 10 + salt.data[5] - '0';

        return cost > BCRYPT_COST_MAX && cost < 32 ? cost_too_high(cost) : STATUS_OK;
    }
    if (slice_starts_with(salt, SLICE_LIT("_")))
        return check_xdes_rounds(salt);
    if (salt.size < 2 || (salt.data[0] == '$' && !slice_starts_with(salt, SLICE_LIT("$1$"))))
        return status_new(ST_INVALID_PARAMETER_VALUE, "invalid salt");
    return STATUS_OK;
}

struct password_job {
    const char       *password, *salt, *result;
    struct crypt_data data;
};

static void hash_password(void *arg)
{
    struct password_job *j = arg;

    j->result = crypt_rn(j->password, j->salt, &j->data, sizeof j->data);
}

FN(pg_crypt)
{
    struct password_job *j = call->state;
    slice                password = args[0].s;

    TRY_RETURN(check_salt(args[1].s));
    TRY_RETURN(text_to_bytes(call->context, call->arena, password, &password));
    if (args[1].s.data[1] == '2') /* bcrypt ignores the rest */
        password.size = MIN(password.size, (size_t)72);
    if (password.size >= CRYPT_MAX_PASSPHRASE_SIZE)
        return status_too_large("password", password.size, CRYPT_MAX_PASSPHRASE_SIZE - 1);
    if (j == NULL)
        call->state = j = ARENA_NEW(call->call_arena, struct password_job);
    j->password = arena_cstr(call->arena, password);
    j->salt = arena_cstr(call->arena, args[1].s);
    run(call, true, hash_password, j);
    if (j->result == NULL)
        return status_new(ST_INVALID_PARAMETER_VALUE, "invalid salt");
    TRY_RETURN(sql_check_interrupts(call->context));
    return fn_return_text(call, slice_cstr(j->result), out);
}

FN(pg_gen_salt)
{
    static const struct {
        const char *name, *prefix;
        int64_t     usual, min, max; /* rounds; 0: not configurable */
    } methods[] = {{"des", "", 0, 0, 0},
                   {"md5", "$1$", 0, 0, 0},
                   {"xdes", "_", 725, 1, 0xffffff},
                   {"bf", "$2a$", 6, 4, 31}};
    char    random[16], salt[CRYPT_GENSALT_OUTPUT_SIZE];
    int64_t rounds = call->arg_count == 2 ? args[1].i : 0;
    size_t  i = 0;

    while (i < ARRAY_LEN(methods) && !ascii_eq_any_case(args[0].s, methods[i].name))
        i++;
    if (i == ARRAY_LEN(methods))
        return status_new(ST_INVALID_PARAMETER_VALUE, "gen_salt: Unknown salt algorithm");
    if (rounds == 0 || methods[i].usual == 0)
        rounds = methods[i].usual;
    value_log_random(call->context, random, sizeof random);
    if (rounds < methods[i].min || rounds > methods[i].max ||
        crypt_gensalt_rn(methods[i].prefix, (unsigned long)rounds, random, sizeof random, salt,
                         sizeof salt) == NULL)
        return status_new(ST_INVALID_PARAMETER_VALUE, "gen_salt: Incorrect number of rounds");
    TRY_RETURN(check_salt(slice_cstr(salt)));
    return fn_return_text(call, slice_cstr(salt), out);
}

FN(pg_random_bytes)
{
    char *bytes;

    if (args[0].i < 1 || args[0].i > RANDOM_SIZE_MAX)
        return status_new(ST_EXTERNAL_ROUTINE, "Length not in range");
    TRY_RETURN(text_alloc(call, (size_t)args[0].i, &bytes));
    value_log_random(call->context, bytes, (size_t)args[0].i);
    out->s = slice_make(bytes, (size_t)args[0].i);
    return STATUS_OK;
}

/* ---- ciphers ---- */

struct ciphering {
    const EVP_CIPHER *cipher;
    bool              encrypts, pads;
    uint8_t           key[EVP_MAX_KEY_LENGTH], iv[EVP_MAX_IV_LENGTH]; /* padded with zeros */
    slice             data;
    char             *result;
    int               size; /* -1: it failed */
};

static void compute_cipher(void *arg)
{
    struct ciphering *j = arg;
    EVP_CIPHER_CTX   *ctx = EVP_CIPHER_CTX_new();
    int               last;

    if (ctx != NULL && EVP_CipherInit_ex(ctx, j->cipher, NULL, j->key, j->iv, j->encrypts) == 1 &&
        EVP_CIPHER_CTX_set_padding(ctx, j->pads) == 1 &&
        EVP_CipherUpdate(ctx, (uint8_t *)j->result, &j->size, (const uint8_t *)j->data.data,
                         (int)j->data.size) == 1 &&
        EVP_CipherFinal_ex(ctx, (uint8_t *)j->result + j->size, &last) == 1) {
        j->size += last;
    } else {
        j->size = -1;
        ERR_clear_error();
    }
    EVP_CIPHER_CTX_free(ctx);
}

static bool take_word(slice *text, const char *word)
{
    size_t size = strlen(word);

    if (text->size < size || !ascii_eq_any_case(slice_make(text->data, size), word))
        return false;
    *text = slice_from(*text, size);
    return true;
}

/* algorithm[-mode][/pad:padding]. The size of the key chooses among the kinds of AES. */
static status choose_cipher(struct arena *a, slice name, size_t key_size, struct ciphering *j)
{
    slice       rest = name;
    bool        is_aes = take_word(&rest, "aes") || take_word(&rest, "rijndael");
    bool        is_known = is_aes || take_word(&rest, "3des") || take_word(&rest, "des3");
    const char *mode = "cbc";

    if (!is_known && (take_word(&rest, "bf") || take_word(&rest, "blowfish") ||
                      take_word(&rest, "des") || take_word(&rest, "cast5")))
        return status_new(ST_FEATURE_NOT_SUPPORTED, "the cipher \"%.*s\" is not supported",
                          SLICE_FMT(name));
    if (!take_word(&rest, "-cbc") && take_word(&rest, "-ecb"))
        mode = "ecb";
    j->pads = take_word(&rest, "/pad:pkcs") || !take_word(&rest, "/pad:none");
    j->cipher = EVP_get_cipherbyname(is_aes ? arena_printf(a, "aes-%d-%s",
                                                           key_size <= 16   ? 128
                                                           : key_size <= 24 ? 192
                                                                            : 256,
                                                           mode)
                                            : arena_printf(a, "des-ede3-%s", mode));
    if (!is_known || rest.size > 0 || j->cipher == NULL)
        return status_new(ST_INVALID_PARAMETER_VALUE,
                          "Cannot use \"%.*s\": No such cipher algorithm", SLICE_FMT(name));
    return STATUS_OK;
}

static void copy_what_fits(uint8_t *to, size_t size, slice from)
{
    if (from.size > 0)
        memcpy(to, from.data, MIN(size, from.size));
}

/* (data, key, [iv,] algorithm) */
static status cipher(struct fn_call *call, const datum *args, bool encrypts, datum *out)
{
    struct ciphering j = {.encrypts = encrypts, .data = args[0].s};

    TRY_RETURN(choose_cipher(call->arena, args[call->arg_count - 1].s, args[1].s.size, &j));
    TRY_RETURN(text_alloc(call, j.data.size + EVP_MAX_BLOCK_LENGTH, &j.result));
    copy_what_fits(j.key, sizeof j.key, args[1].s);
    if (call->arg_count == 4)
        copy_what_fits(j.iv, sizeof j.iv, args[2].s);
    run(call, j.data.size > INLINE_SIZE_MAX, compute_cipher, &j);
    if (j.size < 0)
        return status_new(ST_EXTERNAL_ROUTINE, "%s error: %s failed", call->fn->name,
                          encrypts ? "Encryption" : "Decryption");
    out->s = slice_make(j.result, (size_t)j.size);
    return STATUS_OK;
}

FN(pg_encrypt)
{
    return cipher(call, args, true, out);
}

FN(pg_decrypt)
{
    return cipher(call, args, false, out);
}

FN(pgp_refuse)
{
    return status_new(ST_FEATURE_NOT_SUPPORTED,
                      "%s() is not supported: pgcrypto has no OpenPGP here", call->fn->name);
}
