/* SPDX-License-Identifier: Apache-2.0 */
/* The step before a command destroys something: it serves --dry-run, warns of the signs of a
 * mistake, and refuses a final loss that has one unless it is confirmed. proto/table/loss.def
 * declares the commands and their signs. */
#ifndef RINGKEEP_CLI_LOSS_H
#define RINGKEEP_CLI_LOSS_H

#include "cli/cli.h"

struct loss {
    char signs[LIMIT_PREVIEW]; /* empty if nothing suggests a mistake */
    bool recoverable;          /* a grace period can undo it, so it needs no confirmation */
    const char *name;          /* of the target; --confirm gives it, or a person types it */
    const char *given;         /* how the command line names the target, which confirms too */
    const char *target;        /* its kind, if that is not the one in loss.def */
    const char *keyring;       /* the keyring that holds the target, or NULL */
    struct json_t *warnings;   /* if set, this array also gets the warnings that are printed */
    /* If set, it is called after the warning and before the question, and prompts for passwords. */
    enum err (*prompt)(void *arg);
    void *arg;
};
void loss_add_sign(struct loss *l, const char *format, ...) __attribute__((format(printf, 2, 3)));

/* Returns whether the command should go on. If not, *result is its result: ERR_OK after a dry run,
 * or a reported error. The format describes the act, as in "destroy key 'web'". It asks only if
 * this command has prompted for a password, because a script may have a terminal too. */
bool loss_proceeds(struct cli *s,
                   const struct loss *l,
                   enum err *result,
                   const char *format,
                   ...) MUST_USE __attribute__((format(printf, 4, 5)));

/* Whether this command looks for signs of a mistake. */
bool loss_is_announced(const struct cli_command *v);
/* Takes the signs and the target from the reply to a dry run, into which *l then points. Returns
 * the description of the act, or NULL for any other reply. */
const char *loss_from_reply(const struct cli_reply *r, struct loss *l);

#endif
