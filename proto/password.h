/* SPDX-License-Identifier: Apache-2.0 */
/* Normalizes passwords. A password file may end in a newline, begin with a byte order mark or be in
 * UTF-16, and applications pass all of that on. The password is the text without them. struct
 * password_forms holds passwords, so wipe it. Pure functions; thread-safe. */
#ifndef RINGKEEP_PROTO_PASSWORD_H
#define RINGKEEP_PROTO_PASSWORD_H

#include "base/bytes.h"
#include "base/limits.h"

/* Removes a byte order mark and trailing line endings, and converts UTF-16 with a mark to UTF-8.
 * Returns the size, or 0 if the result is empty or exceeds LIMIT_PASSWORD bytes. */
size_t password_text(struct bytes given, uint8_t out[LIMIT_PASSWORD]);

/* Checks a new password: ERR_REFUSED if it has control or invisible characters. */
enum err password_check(struct bytes text) MUST_USE;

/* Returns a phrase for a likely mistake, such as "ends with a blank", or NULL. Blanks, quotes
 * and comment signs are valid in a password, so they are reported and never removed. */
const char *password_oddity(struct bytes given);

/* The forms in which the given password may have been stored, most likely first: the normalized
 * text, the raw bytes, and the raw bytes without one line ending, as earlier releases read files.
 * They differ only in invisible characters, so comparing all of them counts as one attempt. */
#define PASSWORD_FORMS 3u
struct password_forms {
    unsigned count;
    struct bytes form[PASSWORD_FORMS]; /* point into `text` or the input */
    uint8_t text[LIMIT_PASSWORD];
};
void password_forms(struct bytes given, struct password_forms *out);
void password_forms_wipe(struct password_forms *f);
#define PASSWORD_FORMS_SCOPED __attribute__((cleanup(password_forms_wipe))) struct password_forms

#endif
