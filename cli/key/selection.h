/* SPDX-License-Identifier: Apache-2.0 */
/* For commands that copy or destroy keys: NAME is an entire key, NAME@2 one version, and an object
 * id one object. All functions report their errors. */
#ifndef RINGKEEP_CLI_KEY_SELECTION_H
#define RINGKEEP_CLI_KEY_SELECTION_H

#include "cli/key/match.h"
#include "client/named/copy.h"

/* Selects the objects that the second argument names, or all of them with --all-objects. */
enum err key_select(struct cli *s,
                    const struct record_store *store,
                    bool to_destroy,
                    struct inventory *v) MUST_USE;
/* Selects objects to copy out of x->from. A guarded key is refused, or skipped by --all-objects. */
enum err key_select_outgoing(struct cli *s, struct named_copy *x, struct inventory *v) MUST_USE;
/* Destroys the selected items in one transaction. `what` begins an error message. If the caller
 * `repeats`, ERR_CONFLICT is not reported. */
enum err key_destroy_selected(struct cli *s,
                              const struct record_store *store,
                              struct inventory *v,
                              const char *what,
                              bool repeats) MUST_USE;

/* A copy operation whose warnings go to standard error and into the JSON result. */
struct key_copy {
    struct named_copy x;
    struct cli *s;
    json_t *warnings;
    void *arg; /* context for the caller's callbacks, which receive this structure */
};
void key_copy_init(struct key_copy *k, struct cli *s, enum stored_operation operation);
void key_copy_drop(struct key_copy *k);
#define KEY_COPY_SCOPED __attribute__((cleanup(key_copy_drop))) struct key_copy
/* Sets the exit code, adds the copy's warnings to the command's result, and returns that. */
json_t *key_copy_result(struct key_copy *k, json_t *result);

#endif
