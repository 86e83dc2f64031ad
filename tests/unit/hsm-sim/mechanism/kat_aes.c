/* SPDX-License-Identifier: Apache-2.0 */
/* Known-answer tests for every AES mode, using all records of the NIST files. They run through the
 * worker's operations, except key wrap, which uses mech_run. */
#include <criterion/criterion.h>
#include <openssl/evp.h>
#include <string.h>

#include "hsm-sim/core/mechanism/mechanism.h"
#include "proto/key/mechanism.h"
#include "proto/key/pkcs11_numbers.h"
#include "tests/lib/vectors.h"
#include "tests/lib/fixture/worker.h"

static struct worker_fixture fixture;
static struct vectors v;
static const struct bytes none;
static const unsigned bits[] = { 128, 192, 256 };

static void begin(void)
{
    worker_fixture_open(&fixture);
}
static void end(void)
{
    worker_fixture_close(&fixture);
}
TestSuite(kat_aes, .init = begin, .fini = end, .timeout = 120);

static struct buf blob_of(struct bytes key, unsigned type)
{
    const struct key_info info = { .class = SEAL_CLASS_SECRET,
                                   .type = (uint16_t)type,
                                   .bits = (uint16_t)(8 * key.size),
                                   .usage = SEAL_ENCRYPT | SEAL_DECRYPT | SEAL_SIGN | SEAL_VERIFY,
                                   .material = key };
    return worker_fixture_seal(&fixture, &info);
}

/* Runs `command` on `in`, and checks that it returns `want` and, on success, produces `out`. */
static void expect(unsigned command,
                   uint64_t mechanism,
                   const struct buf *key,
                   struct bytes parameter,
                   struct bytes in,
                   enum err want,
                   struct bytes out)
{
    enum err e = worker_fixture_operate(&fixture, command, mechanism, key, parameter, in, none);
    cr_assert_eq(e, want, "%s:%u: %s", v.path, v.line, err_name(e));
    cr_assert(e != ERR_OK || bytes_equal(fixture.reply.section[0], out), "%s:%u", v.path, v.line);
}

static void both(uint64_t mechanism,
                 const struct buf *key,
                 struct bytes p,
                 struct bytes plain,
                 struct bytes cipher)
{
    expect(CORE_ENCRYPT, mechanism, key, p, plain, ERR_OK, cipher);
    expect(CORE_DECRYPT, mechanism, key, p, cipher, ERR_OK, plain);
}

/* -- ECB, CBC ---------------------------------------------------------------------- */

static void block_file(const char *mode, const char *kind, unsigned size, uint64_t mechanism)
{
    static const char *const ends_encrypt[] = { "CIPHERTEXT", "PLAINTEXT", NULL };
    char path[128];
    unsigned count = 0;
    (void)snprintf(path, sizeof path, "ciphers/AES/%s/%s%s%u.rsp", mode, mode, kind, size);
    vectors_open(&v, path);
    while (vectors_next(&v, ends_encrypt)) {
        if (vectors_text(&v, "PLAINTEXT") == NULL || vectors_text(&v, "CIPHERTEXT") == NULL) {
            continue;
        }
        BUF_SCOPED key = blob_of(vectors_hex(&v, "KEY"), SEAL_KEY_AES);
        both(mechanism, &key, mechanism == CKM_AES_CBC ? vectors_hex(&v, "IV") : none,
             vectors_hex(&v, "PLAINTEXT"), vectors_hex(&v, "CIPHERTEXT"));
        vectors_forget(&v, "PLAINTEXT");
        vectors_forget(&v, "CIPHERTEXT");
        count++;
    }
    cr_assert_geq(count, 6, "%s: %u", path, count);
    vectors_close(&v);
}

static void block_files(const char *mode, uint64_t mechanism)
{
    static const char *const kinds[] = { "GFSbox", "KeySbox", "MMT", "VarKey", "VarTxt" };
    for (unsigned s = 0; s < 3; s++) {
        for (unsigned k = 0; k < 5; k++) {
            block_file(mode, kinds[k], bits[s], mechanism);
        }
    }
}

Test(kat_aes, ecb)
{
    block_files("ECB", CKM_AES_ECB);
}

Test(kat_aes, cbc)
{
    block_files("CBC", CKM_AES_CBC);
}

/* NIST's plaintexts are complete blocks, so padding only appends one block. hsm_mechanisms checks
 * that block's ciphertext against libcrypto. */
