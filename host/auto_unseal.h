/* SPDX-License-Identifier: Apache-2.0 */
/* The credential of automatic unsealing, and two notes about it that root writes and the daemon
 * reads. The notes hold nothing that is derived from the password. Thread-safe. */
#ifndef RINGKEEP_HOST_AUTO_UNSEAL_H
#define RINGKEEP_HOST_AUTO_UNSEAL_H

#include "base/bytes.h"

#define UNSEAL_CREDENTIAL "/etc/ringkeep/co.cred"
#define UNSEAL_STATE_DIRECTORY "/var/lib/ringkeep-authorize"
#define UNSEAL_FIX "ringkeep setup --auto-unseal"
#define UNSEAL_TRIAL_VALID_MIN 30u /* three periods of ringkeep-authorize-check.timer */
#define UNSEAL_TEXT 72u

/* Describes the present file by its size and time, which the daemon can see too. Writes "" if there
 * is no credential. */
void unseal_credential_id(char out[UNSEAL_TEXT]);

/* The result of the last login with the stored password. */
struct unseal_login {
    char credential[UNSEAL_TEXT];
    char core[UNSEAL_TEXT];  /* the identity key, in hex */
    char stamp[UNSEAL_TEXT]; /* co_password_stamp of `status` */
    bool accepted;
};
enum unseal_password { UNSEAL_UNTRIED, UNSEAL_ACCEPTED, UNSEAL_REFUSED, UNSEAL_OUTDATED };
void unseal_login_begin(struct unseal_login *l, const uint8_t id_pub[32], const char *stamp);
/* Says from the note what a login like this one would do. */
enum unseal_password unseal_login_predict(const struct unseal_login *l);
enum err unseal_login_note(const struct unseal_login *l) MUST_USE;

/* The result of the last attempt to decrypt the credential. It ends with a reboot. */
enum unseal_trial { UNSEAL_NO_TRIAL, UNSEAL_OPENS, UNSEAL_OPENS_BY_PCRS, UNSEAL_DOES_NOT_OPEN };
/* Returns UNSEAL_NO_TRIAL if the note has expired, or is about another credential. */
enum unseal_trial unseal_trial_read(const char *credential);
enum err unseal_trial_note(const char *credential, enum unseal_trial result) MUST_USE;

#endif
