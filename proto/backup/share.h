/* SPDX-License-Identifier: Apache-2.0 */
/* A share of the recovery key as its holder keeps it, on paper or in a file: 22 words with a
 * checksum, optionally protected by a PIN (docs/internals/formats.md 10). The struct holds a
 * secret, so wipe it. Pure functions; thread-safe. */
#ifndef RINGKEEP_PROTO_BACKUP_SHARE_H
#define RINGKEEP_PROTO_BACKUP_SHARE_H

#include "base/bytes.h"

#define BACKUP_SHARE 44u                                    /* encoded size in bytes */
#define BACKUP_SHARE_TEXT (BACKUP_SHARE / 2u * 6u)          /* as words, including the NUL */
#define BACKUP_SHARE_SENT 33u                               /* size of x and y, as sent to a core */
#define BACKUP_SHARE_TITLE "# Ringkeep recovery key, share" /* begins a share's file */

struct backup_share {
    uint8_t x, needed;
    bool pin;       /* y is protected by a PIN */
    uint8_t tag[4]; /* identifies the recovery key in each of its shares */
    uint8_t y[32];
};
void backup_share_wipe(struct backup_share *s);
#define BACKUP_SHARE_SCOPED __attribute__((cleanup(backup_share_wipe))) struct backup_share

void backup_share_write(const struct backup_share *s, char out[BACKUP_SHARE_TEXT]);
/* Parses a share as typed or saved. Case and separators do not matter, and lines that begin with #
 * are ignored. ERR_MALFORMED: not 22 words; ERR_DATA_INVALID: the checksum shows that a word is
 * wrong. */
enum err backup_share_read(const char *text, struct backup_share *out) MUST_USE;
/* Applies or removes the PIN protection of y, which runs scrypt. A wrong PIN is not detected: it
 * yields a different y. */
enum err backup_share_toggle_pin(struct backup_share *s, struct bytes pin) MUST_USE;

#endif
