/* SPDX-License-Identifier: Apache-2.0 */
/* Drives a slot for the tests and the benchmark of HA groups. Any error ends it.
 *
 * ha_client CONF LABEL PIN_FILE MODE ARGUMENT
 *   sign|queue STOP  signs with a new stored key and a session key until the file STOP exists
 *   fill COUNT       creates key pairs
 *   each ROUNDS      signs with every private key
 *   threads ROUNDS   four threads create, use, change and destroy keys
 *   forbid KEY       clears CKA_SIGN
 *   missed KEY       changes a named key, and prints the keyrings that have missed that
 *   brim MAX         fills a partition with at most MAX tiny objects, and destroys one */
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "client/ha/group.h"
#include "proto/key/mechanism.h"
#include "proto/key/pkcs11_numbers.h"
#include "proto/key/template.h"

static struct ringkeep_client *client;
static uint8_t slot[ID_SIZE];

#define MUST(error) must(error, __LINE__)
static void must(int error, int line)
{
    if (error != 0) {
        (void)printf("line %d: %s; %s\n", line, ringkeep_error_text(error), ringkeep_last_text());
        (void)fflush(stdout);
        _exit(1); /* other threads may be inside OpenSSL */
    }
}

static void log_in(char **argv)
{
    struct ringkeep_slot slots[16];
    const char *text = NULL;
    char pin[64];
    size_t count = 0;
    MUST(ringkeep_open(argv[1], &client, &text));
    MUST(ringkeep_slots(client, slots, 16, &count));
    for (size_t i = 0; i < count && i < 16; i++) {
        if (strcmp(slots[i].label, argv[2]) == 0) {
            memcpy(slot, slots[i].keyring_id, ID_SIZE);
        }
    }
    FILE *f = fopen(argv[3], "re");
    if (f == NULL) {
        exit(2);
    }
    count = fread(pin, 1, sizeof pin, f);
    (void)fclose(f);
    MUST(ringkeep_login(client, slot, RINGKEEP_ROLE_KRCO, pin, count));
}

static void on_made(void *arg, const struct ringkeep_result *result)
{
    MUST(result->error);
    if (arg != NULL) {
        (void)ha_objects_keep(arg, result->objects);
    }
}

static void create(unsigned long count, bool token, struct ha_objects *keys)
{
    struct ringkeep_data private = { 0 }, public = { 0 };
    struct ringkeep_queue *q = NULL;
    MUST(ringkeep_put_flag(&private, CKA_SIGN, true));
    MUST(ringkeep_put(&public, CKA_EC_PARAMS, "\x06\x08\x2a\x86\x48\xce\x3d\x03\x01\x07", 10));
    const struct ringkeep_keygen_params with = { CKM_EC_KEY_PAIR_GEN, private.data, private.size,
                                                 public.data,         public.size,  token };
    MUST(ringkeep_queue_open(client, slot, 64, 0, &q));
    while (count > 0 || ringkeep_queue_pending(q) > 0) {
        for (; count > 0 && ringkeep_queue_pending(q) < 64; count--) {
            MUST(ringkeep_queue_generate(q, &with, on_made, keys));
        }
        (void)ringkeep_queue_poll(q, 1000);
    }
    ringkeep_queue_close(q);
    ringkeep_data_free(&private);
    ringkeep_data_free(&public);
}

/* Signs once, and returns the duration in milliseconds. */
static uint64_t sign(const struct ringkeep_object *o, bool queued)
{
    uint8_t digest[32] = { 1 }, out[64];
    struct ringkeep_item item = { .use = { .key = { o->object_id, o->blob, o->blob_size, NULL },
                                           .mechanism = CKM_ECDSA,
                                           .data = digest,
                                           .data_size = sizeof digest },
                                  .out = out,
                                  .out_size = sizeof out };
    const uint64_t start = client_now_ms();
    MUST(queued ? ringkeep_operate_many(client, slot, &item, 1)
                : ringkeep_operate_with(client, slot, &item.use, out, &item.out_size));
    MUST(item.out_size != sizeof out);
    return client_now_ms() - start;
}

static void load(bool queued, const char *stop)
{
    HA_OBJECTS_SCOPED keys = { 0 };
    HA_OBJECTS_SCOPED found = { 0 };
    struct ringkeep_ha_state state;
    uint64_t longest = 0;
    create(1, true, &keys);
    create(1, false, &keys);
    for (unsigned n = 0, last = 0; last < 2; n++) {
        last += access(stop, F_OK) == 0 ? 1 : 0;
        const uint64_t ms = sign(&keys.object[n % 2], queued);
        longest = ms > longest ? ms : longest;
        if (n == 1) {
            (void)puts("ready");
            (void)fflush(stdout);
        }
        (void)usleep(20000);
    }
    MUST(ringkeep_find_object(client, slot, keys.object[0].object_id, ha_objects_keep, &found));
    MUST(found.count != 1 || found.object[0].handle != keys.object[0].handle);
    MUST(ringkeep_ha_state(client, slot, &state));
    (void)printf("longest_ms=%u first=%u second=%u\n", (unsigned)longest,
                 (unsigned)state.member[0].uses, (unsigned)state.member[1].uses);
}

