/* SPDX-License-Identifier: Apache-2.0 */
/* The fields of `key show` that say whether a secret key's derived keys are protected, what
 * that protection refuses, and what was taken from a key's template. */
#ifndef RINGKEEP_CLI_KEY_SECRECY_SHOW_H
#define RINGKEEP_CLI_KEY_SECRECY_SHOW_H

#include <jansson.h>

#include "base/bytes.h"

/* Adds only the fields that apply to the key with these attributes. */
void secrecy_describe_key(struct bytes attributes, json_t *to);

#endif
