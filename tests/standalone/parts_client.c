/* SPDX-License-Identifier: Apache-2.0 */
/* Runs multi-part operations and large key generation on a real cluster. Answers each command on
 * stdin with one line, "ok WORD .." or "error WORD NUMBER TEXT":
 *   key rsa|ec      creates the key pair used to sign and verify
 *   begin           feeds 256 KiB into a signature and into a digest that includes a secret key
 *   more            feeds another 256 KiB
 *   end             verifies the signature in parts; compares the digest with a recomputed one
 *   tamper          checks that a modified state, a digest's and another key's are refused
 *   trusted         prints how many keys have CKA_TRUSTED, and the secret key's id
 *   long BITS       creates an RSA key of this size: "ok long SECONDS"
 *   signs SECONDS   signs continuously: "ok signs COUNT, longest MILLISECONDS"
 *
 *   parts_client CONF KEYRING PIN_FILE */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include <p11-kit/pkcs11.h>

#include "base/bytes.h"
#include "base/clock.h"
#include "base/err.h"
#include "client/link/internal.h"
#include "proto/key/template.h"
#include "tests/lib/fixture/client.h"

#define STEP (256u * 1024u)
#define STEPS 8u

static struct client_fixture fixture;
static uint8_t private_id[16], public_id[16], secret_id[16];
static uint64_t mechanism;
static uint8_t data[STEPS * STEP];
static size_t used;
static struct ringkeep_parts signing, digesting;

static uint64_t now_ms(void)
{
    return clock_mono_ms(clock_system());
}

static bool on_object(void *arg, const struct ringkeep_object *object)
{
    (void)arg;
    memcpy(object->is_private ? private_id : public_id, object->object_id, 16);
    return true;
}

static bool on_secret(void *arg, const struct ringkeep_object *object)
{
    (void)arg;
    memcpy(secret_id, object->object_id, 16);
    return true;
}

static int make_rsa(uint64_t bits)
{
    BUF_SCOPED public_list = { 0 };
    BUF_SCOPED private_list = { 0 };
    TRY(template_put_bool(&public_list, CKA_TOKEN, true));
    TRY(template_put_u64(&public_list, CKA_MODULUS_BITS, bits));
    TRY(template_put_bool(&private_list, CKA_TOKEN, true));
    return ringkeep_generate(fixture.client, fixture.keyring_id, CKM_RSA_PKCS_KEY_PAIR_GEN,
                             private_list.data, private_list.size, public_list.data,
                             public_list.size, true, on_object, NULL);
}

static int make_ec(void)
{
    static const uint8_t p256[] = { 0x06, 0x08, 0x2a, 0x86, 0x48, 0xce, 0x3d, 0x03, 0x01, 0x07 };
    BUF_SCOPED public_list = { 0 };
    BUF_SCOPED private_list = { 0 };
    TRY(template_put_bool(&public_list, CKA_TOKEN, true));
    TRY(template_put(&public_list, CKA_EC_PARAMS, bytes_of(p256, sizeof p256)));
    TRY(template_put_bool(&private_list, CKA_TOKEN, true));
    return ringkeep_generate(fixture.client, fixture.keyring_id, CKM_EC_KEY_PAIR_GEN,
                             private_list.data, private_list.size, public_list.data,
                             public_list.size, true, on_object, NULL);
}

static int make_secret(void)
{
    BUF_SCOPED list = { 0 };
    TRY(template_put_bool(&list, CKA_TOKEN, true));
    TRY(template_put_u64(&list, CKA_VALUE_LEN, 32));
    return ringkeep_generate(fixture.client, fixture.keyring_id, CKM_GENERIC_SECRET_KEY_GEN,
                             list.data, list.size, NULL, 0, true, on_secret, NULL);
}

/* -- multi-part operations -- */

