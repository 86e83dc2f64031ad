/* SPDX-License-Identifier: Apache-2.0 */
/* The command line's side of multifactor quorum authentication (docs/operations/ped.md). Every
 * function reports its own errors. */
#ifndef RINGKEEP_CLIENT_CLI_PED_PED_H
#define RINGKEEP_CLIENT_CLI_PED_PED_H

#include "client/cli/internal.h"
#include "proto/ped/key_file.h"

/* -- the requester (requester.c) -- */

/* Checks --ped before the command runs. */
enum err ped_check_options(struct cli *s) MUST_USE;
/* Whether --ped replaces the password of this purpose. */
bool ped_replaces(const struct cli *s, const char *purpose);
/* owner_id, unless NULL, receives that of a quorum file. */
enum err ped_replacement(struct cli *s,
                         const char *purpose,
                         struct cli_password *out,
                         uint8_t *owner_id) MUST_USE;
/* This command's credential, bound to a plan or a quorum file unless q is NULL. */
enum err ped_credential_for(struct cli *s,
                            const struct ped_quorum *q,
                            struct cli_password *out) MUST_USE;
/* Whether ped_repeats will deal with this result, so that it is no error yet. */
bool ped_expects(enum err e);
/* Waits for the key holders if *e asks for them. True: send the command again. */
bool ped_repeats(struct cli *s, enum err *e);
/* Closes the command's requests, and wipes its credential. */
void ped_finish(struct cli *s, enum err e);

/* Has the holders of --keyring's KRCO make a password valid at a drill's temporary member. */
enum err ped_drill_login(struct cli *s, const struct cli_password *password) MUST_USE;

/* -- shared by the commands (common.c) -- */

/* Sends an auxiliary request, also under `seal`. */
enum err ped_query(struct cli *s, const struct cli_ask *ask, struct cli_reply *r) MUST_USE;
/* Empty if the reply lacks the field. */
struct bytes ped_reply_data(const struct cli_reply *r, const char *name);
/* Prints a reply; without --json, not its binary fields. */
enum err ped_output(struct cli *s, struct cli_reply *r) MUST_USE;
enum err ped_read_file(struct cli *s, const char *path, const char *kind, struct buf *out) MUST_USE;
/* Never replaces a file. */
enum err ped_write_file(struct cli *s,
                        const char *path,
                        const char *kind,
                        struct bytes content) MUST_USE;

/* -- holder keys (holder_key.c, token.c, fido2.c) -- */

enum err ped_key_read(struct cli *s, const char *path, struct ped_key_file *out) MUST_USE;
/* Asks for the passphrase or PIN. */
enum err ped_key_open(struct cli *s,
                      const struct ped_key_file *f,
                      struct secret *private_key) MUST_USE;

struct ped_device {
    const char *path; /* the PKCS#11 module, or the FIDO2 device (NULL: the only one) */
    const char *pin;
    struct ped_key_file *file; /* without a locator: a new one is made and stored here */
};
enum err ped_token_factor(struct cli *s,
                          const struct ped_device *d,
                          uint8_t factor[CRYPT_KEY]) MUST_USE;
enum err ped_fido2_factor(struct cli *s,
                          const struct ped_device *d,
                          uint8_t factor[CRYPT_KEY]) MUST_USE;

#endif
