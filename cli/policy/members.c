/* SPDX-License-Identifier: Apache-2.0 */
/* Sets HSM policies on all members, with a login of each core's own HSM SO. It checks every member
 * before it asks for the password, begins with this one, and stops at the first failure. */
#include "cli/policy/members.h"

#include <jansson.h>
#include <string.h>

#include "admin.pb-c.h"
#include "cli/policy/warning.h"
#include "proto/status.h"

struct target {
    const char *name, *id; /* id is NULL for this member */
    bool differs;
};
struct plan {
    const struct policy_changes *changes;
    struct policy_verdicts verdicts; /* of each policy, from a member where it changes */
    unsigned count, differing;
    struct target target[LIMIT_MEMBERS];
};

/* The targets borrow their texts from `list`. */
static enum err find_targets(struct admin_link *link, struct cli_reply *list, struct plan *p)
{
    CHALLENGE_SCOPED own = { 0 };
    char own_id[2 * ID_SIZE + 1];
    TRY(admin_challenge_get(link, &own));
    (void)hex_from(bytes_of(own.core.core_id, ID_SIZE), own_id);
    TRY(admin_call(link, &(struct admin_call){ .command = "member list" }, list));
    for (; p->count < list->reply->n_rows && p->count < LIMIT_MEMBERS; p->count++) {
        const Ringkeep__AdminRow *row = list->reply->rows[p->count];
        struct target *t = &p->target[p->count];
        *t = (struct target){ .name = status_row_text(row, "name"),
                              .id = status_row_text(row, "id") };
        if (strcmp(t->id, own_id) == 0) {
            *t = p->target[0];
            p->target[0] = (struct target){ .name = status_row_text(row, "name") };
        }
    }
    return ERR_OK;
}

/* The challenge proves that the other member answers, and not the one that relays. */
static enum err read_policies(struct admin_link *link, struct policy_set *out)
{
    CHALLENGE_SCOPED c = { 0 };
    REPLY_SCOPED r = { 0 };
    uint8_t values[POLICY_VALUES];
    TRY(admin_challenge_checked(link, &c));
    TRY(admin_call(link, &(struct admin_call){ .command = "policy list" }, &r));
    TRY(admin_reply_bytes(&link->failure, &r, "core", values, sizeof values));
    return policy_change_decode_set(bytes_of(values, sizeof values), out);
}

static enum err examine(struct cli *s, struct plan *p, struct target *t)
{
    struct admin_link link = cli_link(s);
    struct policy_set now, after;
    struct policy_verdicts v;
    link.peer = t->id;
    const enum err e = read_policies(&link, &now);
    if (e != ERR_OK) {
        return cli_error(s, e, "no member was changed, because %s cannot be read: %s", t->name,
                         link.failure.text);
    }
    TRY(policy_change_evaluate(POLICY_OF_HSM, p->changes, &now, NULL, &v, &after));
    if (policy_change_destroys(&v)) {
        return cli_error(s, ERR_POLICY,
                         "no member was changed, because the change is destructive at %s: remove "
                         "that member, set the policy there, and let it join again",
                         t->name);
    }
    for (unsigned i = 0; i < v.count; i++) {
        const bool changes = v.row[i].from != v.row[i].to;
        if (changes || p->verdicts.count == 0) {
            p->verdicts.row[i] = v.row[i];
        }
        t->differs = t->differs || changes;
    }
    p->verdicts.count = v.count;
    p->differing += t->differs;
    return ERR_OK;
}

static enum err set_one(struct admin_link *link,
                        const struct policy_changes *changes,
                        const struct admin_passwords *passwords)
{
    REPLY_SCOPED r = { 0 };
    uint8_t encoded[LIMIT_POLICY_CHANGES];
    const struct cli_extra extra = {
        .name = "changes", .data = bytes_of(encoded, policy_change_encode(changes, encoded))
    };
    const struct admin_call call = {
        .command = "policy set", .extra = &extra, .extra_count = 1, .passwords = passwords
    };
    TRY(admin_call(link, &call, &r));
    if (admin_socket_number(&r, "done") != 1) {
        return failure_set(&link->failure, ERR_POLICY, "%s", err_text(ERR_POLICY));
    }
    return ERR_OK;
}

static enum err set_differing(struct cli *s, const struct plan *p)
{
    ADMIN_PASSWORDS_SCOPED so = { .count = 0 };
    struct admin_link link = cli_link(s);
    unsigned left = p->differing;
    TRY(policy_warning_confirm(s, POLICY_OF_HSM, &p->verdicts));
    TRY(cli_report(s,
                   admin_passwords_begin(&link.failure, command_admin("policy set")->logins, &so),
                   &link.failure));
    TRY(admin_command_so_password(s, &so.password[0]));
    for (const struct target *t = p->target; t < p->target + p->count; t++) {
        if (!t->differs) {
            continue;
        }
        link.peer = t->id;
        const enum err e = set_one(&link, p->changes, &so);
        if (e != ERR_OK) {
            return cli_error(s, e,
                             "%s: %s. No further member was tried, and %u of %u have the change: "
                             "repeat the command at %s",
                             t->name, link.failure.text, p->count - left, p->count, t->name);
        }
        left--;
    }
    return ERR_OK;
}

static void print_warning(struct cli *s, const void *verdicts)
{
    policy_warning_print(s->out, POLICY_OF_HSM, verdicts);
}

static enum err show(struct cli *s, const struct plan *p)
{
    const char *changed = s->options.dry_run ? "would change" : "changed";
    json_t *rows = json_array();
    for (const struct target *t = p->target; t < p->target + p->count; t++) {
        output_text(s, "%s: %s\n", t->name, t->differs ? changed : "already set");
        (void)json_array_append_new(
            rows, json_pack("{ss,sb}", "member", t->name, "differed", t->differs));
    }
    if (s->options.dry_run) {
        output_section(s, print_warning, &p->verdicts);
    }
    return output_values(s, "{sb,sb,so}", "changed", p->differing > 0 && !s->options.dry_run,
                         "one_way", policy_warning_applies(POLICY_OF_HSM, &p->verdicts), "rows",
                         rows);
}

enum err policy_members_set(struct cli *s, const struct policy_changes *changes)
{
    REPLY_SCOPED list = { 0 };
    struct admin_link link = cli_link(s);
    struct plan p = { .changes = changes };
    TRY(cli_report(s, find_targets(&link, &list, &p), &link.failure));
    for (unsigned i = 0; i < p.count; i++) {
        TRY(examine(s, &p, &p.target[i]));
    }
    if (p.differing > 0 && !s->options.dry_run) {
        TRY(set_differing(s, &p));
    }
    return show(s, &p);
}
