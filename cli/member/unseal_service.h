/* SPDX-License-Identifier: Apache-2.0 */
/* What `setup`, `init` and `cluster unseal` do with the files of ringkeep-authorize.service. */
#ifndef RINGKEEP_CLI_MEMBER_UNSEAL_SERVICE_H
#define RINGKEEP_CLI_MEMBER_UNSEAL_SERVICE_H

#include "host/auto_unseal.h"
#include "cli/internal.h"

/* Replaces the service's pin, because it would refuse a changed core. This happens only for root
 * and the machine's own member. */
void unseal_service_pin(const struct cli *s, const struct known_core *core);
/* Replaces the credential, unless the new one cannot be written or does not open. */
bool unseal_service_store(struct cli *s, const struct cli_password *p);
/* Implements `cluster unseal --test-credential`. */
enum err unseal_service_test(struct cli *s) MUST_USE;

#endif
