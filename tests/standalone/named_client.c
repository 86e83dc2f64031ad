/* SPDX-License-Identifier: Apache-2.0 */
/* Tests records, named keys and the size limits of AEAD through the C API, on a running cluster.
 *
 *   named_client CONF PIN-FILE api
 *   named_client CONF PIN-FILE race COUNT   creates the key "raced", rotates it COUNT times, and
 *                                           prints each new version with a ciphertext
 *   named_client CONF PIN-FILE swap         creates the key "swapped" with a foreign public key
 *   named_client CONF PIN-FILE occupy       stores public objects under a key's ids, also as CU
 *   named_client CONF PIN-FILE claim        does so as CU, then creates and rotates that key
 *   named_client CONF PIN-FILE relabel      creates the key "moved" with version 1 labeled "alias"
 *   named_client CONF PIN-FILE open         decrypts those lines from standard input */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client.pb-c.h"
#include "client/base/limits.h"
#include "proto/wire.h"
#include "client/named/key.h"
#include "client/ops.h"
#include "proto/key/pkcs11_numbers.h"
#include "proto/key/template.h"
#include "proto/stored/kind.h"

static struct ringkeep_client *c;
static uint8_t ring[ID_SIZE];

static void expect(long got, long wanted, const char *what, int line)
{
    if (got != wanted) {
        printf("not ok line %d: %s is %ld, not %ld: %s\n", line, what, got, wanted,
               ringkeep_last_text());
        exit(1);
    }
}
#define IS(call, wanted) expect((long)(call), (long)(wanted), #call, __LINE__)
#define OK(call) IS(call, 0)

static void free_key(struct ringkeep_named **key)
{
    ringkeep_named_free(*key);
}
#define HANDLE_SCOPED __attribute__((cleanup(free_key))) struct ringkeep_named
#define DATA_SCOPED __attribute__((cleanup(ringkeep_data_free))) struct ringkeep_data

static bool count_record(void *arg, const struct ringkeep_record *record)
{
    (void)record;
    return ++*(unsigned *)arg > 0;
}

static bool count_object(void *arg, const struct ringkeep_object *o)
{
    (void)o;
    return ++*(unsigned *)arg > 0;
}

static unsigned objects(void)
{
    unsigned count = 0;
    OK(ringkeep_find(c, ring, count_object, &count));
    return count;
}

static struct ringkeep_named_version version_of(const struct ringkeep_named *key, uint32_t number)
{
    struct ringkeep_named_version v = { 0 };
    OK(ringkeep_named_select(key, number, RINGKEEP_DECRYPT, &v));
    return v;
}

static uint8_t text[2 * LIMIT_DATA];

/* Encrypts or decrypts `text` in place. */
static int cipher(enum ringkeep_operation op,
                  struct ringkeep_key key,
                  uint64_t mechanism,
                  size_t *size)
{
    static uint8_t in[sizeof text];
    DATA_SCOPED p = { 0 };
    OK(ringkeep_parameter_gcm(&p, "twelve bytes", mechanism == CKM_AES_CCM ? 12 : 0, "aad", 3,
                              128));
    memcpy(in, text, *size);
    const struct ringkeep_use use = { op, key, mechanism, p.data, p.size, in, *size, NULL, 0 };
    *size = sizeof text;
    return ringkeep_operate_with(c, ring, &use, text, size);
}

