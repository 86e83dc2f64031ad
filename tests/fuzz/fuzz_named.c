/* SPDX-License-Identifier: Apache-2.0 */
/* Fuzzes encrypted files, the records of named keys, transit's key files, and the names of
 * certificate requests. */
#include <string.h>

#include "client/transit/key_file.h"
#include "proto/encrypted_file.h"
#include "proto/key/container.h"
#include "proto/key/pkcs11_numbers.h"
#include "proto/key/restriction.h"
#include "proto/key/template.h"
#include "proto/stored/deleted.h"
#include "proto/stored/key_lineage.h"
#include "proto/stored/inventory.h"
#include "proto/stored/kmip_revocation.h"
#include "proto/stored/kmip_state.h"
#include "proto/stored/merge.h"
#include "proto/stored/owner.h"
#include "tests/fuzz/fuzz.h"

#define STREAM_SCOPED __attribute__((cleanup(encrypted_stream_drop))) struct encrypted_stream

static const uint8_t secret[CRYPT_KEY];
static const char plain[] = "the only plaintext";

static void revoke_record(struct bytes record)
{
    BUF_SCOPED out = { 0 };
    if (kmip_revocation_add(record, REVOKED_COMPROMISED, 1, &out) == ERR_OK) {
        fuzz_must(out.size <= STORED_VALUE_MAX && kmip_state_attributes(buf_bytes(&out)).size > 0,
                  "a revoked record stays valid");
    }
}

static void file(struct bytes data)
{
    static uint8_t out[ENCRYPTED_CHUNK];
    STREAM_SCOPED s = { .index = 0 };
    struct encrypted_header h;
    size_t size = 0;
    if (encrypted_header_parse(data, &h, &size) != ERR_OK) {
        fuzz_must(size <= ENCRYPTED_HEADER_MAX, "a header is bounded");
        return;
    }
    fuzz_must(encrypted_header_write(&h, out) == size && memcmp(out, data.data, size) == 0,
              "a header has one encoding");
    struct fuzz_input in = fuzz_open(data.data + size, data.size - size);
    const struct bytes chunk = fuzz_bytes(&in, ENCRYPTED_CHUNK + CRYPT_TAG);
    if (encrypted_begin(&s, bytes_of(secret, sizeof secret), false, &h) == ERR_OK &&
        encrypted_open(&s, chunk, out) == ERR_OK) {
        fuzz_must(s.done && chunk.size == sizeof plain + CRYPT_TAG &&
                      memcmp(out, plain, sizeof plain) == 0,
                  "only what was sealed opens");
    }
}

static void record(struct bytes data)
{
    NAMED_KEY_SCOPED k = { .oldest = 0 };
    BUF_SCOPED again = { 0 };
    if (named_decode(data, &k) == ERR_OK) {
        fuzz_must(named_encode(&k, &again) == ERR_OK && bytes_equal(buf_bytes(&again), data),
                  "a record has one encoding");
        (void)named_version(&k, k.oldest);
        (void)named_version(&k, k.shown.latest_version);
    }
}

static void merge(struct bytes first, struct bytes second)
{
    struct key_state own, incoming, result;
    if (key_state_decode(first, &own) != ERR_OK || key_state_decode(second, &incoming) != ERR_OK) {
        return;
    }
    for (unsigned operation = 0; operation < STORED_OPERATIONS; operation++) {
        BUF_SCOPED merged = { 0 };
        fuzz_must(key_state_merge(&own, &incoming, operation, &merged) != ERR_OK ||
                      key_state_decode(buf_bytes(&merged), &result) == ERR_OK,
                  "a merged state is valid");
    }
}

