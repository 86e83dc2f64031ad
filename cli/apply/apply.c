/* SPDX-License-Identifier: Apache-2.0 */
/* `ringkeep apply`, and the order of its steps. */
#include "cli/apply/apply.h"

#include <poll.h>

#include "base/parse.h"
#include "cli/apply/step.h"

#define WAIT_S 30u
#define ATTEMPTS 3u /* in a row without progress */
#define ATTEMPTS_IN_ALL 32u
#define RETRY_MS 500

static enum err take_steps(struct apply *a, bool planning)
{
    a->planning = planning;
    a->planned = 0;
    TRY(apply_members(a));
    TRY(apply_key_grace(a));
    TRY(apply_clients(a));
    TRY(apply_keyrings(a));
    return apply_client_roles(a);
}

static enum err converge_cluster(struct apply *a)
{
    const bool dry_run = a->s->options.dry_run;
    a->planning = dry_run;
    TRY(apply_survey(a));
    TRY(apply_unseal(a));
    if (a->serving != NULL && step_state(a, a->serving) != STATE_MEMBER_AUTHORIZED) {
        return cli_error(a->s, ERR_SEALED,
                         "a dry run cannot compare a sealed cluster; run 'ringkeep cluster "
                         "unseal' first");
    }
    TRY(take_steps(a, true));
    if (dry_run) {
        return ERR_OK;
    }
    if (a->planned > 0) {
        TRY(take_steps(a, false));
    }
    apply_client_slots(a);
    return ERR_OK;
}

/* A busy member may answer too late. The next attempt sees whether the step took effect. */
static enum err converge_with_retries(struct apply *a, enum err (*converge)(struct apply *a))
{
    for (unsigned attempt = 1, in_a_row = 0;; attempt++) {
        a->taken = 0;
        const enum err e = converge(a);
        in_a_row = a->taken > 0 ? 1 : in_a_row + 1;
        if (!step_is_transient(e) || a->gave_up || a->s->options.dry_run || in_a_row == ATTEMPTS ||
            attempt == ATTEMPTS_IN_ALL) {
            return e;
        }
        (void)fputs(CLI_REMARK "trying again\n", a->s->err);
        (void)poll(NULL, 0, RETRY_MS);
    }
}

enum err apply_run(struct apply *a, enum err (*converge)(struct apply *a))
{
    const struct declaration *d = a->d;
    a->wait_ms = 1000 * (d->wait_s == NULL ? WAIT_S : decimal_or(d->wait_s, UINT32_MAX, WAIT_S));
    const enum err e = converge_with_retries(a, converge);
    admin_socket_end();
    password_wipe(&a->po);
    password_wipe(&a->co);
    for (size_t i = 0; i < d->member_count; i++) {
        json_decref(a->status[i]);
    }
    return e;
}

enum err apply_declaration(struct cli *s,
                           const struct declaration *d,
                           FILE *progress,
                           json_t *changes)
{
    struct apply a = { .s = s, .d = d, .progress = progress, .changes = changes };
    return apply_run(&a, converge_cluster);
}

enum err cli_apply(struct cli *s)
{
    DECLARATION_SCOPED d = { 0 };
    json_auto_t *changes = json_array();
    const struct cli_options *o = &s->options;
    if (o->source_count > 0 || o->ped_count > 0) {
        return cli_error(s, ERR_USAGE,
                         "apply takes passwords only from the files that the declaration names, "
                         "or from --secrets");
    }
    TRY(declaration_read(s, s->argument[0], &d));
    if ((o->socket != NULL || o->via != NULL) &&
        (d.members->socket != NULL || d.members->via != NULL)) {
        return cli_error(s, ERR_USAGE,
                         "the declaration says how to reach its members; omit --socket, --via and "
                         "--member");
    }
    const enum err e = apply_declaration(s, &d, output_is_json(s) ? NULL : s->out, changes);
    (void)password_name_refused(s, e);
    const size_t count = json_array_size(changes);
    if (e != ERR_OK) {
        output_json_rows(s, changes); /* a failure lists the steps before it */
    }
    TRY(e);
    json_t *result = json_pack("{sb,sO}", "changed", count > 0 && !o->dry_run, "rows", changes);
    if (count == 0 || o->dry_run) {
        return output_result(
            s, result, count == 0 ? "nothing to change\n" : "nothing was changed (dry run)\n");
    }
    return output_result(s, result, "%zu change%s made\n", count, count == 1 ? "" : "s");
}
