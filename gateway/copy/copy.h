/* SPDX-License-Identifier: Apache-2.0 */
/* `ringkeep-gateway vault-copy` (docs/integrations/coming-from-vault.md). */
#ifndef RINGKEEP_GATEWAY_COPY_COPY_H
#define RINGKEEP_GATEWAY_COPY_COPY_H

#include "gateway/gateway.h"

struct copy_patterns {
    const char *patterns[LIMIT_COPY_SKIPPED];
    size_t count;
};

struct copy_options {
    const char *url, *mount, *token_file, *ca_file, *given_namespace;
    struct copy_patterns skipped, roles, fields; /* --skip, --with-role and --ignore-field */
    bool dry_run, make_exportable, plain_export, overwrite, with_rotation, without_retired;
    struct buf token, ca;                  /* the texts of the two files */
    char prefix[LIMIT_COPY_NAMESPACE + 2]; /* the namespace with a final slash, or empty */
};

/* Checks the options and reads their files, while the process still has the caller's rights. */
enum err copy_prepare(struct copy_options *o) MUST_USE;
/* Prints the report. Succeeds only if everything was copied, or in a dry run, would be. */
enum err copy_command(struct gateway *g, struct copy_options *o) MUST_USE;

#endif
