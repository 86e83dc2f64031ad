/* SPDX-License-Identifier: Apache-2.0 */
/* Keeps the MTK in a TPM 2 NV index under a PCR policy, by running tpm2-tools. The key travels only
 * through pipes. After ERR_IO, base/syserr.h has the cause. For single-threaded processes.
 *
 * The NV index is chosen at random in the owner's range. It has 32 bytes, the attributes
 * `policyread`, `policywrite`, `writeall` and `writedefine`, and a `PolicyPCR` over the SHA-256
 * bank. It is write-locked at enrollment. `tpm2_nvread` writes the key to a pipe, which the
 * launcher passes unread to the key manager. */
#ifndef RINGKEEP_HOST_TPM_H
#define RINGKEEP_HOST_TPM_H

#include "base/bytes.h"

#define TPM_FILE "mtk.tpm" /* in the member's directory: "INDEX PCRS TCTI\n" */
/* These files have TPM_FILE's format, and name a second index while the MTK is being moved. */
#define TPM_FILE_NEXT "mtk.tpm.next"
#define TPM_FILE_PREVIOUS "mtk.tpm.previous"
#define TPM_FILE_CHOSEN "mtk.tpm.chosen" /* exists if the member's owner has named the PCRs */
/* No firmware measures into this PCR, and the operating system can neither extend nor reset it. It
 * stands for an empty list, which TPM_FILE cannot hold, and with which systemd 252 writes a
 * credential that it cannot open. */
#define TPM_PCR_CONSTANT 22u
#define TPM_PCRS_NONE "22"
#define TPM_PCRS_SECURE_BOOT "7" /* the default of releases before 2.0.0 */
#define TPM_ATTEMPTS 5u          /* attempts at a command that a PCR extension interrupts */
#define TPM_DEVICE "/dev/tpmrm0"

struct tpm_index {
    char index[11]; /* the NV index, such as "0x01234567" */
    char pcrs[64];  /* PCR numbers in the SHA-256 bank, such as "0,7" */
    char tcti[256]; /* how tpm2-tools reach the TPM */
};

/* Up to eight numbers from 0 to 23, separated by commas. */
bool tpm_pcrs_valid(const char *text);
enum err tpm_index_parse(struct bytes text, struct tpm_index *out) MUST_USE;
/* ERR_NOTFOUND: there is no such file. */
enum err tpm_index_load(const char *path, struct tpm_index *out) MUST_USE;
enum err tpm_index_save(const char *path, const struct tpm_index *t) MUST_USE;

enum tpm_binding {
    TPM_BOUND,      /* as intended, which includes TPM_PCRS_NONE */
    TPM_UNMEASURED, /* each PCR has its initial value, or software can reset it */
    TPM_NO_BANK,    /* the SHA-256 bank lacks a PCR, which the TPM silently omits from a policy */
    TPM_UNCHOSEN    /* to TPM_PCRS_SECURE_BOOT, without TPM_FILE_CHOSEN; the launcher decides it */
};
enum err tpm_binding(const struct tpm_index *t, enum tpm_binding *out) MUST_USE;
/* Describes a weak or fragile binding and its remedy. NULL for TPM_BOUND. */
const char *tpm_binding_warning(enum tpm_binding binding);

/* Defines an empty index for the PCRs' present values. */
enum err tpm_define(const struct tpm_index *t) MUST_USE;
/* Writes the key and forbids further writes. */
enum err tpm_fill(const struct tpm_index *t, struct bytes key) MUST_USE;
/* Reads the key into a pipe, and returns the pipe's read end, which the caller closes. */
enum err tpm_fetch(const struct tpm_index *t, int *fd) MUST_USE;
enum err tpm_erase(const struct tpm_index *t) MUST_USE;
/* After a failure: whether the same call may succeed later without an administrator's help. */
bool tpm_failure_is_transient(void);

/* Whether an unfinished move in this member's directory may have left the MTK in an index. */
bool tpm_has_leftovers(const char *directory);
/* Erases the indexes of an unfinished move, but never the enrolled one, and removes their files. */
enum err tpm_erase_leftovers(const char *directory) MUST_USE;

#endif