static void records(void)
{
    DATA_SCOPED value = { 0 };
    struct ringkeep_record r = { "test", "one", 0 }, twin = r, other = { "other", "one", 0 };
    const unsigned before = objects();
    unsigned count = 0;
    IS(ringkeep_record_get(c, ring, &r, RINGKEEP_LINEARIZABLE, &value), ERR_NOTFOUND);
    OK(ringkeep_record_put(c, ring, &r, "first", 5));
    IS(ringkeep_record_put(c, ring, &twin, "twin", 4), ERR_CONFLICT);
    OK(ringkeep_record_put(c, ring, &other, NULL, 0));
    OK(ringkeep_record_put(c, ring, &other, text, RINGKEEP_RECORD_MAX));
    IS(ringkeep_record_put(c, ring, &other, text, RINGKEEP_RECORD_MAX + 1), ERR_TOO_LARGE);
    twin = r;
    OK(ringkeep_record_put(c, ring, &r, "second", 6));
    IS(ringkeep_record_put(c, ring, &twin, "stale", 5), ERR_CONFLICT);
    IS(ringkeep_record_delete(c, ring, &twin), ERR_CONFLICT);
    twin.revision = UINT32_MAX;
    IS(ringkeep_record_put(c, ring, &twin, "future", 6), ERR_CONFLICT);
    OK(ringkeep_record_get(c, ring, &twin, 0, &value));
    IS(twin.revision, r.revision);
    IS(bytes_equal(bytes_of(value.data, value.size), bytes_of_text("second")), true);
    OK(ringkeep_record_list(c, ring, "test", 0, count_record, &count));
    IS(count, 1);
    IS(objects(), before + 2);
    OK(ringkeep_record_delete(c, ring, &r));
    IS(ringkeep_record_put(c, ring, &twin, "deleted", 7), ERR_CONFLICT);
    twin.name = "";
    IS(ringkeep_record_put(c, ring, &twin, "", 0), ERR_USAGE);
    puts("ok records have unique names and change by compare-and-set");
}

static void life(const char *type, unsigned per_version)
{
    HANDLE_SCOPED *key = NULL;
    const struct ringkeep_named_params params = { .type = type };
    const struct ringkeep_named_settings set = { 2, 3, 2, 60, true };
    const unsigned before = objects();
    struct ringkeep_named_version v;
    OK(ringkeep_named_create(c, ring, "life", &params, NULL));
    IS(ringkeep_named_create(c, ring, "life", NULL, NULL), ERR_EXISTS);
    OK(ringkeep_named_rotate(c, ring, "life", 0, NULL));
    IS(ringkeep_named_configure(c, ring, "life", RINGKEEP_SET_MIN_ENCRYPTION, &set, NULL),
       ERR_USAGE);
    OK(ringkeep_named_rotate(c, ring, "life", 0, NULL));
    IS(objects(), before + 1 + 3 * per_version);
    IS(ringkeep_named_configure(c, ring, "life", RINGKEEP_SET_MIN_AVAILABLE, &set, NULL),
       ERR_USAGE);
    IS(ringkeep_named_configure(c, ring, "life", RINGKEEP_SET_ROTATE_PERIOD, &set, NULL),
       ERR_USAGE);
    IS(ringkeep_named_delete(c, ring, "life"), ERR_PROHIBITED);
    OK(ringkeep_named_configure(c, ring, "life", ~RINGKEEP_SET_ROTATE_PERIOD, &set, NULL));
    IS(objects(), before + 1 + 2 * per_version);
    OK(ringkeep_named_get(c, ring, "life", 0, &key));
    IS(strcmp(key->type, type), 0);
    IS(version_of(key, 2).created_s > 0 && version_of(key, 0).version == 3, true);
    IS(ringkeep_named_select(key, 1, RINGKEEP_DECRYPT, &v), ERR_KEY_VERSION);
    IS(ringkeep_named_select(key, 2, RINGKEEP_ENCRYPT, &v), ERR_KEY_VERSION);
    IS(ringkeep_named_select(key, 4, RINGKEEP_DECRYPT, &v), ERR_KEY_VERSION);
    IS(ringkeep_named_get(c, ring, "life@2", 0, NULL), ERR_NOTFOUND);
    OK(ringkeep_named_delete(c, ring, "life"));
    IS(ringkeep_named_get(c, ring, "life", 0, NULL), ERR_NOTFOUND);
    IS(objects(), before);
    printf("ok %s: create, rotate, minimums, trim and delete\n", type);
}

