/* SPDX-License-Identifier: Apache-2.0 */
/* The command line's side of multifactor quorum authentication (docs/operations/ped.md). Every
 * function reports its own errors. */
#ifndef RINGKEEP_CLI_PED_PED_H
#define RINGKEEP_CLI_PED_PED_H

#include "cli/quorum.h"
#include "proto/ped/key_file.h"

/* In a restore drill, asks the KRCO's key holders to enable a temporary password for --keyring. */
enum err ped_drill_login(struct cli *s, const struct cli_password *password) MUST_USE;

/* -- holder keys (holder_key.c, token.c, fido2.c) -- */

enum err ped_key_read(struct cli *s, const char *path, struct ped_key_file *out) MUST_USE;
/* Unlocks the holder's private key, asking for the passphrase or PIN. */
enum err ped_key_open(struct cli *s,
                      const struct ped_key_file *f,
                      struct secret *private_key) MUST_USE;

struct ped_device {
    const char *path; /* PKCS#11 module or FIDO2 device; NULL selects the only FIDO2 device */
    const char *pin;
    struct ped_key_file *file; /* the key file; a missing locator is created and stored in it */
};
enum err ped_token_factor(struct cli *s,
                          const struct ped_device *d,
                          uint8_t factor[CRYPT_KEY]) MUST_USE;
enum err ped_fido2_factor(struct cli *s,
                          const struct ped_device *d,
                          uint8_t factor[CRYPT_KEY]) MUST_USE;

#endif
