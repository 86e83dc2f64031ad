/* SPDX-License-Identifier: Apache-2.0 */
/* Fuzzes attribute lists and mechanism parameters: parsing, editing, validation, and creating
 * objects under the core's attribute rules. */
#include <p11-kit/pkcs11.h>
#include <string.h>

#include "hsm-sim/core/object/object.h"
#include "proto/key/mechanism.h"
#include "proto/key/narrowing.h"
#include "proto/key/template.h"
#include "sks/attributes.h"
#include "tests/fuzz/fuzz.h"

static void narrowing(struct bytes b)
{
    char text[LIMIT_ERROR_TEXT];
    const uint64_t note =
        narrowing_confirmed(b.size < 8 ? 0 : get_u64(b.data) ^ narrowing_of(b), b);
    fuzz_must(narrowing_denial_text(narrowing_denial(note), text) == (note != 0),
              "every note that a core keeps has a text");
}

/* Both readers of the attribute list format must see the same number of entries in a valid list. */
static void list(struct fuzz_input *in)
{
    const struct bytes b = fuzz_rest(in);
    struct template_entry entry;
    struct attributes_entry other;
    size_t at = 0, count = 0, same = 0;
    narrowing(b);
    while (template_next(b, &at, &entry) == ERR_OK) {
        count++;
    }
    at = 0;
    while (attributes_next(b, &at, &other)) {
        same++;
    }
    if (template_check(b) == ERR_OK) {
        fuzz_must(count == same, "both readers see the same entries");
    }
    if (attributes_check(b, true) == ERR_OK) {
        fuzz_must(template_check(b) == ERR_OK, "what may be sealed is a list");
    }
}

static void edit(struct fuzz_input *in)
{
    BUF_SCOPED out = { 0 };
    while (in->left > 0) {
        const uint32_t type = fuzz_u16(in);
        const unsigned size = fuzz_u8(in);
        if (size == 0xff) {
            fuzz_must(template_remove(&out, type) == ERR_OK, "a list of our own can be edited");
        } else if (template_put(&out, type, fuzz_bytes(in, size)) != ERR_OK) {
            break;
        }
        fuzz_must(template_check(buf_bytes(&out)) == ERR_OK, "an edited list is a list");
    }
}

static void parameters(struct fuzz_input *in)
{
    const struct bytes b = fuzz_rest(in);
    struct mechanism_pss pss;
    struct mechanism_oaep oaep;
    struct mechanism_gcm gcm;
    struct mechanism_eddsa eddsa;
    (void)mechanism_pss_parse(b, &pss);
    if (mechanism_eddsa_parse(b, &eddsa) == ERR_OK) {
        fuzz_must(eddsa.context.size <= b.size, "a context is inside its parameter");
    }
    if (mechanism_oaep_parse(b, &oaep) == ERR_OK) {
        fuzz_must(oaep.label.size <= b.size, "a label lies in its parameter");
    }
    if (mechanism_gcm_parse(b, &gcm) == ERR_OK) {
        fuzz_must(gcm.iv.size + gcm.aad.size <= b.size, "iv and aad lie in their parameter");
    }
}

/* Parses CTR, MAC length and key derivation parameters. Parsed fields must fit within the input. */
static void derivations(struct fuzz_input *in)
{
    const struct bytes b = fuzz_rest(in);
    struct mechanism_ctr ctr;
    struct mechanism_ecdh ecdh;
    struct mechanism_hkdf hkdf;
    struct mechanism_kbkdf kbkdf;
    struct mechanism_chunk chunk;
    struct mechanism_size mac;
    size_t at = 0;
    if (mechanism_ctr_parse(b, &ctr) == ERR_OK) {
        fuzz_must(ctr.block + 16 <= b.data + b.size, "a counter block lies in its parameter");
    }
    (void)mechanism_size_parse(b, &mac);
    if (mechanism_ecdh_parse(b, &ecdh) == ERR_OK) {
        fuzz_must(ecdh.shared.size + ecdh.point.size <= b.size, "a point lies in its parameter");
    }
    if (mechanism_hkdf_parse(b, &hkdf) == ERR_OK) {
        fuzz_must(hkdf.salt.size + hkdf.info.size <= b.size,
                  "salt and info lie in their parameter");
    }
    if (mechanism_kbkdf_parse(b, &kbkdf) == ERR_OK) {
        while (mechanism_chunk_next(kbkdf.chunks, &at, &chunk) == ERR_OK) {
            fuzz_must(chunk.bytes.size <= kbkdf.chunks.size, "a piece lies in its parameter");
        }
    }
}

static void make(struct fuzz_input *in)
{
    static const uint8_t id[ID_SIZE] = "id of an object", point[65] = { 4 };
    OBJECT_SCOPED o = { 0 };
    struct key_info info = { 0 };
    uint64_t number = 0;
    unsigned curve = 0;
    o.kind = 1u + fuzz_u8(in) % 4u;
    o.origin = (enum object_origin)(1u << fuzz_u8(in) % 3u);
    o.class = fuzz_u8(in) % 5u;
    o.type = (uint16_t)(fuzz_u8(in) % 2u == 0 ? SEAL_KEY_AES : SEAL_KEY_EC);
    o.mechanism = OBJECT_NO_MECHANISM;
    o.template = fuzz_rest(in);
    (void)object_class_of(o.template, &number);
    (void)object_type_of(o.template, &number);
    (void)object_curve_of(o.template, &curve);
    (void)object_point_of(o.template);
    if (object_begin(&o, bytes_of(id, sizeof id)) != ERR_OK ||
        (o.type == SEAL_KEY_EC ? object_put_ec(&o, SEAL_CURVE_P256, bytes_of(point, sizeof point))
                               : object_put_secret(&o, 32, bytes_of(NULL, 0))) != ERR_OK) {
        return;
    }
    fuzz_must(attributes_check(buf_bytes(&o.a), true) == ERR_OK, "a made A may be sealed");
    object_info(&o, 256, &info);
}

