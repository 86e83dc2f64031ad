/* SPDX-License-Identifier: Apache-2.0 */
/* The files of ringkeep-authorize.service: its pin of the core, and the credential with the CO
 * password that it needs until the cluster version allows an unseal key. */
#ifndef RINGKEEP_CLI_MEMBER_UNSEAL_SERVICE_H
#define RINGKEEP_CLI_MEMBER_UNSEAL_SERVICE_H

#include "cli/internal.h"

#define UNSEAL_SERVICE "ringkeep-authorize.service"
#define UNSEAL_STATE_DIRECTORY "/var/lib/ringkeep-authorize"
#define UNSEAL_CREDENTIAL "/etc/ringkeep/co.cred"

/* Replaces the service's pin, because it would refuse a changed core. This happens only for root
 * and the machine's own member. */
void unseal_service_pin(const struct cli *s, const struct known_core *core);
/* Replaces the credential, unless the new one cannot be written or does not open. */
enum err unseal_credential_store(struct cli *s, const struct cli_password *p) MUST_USE;
/* *pcrs receives the mask of boot measurements to which it is bound. */
enum err unseal_credential_read(struct cli *s, struct cli_password *out, uint64_t *pcrs) MUST_USE;
/* Deletes it if it exists. `stamp` is the field co_password_stamp of `status`. */
enum err unseal_credential_delete(struct cli *s, const char *stamp) MUST_USE;
/* Whether the CO still has the password from the time of that deletion. */
bool unseal_credential_was_current(const char *stamp);

#endif