Test(kat_aes, cbc_pad_matches_cbc_up_to_the_padding_block)
{
    static const char *const ends[] = { "CIPHERTEXT", NULL };
    unsigned count = 0;
    vectors_open(&v, "ciphers/AES/CBC/CBCMMT256.rsp");
    while (vectors_next(&v, ends) && count < 10) {
        BUF_SCOPED key = blob_of(vectors_hex(&v, "KEY"), SEAL_KEY_AES);
        struct bytes plain = vectors_hex(&v, "PLAINTEXT"), cipher = vectors_hex(&v, "CIPHERTEXT");
        cr_assert_eq(worker_fixture_operate(&fixture, CORE_ENCRYPT, CKM_AES_CBC_PAD, &key,
                                            vectors_hex(&v, "IV"), plain, none),
                     ERR_OK);
        BUF_SCOPED padded = worker_fixture_take(&fixture, 0);
        cr_assert_eq(padded.size, cipher.size + 16);
        cr_assert(bytes_equal(bytes_of(padded.data, cipher.size), cipher));
        expect(CORE_DECRYPT, CKM_AES_CBC_PAD, &key, vectors_hex(&v, "IV"), buf_bytes(&padded),
               ERR_OK, plain);
        count++;
    }
    cr_assert_eq(count, 10);
    vectors_close(&v);
}

/* -- CTR, XTS ---------------------------------------------------------------------- */

Test(kat_aes, ctr)
{
    static const char *const ends[] = { "CIPHERTEXT", NULL };
    unsigned count = 0;
    for (unsigned s = 0; s < 3; s++) {
        char path[128];
        (void)snprintf(path, sizeof path, "ciphers/AES/CTR/aes-%u-ctr.txt", bits[s]);
        vectors_open(&v, path);
        for (; vectors_next(&v, ends); count++) {
            BUF_SCOPED key = blob_of(vectors_hex(&v, "KEY"), SEAL_KEY_AES);
            BUF_SCOPED p = { 0 };
            const struct mechanism_ctr ctr = { 32, vectors_hex(&v, "IV").data };
            cr_assert_eq(mechanism_ctr_append(&p, &ctr), ERR_OK);
            both(CKM_AES_CTR, &key, buf_bytes(&p), vectors_hex(&v, "PLAINTEXT"),
                 vectors_hex(&v, "CIPHERTEXT"));
        }
        vectors_close(&v);
    }
    cr_assert_geq(count, 9);
}

/* Attack 41: a counter that wrapped would reuse the key stream. */
Test(kat_aes, ctr_counter_does_not_wrap)
{
    static const uint8_t key_bytes[16] = { 1 };
    static uint8_t data[4096];
    static const struct {
        uint32_t bits;
        uint8_t last[3]; /* the last bytes of the counter block */
        size_t blocks;
        enum err want;
    } rows[] = {
        { 1, { 0, 0, 0 }, 2, ERR_OK },
        { 1, { 0, 0, 0 }, 3, ERR_DATA_LENGTH },
        { 1, { 0, 0, 1 }, 1, ERR_OK },
        { 1, { 0, 0, 1 }, 2, ERR_DATA_LENGTH },
        { 8, { 0, 0, 0xf0 }, 16, ERR_OK },
        { 8, { 0, 0, 0xf0 }, 17, ERR_DATA_LENGTH },
        { 8, { 0xff, 0xff, 0 }, 256, ERR_OK },
        { 9, { 0, 1, 0xff }, 2, ERR_DATA_LENGTH },
        { 12, { 0, 0x0f, 0xff }, 1, ERR_OK },
        { 12, { 0, 0x0f, 0xff }, 2, ERR_DATA_LENGTH },
        { 128, { 0xff, 0xff, 0xff }, 9, ERR_OK },
    };
    BUF_SCOPED key = blob_of(bytes_of(key_bytes, 16), SEAL_KEY_AES);
    for (unsigned i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        uint8_t block[16] = { 0 };
        BUF_SCOPED p = { 0 };
        memcpy(block + 13, rows[i].last, 3);
        const struct mechanism_ctr ctr = { rows[i].bits, block };
        cr_assert_eq(mechanism_ctr_append(&p, &ctr), ERR_OK);
        enum err e =
            worker_fixture_operate(&fixture, CORE_ENCRYPT, CKM_AES_CTR, &key, buf_bytes(&p),
                                   bytes_of(data, 16 * rows[i].blocks), none);
        cr_expect_eq(e, rows[i].want, "row %u: %s", i, err_name(e));
    }
    uint8_t ones[16];
    memset(ones, 0xff, sizeof ones);
    BUF_SCOPED p = { 0 };
    const struct mechanism_ctr ctr = { 128, ones };
    cr_assert_eq(mechanism_ctr_append(&p, &ctr), ERR_OK);
    cr_expect_eq(worker_fixture_operate(&fixture, CORE_ENCRYPT, CKM_AES_CTR, &key, buf_bytes(&p),
                                        bytes_of(data, 32), none),
                 ERR_DATA_LENGTH);
}

