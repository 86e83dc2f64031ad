/* SPDX-License-Identifier: Apache-2.0 */
/* Parses the key backups and exports of Vault's and OpenBao's transit engine. No I/O. */
#ifndef RINGKEEP_CLIENT_TRANSIT_KEY_FILE_H
#define RINGKEEP_CLIENT_TRANSIT_KEY_FILE_H

#include <jansson.h>

#include "client/named/import.h"

struct transit_file {
    struct named_import key;
    char name[RINGKEEP_NAME_MAX + 1]; /* empty if the file has none */
    bool is_backup;
    bool is_wrapped;                     /* the caller sets it to read the answer of byok-export */
    bool needs_backup, has_certificates; /* what a description shows that an export would lose */
    bool raised_minimum; /* to exclude versions of an earlier convergent scheme from encryption */
    char why[256];       /* the cause of ERR_DATA_INVALID; never contains key material */
};
void transit_file_drop(struct transit_file *f);
#define TRANSIT_FILE_SCOPED __attribute__((cleanup(transit_file_drop))) struct transit_file

/* Whether a file that starts with these bytes is JSON, a backup in base64, or a table of `vault
 * read`. */
bool transit_file_detect(struct bytes start);
/* Both functions normalize `text` in place. *f must be zero at first. */
enum err transit_file_read(struct buf *text, struct transit_file *f) MUST_USE;
/* Adds the secrets of export/hmac-key to an export of the same key. */
enum err transit_file_add_hmac(struct buf *text, struct transit_file *f) MUST_USE;
/* Reads the `data` of keys/NAME: the settings, and from min_decryption_version on, the versions
 * without their material. */
enum err transit_file_describe(const json_t *shown, struct transit_file *f) MUST_USE;
/* Makes the key derive with hmac-sha256-counter. Set KEY_CONVERGENT first. */
enum err transit_file_use_counter(struct transit_file *f) MUST_USE;

/* From now on, JSON values are wiped when they are freed. */
void transit_wipe_json(void);

#endif
