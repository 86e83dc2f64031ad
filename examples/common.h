/* SPDX-License-Identifier: Apache-2.0 */
/* Helpers shared by the examples: opening the client, finding a keyring by label, logging in with a
 * PIN from a file, and generating a P-256 key. A real application would have its own versions. */
#ifndef RINGKEEP_EXAMPLES_COMMON_H
#define RINGKEEP_EXAMPLES_COMMON_H

#include <ringkeep.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* From PKCS#11. */
#define CKM_EC_KEY_PAIR_GEN 0x1040u
#define CKM_ECDSA 0x1041u
#define CKM_AES_KEY_GEN 0x1080u
#define CKM_AES_GCM 0x1087u
#define CKA_TOKEN 0x0001u
#define CKA_LABEL 0x0003u
#define CKA_VALUE_LEN 0x0161u
#define CKA_EC_PARAMS 0x0180u

static inline void give_up(const char *what, int error)
{
    fprintf(stderr, "%s: %s\n", what, ringkeep_error_text(error));
    exit(1);
}

static inline void find_keyring(struct ringkeep_client *c, const char *label, unsigned char id[16])
{
    struct ringkeep_slot slots[64];
    size_t count = 0;
    const int error = ringkeep_slots(c, slots, 64, &count);
    if (error != RINGKEEP_OK) {
        give_up("keyrings", error);
    }
    for (size_t i = 0; i < count && i < 64; i++) {
        if (strcmp(slots[i].label, label) == 0) {
            memcpy(id, slots[i].keyring_id, 16);
            return;
        }
    }
    give_up(label, RINGKEEP_ERR_NOTFOUND);
}

static inline void login(struct ringkeep_client *c,
                         const unsigned char id[16],
                         const char *pin_file)
{
    char pin[256] = "";
    FILE *f = fopen(pin_file, "r");
    if (f == NULL || fgets(pin, sizeof pin, f) == NULL) {
        perror(pin_file);
        exit(1);
    }
    fclose(f);
    pin[strcspn(pin, "\n")] = 0;
    const int error = ringkeep_login(c, id, RINGKEEP_ROLE_KRCO, pin, strlen(pin));
    if (error != RINGKEEP_OK) {
        give_up("login", error);
    }
}

/* Parses the arguments KEYRING PIN_FILE, opens the configuration from RINGKEEP_CONF or the default
 * locations, and logs in. */
static inline struct ringkeep_client *begin(int argc, char **argv, unsigned char id[16])
{
    struct ringkeep_client *c = NULL;
    const char *text = "";
    if (argc < 3) {
        fprintf(stderr, "usage: %s KEYRING PIN_FILE [COUNT]\n", argv[0]);
        exit(2);
    }
    if (ringkeep_open(NULL, &c, &text) != RINGKEEP_OK) {
        fprintf(stderr, "%s\n", text);
        exit(1);
    }
    find_keyring(c, argv[1], id);
    login(c, id, argv[2]);
    return c;
}

/* A key generation callback that stores the private key's id. */
static inline bool keep_id(void *arg, const struct ringkeep_object *object)
{
    if (object->is_private) {
        memcpy(arg, object->object_id, 16);
    }
    return true;
}

/* Generates a P-256 key pair in the keyring. If `token` is false it is a session object instead,
 * and cb receives the private key as a blob. */
static inline void make_key(struct ringkeep_client *c,
                            const unsigned char id[16],
                            bool token,
                            ringkeep_object_cb cb,
                            void *arg)
{
    static const unsigned char p256[] = {
        0x06, 0x08, 0x2a, 0x86, 0x48, 0xce, 0x3d, 0x03, 0x01, 0x07
    };
    struct ringkeep_data private_list = { 0 }, public_list = { 0 };
    int error = ringkeep_put_flag(&private_list, CKA_TOKEN, token);
    error = error == RINGKEEP_OK ? ringkeep_put_flag(&public_list, CKA_TOKEN, token) : error;
    error =
        error == RINGKEEP_OK ? ringkeep_put(&public_list, CKA_EC_PARAMS, p256, sizeof p256) : error;
    if (error == RINGKEEP_OK) {
        const struct ringkeep_keygen_params params = { CKM_EC_KEY_PAIR_GEN, private_list.data,
                                                       private_list.size,   public_list.data,
                                                       public_list.size,    token };
        error = ringkeep_generate_with(c, id, &params, cb, arg);
    }
    ringkeep_data_free(&private_list);
    ringkeep_data_free(&public_list);
    if (error != RINGKEEP_OK) {
        give_up("generating a key", error);
    }
}

#endif
