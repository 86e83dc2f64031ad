/* SPDX-License-Identifier: Apache-2.0 */
/* Compares operations above 64 KiB with OpenSSL. It exits with 1 at the first difference.
 *
 *   stream_client CONF KEYRING PIN_FILE library [NAME]  the C library, with all mechanisms or one
 *   stream_client CONF KEYRING PIN_FILE limits          the largest sizes, and one byte more
 *   stream_client CONF KEYRING PIN_FILE until FILE      the C library, until FILE exists
 *   stream_client CONF KEYRING PIN_FILE module PATH     PKCS#11, single-part and multi-part */
#include <dlfcn.h>
#include <openssl/evp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/crypt/scoped.h"
#include "base/limits.h"
#include "client/pkcs11/p11.h"
#include "proto/key/pkcs11_numbers.h"
#include "proto/key/template.h"
#include "tests/lib/fixture/client.h"

#define COUNT(a) (sizeof(a) / sizeof(a)[0])
#define IS(x, wanted) is((long)(x), (long)(wanted), __LINE__)
#define OK(x) IS(x, 0)
#define CAPACITY (LIMIT_DATA_STREAM + 64)

static CK_BYTE secret[64] = "the first half differs from the second", plain[CAPACITY],
               right[CAPACITY], out[CAPACITY];
static CK_AES_CTR_PARAMS ctr = { 61, "sixteen byte\xff\xff\xf0\x01" }; /* cb is every mode's IV */
static CK_GCM_PARAMS gcm = { ctr.cb, 11, 88, secret, 20, 128 };
static struct ck_ccm_params ccm = { 0, ctr.cb, 11, secret, 20, 16 };
static CK_ULONG mac_size = 10;
static struct mode {
    const char *name;
    CK_MECHANISM m;
    size_t tag, max_size; /* max_size is 0 for a MAC */
    uint8_t id[ID_SIZE];
} modes[] = {
    { "AES-256-CTR", { CKM_AES_CTR, &ctr, sizeof ctr }, 0, LIMIT_DATA_STREAM, "" },
    { "AES-256-GCM", { CKM_AES_GCM, &gcm, sizeof gcm }, 16, LIMIT_DATA_STREAM, "" },
    { "AES-256-CCM", { CKM_AES_CCM, &ccm, sizeof ccm }, 16, LIMIT_DATA_STREAM, "" },
    { "AES-256-XTS", { CKM_AES_XTS, ctr.cb, 16 }, 0, LIMIT_DATA_XTS, "" },
    { "CMAC", { CKM_AES_CMAC, NULL, 0 }, 16, 0, "" },
    { "CMAC", { CKM_AES_CMAC_GENERAL, &mac_size, sizeof mac_size }, 10, 0, "" },
}, *mode = modes;
static const size_t sizes[] = {
    65535, 65536, 65537, 65552, 131072, 131087, 458753, 524289, 1000003
};
static size_t size, right_size;
static struct client_fixture fixture;
static CK_FUNCTION_LIST_PTR p11;
static CK_SESSION_HANDLE session;

static void is(long got, long wanted, int line)
{
    if (got != wanted) {
        printf("line %d, %s of %zu bytes: %ld, not %ld: %s\n", line, mode->name, size, got, wanted,
               ringkeep_last_text());
        exit(1);
    }
}

static bool output_is(size_t got, const uint8_t *wanted, size_t wanted_size)
{
    return got == wanted_size && memcmp(out, wanted, got) == 0;
}

