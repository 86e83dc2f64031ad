/* SPDX-License-Identifier: Apache-2.0 */
/* NIST known-answer tests for every digest, with short and long messages. They cover the PKCS#11
 * module's in-process digests and the worker's digests that involve a key, in one part and in
 * two. */
#include <criterion/criterion.h>

#include "base/crypt/digest.h"
#include "client/pkcs11/p11.h"
#include "hsm-sim/core/worker/worker.h"
#include "tests/lib/vectors.h"
#include "tests/lib/fixture/worker.h"

static struct worker_fixture fixture;
static struct vectors v;

static void begin(void)
{
    worker_fixture_open(&fixture);
}
static void end(void)
{
    worker_fixture_close(&fixture);
}
TestSuite(kat_digest, .init = begin, .fini = end, .timeout = 120);

static const struct hash {
    const char *file; /* prefix of the vector files, such as SHA2/SHA256 */
    uint64_t mechanism;
    bool worker, parts; /* whether the worker supports it at all, and in multiple parts */
} hashes[] = {
    { "SHA1/SHA1", CKM_SHA_1, true, true },
    { "SHA2/SHA224", CKM_SHA224, true, true },
    { "SHA2/SHA256", CKM_SHA256, true, true },
    { "SHA2/SHA384", CKM_SHA384, true, true },
    { "SHA2/SHA512", CKM_SHA512, true, true },
    { "SHA2/SHA512_224", CKM_SHA512_224, false, false },
    { "SHA2/SHA512_256", CKM_SHA512_256, false, false },
    { "SHA3/SHA3_224", CKM_SHA3_224, true, false },
    { "SHA3/SHA3_256", CKM_SHA3_256, true, false },
    { "SHA3/SHA3_384", CKM_SHA3_384, true, false },
    { "SHA3/SHA3_512", CKM_SHA3_512, true, false },
};
#define HASHES (sizeof hashes / sizeof hashes[0])

static void check_module_digest(const struct hash *h, struct bytes text, struct bytes wanted)
{
    uint8_t out[64];
    enum digest_kind kind = DIGEST_KINDS;
    cr_assert(p11_mechanism_digest(h->mechanism, &kind));
    struct digest_run *run = digest_run_begin(kind);
    digest_run_add(run, bytes_of(text.data, text.size / 3));
    digest_run_add(run, bytes_of(text.data + text.size / 3, text.size - text.size / 3));
    digest_run_end(run, out);
    cr_assert(bytes_equal(bytes_of(out, digest_kind_size(kind)), wanted), "%s, %zu bytes", h->file,
              text.size);
}

static struct buf ask(const struct hash *h, unsigned number, struct bytes text, struct bytes before)
{
    worker_fixture_request(&fixture, CORE_DIGEST, FIXTURE_USER);
    fixture.request.mechanism = h->mechanism;
    fixture.request.number = number;
    fixture.request.section[0] = text;
    fixture.request.section[2] = before;
    const enum err e = worker_fixture_answer(&fixture);
    cr_assert_eq(e, ERR_OK, "%s, %zu bytes: %s", h->file, text.size, err_name(e));
    return worker_fixture_take(&fixture, 0);
}

static void check_worker_digest(const struct hash *h, struct bytes text, struct bytes wanted)
{
    const size_t half = text.size / 2;
    BUF_SCOPED one_shot = ask(h, WORKER_DIGEST_END, text, bytes_of(NULL, 0));
    cr_assert(bytes_equal(buf_bytes(&one_shot), wanted), "%s, %zu bytes", h->file, text.size);
    if (h->parts && half > 0) {
        BUF_SCOPED state = ask(h, WORKER_DIGEST_ON, bytes_of(text.data, half), bytes_of(NULL, 0));
        BUF_SCOPED rest = ask(h, WORKER_DIGEST_END, bytes_of(text.data + half, text.size - half),
                              buf_bytes(&state));
        cr_assert(bytes_equal(buf_bytes(&rest), wanted), "%s, %zu bytes in parts", h->file,
                  text.size);
    }
}

static unsigned compare(const struct hash *h, const char *which)
{
    static const char *const ends[] = { "MD", NULL };
    char path[64];
    unsigned count = 0;
    (void)snprintf(path, sizeof path, "hashes/%s%s.rsp", h->file, which);
    vectors_open(&v, path);
    for (; vectors_next(&v, ends); count++) {
        const struct bytes text =
            bytes_of(vectors_hex(&v, "Msg").data, vectors_size(&v, "Len") / 8);
        const struct bytes wanted = vectors_hex(&v, "MD");
        check_module_digest(h, text, wanted);
        if (h->worker) {
            check_worker_digest(h, text, wanted);
        }
    }
    vectors_close(&v);
    return count;
}

Test(kat_digest, every_digest_matches_the_nist_vectors)
{
    for (size_t i = 0; i < HASHES; i++) {
        cr_expect_gt(compare(&hashes[i], "ShortMsg"), 60, "%s", hashes[i].file);
        cr_expect_gt(compare(&hashes[i], "LongMsg"), 60, "%s", hashes[i].file);
    }
}