static void store_state(const struct named_key *k)
{
    BUF_SCOPED value = { 0 };
    struct ringkeep_record record = named_record(k);
    OK(named_encode(k, &value));
    OK(ringkeep_record_put(c, ring, &record, value.data, value.size));
}

static void schedule_and_interruptions(void)
{
    NAMED_KEY_SCOPED k = { .oldest = 0 };
    const struct record_store s = { c, ring };
    const struct ringkeep_named_params params = { .rotate_period_s = 3600 };
    const unsigned before = objects();
    unsigned rotated = 9;
    IS(named_load(&s, "hourly", 0, &k), ERR_NOTFOUND);
    OK(named_set_type(&k, &params));
    k.shown.settings.rotate_period_s = params.rotate_period_s;
    store_state(&k); /* a creation that stopped after reserving the name */
    IS(ringkeep_named_get(c, ring, "hourly", 0, NULL), ERR_NOTFOUND);
    IS(ringkeep_named_create(c, ring, "hourly", &params, NULL), ERR_EXISTS);
    OK(ringkeep_named_rotate_due(c, ring, &rotated));
    IS(rotated, 0);
    OK(named_load(&s, "hourly", 0, &k));
    OK(named_generate_key(&s, &k, 2)); /* a rotation that stopped halfway */
    k.rotated_s -= 3600;
    store_state(&k);
    IS(named_generate_hmac(&s, &k, 2), ERR_CONFLICT);
    OK(ringkeep_named_rotate_due(c, ring, &rotated));
    IS(rotated, 1);
    OK(ringkeep_named_rotate(c, ring, "hourly", RINGKEEP_NAMED_IF_DUE, NULL));
    IS(objects(), before + 5);
    OK(named_load(&s, "hourly", 0, &k));
    k.deleting = true;
    store_state(&k); /* a deletion that stopped at once */
    OK(ringkeep_named_create(c, ring, "hourly", &params, NULL));
    IS(objects(), before + 3);
    puts("ok a due key rotates once, and interrupted changes are completed");
}

static void undestroyable(void)
{
    DATA_SCOPED list = { 0 };
    BUF_SCOPED attributes = { 0 };
    HANDLE_SCOPED *key = NULL;
    const struct record_store s = { c, ring };
    const struct ringkeep_named_settings set = { .deletion_allowed = true };
    OK(ringkeep_put(&list, CKA_LABEL, "kept", sizeof "kept"));
    OK(ringkeep_put_number(&list, CKA_VALUE_LEN, 16));
    OK(ringkeep_put_flag(&list, CKA_DESTROYABLE, false));
    OK(ringkeep_generate(c, ring, CKM_AES_KEY_GEN, list.data, list.size, NULL, 0, true, NULL,
                         NULL));
    IS(ringkeep_named_create(c, ring, "kept", NULL, NULL), ERR_EXISTS);
    OK(ringkeep_named_configure(c, ring, "kept", RINGKEEP_SET_DELETION_ALLOWED, &set, NULL));
    IS(ringkeep_named_delete(c, ring, "kept"), ERR_PROHIBITED);
    OK(ringkeep_named_rotate(c, ring, "kept", 0, &key));
    IS(strcmp(key->type, "aes128-gcm96"), 0);
    const struct ringkeep_named_version first = version_of(key, 1), second = version_of(key, 2);
    IS(ringkeep_destroy(c, ring, second.key_id), ERR_PROHIBITED);
    struct ringkeep_object o;
    OK(record_find(&s, first.hmac_id, 0, &attributes, &o));
    puts("ok an existing key keeps its restrictions, and survives a refused deletion");
}