static void stored(struct bytes data)
{
    INVENTORY_SCOPED v = { 0 };
    struct key_choice choice;
    struct fuzz_input in = fuzz_open(data.data, data.size);
    const struct bytes first = fuzz_bytes(&in, data.size / 2), second = fuzz_bytes(&in, data.size);
    struct bytes attributes = kmip_state_attributes(data);
    merge(first, second);
    revoke_record(data);
    fuzz_must(kmip_state_compare(first, second) == -kmip_state_compare(second, first),
              "KMIP records have an order");
    fuzz_must(kmip_state_may_follow(data, data), "a protected KMIP record cannot be saved again");
    (void)kmip_state_may_follow(first, second);
    fuzz_must(stored_owner_of(STORED_KMIP_STATE, data).size <= data.size &&
                  stored_owner_of(STORED_TOKEN, data).size <= data.size,
              "an owner exceeds its record");
    for (struct kmip_claims i = { .attributes = attributes }; kmip_claims_next(&i);) {
        uint8_t common[ID_SIZE];
        fuzz_must(kmip_state_common_claim(i.name, common) || i.own_follows,
                  "an own claim leads to its common one");
    }
    for (char name[KMIP_STATE_CLAIM]; kmip_state_next_claim(&attributes, name);) {
        fuzz_must(strlen(name) < data.size, "a name is part of its record");
    }
    fuzz_must(key_label_parse(data).name.size <= data.size, "a name is part of its label");
    fuzz_must(inventory_add(&v, secret, data) == ERR_OK && inventory_group(&v) == ERR_OK &&
                  !stored_is_record(v.item->kind),
              "only its id makes an object a record");
    if (key_choices_find(data, secret, &choice) == ERR_OK && choice.rename != NULL) {
        fuzz_must((const uint8_t *)(choice.rename + 1) <= data.data + data.size,
                  "a choice is part of its list");
    }
}

static void description(struct bytes data)
{
    TRANSIT_FILE_SCOPED f = { .is_backup = false };
    json_auto_t *shown = json_loadb((const char *)data.data, data.size, 0, NULL);
    if (transit_file_describe(shown, &f) == ERR_OK) {
        fuzz_must(f.key.count > 0 && f.key.count <= KEY_VERSIONS_MAX, "the versions are bounded");
    } else {
        fuzz_must(f.why[0] != '\0', "a refusal names its cause");
    }
}

static void transit(struct bytes data)
{
    TRANSIT_FILE_SCOPED f = { .is_backup = false };
    BUF_SCOPED text = { 0 };
    if (!transit_file_detect(data) || buf_append(&text, data, data.size) != ERR_OK) {
        return;
    }
    if (transit_file_read(&text, &f) != ERR_OK) {
        fuzz_must(f.why[0] != '\0', "a refusal names its cause");
        return;
    }
    fuzz_must(f.key.count > 0 && f.key.count <= KEY_VERSIONS_MAX, "the versions are bounded");
    for (uint32_t i = 0; i < f.key.count; i++) {
        fuzz_must(f.key.versions[i].key.size > 0, "every version has a key");
    }
    (void)!transit_file_add_hmac(&text, &f);
}

static void deleted(struct bytes list)
{
    DELETED_SET_SCOPED d = { 0 };
    struct inventory_item *found = NULL, *rival = NULL;
    for (uint64_t n = 1; list.size > 0; n++) {
        if (deleted_set_add(&d, (struct deleted_object){ .handle = list.size % n, .number = n },
                            &list) != ERR_OK) {
            return;
        }
    }
    fuzz_must(deleted_set_group(&d) == ERR_OK &&
                  deleted_set_find(&d, "01", &found, &rival) == ERR_OK,
              "any objects can be grouped and searched");
    DELETED_EACH (&d, item) {
        fuzz_must(item->head->head == item->head, "a head belongs to no other key");
    }
}

static void seed_deleted(void)
{
    BUF_SCOPED list = { 0 };
    BUF_SCOPED a = { 0 };
    for (uint64_t kind = CKO_CERTIFICATE; kind <= CKO_SECRET_KEY; kind++) {
        fuzz_must(template_put_u64(&a, CKA_CLASS, kind) == ERR_OK &&
                      template_put(&a, CKA_LABEL, bytes_of_text("01")) == ERR_OK &&
                      container_list_add(&list, bytes_of(secret, ID_SIZE)) == ERR_OK &&
                      container_list_add(&list, buf_bytes(&a)) == ERR_OK &&
                      container_list_add(&list, bytes_of("", 0)) == ERR_OK,
                  "a deleted object");
    }
    fuzz_seed("deleted", buf_bytes(&list));
}

static void lineage(struct bytes in)
{
    struct key_state k;
    if (key_lineage_decode(in, &k) == ERR_OK) {
        const struct key_lineage again = key_lineage_of(&k);
        fuzz_must(memcmp(&again, in.data, offsetof(struct key_lineage, is_pair)) == 0,
                  "a lineage is encoded as it was read");
    }
}

