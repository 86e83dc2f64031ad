/* SPDX-License-Identifier: Apache-2.0 */
/* A restore can add a revocation to a KMIP state, but cannot take anything out of it. */
#include <criterion/criterion.h>

#include "proto/key/pkcs11_numbers.h"
#include "proto/stored/kmip_revocation.h"
#include "proto/stored/kmip_state.h"
#include "tests/lib/fixture/worker.h"

#define OK(e) cr_assert_eq((e), ERR_OK)

static struct worker_fixture k;

static struct buf seal_record(const char *label, struct bytes value)
{
    BUF_SCOPED a = { 0 };
    BUF_SCOPED stored = { 0 };
    struct buf blob = { 0 };
    struct key_info info = { .class = SEAL_CLASS_DATA, .type = SEAL_KEY_NONE };
    struct seal_draft draft = { .kind = BLOB_TOKEN, .generation = 1, .info = &info };
    uint8_t *at = NULL;
    stored_record_id(bytes_of_text(label + strlen(STORED_LABEL_PREFIX)), bytes_of_text("x"),
                     draft.object_id);
    OK(template_put_u64(&a, CKA_CLASS, CKO_DATA));
    OK(template_put_bool(&a, CKA_PRIVATE, true));
    OK(template_put(&a, CKA_LABEL, bytes_of_text(label)));
    OK(template_put(&a, CKA_APPLICATION, bytes_of_text("x")));
    OK(buf_append(&stored, bytes_of(draft.object_id, ID_SIZE), LIMIT_BLOB));
    OK(buf_append(&stored, value, LIMIT_BLOB));
    draft.a = buf_bytes(&a);
    info.material = buf_bytes(&stored);
    OK(buf_reserve(&blob, LIMIT_BLOB, LIMIT_BLOB, &at));
    OK(seal_make(&k.ring, &draft, at, LIMIT_BLOB, &blob.size));
    return blob;
}

static enum err rewrite(const struct buf *blob, struct bytes value)
{
    worker_fixture_request(&k, CORE_RESTORE_SETTINGS, FIXTURE_USER);
    k.request.section[CORE_IN(RESTORE_SETTINGS, blob)] = buf_bytes(blob);
    k.request.section[CORE_IN(RESTORE_SETTINGS, value)] = value;
    return worker_fixture_answer(&k);
}

Test(restore_state, a_kmip_state_only_gains_attributes)
{
    TTLV_SCOPED active = { 0 };
    BUF_SCOPED revoked = { 0 };
    const size_t all = ttlv_begin(&active, 0x540001), one = ttlv_begin(&active, TAG_ATTRIBUTE);
    ttlv_put_text(&active, TAG_ATTRIBUTE_NAME, "Initial Date");
    ttlv_put(&active, TAG_ATTRIBUTE_VALUE, TTLV_DATE, bytes_of_text("8 bytes."));
    ttlv_end(&active, one);
    ttlv_end(&active, all);
    OK(kmip_revocation_add(buf_bytes(&active.buf), REVOKED_COMPROMISED, 1, &revoked));
    worker_fixture_open(&k);
    BUF_SCOPED before = seal_record("ringkeep/kmip", buf_bytes(&active.buf));
    BUF_SCOPED other = seal_record("ringkeep/kmip-name", buf_bytes(&active.buf));
    OK(rewrite(&before, buf_bytes(&revoked)));
    BUF_SCOPED after = worker_fixture_take(&k, 0);
    cr_expect_lt(after.size, before.size + KMIP_REVOCATION_GROWTH);
    cr_expect_eq(rewrite(&other, buf_bytes(&revoked)), ERR_REFUSED);
    cr_expect_eq(rewrite(&after, buf_bytes(&active.buf)), ERR_REFUSED);
    for (size_t i = 0; i < active.buf.size; i++) {
        revoked.data[i] ^= 8;
        cr_expect_eq(rewrite(&before, buf_bytes(&revoked)), ERR_REFUSED, "byte %zu", i);
        revoked.data[i] ^= 8;
    }
    worker_fixture_close(&k);
}