static void derived(const char *type, uint64_t mechanism)
{
    HANDLE_SCOPED *key = NULL;
    DATA_SCOPED blob = { 0 };
    const struct ringkeep_named_params params = { .type = type, .derived = true };
    static const struct {
        const char *context;
        uint32_t version;
        int error;
    } steps[] = {
        { "a", 2, 0 }, { "b", 2, ERR_DATA_INVALID }, { "a", 1, ERR_DATA_INVALID }, { "a", 2, 0 }
    };
    OK(ringkeep_named_create(c, ring, type, &params, NULL));
    OK(ringkeep_named_rotate(c, ring, type, 0, &key));
    IS(ringkeep_named_derive(c, key, 0, "", 0, &blob), ERR_USAGE);
    OK(ringkeep_named_derive(c, key, 0, text, LIMIT_NAMED_CONTEXT, &blob));
    for (size_t i = 0; i < sizeof steps / sizeof steps[0]; i++) {
        size_t size = i == 0 ? 5 : 5 + 28;
        OK(ringkeep_named_derive(c, key, steps[i].version, steps[i].context, 1, &blob));
        const struct ringkeep_key use = { .blob = blob.data, .blob_size = blob.size };
        IS(cipher(i == 0 ? RINGKEEP_ENCRYPT : RINGKEEP_DECRYPT, use, mechanism, &size),
           steps[i].error);
    }
    printf("ok %s: a derived key depends on context and version\n", type);
}

static void limits(const char *name, const char *type, uint64_t mechanism, size_t max_size)
{
    static const size_t sizes[] = { 0, 65508, 65509, 65520, 65521, 65535, 65536, 65537 };
    HANDLE_SCOPED *key = NULL;
    const struct ringkeep_named_params params = { .type = type };
    OK(ringkeep_named_create(c, ring, name, &params, &key));
    const struct ringkeep_named_version v = version_of(key, 0);
    const struct ringkeep_key use = { .object_id = v.key_id };
    for (size_t i = 0; i < sizeof sizes / sizeof sizes[0]; i++) {
        size_t size = sizes[i];
        memset(text, 0, sizeof text);
        IS(cipher(RINGKEEP_ENCRYPT, use, mechanism, &size),
           sizes[i] <= max_size ? ERR_OK : ERR_DATA_LENGTH);
        if (sizes[i] <= max_size) {
            OK(cipher(RINGKEEP_DECRYPT, use, mechanism, &size));
            IS(size == sizes[i] && (size == 0 || bytes_all_zero(bytes_of(text, size))), true);
        }
    }
    printf("ok %s decrypts whatever it encrypts around 64 KiB\n", name);
}

static void api(void)
{
    records();
    life("aes256-gcm96", 2);
    life("hmac", 1);
    life("ed25519", 3);
    life("ecdsa-secp256k1", 3);
    schedule_and_interruptions();
    undestroyable();
    derived("aes128-gcm96", CKM_AES_GCM);
    derived("chacha20-poly1305", CKM_CHACHA20_POLY1305);
    limits("GCM", NULL, CKM_AES_GCM, SIZE_MAX);
    limits("CCM", NULL, CKM_AES_CCM, SIZE_MAX);
    limits("ChaCha20", "chacha20-poly1305", CKM_CHACHA20_POLY1305, LIMIT_DATA);
    OK(ringkeep_logout(c, ring));
    IS(ringkeep_named_get(c, ring, "GCM", 0, NULL), ERR_LOGIN_REQUIRED);
}

#define SEALED 32u /* four bytes, a tag and an IV */

static void race(unsigned long count)
{
    for (unsigned long i = 0; i <= count; i++) {
        HANDLE_SCOPED *key = NULL;
        char hex[2 * SEALED + 1];
        size_t size = 4;
        const int error = i == 0 ? ringkeep_named_create(c, ring, "raced", NULL, &key)
                                 : ringkeep_named_rotate(c, ring, "raced", 0, &key);
        if (i == 0 && error == ERR_EXISTS) {
            continue;
        }
        OK(error);
        const struct ringkeep_named_version v = version_of(key, i == 0 ? 1 : 0);
        put_u32(text, v.version);
        OK(cipher(RINGKEEP_ENCRYPT, (struct ringkeep_key){ .object_id = v.key_id }, CKM_AES_GCM,
                  &size));
        printf("%u %s\n", v.version, hex_from(bytes_of(text, SEALED), hex));
    }
}

