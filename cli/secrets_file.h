/* SPDX-License-Identifier: Apache-2.0 */
/* The secrets file, which `setup --secrets-out` writes and `--secrets` reads. It is text with one
 * "name = value" line for each secret; docs/reference/configuration.md defines the format. */
#ifndef RINGKEEP_CLI_SECRETS_FILE_H
#define RINGKEEP_CLI_SECRETS_FILE_H

#include "cli/internal.h"

struct secret_kind {
    const char *purpose;     /* its name in the file, and in --PURPOSE-pin-file */
    const char *name;        /* for display */
    const char *use;         /* one line: what it is for */
    const char *replacement; /* one line: whether it can be changed or reset */
};
/* Returns the description of the secret for this purpose, or NULL if a secrets file cannot hold
 * it. */
const struct secret_kind *secret_kind_of(const char *purpose);

/* Reads one secret from the file of --secrets. out->size is 0 if that option is not given or the
 * file has no such line. Errors are reported, and never quote the file's content. */
enum err secrets_file_get(struct cli *s, const char *purpose, struct cli_password *out) MUST_USE;
/* Whether this text, which is modified, is a secrets file: it has the title of one, or only valid
 * lines and at least one secret. */
bool secrets_file_recognize(char *text);
/* Warns if the file of --secrets was generated for a cluster, which cannot be the new one. */
enum err secrets_file_warn_of_reuse(struct cli *s) MUST_USE;
/* With `--secrets -`, reads standard input once, for all calls of secrets_file_get until
 * secrets_file_drop_input. */
enum err secrets_file_take_input(struct cli *s) MUST_USE;
void secrets_file_drop_input(void);
/* Generates a secret for each purpose into a new file of mode 0600. Returns ERR_EXISTS if the path
 * exists. */
enum err secrets_file_create(struct cli *s,
                             const char *path,
                             const char *cluster,
                             const char *const *purposes,
                             size_t count) MUST_USE;

#endif