static int more(bool with_key)
{
    const struct ringkeep_key key = { .object_id = private_id },
                              secret = { .object_id = secret_id };
    if (used + STEP > sizeof data) {
        return ERR_TOO_LARGE;
    }
    TRY(ringkeep_part(fixture.client, fixture.keyring_id, RINGKEEP_SIGN, &key, mechanism,
                      data + used, STEP, &signing));
    TRY(ringkeep_digest(fixture.client, fixture.keyring_id, CKM_SHA256, with_key ? &secret : NULL,
                        data + used, STEP, &digesting, NULL, NULL));
    used += STEP;
    return ERR_OK;
}

static int begin(void)
{
    for (size_t i = 0; i < sizeof data; i++) {
        data[i] = (uint8_t)(i * 31 + i / 4096);
    }
    used = 0;
    signing.size = digesting.size = 0;
    return more(true);
}

static int check_signature(const uint8_t *signature, size_t size)
{
    struct ringkeep_parts verifying = { .size = 0 };
    struct ringkeep_use use = { .operation = RINGKEEP_VERIFY,
                                .key = { .object_id = public_id },
                                .mechanism = mechanism,
                                .signature = signature,
                                .signature_size = size };
    TRY(ringkeep_part(fixture.client, fixture.keyring_id, RINGKEEP_VERIFY, &use.key, mechanism,
                      data, used, &verifying));
    TRY(ringkeep_finish(fixture.client, fixture.keyring_id, &use, &verifying, NULL, NULL));
    use.data = "x";
    use.data_size = 1;
    const int longer =
        ringkeep_finish(fixture.client, fixture.keyring_id, &use, &verifying, NULL, NULL);
    return longer == (int)ERR_SIGNATURE_INVALID ? (int)ERR_OK : (int)ERR_BAD_CONTENT;
}

static int end(void)
{
    const struct ringkeep_use use = { .operation = RINGKEEP_SIGN,
                                      .key = { .object_id = private_id },
                                      .mechanism = mechanism };
    const struct ringkeep_key secret = { .object_id = secret_id };
    struct ringkeep_parts again = { .size = 0 };
    uint8_t signature[1024], first[32], second[32];
    size_t size = sizeof signature, n = sizeof first, m = sizeof second;
    TRY(ringkeep_finish(fixture.client, fixture.keyring_id, &use, &signing, signature, &size));
    TRY(check_signature(signature, size));
    TRY(ringkeep_digest(fixture.client, fixture.keyring_id, CKM_SHA256, NULL, NULL, 0, &digesting,
                        first, &n));
    TRY(ringkeep_digest(fixture.client, fixture.keyring_id, CKM_SHA256, &secret, data, STEP, &again,
                        NULL, NULL));
    TRY(ringkeep_digest(fixture.client, fixture.keyring_id, CKM_SHA256, NULL, data + STEP,
                        used - STEP, &again, second, &m));
    return n == m && memcmp(first, second, n) == 0 ? (int)ERR_OK : (int)ERR_BAD_CONTENT;
}

static bool refuses(const struct ringkeep_use *use, const struct ringkeep_parts *state)
{
    uint8_t out[1024];
    size_t size = sizeof out;
    return ringkeep_finish(fixture.client, fixture.keyring_id, use, state, out, &size) ==
           (int)ERR_CONTINUATION;
}

/* Checks that a sealed state is refused if modified, or if it is another operation's or key's. */
static int tamper(void)
{
    struct ringkeep_use use = { .operation = RINGKEEP_SIGN,
                                .key = { .object_id = private_id },
                                .mechanism = mechanism };
    struct ringkeep_parts bad = signing;
    uint8_t mine[2][16];
    bad.state[200] ^= 1;
    bool good = refuses(&use, &bad) && refuses(&use, &digesting);
    memcpy(mine[0], private_id, 16);
    memcpy(mine[1], public_id, 16);
    TRY(make_ec());
    good = good && refuses(&use, &signing);
    memcpy(private_id, mine[0], 16);
    memcpy(public_id, mine[1], 16);
    return good ? (int)ERR_OK : (int)ERR_BAD_CONTENT;
}

/* -- slow key generation -- */