static struct ringkeep_key key_of(const struct ha_objects *x)
{
    MUST(x->count != 1);
    return (struct ringkeep_key){ x->object[0].object_id, x->object[0].blob, x->object[0].blob_size,
                                  NULL };
}

static struct ringkeep_data aes(uint32_t flag, uint32_t other_flag)
{
    struct ringkeep_data list = { 0 };
    MUST(ringkeep_put_number(&list, CKA_CLASS, CKO_SECRET_KEY));
    MUST(ringkeep_put_number(&list, CKA_KEY_TYPE, CKK_AES));
    MUST(ringkeep_put_number(&list, CKA_VALUE_LEN, 32));
    MUST(ringkeep_put_flag(&list, flag, true));
    MUST(ringkeep_put_flag(&list, other_flag, true));
    return list;
}

static struct ringkeep_key generate(uint64_t mechanism,
                                    struct ringkeep_data list,
                                    bool token,
                                    struct ha_objects *out)
{
    MUST(ringkeep_generate(client, slot, mechanism, list.data, list.size, NULL, 0, token,
                           ha_objects_keep, out));
    ringkeep_data_free(&list);
    return key_of(out);
}

static int encrypt_block(struct ringkeep_key key, uint8_t out[16])
{
    size_t size = 16;
    return ringkeep_operate(client, slot, RINGKEEP_ENCRYPT, &key, CKM_AES_ECB, NULL, 0,
                            "sixteen letters.", 16, NULL, 0, out, &size);
}

static void forbid(struct ringkeep_key key, uint32_t usage, struct ha_objects *out)
{
    struct ringkeep_data list = { 0 };
    MUST(ringkeep_put_flag(&list, usage, false));
    MUST(ringkeep_change(client, slot, &key, list.data, list.size, ha_objects_keep, out));
    ringkeep_data_free(&list);
}

static void one_round(bool token)
{
    enum { WRAPPER, ORIGINAL, UNWRAPPED, BASE, DERIVED, CHANGED, KEYS };
    struct ha_objects k[KEYS] = { 0 };
    struct ringkeep_data list = aes(CKA_ENCRYPT, CKA_SENSITIVE);
    struct ringkeep_data original = aes(CKA_ENCRYPT, CKA_DECRYPT);
    MUST(ringkeep_put_flag(&original, CKA_EXTRACTABLE, true));
    uint8_t wrapped[64], block[2][16];
    size_t size = sizeof wrapped;
    const struct ringkeep_wrapping w = {
        generate(CKM_AES_KEY_GEN, aes(CKA_WRAP, CKA_UNWRAP), token, &k[WRAPPER]),
        generate(CKM_AES_KEY_GEN, original, token, &k[ORIGINAL]), CKM_AES_KEY_WRAP, NULL, 0
    };
    MUST(ringkeep_wrap_with(client, slot, &w, wrapped, &size));
    const struct ringkeep_unwrapping u = { w.by, w.mechanism, NULL,      0,    wrapped,
                                           size, list.data,   list.size, token };
    MUST(ringkeep_unwrap_with(client, slot, &u, ha_objects_keep, &k[UNWRAPPED]));
    MUST(encrypt_block(w.key, block[0]));
    MUST(encrypt_block(key_of(&k[UNWRAPPED]), block[1]));
    MUST(memcmp(block[0], block[1], 16) != 0);
    BUF_SCOPED parameter = { 0 };
    struct ringkeep_data base = aes(CKA_DERIVE, CKA_SENSITIVE);
    const struct mechanism_hkdf hkdf = { .extract = true, .expand = true, .hash = CKM_SHA256 };
    MUST((int)mechanism_hkdf_append(&parameter, &hkdf));
    MUST(ringkeep_put_number(&base, CKA_KEY_TYPE, CKK_GENERIC_SECRET));
    const struct ringkeep_derivation d = { generate(CKM_GENERIC_SECRET_KEY_GEN, base, token,
                                                    &k[BASE]),
                                           CKM_HKDF_DERIVE,
                                           parameter.data,
                                           parameter.size,
                                           list.data,
                                           list.size,
                                           token };
    MUST(ringkeep_derive_with(client, slot, &d, ha_objects_keep, &k[DERIVED]));
    MUST(encrypt_block(key_of(&k[DERIVED]), block[0]));
    forbid(key_of(&k[DERIVED]), CKA_ENCRYPT, &k[CHANGED]);
    MUST(encrypt_block(key_of(&k[CHANGED]), block[0]) == ERR_OK);
    if (token) {
        MUST(ringkeep_destroy_key(client, slot, &w.key));
        MUST(encrypt_block(w.key, block[0]) != ERR_NOTFOUND);
    }
    MUST(ringkeep_random(client, wrapped, sizeof wrapped));
    for (unsigned i = 0; i < KEYS; i++) {
        ha_objects_drop(&k[i]);
    }
    ringkeep_data_free(&list);
}