Test(kat_aes, xts)
{
    static const char *const directories[] = { "tweak-128hexstr", NULL };
    static const char *const ends[] = { "PT", "CT", NULL };
    unsigned count = 0;
    for (unsigned f = 0; directories[f] != NULL; f++) {
        for (unsigned s = 128; s <= 256; s += 128) {
            char path[128];
            (void)snprintf(path, sizeof path, "ciphers/AES/XTS/%s/XTSGenAES%u.rsp", directories[f],
                           s);
            vectors_open(&v, path);
            while (vectors_next(&v, ends)) {
                if (vectors_text(&v, "PT") == NULL || vectors_text(&v, "CT") == NULL) {
                    continue;
                }
                if (vectors_size(&v, "DataUnitLen") % 8 ==
                    0) { /* skips lengths with a partial byte */
                    BUF_SCOPED key = blob_of(vectors_hex(&v, "Key"), SEAL_KEY_AES_XTS);
                    both(CKM_AES_XTS, &key, vectors_hex(&v, "i"), vectors_hex(&v, "PT"),
                         vectors_hex(&v, "CT"));
                    count++;
                }
                vectors_forget(&v, "PT");
                vectors_forget(&v, "CT");
            }
            vectors_close(&v);
        }
    }
    cr_assert_geq(count, 400, "%u", count);
}

/* -- GCM, CCM ------------------------------------------------------------------------ */

static struct buf aead(size_t tag, struct bytes iv, struct bytes aad)
{
    struct buf b = { 0 };
    const struct mechanism_gcm p = { (uint32_t)(8 * tag), iv, aad };
    cr_assert_eq(mechanism_gcm_append(&b, &p), ERR_OK);
    return b;
}

static struct buf joined(struct bytes a, struct bytes b)
{
    struct buf out = { 0 };
    cr_assert(buf_append(&out, a, SIZE_MAX) == ERR_OK && buf_append(&out, b, SIZE_MAX) == ERR_OK);
    return out;
}

static unsigned gcm_file(const char *path, bool decrypt)
{
    static const char *const decrypt_ends[] = { "PT", "FAIL", NULL };
    static const char *const encrypt_ends[] = { "Tag", NULL };
    unsigned count = 0;
    vectors_open(&v, path);
    while (vectors_next(&v, decrypt ? decrypt_ends : encrypt_ends)) {
        const bool fails = decrypt && vectors_text(&v, "FAIL") != NULL;
        struct bytes tag = vectors_hex(&v, "Tag");
        BUF_SCOPED key = blob_of(vectors_hex(&v, "Key"), SEAL_KEY_AES);
        BUF_SCOPED p = aead(tag.size, vectors_hex(&v, "IV"), vectors_hex(&v, "AAD"));
        BUF_SCOPED cipher = joined(vectors_hex(&v, "CT"), tag);
        struct bytes plain = fails ? none : vectors_hex(&v, "PT");
        enum err want = tag.size < 12 ? ERR_MECHANISM_PARAM : fails ? ERR_DATA_INVALID : ERR_OK;
        expect(CORE_DECRYPT, CKM_AES_GCM, &key, buf_bytes(&p), buf_bytes(&cipher), want, plain);
        if (!fails) {
            expect(CORE_ENCRYPT, CKM_AES_GCM, &key, buf_bytes(&p), plain, want, buf_bytes(&cipher));
        }
        vectors_forget(&v, "FAIL");
        count += want != ERR_MECHANISM_PARAM;
    }
    vectors_close(&v);
    return count;
}

Test(kat_aes, gcm)
{
    worker_fixture_policy(&fixture, POLICY_ZERO_GCM_IV, 1); /* some vectors have such an IV */
    for (unsigned s = 0; s < 3; s++) {
        char path[128];
        (void)snprintf(path, sizeof path, "ciphers/AES/GCM/gcmDecrypt%u.rsp", bits[s]);
        cr_assert_geq(gcm_file(path, true), 5000);
        (void)snprintf(path, sizeof path, "ciphers/AES/GCM/gcmEncryptExtIV%u.rsp", bits[s]);
        cr_assert_geq(gcm_file(path, false), 5000);
    }
}

