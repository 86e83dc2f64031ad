/* SPDX-License-Identifier: Apache-2.0 */
/* Encrypts and decrypts with AES-GCM, using a key that never leaves the cores, and shows that
 * tampered data is rejected. */
#include "common.h"

static void make_aes_key(struct ringkeep_client *c,
                         const unsigned char keyring[16],
                         unsigned char key_id[16])
{
    struct ringkeep_data template = { 0 };
    int error = ringkeep_put_number(&template, CKA_VALUE_LEN, 32);
    error = error == RINGKEEP_OK ? ringkeep_put_flag(&template, CKA_TOKEN, true) : error;
    error = error == RINGKEEP_OK ? ringkeep_put(&template, CKA_LABEL, "records", 7) : error;
    if (error == RINGKEEP_OK) {
        const struct ringkeep_keygen_params params = { .mechanism = CKM_AES_KEY_GEN,
                                                       .template_tlv = template.data,
                                                       .template_size = template.size,
                                                       .token = true };
        error = ringkeep_generate_with(c, keyring, &params, keep_id, key_id);
    }
    ringkeep_data_free(&template);
    if (error != RINGKEEP_OK) {
        give_up("generating a key", error);
    }
}

int main(int argc, char **argv)
{
    static const char text[] = "attack at dawn", context[] = "record 17";
    unsigned char keyring[16], key_id[16], sealed[128], opened[128];
    size_t sealed_size = sizeof sealed, opened_size = sizeof opened;
    struct ringkeep_client *c = begin(argc, argv, keyring);
    make_aes_key(c, keyring, key_id);

    unsigned char iv[12];
    struct ringkeep_data gcm = { 0 };
    int error = ringkeep_random(c, iv, sizeof iv);
    error = error == RINGKEEP_OK
                ? ringkeep_parameter_gcm(&gcm, iv, sizeof iv, context, sizeof context, 128)
                : error;
    struct ringkeep_use use = { .operation = RINGKEEP_ENCRYPT,
                                .key = { .object_id = key_id },
                                .mechanism = CKM_AES_GCM,
                                .parameter = gcm.data,
                                .parameter_size = gcm.size,
                                .data = text,
                                .data_size = sizeof text };
    error = error == RINGKEEP_OK ? ringkeep_operate_with(c, keyring, &use, sealed, &sealed_size)
                                 : error;
    use.operation = RINGKEEP_DECRYPT;
    use.data = sealed;
    use.data_size = sealed_size;
    error = error == RINGKEEP_OK ? ringkeep_operate_with(c, keyring, &use, opened, &opened_size)
                                 : error;
    if (error != RINGKEEP_OK) {
        give_up("encrypting", error);
    }
    const bool same = opened_size == sizeof text && memcmp(opened, text, sizeof text) == 0;
    sealed[0] ^= 1;
    error = ringkeep_operate_with(c, keyring, &use, opened, &opened_size);
    printf("decrypted: %s, changed: %s\n", same ? "the same" : "WRONG",
           error == RINGKEEP_OK ? "ACCEPTED" : "refused");
    ringkeep_data_free(&gcm);
    ringkeep_close(c);
    return same && error != RINGKEEP_OK ? 0 : 1;
}