static void compute_right(size_t of_size)
{
    CIPHER_SCOPED *ctx = EVP_CIPHER_CTX_new();
    const bool is_ccm = mode->m.mechanism == CKM_AES_CCM, bare = mode->tag == 0;
    int n = 0;
    ccm.ulDataLen = size = of_size;
    right_size = (mode->max_size == 0 ? 0 : size) + mode->tag;
    for (size_t at = 0; at < size; at += 8) {
        put_u64(plain + at, at + size);
    }
    if (mode->max_size == 0) {
        OK(EVP_Q_mac(NULL, "CMAC", NULL, "AES-256-CBC", NULL, secret, 32, plain, size, right, 16,
                     NULL) == NULL);
        return;
    }
    IS(EVP_EncryptInit_ex(ctx, EVP_get_cipherbyname(mode->name), NULL, NULL, NULL), 1);
    IS(bare || EVP_CIPHER_CTX_ctrl(ctx, EVP_CTRL_AEAD_SET_IVLEN, 11, NULL), 1);
    IS(!is_ccm || EVP_CIPHER_CTX_ctrl(ctx, EVP_CTRL_AEAD_SET_TAG, 16, NULL), 1);
    IS(EVP_EncryptInit_ex(ctx, NULL, NULL, secret, ctr.cb), 1);
    IS(!is_ccm || EVP_EncryptUpdate(ctx, NULL, &n, NULL, (int)size), 1);
    IS(bare || EVP_EncryptUpdate(ctx, NULL, &n, secret, 20), 1);
    IS(EVP_EncryptUpdate(ctx, right, &n, plain, (int)size), 1);
    IS(EVP_EncryptFinal_ex(ctx, right + size, &n), 1);
    IS(bare || EVP_CIPHER_CTX_ctrl(ctx, EVP_CTRL_AEAD_GET_TAG, 16, right + size), 1);
}

/* -- the C library -- */

static bool take_id(void *arg, const struct ringkeep_object *o)
{
    memcpy(arg, o->object_id, ID_SIZE);
    return true;
}

static void import(void)
{
    BUF_SCOPED list = { 0 };
    const bool xts = mode->m.mechanism == CKM_AES_XTS;
    OK(template_put_u64(&list, CKA_CLASS, CKO_SECRET_KEY));
    OK(template_put_u64(&list, CKA_KEY_TYPE, xts ? CKK_AES_XTS : CKK_AES));
    OK(template_put_bool(&list, CKA_TOKEN, true));
    OK(template_put_bool(&list, mode->max_size == 0 ? CKA_SIGN : CKA_ENCRYPT, true));
    OK(template_put_bool(&list, mode->max_size == 0 ? CKA_VERIFY : CKA_DECRYPT, true));
    OK(ringkeep_import(fixture.client, fixture.keyring_id, list.data, list.size, secret,
                       xts ? 64 : 32, true, take_id, mode->id));
}

static int operate(enum ringkeep_operation operation, const uint8_t *data, size_t n, size_t *got)
{
    BUF_SCOPED p = { 0 };
    const struct ringkeep_key key = { .object_id = mode->id };
    OK(p11_param_encode(&mode->m, &p));
    return ringkeep_operate(fixture.client, fixture.keyring_id, operation, &key, mode->m.mechanism,
                            p.data, p.size, data, n, right, mode->tag, out, got);
}

static void library_mac(void)
{
    size_t got = CAPACITY;
    OK(operate(RINGKEEP_SIGN, plain, size, &got));
    IS(output_is(got, right, right_size), true);
    OK(operate(RINGKEEP_VERIFY, plain, size, NULL));
    plain[0] ^= 1;
    IS(operate(RINGKEEP_VERIFY, plain, size, NULL), ERR_SIGNATURE_INVALID);
}

static void library_cipher(void)
{
    size_t got = right_size - 1;
    IS(operate(RINGKEEP_ENCRYPT, plain, size, &got), ERR_TOO_LARGE);
    OK(operate(RINGKEEP_ENCRYPT, plain, size, &got));
    IS(output_is(got, right, right_size), true);
    OK(operate(RINGKEEP_DECRYPT, out, right_size, &got)); /* in place */
    IS(output_is(got, plain, size), true);
    if (mode->tag > 0 && size > LIMIT_DATA) {
        right[size / 2] ^= 1;
        IS(operate(RINGKEEP_DECRYPT, right, right_size, &got), ERR_DATA_INVALID);
        IS(bytes_all_zero(bytes_of(out, size)), true);
    }
    if (mode->m.mechanism == CKM_AES_GCM) { /* again, with an IV that the core generates */
        gcm.ulIvLen = 0;
        got = CAPACITY;
        OK(operate(RINGKEEP_ENCRYPT, plain, size, &got));
        OK(operate(RINGKEEP_DECRYPT, out, got, &got));
        IS(output_is(got, plain, size), true);
        gcm.ulIvLen = 11;
    }
}

