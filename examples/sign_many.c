/* SPDX-License-Identifier: Apache-2.0 */
/* Signs many digests in one call, with a stored key by its id. */
#include "common.h"

int main(int argc, char **argv)
{
    unsigned char keyring[16], key_id[16];
    struct ringkeep_client *c = begin(argc, argv, keyring);
    const size_t count = argc > 3 ? strtoul(argv[3], NULL, 10) : 1000;
    make_key(c, keyring, true, keep_id, key_id);

    struct ringkeep_item *items = calloc(count, sizeof *items);
    unsigned char(*digests)[32] = calloc(count, sizeof *digests),
             (*signatures)[64] = calloc(count, sizeof *signatures);
    if (items == NULL || digests == NULL || signatures == NULL) {
        perror("memory");
        exit(1);
    }
    for (size_t i = 0; i < count; i++) {
        memcpy(digests[i], &i, sizeof i); /* stands in for a real digest */
        items[i].use = (struct ringkeep_use){ .operation = RINGKEEP_SIGN,
                                              .key = { .object_id = key_id },
                                              .mechanism = CKM_ECDSA,
                                              .data = digests[i],
                                              .data_size = sizeof digests[i] };
        items[i].out = signatures[i];
        items[i].out_size = sizeof signatures[i];
    }
    int error = ringkeep_operate_many(c, keyring, items, count);
    if (error != RINGKEEP_OK) {
        give_up("signing", error); /* items[i].error says which failed */
    }

    /* Reuse the items to verify the signatures. */
    for (size_t i = 0; i < count; i++) {
        items[i].use.operation = RINGKEEP_VERIFY;
        items[i].use.signature = signatures[i];
        items[i].use.signature_size = items[i].out_size;
        items[i].out = NULL;
        items[i].out_size = 0;
    }
    /* Verification also accepts the private key's id, so the public key's id is not needed. */
    error = ringkeep_operate_many(c, keyring, items, count);
    printf("signed %zu, verified: %s\n", count, ringkeep_error_text(error));
    error = error == RINGKEEP_OK ? ringkeep_destroy(c, keyring, key_id) : error;
    free(items);
    free(digests);
    free(signatures);
    ringkeep_close(c);
    return error == RINGKEEP_OK ? 0 : 1;
}
