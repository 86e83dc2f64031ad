/* SPDX-License-Identifier: Apache-2.0 */
/* Lets key holders stand in for the password of any command (docs/operations/ped.md). Every
 * function reports its own errors. */
#ifndef RINGKEEP_CLI_QUORUM_H
#define RINGKEEP_CLI_QUORUM_H

#include "cli/internal.h"
#include "proto/ped/key_file.h"

/* -- the requester (quorum.c) -- */

/* Checks --ped before the command runs. */
enum err ped_check_options(struct cli *s) MUST_USE;
/* Whether --ped replaces the password for this purpose, such as "po" or "domain". */
bool ped_replaces(const struct cli *s, const char *purpose);
/* Gets the credential that replaces a password. owner_id (optional) gets a quorum file's owner. */
enum err ped_replacement(struct cli *s,
                         const char *purpose,
                         struct cli_password *out,
                         uint8_t *owner_id) MUST_USE;
/* Gets this command's credential, bound to the planned or loaded quorum `q` unless it is NULL. */
enum err ped_credential_for(struct cli *s,
                            const struct ped_quorum *q,
                            struct cli_password *out) MUST_USE;
/* Whether ped_repeats will handle this result, so that it must not be reported as an error. */
bool ped_expects(enum err e);
/* Waits for the key holders if *e is ERR_PED_PENDING. Returns true to resend the command. */
bool ped_repeats(struct cli *s, enum err *e);
/* Closes the command's requests, and wipes its credential. */
void ped_finish(struct cli *s, enum err e);

/* -- shared by the commands (quorum_io.c) -- */

/* Sends an auxiliary request, even under `ringkeep seal`, which does not send the main request. */
enum err ped_query(struct cli *s, const struct cli_ask *ask, struct cli_reply *r) MUST_USE;
/* Prints a reply. Its binary fields and its "text" field appear only with --json. */
enum err ped_output(struct cli *s, struct cli_reply *r) MUST_USE;
enum err ped_read_file(struct cli *s, const char *path, const char *kind, struct buf *out) MUST_USE;
/* Encodes and writes a PED file of this kind. Never replaces an existing file. */
enum err ped_write_file(struct cli *s,
                        const char *path,
                        const char *kind,
                        struct bytes content) MUST_USE;

#endif