/* The core generates a fresh IV and appends it after the tag. Decryption accepts the IV there or in
 * the mechanism parameter. */
Test(kat_aes, gcm_without_an_iv_gets_a_fresh_one_from_the_core)
{
    static const uint8_t key_bytes[32] = { 1 };
    BUF_SCOPED key = blob_of(bytes_of(key_bytes, 32), SEAL_KEY_AES);
    BUF_SCOPED p = aead(16, none, bytes_of_text("aad"));
    struct bytes text = bytes_of_text("what the core seals");
    struct buf made[2] = { { 0 }, { 0 } };
    for (unsigned i = 0; i < 2; i++) {
        cr_assert_eq(worker_fixture_operate(&fixture, CORE_ENCRYPT, CKM_AES_GCM, &key,
                                            buf_bytes(&p), text, none),
                     ERR_OK);
        made[i] = worker_fixture_take(&fixture, 0);
        cr_assert_eq(made[i].size, text.size + 16 + 12);
        expect(CORE_DECRYPT, CKM_AES_GCM, &key, buf_bytes(&p), buf_bytes(&made[i]), ERR_OK, text);
        BUF_SCOPED own =
            aead(16, bytes_of(made[i].data + text.size + 16, 12), bytes_of_text("aad"));
        expect(CORE_DECRYPT, CKM_AES_GCM, &key, buf_bytes(&own),
               bytes_of(made[i].data, text.size + 16), ERR_OK, text);
    }
    cr_expect(!bytes_equal(bytes_of(made[0].data + text.size + 16, 12),
                           bytes_of(made[1].data + text.size + 16, 12)));
    expect(CORE_DECRYPT, CKM_AES_GCM, &key, buf_bytes(&p), bytes_of(made[0].data, 27),
           ERR_DATA_LENGTH, none);
    worker_fixture_drop(made, 2);
}

/* The file's first record is that of RFC 8439, A.5. */
Test(kat_aes, chacha20_poly1305)
{
    static const char *const ends[] = { "Ciphertext", NULL };
    const uint64_t mechanism = CKM_CHACHA20_POLY1305;
    vectors_open(&v, "ciphers/ChaCha20Poly1305/openssl.txt");
    cr_assert(vectors_next(&v, ends));
    const struct bytes nonce = vectors_hex(&v, "IV"), plain = vectors_hex(&v, "Plaintext");
    BUF_SCOPED key = blob_of(vectors_hex(&v, "Key"), SEAL_KEY_CHACHA20);
    BUF_SCOPED aes = blob_of(vectors_hex(&v, "Key"), SEAL_KEY_AES);
    BUF_SCOPED p = aead(16, nonce, vectors_hex(&v, "AAD"));
    BUF_SCOPED short_tag = aead(12, nonce, none);
    BUF_SCOPED short_nonce = aead(16, bytes_of(nonce.data, 8), none);
    BUF_SCOPED sealed = joined(vectors_hex(&v, "Ciphertext"), vectors_hex(&v, "Tag"));
    both(mechanism, &key, buf_bytes(&p), plain, buf_bytes(&sealed));
    sealed.data[0] ^= 1;
    expect(CORE_DECRYPT, mechanism, &key, buf_bytes(&p), buf_bytes(&sealed), ERR_DATA_INVALID,
           none);
    expect(CORE_ENCRYPT, mechanism, &aes, buf_bytes(&p), plain, ERR_KEY_TYPE, none);
    expect(CORE_ENCRYPT, mechanism, &key, buf_bytes(&short_tag), plain, ERR_MECHANISM_PARAM, none);
    expect(CORE_ENCRYPT, mechanism, &key, buf_bytes(&short_nonce), plain, ERR_MECHANISM_PARAM,
           none);
    vectors_close(&v);
}

static struct bytes first(struct bytes b, unsigned size)
{
    return bytes_of(b.data, size);
}

