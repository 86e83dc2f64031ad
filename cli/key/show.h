/* SPDX-License-Identifier: Apache-2.0 */
/* Prints a key's settings, attributes and versions. */
#ifndef RINGKEEP_CLI_KEY_SHOW_H
#define RINGKEEP_CLI_KEY_SHOW_H

#include "cli/key/match.h"
#include "client/named/record.h"

/* Either `key` or `m` may be NULL. The versions are listed only if both are given. */
void key_show(struct cli *s, const struct ringkeep_named *key, const struct key_match *m);
/* Prints the settings and the enforced state, and the versions if their states differ. */
enum err key_show_configured(struct cli *s,
                             const struct record_store *store,
                             const struct key_match *m) MUST_USE;
/* Prints `fields`, which it frees, and then the key's attributes. */
void key_show_after(struct cli *s, json_t *fields, const struct key_match *m);
/* Prints each field of a JSON object on a line of its own. */
void key_show_fields(struct cli *s, json_t *fields);

#endif