static void open_lines(void)
{
    HANDLE_SCOPED *key = NULL;
    char number[16], hex[2 * SEALED + 1];
    uint32_t count = 0;
    OK(ringkeep_named_get(c, ring, "raced", RINGKEEP_LINEARIZABLE, &key));
    while (scanf("%15s %64s", number, hex) == 2) {
        const struct ringkeep_named_version v = version_of(key, ++count);
        size_t size = SEALED;
        IS(strtoul(number, NULL, 10), count);
        OK(hex_to(hex, text, SEALED));
        OK(cipher(RINGKEEP_DECRYPT, (struct ringkeep_key){ .object_id = v.key_id }, CKM_AES_GCM,
                  &size));
        IS(get_u32(text), count);
    }
    IS(count, key->latest_version);
}

static void swap_public(void)
{
    HANDLE_SCOPED *key = NULL;
    BUF_SCOPED own = { 0 };
    BUF_SCOPED other = { 0 };
    const struct record_store store = { c, ring };
    const struct ringkeep_named_params params = { .type = "rsa-2048" };
    OK(ringkeep_named_create(c, ring, "swapped", &params, &key));
    const struct ringkeep_named_version v = version_of(key, 0);
    const struct ringkeep_record guard = { RECORD_SPACE_KEYS, "swapped", key->revision };
    const uint8_t id[ID_SIZE] = { 1, 2, 3 };
    OK(named_check_public(&store, &v));
    OK(record_destroy(&store, &guard, v.public_id));
    OK(template_put(&own, CKA_LABEL, bytes_of_text("foreign")));
    OK(template_put_bool(&own, CKA_SIGN, true));
    OK(template_put_bool(&own, CKA_DECRYPT, true));
    OK(template_put_u64(&other, CKA_MODULUS_BITS, 2048));
    OK(template_put_bool(&other, CKA_VERIFY, true));
    OK(template_put_bool(&other, CKA_ENCRYPT, true));
    const struct ringkeep_keygen_params pair = {
        CKM_RSA_PKCS_KEY_PAIR_GEN, own.data, own.size, other.data, other.size, true
    };
    OK(record_generate(&store, &guard, &pair, id, v.public_id));
    IS(named_check_public(&store, &v), ERR_BAD_CONTENT);
}

/* Returns whether the object got the requested id. */
static bool store_under(const uint8_t id[ID_SIZE])
{
    BUF_SCOPED list = { 0 };
    Ringkeep__CreatePublic m = RINGKEEP__CREATE_PUBLIC__INIT;
    Ringkeep__Write write = RINGKEEP__WRITE__INIT;
    struct client_ids ids;
    struct client_request r = { CLIENT_REQUEST(ring, CREATE_PUBLIC, m), .write = &write };
    struct ringkeep_object o;
    OK(template_put_u64(&list, CKA_CLASS, CKO_DATA));
    client_ops_begin_write(c, &ids, &write);
    m.template_ = wire_array(list.data, list.size);
    m.object_id = wire_array(id, ID_SIZE);
    m.write = &write;
    OK(client_call_run_discard(c, &r));
    return record_find(&(struct record_store){ c, ring }, id, 0, &list, &o) == ERR_OK;
}