static void ccm_record(bool decrypt, unsigned *count)
{
    const char *result = vectors_text(&v, "Result");
    bool fails = decrypt && strncmp(result, "Fail", 4) == 0;
    unsigned tag = vectors_size(&v, "Tlen");
    BUF_SCOPED key = blob_of(vectors_hex(&v, "Key"), SEAL_KEY_AES);
    BUF_SCOPED p = aead(tag, vectors_hex(&v, "Nonce"),
                        first(vectors_hex(&v, "Adata"), vectors_size(&v, "Alen")));
    struct bytes cipher = vectors_hex(&v, "CT");
    struct bytes plain = fails ? none : first(vectors_hex(&v, "Payload"), vectors_size(&v, "Plen"));
    enum err want = tag < 8 ? ERR_MECHANISM_PARAM : fails ? ERR_DATA_INVALID : ERR_OK;
    expect(CORE_DECRYPT, CKM_AES_CCM, &key, buf_bytes(&p), cipher, want, plain);
    if (!fails) {
        expect(CORE_ENCRYPT, CKM_AES_CCM, &key, buf_bytes(&p), plain, want, cipher);
    }
    *count += want != ERR_MECHANISM_PARAM;
}

/* Splits a section header that holds several "a = b" pairs, as in the DVPT and VTT files. */
static void ccm_section(void)
{
    static const char *const names[] = { "Alen", "Plen", "Nlen", "Tlen" };
    const char *value = vectors_text(&v, "Alen");
    const char *at = value == NULL ? NULL : strchr(value, ',');
    for (unsigned i = 0; at != NULL && i < 4; i++) {
        const char *found = strstr(at, names[i]);
        if (found != NULL) {
            char number[16];
            (void)snprintf(number, sizeof number, "%u",
                           (unsigned)strtoul(strchr(found, '=') + 1, NULL, 10));
            vectors_set(&v, names[i], number);
        }
    }
}

static unsigned ccm_file(const char *kind, unsigned size, bool decrypt)
{
    static const char *const result_ends[] = { "Result", "Payload", NULL };
    static const char *const encrypt_ends[] = { "CT", NULL };
    char path[128];
    unsigned count = 0;
    (void)snprintf(path, sizeof path, "ciphers/AES/CCM/%s%u.rsp", kind, size);
    vectors_open(&v, path);
    while (vectors_next(&v, decrypt ? result_ends : encrypt_ends)) {
        ccm_section();
        if (decrypt && vectors_text(&v, "Result") == NULL) {
            continue;
        }
        bool fails = decrypt && strncmp(vectors_text(&v, "Result"), "Fail", 4) == 0;
        if (decrypt && !fails && vectors_text(&v, "Payload") == NULL) {
            continue; /* the payload follows on the next line */
        }
        ccm_record(decrypt, &count);
        if (decrypt) {
            vectors_forget(&v, "Result");
            vectors_forget(&v, "Payload");
        }
    }
    vectors_close(&v);
    return count;
}

Test(kat_aes, ccm)
{
    static const char *const kinds[] = { "VADT", "VNT", "VPT", "VTT" };
    for (unsigned s = 0; s < 3; s++) {
        for (unsigned k = 0; k < 4; k++) {
            cr_assert_geq(ccm_file(kinds[k], bits[s], false), 40, "%s%u", kinds[k], bits[s]);
        }
        cr_assert_geq(ccm_file("DVPT", bits[s], true), 100, "DVPT%u", bits[s]);
    }
}

/* -- CMAC ------------------------------------------------------------------------------ */

Test(kat_aes, cmac)
{
    static const char *const ends[] = { "OUTPUT", NULL };
    unsigned count = 0;
    for (unsigned s = 0; s < 3; s++) {
        char path[128];
        (void)snprintf(path, sizeof path, "CMAC/nist-800-38b-aes%u.txt", bits[s]);
        vectors_open(&v, path);
        for (; vectors_next(&v, ends); count++) {
            BUF_SCOPED key = blob_of(vectors_hex(&v, "KEY"), SEAL_KEY_AES);
            struct bytes text = vectors_hex(&v, "MESSAGE"), mac = vectors_hex(&v, "OUTPUT");
            expect(CORE_SIGN, CKM_AES_CMAC, &key, none, text, ERR_OK, mac);
            cr_assert_eq(
                worker_fixture_operate(&fixture, CORE_VERIFY, CKM_AES_CMAC, &key, none, text, mac),
                ERR_OK);
            BUF_SCOPED eight = { 0 };
            cr_assert_eq(mechanism_size_append(&eight, &(struct mechanism_size){ 8 }), ERR_OK);
            expect(CORE_SIGN, CKM_AES_CMAC_GENERAL, &key, buf_bytes(&eight), text, ERR_OK,
                   first(mac, 8));
            cr_assert_eq(worker_fixture_operate(&fixture, CORE_VERIFY, CKM_AES_CMAC_GENERAL, &key,
                                                buf_bytes(&eight), text, first(mac, 8)),
                         ERR_OK);
            cr_assert_eq(worker_fixture_operate(&fixture, CORE_VERIFY, CKM_AES_CMAC_GENERAL, &key,
                                                buf_bytes(&eight), text, mac),
                         ERR_SIGNATURE_LENGTH);
        }
        vectors_close(&v);
    }
    cr_assert_geq(count, 12);
}

