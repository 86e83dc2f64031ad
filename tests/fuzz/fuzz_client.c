/* SPDX-License-Identifier: Apache-2.0 */
/* Fuzzes the PKCS#11 module with mutated member replies: hello and member map, slots, login, pages
 * of objects and attributes, results and created keys. Every buffer has exactly its declared size,
 * so ASan catches overruns. The module must never return more handles than requested. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/pkcs11/p11.h"
#include "client/link/internal.h"
#include "proto/key/template.h"
#include "tests/fuzz/fuzz.h"
#include "tests/lib/fake/fake_cluster.h"
#include "tests/lib/raw_frame.h"

#define CALL_MS 400u /* call timeout; keeps retries short */
#define OBJECTS 3u
#define CHUNK 600u /* maximum input bytes added to one reply */

static struct fake_cluster cluster;
static struct buf attributes;
static CK_FUNCTION_LIST_PTR f;
static struct fuzz_input input; /* guarded by cluster.mutex */

/* The mutation of a reply, which the next input byte selects. */
enum twist {
    TWIST_NONE,
    TWIST_FIELDS, /* append fields: singular ones override, repeated ones accumulate */
    TWIST_BYTE,
    TWIST_CUT,
    TWIST_PAYLOAD,
    TWISTS
};

static void twist(const struct frame *request, struct buf *out)
{
    BUF_SCOPED payload = { 0 };
    struct frame frame;
    size_t used = 0;
    const unsigned how = fuzz_u8(&input) % TWISTS;
    if (how == TWIST_NONE) {
        return;
    }
    fuzz_must(frame_parse(buf_bytes(out), LIMIT_FRAME_CLIENT, &frame, &used) == ERR_OK &&
                  used == out->size &&
                  buf_append(&payload, frame.payload, LIMIT_FRAME_CLIENT) == ERR_OK,
              "an answer is a frame");
    const unsigned at = fuzz_u16(&input);
    if (how == TWIST_BYTE) {
        payload.data[at % payload.size] ^= fuzz_u8(&input);
    } else if (how == TWIST_CUT) {
        payload.size = at % payload.size;
    } else {
        if (how == TWIST_PAYLOAD) {
            buf_clear(&payload);
        }
        fuzz_must(buf_append(&payload, fuzz_bytes(&input, at % CHUNK), LIMIT_FRAME_CLIENT) ==
                      ERR_OK,
                  "it fits");
    }
    const unsigned type = frame.type;
    buf_clear(out);
    fuzz_must(frame_append(out, type, request->request, buf_bytes(&payload), LIMIT_FRAME_CLIENT) ==
                  ERR_OK,
              "it fits");
}

static void set_input(const uint8_t *data, size_t size)
{
    (void)pthread_mutex_lock(&cluster.mutex);
    input = fuzz_open(data, size);
    cluster.request_count = cluster.write_count = 0; /* the fake's history is bounded */
    cluster.object_count = OBJECTS;                  /* drop objects of earlier inputs */
    (void)pthread_mutex_unlock(&cluster.mutex);
}

static void open_cluster(void)
{
    static const uint8_t point[67] = { 4, 65, 4 };
    fuzz_must(template_put_u64(&attributes, CKA_CLASS, CKO_PRIVATE_KEY) == ERR_OK &&
                  template_put_u64(&attributes, CKA_KEY_TYPE, CKK_EC) == ERR_OK &&
                  template_put_bool(&attributes, CKA_SIGN, true) == ERR_OK &&
                  template_put(&attributes, CKA_EC_POINT, bytes_of(point, sizeof point)) == ERR_OK,
              "a list of attributes");
    fake_cluster_open(&cluster, 1, 1);
    cluster.attributes = buf_bytes(&attributes);
    cluster.object_count = OBJECTS;
    for (unsigned i = 0; i < OBJECTS; i++) {
        cluster.object[i] = (struct fake_object){ .object_id = { (uint8_t)(i + 1) },
                                                  .handle = i + 1,
                                                  .is_private = true };
    }
    cluster.twist = twist;
    fuzz_must(C_GetFunctionList(&f) == CKR_OK, "a module");
    fuzz_must(setenv("RINGKEEP_CONF", fake_cluster_path(&cluster, "ringkeep.conf"), 1) == 0,
              "an environment");
}

/* the application's calls */

/* Allocates exactly `size` bytes, so that ASan catches any overrun. */
static void *alloc_exact(size_t size)
{
    void *p = calloc(1, size > 0 ? size : 1);
    fuzz_must(p != NULL, "memory");
    return p;
}

static void read_attributes(CK_SESSION_HANDLE session, CK_OBJECT_HANDLE object)
{
    static const CK_ATTRIBUTE_TYPE types[] = { CKA_CLASS,
                                               CKA_LABEL,
                                               CKA_ID,
                                               CKA_EC_POINT,
                                               CKA_MODULUS,
                                               CKA_SIGN,
                                               CKA_WRAP_TEMPLATE,
                                               CKA_ALLOWED_MECHANISMS };
    for (size_t i = 0; i < sizeof types / sizeof types[0]; i++) {
        CK_ATTRIBUTE a = { types[i], NULL, 0 };
        if (f->C_GetAttributeValue(session, object, &a, 1) != CKR_OK ||
            a.ulValueLen > LIMIT_TEMPLATE) {
            continue;
        }
        const CK_ULONG size = a.ulValueLen;
        a.pValue = alloc_exact(size);
        const CK_RV rv = f->C_GetAttributeValue(session, object, &a, 1);
        fuzz_must(rv != CKR_OK || a.ulValueLen <= size,
                  "an attribute is no larger than its buffer");
        if (rv == CKR_OK && size > 0) {
            a.ulValueLen = size - 1;
            (void)f->C_GetAttributeValue(session, object, &a, 1);
        }
        free(a.pValue);
    }
}

