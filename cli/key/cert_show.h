/* SPDX-License-Identifier: Apache-2.0 */
/* Describes stored certificates. */
#ifndef RINGKEEP_CLI_KEY_CERT_SHOW_H
#define RINGKEEP_CLI_KEY_CERT_SHOW_H

#include "cli/key/cert_source.h"

/* Adds a certificate's fields to a row. A value that is no certificate gets only a state. */
enum err cert_describe(struct bytes der, json_t *row) MUST_USE;
/* Adds the certificate_ fields of `key show`, if the key has a certificate. Reports its errors. */
enum err cert_describe_key(struct cli *s,
                           const struct record_store *store,
                           const struct key_match *key,
                           json_t *to) MUST_USE;

#endif
