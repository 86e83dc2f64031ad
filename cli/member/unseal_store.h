/* SPDX-License-Identifier: Apache-2.0 */
/* Keeps a member's unseal key, encrypted by each way, in the file unseal-key-COREID. That is JSON:
 * {"id": the key's public id, "ways": {NAME: the ciphertext in base64}}.
 *
 * A new key is first an offer, in a file whose name ends in ".offer". The core keeps the old key
 * until the new one is used, so one of the two files works wherever a replacement is interrupted.
 */
#ifndef RINGKEEP_CLI_MEMBER_UNSEAL_STORE_H
#define RINGKEEP_CLI_MEMBER_UNSEAL_STORE_H

#include <jansson.h>

#include "cli/member/unseal_key.h"
#include "cli/member/unseal_way.h"

struct unseal_store {
    uint8_t core_id[ID_SIZE];
    char path[CLI_PATH], offer_path[CLI_PATH];
    json_t *key;  /* NULL if there is no file */
    bool is_live; /* the core has this key */
    json_t *offer;
};
void unseal_store_drop(struct unseal_store *st);
#define UNSEAL_STORE_SCOPED __attribute__((cleanup(unseal_store_drop))) struct unseal_store
/* Reads the files of the member that has sent this reply to `status`. */
enum err unseal_store_load(struct cli *s,
                           const char *directory,
                           const struct cli_reply *status,
                           struct unseal_store *out) MUST_USE;

/* `file` is a store's key or offer, and may be NULL. */
const char *unseal_file_id(const json_t *file);
bool unseal_file_has(const json_t *file, const struct way *way);
bool unseal_file_has_exactly(const json_t *file, const struct ways *ways);
/* Whether the default way's credential depends on boot measurements. */
bool unseal_file_is_measured(const json_t *file, const struct ways *ways);
void unseal_file_decrypt(const json_t *file, const struct way *way, struct way_run *run);
/* Waits for that run. Unless it has printed the file's key, sets its failure and returns false. */
bool unseal_store_take(const struct unseal_store *st,
                       const json_t *file,
                       struct way_run *run,
                       struct unseal_key *out);
/* Has every way decrypt the offer. */
enum err unseal_store_test_offer(struct cli *s,
                                 const struct unseal_store *st,
                                 const struct ways *ways) MUST_USE;

struct unseal_renewal {
    const char *directory;
    const struct ways *ways;
    uint64_t pcrs;                 /* as in way_start_systemd_encrypt */
    const struct cli_password *co; /* as in unseal_key_set */
    /* Unless NULL, it can refuse the stored offer before the core learns of it. */
    enum err (*approve)(void *arg, const struct unseal_store *st);
    void *arg;
};
/* Makes a key, proves every way with it, and has it replace the core's and the stored one. */
enum err unseal_store_renew(struct cli *s,
                            const struct unseal_renewal *n,
                            struct unseal_store *out) MUST_USE;

#endif
