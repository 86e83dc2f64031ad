/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the cleartext header of a file that systemd-creds has encrypted. Thread-safe. */
#ifndef RINGKEEP_BASE_CRYPT_SYSTEMD_CREDENTIAL_H
#define RINGKEEP_BASE_CRYPT_SYSTEMD_CREDENTIAL_H

#include "base/bytes.h"

/* The PCRs to whose values systemd-creds has bound a credential that begins with this text. Returns
 * 0 for one that uses no TPM, and for an unknown format. */
uint64_t systemd_credential_pcrs(struct bytes text);

#endif