static void library(const char *only)
{
    for (size_t i = 0; i < COUNT(modes) * COUNT(sizes); i++) {
        mode = &modes[i % COUNT(modes)];
        if (strstr(mode->name, only) != NULL) {
            compute_right(sizes[i / COUNT(modes)]);
            (mode->max_size == 0 ? library_mac : library_cipher)();
        }
    }
}

/* Selects CTR with a 13-bit counter, and returns how many bytes it covers before it wraps. */
static size_t shorten_counter(void)
{
    mode = modes;
    ctr.ulCounterBits = 13;
    ctr.cb[14] = 0xe0;
    ctr.cb[15] = 0;
    return 16u << 13;
}

static void limits(void)
{
    size_t got = CAPACITY;
    for (mode = modes; mode->max_size > 0; mode++, got = CAPACITY) {
        compute_right(mode->max_size);
        OK(operate(RINGKEEP_DECRYPT, right, right_size, &got));
        IS(output_is(got, plain, size), true);
        IS(operate(RINGKEEP_ENCRYPT, plain, size + 1, &got), ERR_DATA_LENGTH);
    }
    size = shorten_counter();
    IS(operate(RINGKEEP_ENCRYPT, plain, size + 1, &got), ERR_DATA_LENGTH);
    OK(operate(RINGKEEP_ENCRYPT, plain, size, &got));
}

/* -- PKCS#11, with session keys -- */

static CK_OBJECT_HANDLE create(void)
{
    CK_ULONG class = CKO_SECRET_KEY,
             type = mode->m.mechanism == CKM_AES_XTS ? CKK_AES_XTS : CKK_AES;
    CK_BBOOL yes = CK_TRUE;
    CK_OBJECT_HANDLE key = 0;
    CK_ATTRIBUTE list[] = { { CKA_CLASS, &class, sizeof class },
                            { CKA_KEY_TYPE, &type, sizeof type },
                            { CKA_VALUE, secret, type == CKK_AES ? 32 : 64 },
                            { mode->max_size == 0 ? CKA_SIGN : CKA_ENCRYPT, &yes, 1 },
                            { mode->max_size == 0 ? CKA_VERIFY : CKA_DECRYPT, &yes, 1 } };
    OK(p11->C_CreateObject(session, list, COUNT(list), &key));
    return key;
}

static size_t part_at(size_t at, size_t all)
{
    const size_t max_part = at * 5 + 7;
    return all - at < max_part ? all - at : max_part;
}

static void module_mac(CK_OBJECT_HANDLE key)
{
    CK_ULONG got = CAPACITY;
    OK(p11->C_SignInit(session, &mode->m, key));
    OK(p11->C_Sign(session, plain, size, out, &got));
    IS(output_is(got, right, right_size), true);
    OK(p11->C_VerifyInit(session, &mode->m, key));
    for (size_t at = 0; at < size; at += part_at(at, size)) {
        OK(p11->C_VerifyUpdate(session, plain + at, part_at(at, size)));
    }
    OK(p11->C_VerifyFinal(session, right, right_size));
}

static size_t in_parts(CK_C_EncryptUpdate update, CK_C_EncryptFinal final, CK_BYTE *data, size_t n)
{
    CK_ULONG done = 0, got = 0;
    for (size_t at = 0; at < n; at += part_at(at, n), done += got) {
        got = CAPACITY - done;
        OK(update(session, data + at, part_at(at, n), out + done, &got));
    }
    OK(final(session, NULL, &got));
    OK(final(session, out + done, &got));
    return done + got;
}