static void change(struct fuzz_input *in)
{
    BUF_SCOPED a = { 0 };
    const unsigned size = fuzz_u16(in);
    struct key_info info = { .class = SEAL_CLASS_SECRET, .type = SEAL_KEY_AES, .bits = 256 };
    info.usage = fuzz_u16(in) & SEAL_USAGE_ALL;
    info.flags = fuzz_u16(in) & SEAL_FLAG_ALL;
    const uint32_t usage = info.usage;
    const struct bytes template = fuzz_bytes(in, size);
    const struct bytes before = fuzz_rest(in);
    if (attributes_check(before, false) != ERR_OK || buf_append(&a, before, LIMIT_BLOB) != ERR_OK) {
        return;
    }
    if (object_change(template, &a, &info) == ERR_OK) {
        fuzz_must((info.usage & ~usage) == 0, "usage only becomes narrower");
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static void (*const subjects[])(struct fuzz_input *) = { list, edit,   parameters,
                                                             make, change, derivations };
    struct fuzz_input in = fuzz_open(data, size);
    subjects[fuzz_u8(&in) % (sizeof subjects / sizeof subjects[0])](&in);
    return 0;
}

static void seed(const char *name, const void *head, size_t size, struct bytes rest)
{
    BUF_SCOPED out = { 0 };
    fuzz_must(buf_append(&out, bytes_of(head, size), LIMIT_FRAME_PEER) == ERR_OK &&
                  buf_append(&out, rest, LIMIT_FRAME_PEER) == ERR_OK,
              "a seed fits");
    fuzz_seed(name, buf_bytes(&out));
}

static void seed_derivations(void)
{
    static const uint8_t head[] = { 5 }, block[16] = { 1 }, text[] = "some bytes";
    const struct bytes t = bytes_of(text, sizeof text);
    const struct mechanism_ctr ctr = { 32, block };
    const struct mechanism_ecdh ecdh = { CKD_SHA256_KDF, t, t };
    const struct mechanism_hkdf hkdf = { true, true, CKM_SHA256, t, t };
    const struct mechanism_size mac = { 16 };
    const struct mechanism_kbkdf kbkdf = { .prf = CKM_SHA256_HMAC, .iv = t };
    const struct mechanism_chunk counter = { MECHANISM_CHUNK_COUNTER, 32, { NULL, 0 } };
    const struct mechanism_chunk fixed = { MECHANISM_CHUNK_BYTES, 0, t };
    struct buf made[5] = { { 0 } };
    fuzz_must(mechanism_ctr_append(&made[0], &ctr) == ERR_OK &&
                  mechanism_size_append(&made[1], &mac) == ERR_OK &&
                  mechanism_ecdh_append(&made[2], &ecdh) == ERR_OK &&
                  mechanism_hkdf_append(&made[3], &hkdf) == ERR_OK &&
                  mechanism_kbkdf_append(&made[4], &kbkdf) == ERR_OK &&
                  mechanism_chunk_append(&made[4], &counter) == ERR_OK &&
                  mechanism_chunk_append(&made[4], &fixed) == ERR_OK,
              "parameters can be made");
    const char *const names[] = { "ctr", "size", "ecdh", "hkdf", "kbkdf" };
    for (size_t i = 0; i < 5; i++) {
        seed(names[i], head, sizeof head, buf_bytes(&made[i]));
        buf_drop(&made[i]);
    }
}

void fuzz_seeds(void)
{
    static const uint8_t lists[] = { 0 }, edits[] = { 1, 0, 1, 1, 1, 3, 0, 3, 'a', 'b', 'c' },
                         params[] = { 2 }, made[] = { 3, 0, 0, 4, 0 },
                         changes[] = { 4, 9, 0, 0xff, 1, 0xff, 0x1f };
    const struct mechanism_gcm gcm = { 128, bytes_of(edits, 11), bytes_of(edits, 3) };
    const struct mechanism_oaep oaep = { CKM_SHA256, CKG_MGF1_SHA256, bytes_of(edits, 3) };
    BUF_SCOPED t = { 0 };
    BUF_SCOPED p = { 0 };
    BUF_SCOPED q = { 0 };
    fuzz_must(template_put_bool(&t, CKA_ENCRYPT, true) == ERR_OK &&
                  template_put(&t, CKA_LABEL, bytes_of_text("label")) == ERR_OK &&
                  template_put_u64(&t, CKA_CLASS, CKO_SECRET_KEY) == ERR_OK &&
                  mechanism_gcm_append(&p, &gcm) == ERR_OK &&
                  mechanism_oaep_append(&q, &oaep) == ERR_OK,
              "seeds can be made");
    /* Regression seed: an empty date in a nested template must not yield an unsealable object. */
    static const uint8_t empty_date[] = { 3, 0, 0,    4, 0, 0x12, 2, 0, 0x40, 8, 0,
                                          0, 0, 0x11, 1, 0, 0,    0, 0, 0,    0 };
    fuzz_seed("an_empty_date_in_a_template", bytes_of(empty_date, sizeof empty_date));
    seed("list", lists, sizeof lists, buf_bytes(&t));
    seed("edit", edits, sizeof edits, bytes_of(NULL, 0));
    seed("gcm", params, sizeof params, buf_bytes(&p));
    seed("oaep", params, sizeof params, buf_bytes(&q));
    seed("make", made, sizeof made, buf_bytes(&t));
    seed("change", changes, sizeof changes, buf_bytes(&t));
    seed_derivations();
}