static void restriction(struct bytes in)
{
    BUF_SCOPED attributes = { 0 };
    struct restriction_change change;
    uint8_t again[RESTRICTION_CHANGE_SIZE];
    const struct restriction own = { RESTRICTION_DECRYPT_ONLY, 1, 1, 1, 1, 1, 1 };
    fuzz_must((restriction_of(in).flags & RESTRICTION_USE) != RESTRICTION_USE &&
                  (restriction_of(in).flags & ~(uint32_t)RESTRICTION_ALL) == 0,
              "an object has one known state");
    if (restriction_change_decode(in, &change) != ERR_OK) {
        return;
    }
    fuzz_must(bytes_equal(in, restriction_change_encode(&change, again)),
              "a change has one encoding");
    const struct restriction next = restriction_apply(own, &change, 0);
    fuzz_must(!restriction_is_behind(next, own), "an earlier state never undoes a change");
    fuzz_must(restriction_put(&attributes, next) == ERR_OK &&
                  restriction_equal(restriction_of(buf_bytes(&attributes)), next),
              "a state is read as it was written");
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    char text[2048] = "";
    fuzz_must(crypt_init() == ERR_OK, "OpenSSL starts");
    file(bytes_of(data, size));
    description(bytes_of(data, size));
    record(bytes_of(data, size));
    stored(bytes_of(data, size));
    deleted(bytes_of(data, size));
    transit(bytes_of(data, size));
    restriction(bytes_of(data, size));
    lineage(bytes_of(data, size));
    if (size > 0 && size < sizeof text) {
        memcpy(text, data, size);
    }
    fuzz_must(named_label_stem(text) <= strlen(text), "a name is part of its label");
    return 0;
}

void fuzz_seeds(void)
{
    STREAM_SCOPED s = { .index = 0 };
    NAMED_KEY_SCOPED k = { .oldest = 1, .shown.settings.min_decryption_version = 1 };
    BUF_SCOPED value = { 0 };
    struct encrypted_header h = { .method = ENCRYPTED_AES_GCM,
                                  .key_version = 1,
                                  .wrapped_size = 60 };
    uint8_t out[ENCRYPTED_HEADER_MAX + sizeof plain + CRYPT_TAG];
    fuzz_must(crypt_init() == ERR_OK &&
                  encrypted_begin(&s, bytes_of(secret, sizeof secret), true, &h) == ERR_OK,
              "a header");
    const size_t size = encrypted_header_write(&h, out);
    fuzz_must(encrypted_seal(&s, bytes_of(plain, sizeof plain), out + size) == ERR_OK, "a chunk");
    fuzz_seed("file", bytes_of(out, size + sizeof plain + CRYPT_TAG));
    fuzz_must(named_add_version(&k, 1) == ERR_OK && named_encode(&k, &value) == ERR_OK, "a record");
    fuzz_seed("record", buf_bytes(&value));
    fuzz_must(named_encode(&k, &value) == ERR_OK, "a second record");
    fuzz_seed("records", buf_bytes(&value));
    buf_clear(&value);
    const struct key_choice choice = { secret,
                                       &(struct key_rename){ .label = "a" },
                                       { .flags = RESTRICTION_DISABLED } };
    fuzz_must(key_choices_add(&value, choice) == ERR_OK, "a choice");
    fuzz_seed("choices", buf_bytes(&value));
    fuzz_seed("export", bytes_of_text("{\"data\":{\"name\":\"a\",\"type\":\"aes128-gcm96\","
                                      "\"keys\":{\"2\":\"AAAAAAAAAAAAAAAAAAAAAA==\"}}}"));
    fuzz_seed(
        "backup",
        bytes_of_text("{\"policy\":{\"type\":1,\"latest_version\":2,\"min_decryption_version\":2,"
                      "\"convergent_encryption\":true,\"convergent_version\":2,\"keys\":{\"2\":{"
                      "\"ec_d\":12345678901234567890,\"ec_x\":1,\"ec_y\":2}}},"
                      "\"archived_keys\":{\"keys\":[{},{\"ec_d\":1,\"ec_x\":1,\"ec_y\":2,\"rsa_"
                      "key\":{\"N\":15,\"E\":3,\"D\":3,\"Primes\":[3,5]}},{}]}}"));
    seed_deleted();
    fuzz_seed("lineage",
              bytes_of(&(struct key_lineage){ .latest = { 1 } }, sizeof(struct key_lineage)));
    struct restriction_change change = { .parts = RESTRICTION_USE };
    fuzz_seed("restriction", restriction_change_encode(&change, out));
    change.scope = RESTRICTION_OF_VERSION;
    fuzz_seed("restriction-of-version", restriction_change_encode(&change, out));
    fuzz_seed("base64", bytes_of_text("{\"backup\":\"eyJwb2xpY3kiOnt9fQ==\"}"));
    fuzz_seed("subject", bytes_of_text("/O=a\\/b/CN=c@2"));
    fuzz_seed("address", bytes_of_text("IP:::1"));
}