static void module_cipher(CK_OBJECT_HANDLE key)
{
    CK_ULONG got = 1;
    OK(p11->C_EncryptInit(session, &mode->m, key));
    IS(p11->C_Encrypt(session, plain, size, out, &got), CKR_BUFFER_TOO_SMALL);
    OK(p11->C_Encrypt(session, plain, size, out, &got));
    IS(output_is(got, right, right_size), true);
    OK(p11->C_DecryptInit(session, &mode->m, key));
    OK(p11->C_Decrypt(session, out, got, out, &got));
    IS(output_is(got, plain, size), true);
    OK(p11->C_EncryptInit(session, &mode->m, key));
    IS(output_is(in_parts(p11->C_EncryptUpdate, p11->C_EncryptFinal, plain, size), right,
                 right_size),
       true);
    OK(p11->C_DecryptInit(session, &mode->m, key));
    IS(output_is(in_parts(p11->C_DecryptUpdate, p11->C_DecryptFinal, right, right_size), plain,
                 size),
       true);
}

static void module_login(const char *path, const char *pin_file)
{
    CK_C_GetFunctionList get = NULL;
    CK_SLOT_ID slot = 0;
    CK_ULONG count = 1;
    char pin[256];
    FILE *f = fopen(pin_file, "r");
    *(void **)&get = dlsym(dlopen(path, RTLD_NOW), "C_GetFunctionList");
    OK(f == NULL || get == NULL || fgets(pin, sizeof pin, f) == NULL || fclose(f) != 0 ||
       get(&p11) != CKR_OK);
    OK(p11->C_Initialize(NULL));
    OK(p11->C_GetSlotList(CK_TRUE, &slot, &count));
    OK(p11->C_OpenSession(slot, CKF_SERIAL_SESSION | CKF_RW_SESSION, NULL, NULL, &session));
    OK(p11->C_Login(session, CKU_USER, (CK_BYTE *)pin, strcspn(pin, "\n")));
}

static void module(void)
{
    for (size_t i = 0; i < COUNT(modes) * COUNT(sizes); i++) {
        mode = &modes[i % COUNT(modes)];
        compute_right(sizes[i / COUNT(modes)]);
        (mode->max_size == 0 ? module_mac : module_cipher)(create());
    }
    compute_right(shorten_counter());
    module_cipher(create());
    CK_ULONG got = CAPACITY;
    OK(p11->C_EncryptInit(session, &mode->m, create()));
    OK(p11->C_EncryptUpdate(session, plain, size, out, &got));
    IS(got, 0);
    OK(p11->C_EncryptUpdate(session, plain, 1, out, &got));
    got = CAPACITY;
    IS(p11->C_EncryptFinal(session, out, &got), CKR_DATA_LEN_RANGE);
    OK(p11->C_Finalize(NULL));
}

int main(int argc, char **argv)
{
    IS(argc >= 5, true);
    const char *argument = argc > 5 ? argv[5] : "";
    setvbuf(stdout, NULL, _IOLBF, 0);
    if (strcmp(argv[4], "module") == 0) {
        OK(setenv("RINGKEEP_CONF", argv[1], 1));
        module_login(argument, argv[3]);
        module();
        return 0;
    }
    OK(client_fixture_open(&fixture, argv[1], argv[2], argv[3]));
    for (size_t i = 0; i < COUNT(modes); i++) {
        mode = &modes[i];
        import();
    }
    if (strcmp(argv[4], "limits") == 0) {
        limits();
    } else if (strcmp(argv[4], "until") == 0) {
        while (access(argument, F_OK) != 0) {
            library("");
            printf("round\n");
        }
    } else {
        library(argument);
    }
    ringkeep_close(fixture.client);
    return 0;
}
