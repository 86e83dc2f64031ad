/* SPDX-License-Identifier: Apache-2.0 */
/* Shows that a version is the same key on both sides. The gateway makes the samples and Vault
 * checks them, because Vault makes none below min_encryption_version, and its `encrypt` can create
 * a key. */
#include <sys/param.h>

#include "gateway/copy/internal.h"

#define SAMPLE "cmluZ2tlZXAvMS92YXVsdC1jb3B5" /* ringkeep/1/vault-copy */

struct proof {
    const char *make, *input, *sample; /* the local route, and its fields */
    const char *check, *mismatch;      /* Vault's route, and what a failure means */
};
#define TWO_KEYS "stands for two keys, one here and one in Vault"
static const struct proof decrypts = { "encrypt", "plaintext", "ciphertext", "decrypt", TWO_KEYS };
static const struct proof verifies = { "sign", "input", "signature", "verify", TWO_KEYS };
static const struct proof macs = { "hmac", "input", "hmac", "verify",
                                   "has another HMAC key here than in Vault" };
static const struct proof converges = { "encrypt", "plaintext", "ciphertext", "rewrap",
                                        "gives other convergent ciphertexts here than in Vault" };

static enum err add_sample(struct copy *x,
                           const struct transit_key *key,
                           const struct proof *p,
                           uint32_t version,
                           json_t *items)
{
    char path[COPY_PATH];
    json_auto_t *made = NULL;
    json_auto_t *item = json_pack("{ss sI}", p->input, SAMPLE, "key_version", (json_int_t)version);
    if (key->named->derived && p != &macs) {
        TRY(set_value(item, "context", json_string(SAMPLE)));
    }
    (void)copy_path(path, "%s/%s/%s", x->options->mount, p->make, key->named->name);
    TRY(local_call(x, (struct local_request){ .path = path, .body = item, .key = key }, &made));
    (void)json_object_del(item, "plaintext");
    if (p != &converges) {
        (void)json_object_del(item, "key_version");
    }
    TRY(set_value(item, p->sample, json_string(text_of(made, p->sample))));
    REQUIRE(json_array_append(items, item) == 0, ERR_NOMEM);
    return ERR_OK;
}

static bool holds(const struct proof *p, const json_t *item, const json_t *result)
{
    if (p == &decrypts) {
        return strcmp(text_of(result, "plaintext"), SAMPLE) == 0;
    }
    if (p == &converges) {
        return strcmp(text_of(result, p->sample), text_of(item, p->sample)) == 0;
    }
    /* A version from before Vault had HMACs has never made one. */
    return flag_of(result, "valid") ||
           (p == &macs && strstr(text_of(result, "error"), "no HMAC key") != NULL);
}

static enum err prove(struct copy *x,
                      const struct transit_key *key,
                      const struct proof *p,
                      uint32_t first,
                      uint32_t last)
{
    char path[COPY_PATH];
    (void)copy_path(path, "%s/%s/%s", x->options->mount, p->check, key->named->name);
    for (; first <= last; first += LIMIT_COPY_SAMPLES) {
        json_auto_t *answer = NULL;
        json_auto_t *body = json_pack("{s[]}", "batch_input");
        json_t *items = json_object_get(body, "batch_input");
        const uint32_t count = MIN(last - first + 1, LIMIT_COPY_SAMPLES);
        for (uint32_t i = 0; i < count; i++) {
            TRY(add_sample(x, key, p, first + i, items));
        }
        if (vault_call(x, path, body, &answer) != ERR_OK) {
            return COPY_REFUSE(x, "the key is here, but could not be compared: %s", x->why);
        }
        for (uint32_t i = 0; i < count; i++) {
            const json_t *result = json_array_get(json_object_get(answer, "batch_results"), i);
            if (!holds(p, json_array_get(items, i), result)) {
                return COPY_REFUSE(x,
                                   "version %u %s; keep both, and copy Vault's with 'ringkeep key "
                                   "import --label'",
                                   first + i, p->mismatch);
            }
        }
    }
    return ERR_OK;
}

enum err copy_prove(struct copy *x, const json_t *shown, uint32_t first, uint32_t last)
{
    struct transit_key key = { .named = NULL };
    const enum err e =
        transit_key_get(x->mount, text_of(shown, "name"), RINGKEEP_LINEARIZABLE, &key);
    NAMED_SCOPED *named = key.named;
    TRY(e);
    const uint32_t encrypts_from = MAX((uint32_t)number_of(shown, "min_encryption_version"),
                                       named->settings.min_encryption_version);
    /* Only this snapshot changes, so that every version makes its samples. */
    named->settings.min_decryption_version = named->settings.min_encryption_version = first;
    if (named_has(named, KEY_DECRYPTS_ONLY)) {
        ((struct named_key *)named)->traits &= ~(unsigned)(KEY_DECRYPTS_ONLY | KEY_CONVERGENT);
    }
    if (flag_of(shown, "supports_encryption")) {
        TRY(prove(x, &key, &decrypts, first, last));
    } else if (flag_of(shown, "supports_signing")) {
        TRY(prove(x, &key, &verifies, first, last));
    }
    if (named_has(named, KEY_CONVERGENT)) {
        TRY(prove(x, &key, &converges, MAX(first, encrypts_from), last));
    }
    return prove(x, &key, &macs, first, last);
}
