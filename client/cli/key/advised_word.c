/* SPDX-License-Identifier: Apache-2.0 */
/* Quotes labels for advised commands. */
#include "client/cli/key/advised_word.h"

static struct advised_word word_or(const char *label, const char *placeholder)
{
    struct advised_word word;
    if (label[0] == '-' ||
        !shell_word_format(label, SHELL_QUOTES_IF_NEEDED, word.text, sizeof word.text)) {
        (void)snprintf(word.text, sizeof word.text, "%s", placeholder);
    }
    return word;
}

struct advised_word advised_keyring(const char *label)
{
    return word_or(label, "KEYRING");
}

struct advised_word advised_key(const char *label)
{
    return word_or(label, "LABEL");
}
