/* SPDX-License-Identifier: Apache-2.0 */
/* Fuzzes KMIP's messages, batches, attribute lists, keys and import files. Every input must get a
 * valid response, and edits must keep a list valid. The operations need a cluster:
 * tests/e2e/gateway/kmip_rules.py mutates their requests. */
#include "tests/fuzz/fuzz.h"

#include "gateway/kmip/import_file.h"
#include "gateway/kmip/material.h"

static void edit(struct kmip_call *c, struct bytes given)
{
    TTLV_SCOPED list = { 0 };
    char name[RINGKEEP_NAME_MAX + 1];
    for (struct kmip_attribute a; kmip_attribute_next(&given, &a);) {
        (void)kmip_unique_name(&a, name);
        if (kmip_attribute_check(c, &a, KMIP_AT_CREATION) != ERR_OK || a.index != 0) {
            kmip_attribute_remove(&list, &a);
        } else if (kmip_attribute_add(c, &list, &a) != ERR_OK) {
            break;
        }
    }
    kmip_set_number(&list, ATTR_LENGTH, 7);
    fuzz_must(ttlv_check(buf_bytes(&list.buf)) && kmip_number(&list, ATTR_LENGTH) == 7,
              "a valid list");
}

static void convert(struct kmip_call *c, uint64_t type, struct bytes fields)
{
    KEY_DER_SCOPED key = { 0 };
    KMIP_OBJECT_SCOPED o = { 0 };
    TTLV_SCOPED out = { 0 };
    kmip_set_number(&o.list, ATTR_TYPE, type);
    const bool parsed = kmip_parse_key(c, type, fields, &key) == ERR_OK;
    for (unsigned format = 0; parsed && format <= KMIP_RSA_PUBLIC; format++) {
        (void)!kmip_put_key(c, &o, &key, format, &out);
    }
    fuzz_must(ttlv_check(buf_bytes(&out.buf)), "valid key blocks");
}

static void import(struct kmip_call *c, struct bytes text)
{
    KMIP_OBJECT_SCOPED o = { 0 };
    TTLV_SCOPED object = { 0 };
    json_auto_t *entry = json_loadb((const char *)text.data, text.size, 0, NULL);
    json_auto_t *dropped = json_object();
    if (kmip_import_entry(c, entry, &o, &object, dropped) == ERR_OK) {
        fuzz_must(ttlv_check(buf_bytes(&o.list.buf)) && ttlv_check(buf_bytes(&object.buf)),
                  "a valid import");
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    TTLV_SCOPED out = { 0 };
    struct kmip_call c = { .refusal = KMIP_GENERAL_FAILURE, .why = "no cluster" };
    (void)kmip_respond(&c, bytes_of(data, size), &out);
    fuzz_must(out.error == ERR_OK && c.count > 0 && ttlv_check(buf_bytes(&out.buf)),
              "a valid response");
    edit(&c, c.in.value);
    import(&c, bytes_of(data, size));
    convert(&c, KMIP_PUBLIC, bytes_of(data, size));
    convert(&c, KMIP_PRIVATE, bytes_of(data, size));
    return 0;
}

void fuzz_seeds(void)
{
    TTLV_SCOPED w = { 0 };
    TTLV_SCOPED list = { 0 };
    TTLV_SCOPED name = { 0 };
    ttlv_put_text(&name, TAG_NAME_VALUE, "key");
    kmip_set(&list, ATTR_NAME, buf_bytes(&name.buf));
    kmip_set(&list, ATTR_GROUP, bytes_of_text("group"));
    kmip_set_number(&list, ATTR_LENGTH, 256);
    const size_t request = ttlv_begin(&w, TAG_REQUEST), header = ttlv_begin(&w, TAG_REQUEST_HEADER);
    const size_t version = ttlv_begin(&w, TAG_VERSION);
    ttlv_put_number(&w, TAG_MAJOR, 1);
    ttlv_put_number(&w, TAG_MINOR, 4);
    ttlv_end(&w, version);
    ttlv_put_number(&w, TAG_ON_ERROR, 1);
    ttlv_put_number(&w, TAG_BATCH_COUNT, 2);
    ttlv_end(&w, header);
    for (unsigned i = 0; i < 2; i++) {
        const size_t item = ttlv_begin(&w, TAG_BATCH_ITEM);
        ttlv_put_number(&w, TAG_OPERATION, 8);
        ttlv_put(&w, TAG_BATCH_ID, TTLV_BYTES, bytes_of(&i, sizeof i));
        ttlv_put(&w, TAG_REQUEST_PAYLOAD, TTLV_STRUCTURE, buf_bytes(&list.buf));
        ttlv_end(&w, item);
    }
    ttlv_end(&w, request);
    fuzz_seed("locate", buf_bytes(&w.buf));
    fuzz_seed("entry", bytes_of_text("{\"id\":\"1\",\"key\":\"00\",\"algorithm\":\"hmac-sha1\","
                                     "\"names\":[\"a\"],\"state\":\"active\"}"));
    fuzz_seed(
        "encoded",
        bytes_of_text(
            "{\"id\":\"1\",\"object\":\"42008f0100000000\",\"attributes\":\"4200080100000000\"}"));
    buf_clear(&w.buf);
    buf_clear(&list.buf);
    ttlv_put(&list, TAG_MODULUS, TTLV_BIG, bytes_of_text("modulus1"));
    ttlv_put(&list, TAG_PUBLIC_EXPONENT, TTLV_BIG, bytes_of_text("exponent"));
    kmip_put_block(&w, &(struct kmip_object){ 0 }, KMIP_RSA_PUBLIC,
                   (struct ttlv){ 0, TTLV_STRUCTURE, buf_bytes(&list.buf) });
    fuzz_seed("key", buf_bytes(&w.buf));
}