static int signs(long seconds)
{
    static const uint8_t hash[32] = { 1, 2, 3 };
    const struct ringkeep_key key = { .object_id = private_id };
    const uint64_t until = now_ms() + 1000u * (uint64_t)seconds;
    uint64_t longest = 0, count = 0;
    while (now_ms() < until) {
        uint8_t signature[256];
        size_t size = sizeof signature;
        const uint64_t from = now_ms();
        TRY(ringkeep_operate(fixture.client, fixture.keyring_id, RINGKEEP_SIGN, &key, CKM_ECDSA,
                             NULL, 0, hash, sizeof hash, NULL, 0, signature, &size));
        longest = now_ms() - from > longest ? now_ms() - from : longest;
        count++;
    }
    printf("ok signs %llu, longest %llu\n", (unsigned long long)count, (unsigned long long)longest);
    return ERR_OK;
}

static int make_long(uint64_t bits)
{
    const uint64_t from = now_ms();
    TRY(make_rsa(bits));
    printf("ok long %llu\n", (unsigned long long)((now_ms() - from) / 1000));
    return ERR_OK;
}

static int make_key(const char *what)
{
    const bool rsa = strcmp(what, "rsa") == 0;
    mechanism = rsa ? CKM_SHA256_RSA_PKCS : CKM_ECDSA_SHA256;
    TRY(make_secret());
    return rsa ? make_rsa(2048) : make_ec();
}

static int show_trusted(void);

static int run_command(const char *word, const char *rest)
{
    static const struct {
        const char *word;
        int (*run)(void);
    } plain[] = { { "begin", begin }, { "end", end }, { "tamper", tamper } };
    int error = ERR_USAGE;
    for (size_t i = 0; i < sizeof plain / sizeof plain[0]; i++) {
        error = strcmp(word, plain[i].word) == 0 ? plain[i].run() : error;
    }
    error = strcmp(word, "more") == 0 ? more(false) : error;
    error = strcmp(word, "key") == 0 ? make_key(rest) : error;
    if (strcmp(word, "trusted") == 0) {
        return show_trusted();
    }
    if (strcmp(word, "long") == 0 || strcmp(word, "signs") == 0) {
        const long n = strtol(rest, NULL, 10);
        error = word[0] == 'l' ? make_long((uint64_t)n) : signs(n);
        return error;
    }
    if (error == ERR_OK) {
        printf("ok %s\n", word);
    }
    return error;
}

static bool count_trusted(void *arg, const struct ringkeep_object *object)
{
    bool on = false;
    unsigned *count = arg;
    const struct bytes list = bytes_of(object->attributes, object->attributes_size);
    *count += template_get_bool(list, CKA_TRUSTED, &on) == ERR_OK && on ? 1u : 0u;
    return true;
}

/* The two counts differ if another client's change arrives between the two searches. */
static int show_trusted(void)
{
    char hex[33];
    unsigned count = 0, by_template = 0;
    BUF_SCOPED list = { 0 };
    TRY(template_put_u64(&list, CKA_CLASS, CKO_SECRET_KEY));
    TRY(ringkeep_find_matching(fixture.client, fixture.keyring_id, list.data, list.size,
                               count_trusted, &by_template));
    TRY(ringkeep_find(fixture.client, fixture.keyring_id, count_trusted, &count));
    printf("ok trusted %u, by template %u, secret %s\n", count, by_template,
           hex_from(bytes_of(secret_id, 16), hex));
    return ERR_OK;
}

int main(int argc, char **argv)
{
    char line[128];
    setvbuf(stdout, NULL, _IOLBF, 0);
    if (argc != 4 || client_fixture_open(&fixture, argv[1], argv[2], argv[3]) != ERR_OK) {
        printf("error start\n");
        return 1;
    }
    printf("ready\n");
    while (fgets(line, sizeof line, stdin) != NULL) {
        line[strcspn(line, "\n")] = 0;
        char *rest = strchr(line, ' ');
        if (rest != NULL) {
            *rest++ = 0;
        }
        const int error = run_command(line, rest == NULL ? "" : rest);
        if (error != ERR_OK) {
            printf("error %s %d %s: %s\n", line, error, ringkeep_error_text(error),
                   ringkeep_last_text());
        }
    }
    ringkeep_close(fixture.client);
    return 0;
}
