/* SPDX-License-Identifier: Apache-2.0 */
/* What people mean by the bytes of a password: files end in a line end, begin with a
 * byte-order mark or are UTF-16, and programs pass on all of it. A password is its text
 * without those. Pure; any thread; forms hold passwords: wipe them. */
#ifndef RINGKEEP_PROTO_PASSWORD_H
#define RINGKEEP_PROTO_PASSWORD_H

#include "base/bytes.h"
#include "base/limits.h"

/* The text: no mark before it, no line ends behind it, UTF-16 with its mark as UTF-8.
 * Returns its size, 0 where there is none, or one of over LIMIT_PASSWORD bytes. */
size_t password_text(struct bytes given, uint8_t out[LIMIT_PASSWORD]);

/* For new ones: no control character, nothing that nobody sees. ERR_REFUSED. */
enum err password_check(struct bytes text) MUST_USE;

/* A likely mistake, as the end of a sentence ("ends with a blank"), or NULL. Blanks and quotes are
 * valid in a password, so they are reported and never removed. */
const char *password_oddity(struct bytes given);

/* What a stored password may be where these bytes are given, the likeliest first: its text;
 * the bytes as they are; those without one line end, as files were once read. They differ in
 * what nobody sees, so that comparing all of them is one try. */
#define PASSWORD_FORMS 3u
struct password_forms {
    unsigned count;
    struct bytes form[PASSWORD_FORMS]; /* into text, and into what was given */
    uint8_t text[LIMIT_PASSWORD];
};
void password_forms(struct bytes given, struct password_forms *out);
void password_forms_wipe(struct password_forms *f);
#define PASSWORD_FORMS_SCOPED __attribute__((cleanup(password_forms_wipe))) struct password_forms

#endif
