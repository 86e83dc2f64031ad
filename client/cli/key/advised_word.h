/* SPDX-License-Identifier: Apache-2.0 */
/* Quotes a keyring's or a key's label for a command that a message advises. */
#ifndef RINGKEEP_CLIENT_CLI_KEY_ADVISED_WORD_H
#define RINGKEEP_CLIENT_CLI_KEY_ADVISED_WORD_H

#include "base/shell_word.h"
#include "proto/stored/kind.h"

struct advised_word {
    char text[SHELL_WORD_SIZE(STORED_NAME_MAX)];
};

/* These give a placeholder for a label that is too long, or that would be read as an option. */
struct advised_word advised_keyring(const char *label);
struct advised_word advised_key(const char *label);

#endif