static void *run_rounds(void *count)
{
    for (unsigned long i = strtoul(count, NULL, 10); i > 0; i--) {
        one_round(i % 2 == 0);
    }
    return NULL;
}

static void run_threads(char *rounds)
{
    pthread_t thread[4];
    for (unsigned i = 0; i < 4; i++) {
        MUST(pthread_create(&thread[i], NULL, run_rounds, rounds));
    }
    for (unsigned i = 0; i < 4; i++) {
        MUST(pthread_join(thread[i], NULL));
    }
}

static void forbid_signing(const char *label)
{
    HA_OBJECTS_SCOPED found = { 0 };
    HA_OBJECTS_SCOPED changed = { 0 };
    struct ringkeep_data list = { 0 };
    MUST(ringkeep_put(&list, CKA_LABEL, label, strlen(label)));
    MUST(ringkeep_put_number(&list, CKA_CLASS, CKO_PRIVATE_KEY));
    MUST(ringkeep_find_matching(client, slot, list.data, list.size, ha_objects_keep, &found));
    forbid(key_of(&found), CKA_SIGN, &changed);
    ringkeep_data_free(&list);
}

static void fill_partition(unsigned long max_objects)
{
    HA_OBJECTS_SCOPED first = { 0 };
    struct ringkeep_data list = { 0 };
    int e = ERR_OK;
    MUST(ringkeep_put_number(&list, CKA_CLASS, CKO_DATA));
    MUST(ringkeep_put_flag(&list, CKA_PRIVATE, false));
    for (unsigned long i = 0; i < max_objects && e == ERR_OK; i++) {
        e = ringkeep_create_public(client, slot, list.data, list.size,
                                   i == 0 ? ha_objects_keep : NULL, &first);
    }
    MUST(e != ERR_FULL);
    MUST(ringkeep_destroy(client, slot, key_of(&first).object_id));
    ringkeep_data_free(&list);
}

static bool keep_private_id(void *arg, const struct ringkeep_object *o)
{
    uint64_t class = 0;
    MUST((int)template_get_u64(bytes_of(o->attributes, o->attributes_size), CKA_CLASS, &class));
    if (class == CKO_PRIVATE_KEY) {
        MUST((int)buf_append(arg, bytes_of(o->object_id, ID_SIZE),
                             (size_t)LIMIT_OBJECTS_PER_KEYRING * ID_SIZE));
    }
    return true;
}

static void sign_with_each(unsigned long rounds)
{
    enum { AT_ONCE = 64 };
    BUF_SCOPED ids = { 0 };
    uint8_t digest[32] = { 1 }, out[AT_ONCE][64];
    struct ringkeep_item item[AT_ONCE];
    MUST(ringkeep_list(client, slot, false, keep_private_id, &ids));
    for (size_t at = 0; at < rounds * ids.size;) {
        unsigned n = 0;
        for (; n < AT_ONCE && at < rounds * ids.size; n++, at += ID_SIZE) {
            item[n] = (struct ringkeep_item){ .use = { .key.object_id = ids.data + at % ids.size,
                                                       .mechanism = CKM_ECDSA,
                                                       .data = digest,
                                                       .data_size = sizeof digest },
                                              .out = out[n],
                                              .out_size = sizeof out[n] };
        }
        MUST(ringkeep_operate_many(client, slot, item, n));
    }
}

static void print_missed(const char *name)
{
    const struct ringkeep_named_settings settings = { .deletion_allowed = false };
    struct ringkeep_ha_state missed;
    if (ringkeep_named_configure(client, slot, name, RINGKEEP_SET_DELETION_ALLOWED, &settings,
                                 NULL) == ERR_UNREACHABLE &&
        ringkeep_ha_missed(client, slot, &missed) == 0) {
        (void)printf("refused, ");
    }
    MUST(ringkeep_named_restrict(client, slot, name, 0, RINGKEEP_STATE_ENABLED,
                                 RINGKEEP_PROTECTION_UNCHANGED));
    for (unsigned i = ringkeep_ha_missed(client, slot, &missed); i > 0; i--) {
        (void)printf("missed %s\n", missed.member[i - 1].label);
    }
    MUST((int)ringkeep_ha_missed(client, slot, &missed)); /* each is reported once */
}

int main(int argc, char **argv)
{
    if (argc != 6) {
        return 2;
    }
    (void)alarm(600);
    log_in(argv);
    if (strcmp(argv[4], "fill") == 0) {
        create(strtoul(argv[5], NULL, 10), true, NULL);
    } else if (strcmp(argv[4], "each") == 0) {
        sign_with_each(strtoul(argv[5], NULL, 10));
    } else if (strcmp(argv[4], "threads") == 0) {
        run_threads(argv[5]);
    } else if (strcmp(argv[4], "forbid") == 0) {
        forbid_signing(argv[5]);
    } else if (strcmp(argv[4], "missed") == 0) {
        print_missed(argv[5]);
    } else if (strcmp(argv[4], "brim") == 0) {
        fill_partition(strtoul(argv[5], NULL, 10));
    } else {
        load(strcmp(argv[4], "queue") == 0, argv[5]);
    }
    ringkeep_close(client);
    return 0;
}