static void use(CK_SESSION_HANDLE session, CK_OBJECT_HANDLE object)
{
    static CK_BYTE data[63];
    CK_MECHANISM ecdsa = { CKM_ECDSA, NULL, 0 };
    CK_RV rv = f->C_SignInit(session, &ecdsa, object);
    if (rv != CKR_OK) {
        return;
    }
    for (CK_ULONG size = 1; size <= 64;
         size *= 8) { /* CKR_BUFFER_TOO_SMALL keeps the operation active */
        CK_ULONG got = size;
        CK_BYTE *out = alloc_exact(size);
        rv = f->C_Sign(session, data, sizeof data, out, &got);
        fuzz_must(rv != CKR_OK || got <= size, "a signature is no larger than its buffer");
        free(out);
        if (rv != CKR_BUFFER_TOO_SMALL) {
            return;
        }
    }
}

static void find(CK_SESSION_HANDLE session)
{
    CK_OBJECT_HANDLE *found = alloc_exact(2 * sizeof *found);
    CK_ULONG count = 0;
    if (f->C_FindObjectsInit(session, NULL, 0) == CKR_OK) {
        for (unsigned i = 0; i < 3 && f->C_FindObjects(session, found, 2, &count) == CKR_OK; i++) {
            fuzz_must(count <= 2, "no more handles than asked for");
            for (CK_ULONG n = 0; n < count; n++) {
                read_attributes(session, found[n]);
                use(session, found[n]);
            }
        }
        (void)f->C_FindObjectsFinal(session);
    }
    free(found);
}

static void generate(CK_SESSION_HANDLE session)
{
    CK_MECHANISM aes = { CKM_AES_KEY_GEN, NULL, 0 };
    CK_BBOOL yes = CK_TRUE;
    CK_ULONG size = 32;
    CK_ATTRIBUTE template[] = { { CKA_TOKEN, &yes, sizeof yes },
                                { CKA_VALUE_LEN, &size, sizeof size } };
    CK_OBJECT_HANDLE key = 0;
    CK_BYTE *out = alloc_exact(21);
    if (f->C_GenerateKey(session, &aes, template, 2, &key) == CKR_OK) {
        read_attributes(session, key);
    }
    (void)f->C_GenerateRandom(session, out, 21);
    free(out);
}

static void run_application(void)
{
    CK_ULONG count = 2;
    CK_SLOT_ID *slots = alloc_exact(count * sizeof *slots);
    CK_SESSION_HANDLE session = 0;
    CK_TOKEN_INFO info;
    ringkeep_set_call_ms(p11_client(), CALL_MS);
    if (f->C_GetSlotList(CK_TRUE, slots, &count) == CKR_OK && count > 0) {
        (void)f->C_GetTokenInfo(slots[0], &info);
        if (f->C_OpenSession(slots[0], CKF_SERIAL_SESSION | CKF_RW_SESSION, NULL, NULL, &session) ==
            CKR_OK) {
            (void)f->C_Login(session, CKU_USER, (CK_BYTE *)cluster.password,
                             strlen(cluster.password));
            find(session);
            generate(session);
        }
    }
    free(slots);
}

/* Disables leak detection: the fake members are threads, and memory that they are using looks
 * leaked between inputs. `make asan` checks the client's unit tests for leaks instead. */
int __lsan_is_turned_off(void);
int __lsan_is_turned_off(void)
{
    return 1;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    if (cluster.count == 0) {
        open_cluster();
    }
    set_input(data, size);
    fake_cluster_pin(&cluster, 1); /* undo pins that the previous input changed */
    if (f->C_Initialize(NULL) == CKR_OK) {
        run_application();
        (void)f->C_Finalize(NULL);
    }
    set_input((const uint8_t *)"", 0);
    return 0;
}

/* seeds: each mutates the nth reply */

void fuzz_seeds(void)
{
    /* Fields of Reply: data of 3 bytes, a session, an object without attributes, an error. */
    static const struct {
        const char *name;
        uint8_t size, fields[24];
    } forged[] = {
        { "data", 6, { 0xaa, 0x01, 3, 1, 2, 3 } },
        { "session", 3, { 0x88, 0x01, 9 } },
        { "object", 15, { 0x92, 0x01, 12, 0x0a, 2, 1, 1, 0x10, 9, 0x18, 1, 0x22, 0, 0x28, 1 } },
        { "slot", 13, { 0x5a, 11, 8, 1, 0x12, 1, 1, 0x1a, 0, 0x20, 1, 0x28, 1 } },
        { "error", 2, { 8, 7 } },
    };
    fuzz_seed("honest", bytes_of("", 0));
    for (unsigned answer = 0; answer < 12; answer++) {
        for (size_t i = 0; i < sizeof forged / sizeof forged[0]; i++) {
            uint8_t out[64] = { 0 };
            char name[32];
            out[answer] = TWIST_FIELDS;
            out[answer + 1] = forged[i].size;
            memcpy(out + answer + 3, forged[i].fields, forged[i].size);
            (void)snprintf(name, sizeof name, "%s-%u", forged[i].name, answer);
            fuzz_seed(name, bytes_of(out, answer + 3u + forged[i].size));
        }
    }
}
