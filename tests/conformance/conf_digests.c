/* SPDX-License-Identifier: Apache-2.0 */
/* Tests digests against the published examples (FIPS 180-4 and FIPS 202: "abc" and the empty
 * string): single-part, multi-part, and with the state moved to another session. */
#include <stdio.h>
#include <string.h>

#include "tests/conformance/conformance.h"

static const struct digest {
    const char *name;
    CK_MECHANISM_TYPE type;
    const char *abc; /* digest of "abc", in hex */
} digests[] = {
    { "SHA-1", CKM_SHA_1, "a9993e364706816aba3e25717850c26c9cd0d89d" },
    { "SHA-224", CKM_SHA224, "23097d223405d8228642a477bda255b32aadbce4bda0b3f7e36c9da7" },
    { "SHA-256", CKM_SHA256, "ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad" },
    { "SHA-384", CKM_SHA384,
      "cb00753f45a35e8bb5a03d699ac65007272c32ab0eded1631a8b605a43ff5bed8086072ba1e7cc2358baeca134c8"
      "25a7" },
    { "SHA-512", CKM_SHA512,
      "ddaf35a193617abacc417349ae20413112e6fa4e89a97ea20a9eeee64b55d39a2192992a274fc1a836ba3c23a3fe"
      "ebbd454d4423643ce80e2a9ac94fa54ca49f" },
    { "SHA-512/224", CKM_SHA512_224, "4634270f707b6a54daae7530460842e20e37ed265ceee9a43e8924aa" },
    { "SHA-512/256", CKM_SHA512_256,
      "53048e2681941ef99b2e29b76b4c7dabe4c2d0c634fc6d46e0e2f13107e7af23" },
    { "SHA3-224", CKM_SHA3_224, "e642824c3f8cf24ad09234ee7d3c766fc9a3a5168d0c94ad73b46fdf" },
    { "SHA3-256", CKM_SHA3_256,
      "3a985da74fe225b2045c172d6bd390bd855f086e3e9d525b46bfe24511431532" },
    { "SHA3-384", CKM_SHA3_384,
      "ec01498288516fc926459f58e2c6ad8df9b473cb0fc08c2596da7cf0e49be4b298d88cea927ac7f539f1edf22837"
      "6d25" },
    { "SHA3-512", CKM_SHA3_512,
      "b751850b1a57168a5693cd924b6b096e08f621827444f70d884f5d0240d2712e10e116e9192af3c91a7ec57647e3"
      "934057340b4cf408d5a56592f8274eec53f0" },
};

static bool is_hex(const CK_BYTE *data, CK_ULONG size, const char *hex)
{
    char text[3];
    for (CK_ULONG i = 0; i < size; i++) {
        (void)snprintf(text, sizeof(text), "%02x", data[i]);
        if (memcmp(text, hex + 2 * i, 2) != 0) {
            return false;
        }
    }
    return strlen(hex) == 2 * size;
}

static void known(const struct digest *d)
{
    CK_BYTE text[] = "abc", out[64];
    CK_ULONG size = 0;
    char line[64];
    CK_MECHANISM m = { d->type, NULL, 0 };
    conf_reopen_session();
    want_of(CKR_OK, f->C_DigestInit(session, &m), d->name, "C_DigestInit");
    want_of(CKR_OK, f->C_Digest(session, text, 3, NULL, &size), d->name, "length query");
    size--;
    want_of(CKR_BUFFER_TOO_SMALL, f->C_Digest(session, text, 3, out, &size), d->name,
            "a buffer one byte too small is refused");
    want_of(CKR_OK, f->C_Digest(session, text, 3, out, &size), d->name, "C_Digest");
    (void)snprintf(line, sizeof(line), "%s of abc", d->name);
    check(is_hex(out, size, d->abc), line);
    (void)f->C_DigestInit(session, &m);
    (void)f->C_DigestUpdate(session, text, 1);
    (void)f->C_DigestUpdate(session, text, 0);
    (void)f->C_DigestUpdate(session, text + 1, 2);
    want_of(CKR_OPERATION_ACTIVE, f->C_Digest(session, text, 3, out, &size), d->name,
            "C_Digest in the middle");
    want_of(CKR_OK, f->C_DigestFinal(session, out, &size), d->name, "C_DigestFinal");
    (void)snprintf(line, sizeof(line), "%s of abc in parts", d->name);
    check(is_hex(out, size, d->abc), line);
}

static void rules(void)
{
    CK_BYTE out[64];
    CK_ULONG size = 64;
    CK_MECHANISM m = { CKM_SHA256, NULL, 0 }, rsa = { CKM_RSA_PKCS, NULL, 0 };
    conf_reopen_session();
    want(CKR_OPERATION_NOT_INITIALIZED, f->C_Digest(session, out, 3, out, &size),
         "C_Digest without Init");
    want(CKR_OPERATION_NOT_INITIALIZED, f->C_DigestFinal(session, out, &size),
         "C_DigestFinal without Init");
    want(CKR_MECHANISM_INVALID, f->C_DigestInit(session, &rsa),
         "a non-digest mechanism is refused");
    want(CKR_OK, f->C_DigestInit(session, &m), "C_DigestInit");
    want(CKR_OPERATION_ACTIVE, f->C_DigestInit(session, &m), "C_DigestInit twice");
    want(CKR_OK, f->C_DigestFinal(session, out, &size), "C_DigestFinal without input");
    check(is_hex(out, size, "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855"),
          "SHA-256 of nothing");
    (void)f->C_DigestInit(session, &m);
    want(CKR_KEY_INDIGESTIBLE, f->C_DigestKey(session, keys.aes),
         "C_DigestKey refuses a sensitive key");
    want(CKR_OPERATION_NOT_INITIALIZED, f->C_DigestFinal(session, out, &size),
         "a refused key ends the digest");
    (void)f->C_DigestInit(session, &m);
    want(CKR_KEY_HANDLE_INVALID, f->C_DigestKey(session, 0x7fffff),
         "C_DigestKey refuses an invalid handle");
}

