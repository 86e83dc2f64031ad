/* SPDX-License-Identifier: Apache-2.0 */
/* Keeps the MTK in a TPM 2 NV index under a PCR policy, by running tpm2-tools. The key travels only
 * through pipes. After ERR_IO, base/syserr.h has the cause. For single-threaded processes. */
#ifndef RINGKEEP_BASE_TPM_H
#define RINGKEEP_BASE_TPM_H

#include "base/bytes.h"

#define TPM_FILE "mtk.tpm" /* in the member's directory: "INDEX PCRS TCTI\n" */
#define TPM_DEVICE "/dev/tpmrm0"

struct tpm_index {
    char index[11]; /* "0x01234567" */
    char pcrs[64];  /* of the SHA-256 bank: "0,7" */
    char tcti[256]; /* how tpm2-tools reach the TPM */
};

/* Up to eight numbers from 0 to 23, separated by commas. */
bool tpm_pcrs_valid(const char *text);
enum err tpm_index_parse(struct bytes text, struct tpm_index *out) MUST_USE;
/* ERR_NOTFOUND: there is no such file. */
enum err tpm_index_load(const char *path, struct tpm_index *out) MUST_USE;
enum err tpm_index_save(const char *path, const struct tpm_index *t) MUST_USE;

/* Defines the index for the PCRs' present values, writes the key and forbids further writes. */
enum err tpm_store(const struct tpm_index *t, struct bytes key) MUST_USE;
/* *fd is a pipe that holds the key. The caller closes it. */
enum err tpm_fetch(const struct tpm_index *t, int *fd) MUST_USE;
enum err tpm_erase(const struct tpm_index *t) MUST_USE;

#endif
