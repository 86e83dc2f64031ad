/* SPDX-License-Identifier: Apache-2.0 */
/* Uses ML-KEM, ML-DSA and SLH-DSA keys on a real cluster. If WORD is a parameter set such as
 * ML-DSA-65, it creates and uses a stored key pair and prints "ok SET ID". If WORD is an ML-DSA key
 * id from an earlier run, it signs with that key again. On failure it prints "error WORD NUMBER
 * TEXT" and exits 1.
 *
 *   pqc_client CONF KEYRING PIN_FILE WORD.. */
#include <stdio.h>
#include <string.h>

#include "base/bytes.h"
#include "base/err.h"
#include "base/limits.h"
#include "client.pb-c.h"
#include "proto/wire.h"
#include "client/link/call.h"
#include "client/link/internal.h"
#include "proto/key/mechanism.h"
#include "proto/key/pkcs11_numbers.h"
#include "proto/key/pqc.h"
#include "proto/key/template.h"
#include "tests/lib/fixture/client.h"

static struct client_fixture fixture;
static uint8_t private_id[16], public_id[16];
static const uint8_t text[] = "what is signed";

static bool on_object(void *arg, const struct ringkeep_object *object)
{
    const struct bytes list = bytes_of(object->attributes, object->attributes_size);
    uint64_t class = 0;
    (void)arg;
    if (template_get_u64(list, CKA_CLASS, &class) == ERR_OK) {
        memcpy(class == CKO_PRIVATE_KEY ? private_id : public_id, object->object_id, 16);
    }
    return true;
}

static int make(const struct pqc_row *row)
{
    static const uint64_t generators[] = { CKM_ML_KEM_KEY_PAIR_GEN, CKM_ML_DSA_KEY_PAIR_GEN,
                                           CKM_SLH_DSA_KEY_PAIR_GEN };
    BUF_SCOPED public_list = { 0 };
    BUF_SCOPED private_list = { 0 };
    TRY(template_put_bool(&public_list, CKA_TOKEN, true));
    TRY(template_put_u64(&public_list, CKA_PARAMETER_SET, row->number));
    TRY(template_put_bool(&private_list, CKA_TOKEN, true));
    return ringkeep_generate(fixture.client, fixture.keyring_id,
                             generators[row->key_type - CKK_ML_KEM], private_list.data,
                             private_list.size, public_list.data, public_list.size, true, on_object,
                             NULL);
}

/* Signs, then checks that `verifier` accepts the signature and rejects a corrupted one. */
static int sign(uint64_t mechanism, const uint8_t *verifier)
{
    static uint8_t signature[LIMIT_SIGNATURE];
    size_t size = sizeof signature;
    struct ringkeep_use use = { .operation = RINGKEEP_SIGN,
                                .key = { .object_id = private_id },
                                .mechanism = mechanism,
                                .data = text,
                                .data_size = sizeof text };
    TRY(ringkeep_operate_with(fixture.client, fixture.keyring_id, &use, signature, &size));
    use.operation = RINGKEEP_VERIFY;
    use.key.object_id = verifier;
    use.signature = signature;
    use.signature_size = size;
    TRY(ringkeep_operate_with(fixture.client, fixture.keyring_id, &use, NULL, NULL));
    signature[size / 2] ^= 1;
    return ringkeep_operate_with(fixture.client, fixture.keyring_id, &use, NULL, NULL) ==
                   ERR_SIGNATURE_INVALID
               ? ERR_OK
               : ERR_FAULT;
}

/* -- ML-KEM: both sides have the same key ------------------------------------------------- */

static int encrypt(struct bytes blob, uint8_t out[16])
{
    static const uint8_t zeros[16];
    size_t size = 16;
    const struct ringkeep_use use = { .operation = RINGKEEP_ENCRYPT,
                                      .key = { .blob = blob.data, .blob_size = blob.size },
                                      .mechanism = CKM_AES_ECB,
                                      .data = zeros,
                                      .data_size = sizeof zeros };
    return ringkeep_operate_with(fixture.client, fixture.keyring_id, &use, out, &size);
}

