/* SPDX-License-Identifier: Apache-2.0 */
/* A share of a recovery key as its holder keeps it: 22 words with a checksum, on paper or in a
 * file, and under a PIN where he wants one (docs/internals/formats.md 10). Holds a secret: wipe
 * it. Pure functions, any thread. */
#ifndef RINGKEEP_PROTO_BACKUP_SHARE_H
#define RINGKEEP_PROTO_BACKUP_SHARE_H

#include "base/bytes.h"

#define BACKUP_SHARE 44u                           /* bytes */
#define BACKUP_SHARE_TEXT (BACKUP_SHARE / 2u * 6u) /* its words, with the zero */
#define BACKUP_SHARE_SENT 33u                      /* x, y: what goes to a core */

struct backup_share {
    uint8_t x, needed;
    bool pin;       /* y lies under a PIN */
    uint8_t tag[4]; /* the same in all shares of a key */
    uint8_t y[32];
};
void backup_share_wipe(struct backup_share *s);
#define BACKUP_SHARE_SCOPED __attribute__((cleanup(backup_share_wipe))) struct backup_share

void backup_share_write(const struct backup_share *s, char out[BACKUP_SHARE_TEXT]);
/* As people type or save it: in any letter case, with whatever between the words; lines that begin
 * with # are no part of it. ERR_MALFORMED: not 22 words; ERR_DATA_INVALID: the checksum says that
 * a word is wrong. */
enum err backup_share_read(const char *text, struct backup_share *out) MUST_USE;
/* Puts y under the PIN or takes it out: with a wrong PIN it becomes another y. Takes scrypt's
 * time. */
enum err backup_share_turn(struct backup_share *s, struct bytes pin) MUST_USE;

#endif