/* -- key wrap ---------------------------------------------------------------------------- */

static enum err wrap(struct mech *m,
                     uint64_t mechanism,
                     enum mech_op op,
                     struct bytes key,
                     struct bytes in,
                     struct bytes *out)
{
    static uint8_t buffer[8192];
    const struct key_info info = { .class = SEAL_CLASS_SECRET,
                                   .type = SEAL_KEY_AES,
                                   .bits = (uint16_t)(8 * key.size),
                                   .material = key };
    struct mech_call c = { .row = mech_find(mechanism),
                           .key = &info,
                           .data = in,
                           .out = buffer,
                           .capacity = sizeof buffer };
    memset(buffer, 0xee, sizeof buffer);
    enum err e = mech_run(m, op, &c);
    *out = bytes_of(buffer, c.size);
    return e;
}

static unsigned wrap_file(struct mech *m, const char *kind, const char *way, unsigned size)
{
    static const char *const unwrap_ends[] = { "P", "FAIL", NULL };
    static const char *const wrap_ends[] = { "C", NULL };
    uint64_t mechanism = strcmp(kind, "KW") == 0 ? CKM_AES_KEY_WRAP : CKM_AES_KEY_WRAP_KWP;
    bool opens = strcmp(way, "AD") == 0;
    char path[128];
    unsigned count = 0;
    struct bytes out;
    (void)snprintf(path, sizeof path, "keywrap/kwtestvectors/%s_%s_%u.txt", kind, way, size);
    vectors_open(&v, path);
    for (; vectors_next(&v, opens ? unwrap_ends : wrap_ends); count++) {
        bool fails = vectors_text(&v, "FAIL") != NULL;
        struct bytes key = vectors_hex(&v, "K"), cipher = vectors_hex(&v, "C");
        enum err e = wrap(m, mechanism, MECH_UNWRAP, key, cipher, &out);
        cr_assert_eq(e, fails ? ERR_DATA_INVALID : ERR_OK, "%s:%u: %s", path, v.line, err_name(e));
        if (!fails) {
            struct bytes plain = vectors_hex(&v, "P");
            cr_assert(bytes_equal(out, plain), "%s:%u", path, v.line);
            cr_assert_eq(wrap(m, mechanism, MECH_WRAP, key, plain, &out), ERR_OK);
            cr_assert(bytes_equal(out, cipher), "%s:%u", path, v.line);
        }
        vectors_forget(&v, "FAIL");
    }
    vectors_close(&v);
    return count;
}

Test(kat_aes, key_wrap)
{
    static struct mech m;
    cr_assert_eq(mech_open(&m), ERR_OK);
    for (unsigned s = 0; s < 3; s++) {
        cr_assert_geq(wrap_file(&m, "KW", "AE", bits[s]), 400);
        cr_assert_geq(wrap_file(&m, "KW", "AD", bits[s]), 400);
        cr_assert_geq(wrap_file(&m, "KWP", "AE", bits[s]), 400);
        cr_assert_geq(wrap_file(&m, "KWP", "AD", bits[s]), 400);
    }
    mech_close(&m);
}

/* Attack 4: decrypting with a key wrap mechanism would reveal wrapped keys. */
Test(kat_aes, key_wrap_mechanisms_cannot_encrypt_or_decrypt_data)
{
    static const uint8_t key_bytes[16] = { 1 };
    BUF_SCOPED key = blob_of(bytes_of(key_bytes, 16), SEAL_KEY_AES);
    static const uint64_t kinds[] = { CKM_AES_KEY_WRAP, CKM_AES_KEY_WRAP_KWP };
    for (unsigned i = 0; i < 2; i++) {
        expect(CORE_ENCRYPT, kinds[i], &key, none, bytes_of(key_bytes, 16), ERR_MECHANISM, none);
        expect(CORE_DECRYPT, kinds[i], &key, none, bytes_of(key_bytes, 16), ERR_MECHANISM, none);
    }
}