/* Public objects must not block a named key's ids. The KRCO creates those that a 0.4.0 CU could. */
static void occupy(const char *password)
{
    HANDLE_SCOPED *key = NULL;
    uint8_t id[ID_SIZE];
    stored_record_id(bytes_of_text(RECORD_SPACE_KEYS), bytes_of_text("occupied"), id);
    IS(store_under(id), true);
    OK(ringkeep_named_create(c, ring, "occupied",
                             &(struct ringkeep_named_params){ .type = "ed25519" }, &key));
    struct ringkeep_named_version v = named_version((const struct named_key *)key, 2);
    IS(store_under(v.key_id) && store_under(v.public_id) && store_under(v.hmac_id), true);
    OK(ringkeep_named_rotate(c, ring, "occupied", 0, NULL));
    OK(named_check_public(&(struct record_store){ c, ring }, &v));
    OK(ringkeep_named_configure(c, ring, "occupied", RINGKEEP_SET_DELETION_ALLOWED,
                                &(struct ringkeep_named_settings){ .deletion_allowed = true },
                                NULL));
    OK(ringkeep_destroy(c, ring, v.public_id));
    ringkeep_logout(c, ring);
    OK(ringkeep_login(c, ring, RINGKEEP_ROLE_CU, password, strcspn(password, "\n")));
    IS(store_under(v.public_id), false);
    v = named_version((const struct named_key *)key, 3);
    IS(store_under(v.key_id), false);
}

static void switch_role(unsigned role, const char *password)
{
    ringkeep_logout(c, ring);
    OK(ringkeep_login(c, ring, role, password, strcspn(password, "\n")));
}

static void claim_id(const uint8_t id[ID_SIZE], const char *password)
{
    switch_role(RINGKEEP_ROLE_CU, password);
    (void)store_under(id);
    switch_role(RINGKEEP_ROLE_KRCO, password);
}

static void claim(const char *password)
{
    HANDLE_SCOPED *key = NULL;
    uint8_t id[ID_SIZE];
    stored_record_id(bytes_of_text(RECORD_SPACE_KEYS), bytes_of_text("claimed"), id);
    claim_id(id, password);
    OK(ringkeep_named_create(c, ring, "claimed",
                             &(struct ringkeep_named_params){ .type = "ed25519" }, &key));
    const struct ringkeep_named_version v = named_version((const struct named_key *)key, 2);
    claim_id(v.key_id, password);
    claim_id(v.public_id, password);
    claim_id(v.hmac_id, password);
    OK(ringkeep_named_rotate(c, ring, "claimed", 0, NULL));
    OK(named_check_public(&(struct record_store){ c, ring }, &v));
}

static void relabel(void)
{
    HANDLE_SCOPED *key = NULL;
    BUF_SCOPED list = { 0 };
    OK(ringkeep_named_create(c, ring, "moved", NULL, &key));
    OK(ringkeep_named_rotate(c, ring, "moved", 0, NULL));
    const struct ringkeep_named_version v = named_version((const struct named_key *)key, 1);
    OK(template_put(&list, CKA_LABEL, bytes_of_text("alias")));
    OK(template_put(&list, CKA_ID, bytes_of_text("other")));
    OK(ringkeep_set_attributes(c, ring, v.key_id, list.data, list.size, NULL, NULL));
}

int main(int argc, char **argv)
{
    struct ringkeep_slot slot;
    char password[LIMIT_PASSWORD + 2] = "";
    const char *why = NULL;
    size_t count = 0;
    FILE *file = argc >= 4 ? fopen(argv[2], "re") : NULL;
    if (file == NULL) {
        return 2;
    }
    (void)setvbuf(stdout, NULL, _IOLBF, 0);
    IS(fgets(password, sizeof password, file) != NULL, true);
    (void)fclose(file);
    OK(ringkeep_open(argv[1], &c, &why));
    OK(ringkeep_slots(c, &slot, 1, &count));
    memcpy(ring, slot.keyring_id, ID_SIZE);
    OK(ringkeep_login(c, ring, RINGKEEP_ROLE_KRCO, password, strcspn(password, "\n")));
    if (argc > 4) {
        race(strtoul(argv[4], NULL, 10));
    } else if (strcmp(argv[3], "swap") == 0) {
        swap_public();
    } else if (strcmp(argv[3], "occupy") == 0) {
        occupy(password);
    } else if (strcmp(argv[3], "claim") == 0) {
        claim(password);
    } else if (strcmp(argv[3], "relabel") == 0) {
        relabel();
    } else {
        (strcmp(argv[3], "api") == 0 ? api : open_lines)();
    }
    ringkeep_close(c);
    return 0;
}
