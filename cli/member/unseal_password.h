/* SPDX-License-Identifier: Apache-2.0 */
/* Uses a stored CO password, until an unseal key replaces it. That takes more care than a person
 * needs: the member may be a copy, each wrong password uses one of the CO's attempts, and the CO's
 * login lifts the cluster's tamper mark. */
#ifndef RINGKEEP_CLI_MEMBER_UNSEAL_PASSWORD_H
#define RINGKEEP_CLI_MEMBER_UNSEAL_PASSWORD_H

#include "base/crypt/digest.h"
#include "cli/member/unseal_store.h"

struct stored_password {
    uint64_t sealed_ms;           /* when the wait for peers began, or 0 */
    char accepted[LIMIT_NAME];    /* the core's stamp at the last test */
    uint8_t refused[DIGEST_SIZE]; /* of that stamp and a password, which is not sent again */
    enum err refusal;
};

/* Fails if the member has a tamper event, or if it cannot know that for want of a majority. */
enum err unseal_check_tamper(struct cli *s, bool needs_majority) MUST_USE;
/* The password is in the service's credential, or in the file of --co-pin-file or --secrets. */
bool stored_password_exists(struct cli *s);
/* Call at each poll of a sealed member. It logs in once the peers have had their time. */
enum err stored_password_unseal(struct cli *s,
                                struct stored_password *p,
                                const struct cli_reply *status) MUST_USE;
/* Finds an unusable password before an outage needs it. Only the service logs in for that. */
enum err stored_password_test(struct cli *s,
                              struct stored_password *p,
                              const struct cli_reply *status) MUST_USE;
/* Gives the member a new unseal key. */
enum err stored_password_convert(struct cli *s,
                                 struct stored_password *p,
                                 const struct cli_reply *status,
                                 struct unseal_renewal n) MUST_USE;

#endif