static void state(void)
{
    CK_BYTE text[] = "abc", out[64], saved[256];
    CK_ULONG size = 0, out_size = 64;
    CK_SESSION_HANDLE other = 0;
    CK_MECHANISM m = { CKM_SHA256, NULL, 0 }, ecb = { CKM_AES_ECB, NULL, 0 };
    conf_reopen_session();
    want(CKR_OPERATION_NOT_INITIALIZED, f->C_GetOperationState(session, NULL, &size),
         "an idle session has no state to save");
    (void)f->C_DigestInit(session, &m);
    (void)f->C_DigestUpdate(session, text, 1);
    want(CKR_OK, f->C_GetOperationState(session, NULL, &size), "length query for the saved state");
    check(size > 0 && size <= sizeof(saved), "the saved state has 1 to 256 bytes");
    size--;
    want(CKR_BUFFER_TOO_SMALL, f->C_GetOperationState(session, saved, &size),
         "a buffer one byte too small is refused");
    want(CKR_OK, f->C_GetOperationState(session, saved, &size), "the digest state is saved");
    want(CKR_OK, conf_open(0, &other), "another session");
    want(CKR_KEY_NOT_NEEDED, f->C_SetOperationState(other, saved, size, keys.aes, 0),
         "a digest needs no key");
    want(CKR_SAVED_STATE_INVALID, f->C_SetOperationState(other, saved, size - 1, 0, 0),
         "a state cut short");
    want(CKR_OK, f->C_SetOperationState(other, saved, size, 0, 0),
         "another session restores the state");
    want(CKR_OK, f->C_DigestUpdate(other, text + 1, 2), "the digest accepts more input");
    want(CKR_OK, f->C_DigestFinal(other, out, &out_size), "the digest finishes");
    check(is_hex(out, out_size, digests[2].abc), "the restored digest is correct");
    saved[0] ^= 1;
    want(CKR_SAVED_STATE_INVALID, f->C_SetOperationState(other, saved, size, 0, 0),
         "a corrupted state is refused");
    want(CKR_OK, f->C_DigestFinal(session, out, &out_size), "the original digest can still finish");
    (void)f->C_EncryptInit(session, &ecb, keys.aes);
    want(CKR_STATE_UNSAVEABLE, f->C_GetOperationState(session, NULL, &size),
         "an encryption's state cannot be saved");
    (void)f->C_EncryptInit(session, NULL, 0);
    want(CKR_OK, f->C_CloseSession(other), "the other session closes");
}

void conf_digests(void)
{
    for (size_t i = 0; i < sizeof(digests) / sizeof(digests[0]); i++) {
        CK_MECHANISM_INFO info;
        if (f->C_GetMechanismInfo(slot, digests[i].type, &info) == CKR_OK) {
            known(&digests[i]);
        } else {
            want_of(CKR_OK, CKR_MECHANISM_INVALID, digests[i].name, "offered");
        }
    }
    rules();
    state();
}

/* C_DigestKey must digest the key like any other input. Requires keyring policy 9. */
void conf_digest_key(void)
{
    static CK_BYTE value[32] = "a key that is not told, 32 bytes";
    CK_OBJECT_CLASS class_secret = CKO_SECRET_KEY;
    CK_KEY_TYPE aes = CKK_AES;
    CK_OBJECT_HANDLE key = 0;
    CK_BYTE out[32], alone[32], joined[38];
    CK_ULONG size = 32;
    CK_MECHANISM m = { CKM_SHA256, NULL, 0 }, sha3 = { CKM_SHA3_256, NULL, 0 };
    CK_ATTRIBUTE list[] = { { CKA_CLASS, &class_secret, sizeof(class_secret) },
                            { CKA_KEY_TYPE, &aes, sizeof(aes) },
                            { CKA_VALUE, value, 32 },
                            { CKA_TOKEN, &no, 1 },
                            { CKA_SENSITIVE, &yes, 1 } };
    memcpy(joined, "abc", 3);
    memcpy(joined + 3, value, 32);
    memcpy(joined + 35, "def", 3);
    want(CKR_OK, f->C_CreateObject(session, list, 5, &key), "a sensitive key");
    (void)f->C_DigestInit(session, &m);
    (void)f->C_Digest(session, joined, 38, alone, &size);
    (void)f->C_DigestInit(session, &m);
    (void)f->C_DigestUpdate(session, joined, 3);
    want(CKR_OK, f->C_DigestKey(session, key), "C_DigestKey");
    want(CKR_STATE_UNSAVEABLE, f->C_GetOperationState(session, NULL, &size),
         "the state cannot be saved after C_DigestKey");
    want(CKR_OK, f->C_DigestUpdate(session, joined + 35, 3), "the digest accepts more input");
    size = 32;
    want(CKR_OK, f->C_DigestFinal(session, out, &size), "the digest finishes");
    check(size == 32 && memcmp(out, alone, 32) == 0, "the digest covers the text and the key");
    (void)f->C_DigestInit(session, &sha3);
    want(CKR_KEY_INDIGESTIBLE, f->C_DigestKey(session, key), "SHA-3 refuses C_DigestKey");
}