static enum err call(struct client_request *r, struct buf *blob, struct buf *data)
{
    r->keyring_id = fixture.keyring_id;
    r->request_ms = LIMIT_REQUEST_MS;
    r->repeatable = true;
    enum err e = client_call_run(fixture.client, r);
    if (e == ERR_OK) {
        e = buf_append(blob, wire_bytes(r->reply->blobs[0]), LIMIT_BLOB);
    }
    if (e == ERR_OK && r->reply->has_data) {
        e = buf_append(data, wire_bytes(r->reply->data), LIMIT_ENCAPSULATED);
    }
    message_drop(&r->arena);
    return e;
}

#define REQUEST(frame, m)                                                                          \
    {                                                                                              \
        .type = (frame), .message = (m), .session = &(m)->session,                                 \
        .has_min_index = &(m)->has_min_index, .min_index = &(m)->min_index                         \
    }

static int agree(void)
{
    BUF_SCOPED list = { 0 };
    BUF_SCOPED ours = { 0 };
    BUF_SCOPED theirs = { 0 };
    BUF_SCOPED sent = { 0 };
    uint8_t block[2][16], id[2][16] = { { 1 }, { 2 } };
    Ringkeep__KeyRef key = RINGKEEP__KEY_REF__INIT;
    Ringkeep__Encapsulate e = RINGKEEP__ENCAPSULATE__INIT;
    Ringkeep__Decapsulate d = RINGKEEP__DECAPSULATE__INIT;
    TRY(template_put_u64(&list, CKA_KEY_TYPE, CKK_AES));
    key.has_object_id = true;
    key.object_id = wire_array(public_id, 16);
    e.key = d.key = &key;
    e.mechanism = d.mechanism = CKM_ML_KEM;
    e.template_ = d.template_ = wire_array(list.data, list.size);
    e.object_id = wire_array(id[0], 16);
    d.object_id = wire_array(id[1], 16);
    struct client_request encapsulate = REQUEST(FRAME_ENCAPSULATE, &e);
    TRY(call(&encapsulate, &ours, &sent));
    key.object_id = wire_array(private_id, 16);
    d.encapsulated = wire_array(sent.data, sent.size);
    struct client_request decapsulate = REQUEST(FRAME_DECAPSULATE, &d);
    TRY(call(&decapsulate, &theirs, NULL));
    TRY(encrypt(buf_bytes(&ours), block[0]));
    TRY(encrypt(buf_bytes(&theirs), block[1]));
    return memcmp(block[0], block[1], 16) == 0 ? ERR_OK : ERR_FAULT;
}

/* -- command-line arguments -- */

static int run_argument(const char *word)
{
    size_t count = 0;
    const struct pqc_row *rows = pqc_rows(&count);
    if (strlen(word) == 32) {
        TRY(hex_to(word, private_id, 16));
        return sign(CKM_ML_DSA, private_id);
    }
    for (size_t i = 0; i < count; i++) {
        if (strcmp(rows[i].name, word) == 0) {
            TRY(make(&rows[i]));
            return rows[i].key_type == CKK_ML_KEM
                       ? agree()
                       : sign(rows[i].key_type == CKK_ML_DSA ? CKM_ML_DSA : CKM_SLH_DSA, public_id);
        }
    }
    return ERR_USAGE;
}

int main(int argc, char **argv)
{
    char hex[33];
    int code = 0;
    setvbuf(stdout, NULL, _IOLBF, 0);
    if (argc < 5 || client_fixture_open(&fixture, argv[1], argv[2], argv[3]) != ERR_OK) {
        return 2;
    }
    for (int i = 4; i < argc; i++) {
        const int error = run_argument(argv[i]);
        if (error == ERR_OK) {
            printf("ok %s %s\n", argv[i], hex_from(bytes_of(private_id, 16), hex));
        } else {
            printf("error %s %d %s: %s\n", argv[i], error, ringkeep_error_text(error),
                   ringkeep_last_text());
            code = 1;
        }
    }
    ringkeep_close(fixture.client);
    return code;
}
