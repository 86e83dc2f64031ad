/* SPDX-License-Identifier: Apache-2.0 */
/* The `hagroup` commands. They edit the client's group file, and never a cluster's configuration.
 */
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <unistd.h>

#include <jansson.h>

#include "base/file.h"
#include "base/os/command.h"
#include "base/os/os.h"
#include "base/random.h"
#include "base/shell_word.h"
#include "cli/client/register.h"
#include "cli/internal.h"
#include "client/ha/group.h"
#include "client/login.h"
#include "client/base/limits.h"
#include "client/named/record.h"
#include "client/include/ringkeep_blobs.h"
#include "client/route.h"
#include "proto/key/pkcs11_numbers.h"
#include "proto/key/template.h"
#include "proto/policy.h"
#include "proto/role.h"

struct edit {
    struct cli *s;
    struct ringkeep_client *client;
    int lock;
    char path[HA_PATH];
    struct ha_file file;
    struct ha_definition *d; /* the group that the first argument names */
    struct ha_group group;
    json_t *rows, *differences, *outdated;
};

static void edit_drop(struct edit *x)
{
    ha_group_close(&x->group, ringkeep_close);
    ringkeep_close(x->client);
    ha_file_drop(&x->file);
    file_close(&x->lock);
    json_decref(x->rows);
    json_decref(x->differences);
    json_decref(x->outdated);
}
#define EDIT_SCOPED __attribute__((cleanup(edit_drop))) struct edit

static struct ha_definition *find_group(struct edit *x, const char *label)
{
    for (unsigned i = 0; i < LIMIT_HA_GROUPS; i++) {
        if (strcmp(x->file.group[i].label, label) == 0) {
            return &x->file.group[i];
        }
    }
    return NULL;
}

static enum err begin(struct cli *s, struct edit *x, bool named)
{
    x->s = s;
    x->lock = -1;
    x->rows = json_array();
    x->differences = json_array();
    x->outdated = json_array();
    TRY(client_use_open(s, &x->client));
    x->lock = open(x->client->config.path, O_RDONLY | O_CLOEXEC);
    if (s->command->effect != ANSWER_READS && !os_file_try_lock(x->lock) && errno == EAGAIN) {
        return cli_error(s, ERR_BUSY,
                         "another hagroup command is running; try again when it has ended");
    }
    TRY(cli_checked(x->s, ha_file_read(x->client->config.path, x->path, &x->file)));
    if (ha_file_is_exposed(x->client->config.path, x->path)) {
        cli_warning(s, "every user can access the group secrets in %s; %s", x->path,
                    os_wording.restrict_file);
    }
    if (named) {
        x->d = find_group(x, s->argument[0]);
    } else {
        x->d = x->file.group;
    }
    if (x->d == NULL || (named && x->d->count == 0)) {
        (void)cli_error(s, ERR_NOTFOUND, "no HA group '%s'; see 'ringkeep hagroup list'",
                        s->argument[0]);
        return ERR_NOTFOUND;
    }
    return ERR_OK;
}

/* Writes the group file. In a directory of its own, root gives it to the owner of the client's key,
 * so that the application can read it. */
static enum err save(struct edit *x)
{
    BUF_SCOPED text = { 0 };
    TRY(ha_file_format(&x->file, &text));
    TRY(client_setup_write(x->s, x->path, buf_bytes(&text), 0600));
    if (!os_file_share_like(x->path, x->client->config.key)) {
        return cli_error(x->s, ERR_IO, "%s was saved; give it to the owner of the client's key",
                         x->path);
    }
    return ERR_OK;
}

static enum err save_and_confirm(struct edit *x)
{
    TRY(save(x));
    return output_ok(x->s);
}

/* -- naming members: LABEL, LABEL@CLUSTER or the keyring's id -- */

static bool is_named_by(const struct edit *x,
                        const struct ha_keyring *k,
                        const char *label,
                        const char *name)
{
    char text[LIMIT_NAME] = "";
    const struct ringkeep_client *c = x->client;
    do {
        if (memcmp(c->config.cluster_id, k->cluster_id, ID_SIZE) == 0) {
            (void)snprintf(text, sizeof text, "%.32s@%u", label, c->index_of_cluster);
        }
        c = c->more;
    } while (c != NULL);
    return strcmp(name, label) == 0 || strcmp(name, text) == 0 ||
           strcmp(name, hex_from(bytes_of(k->id, ID_SIZE), text)) == 0;
}

static bool is_named(const struct edit *x, const struct ha_keyring *k, const char *name)
{
    return is_named_by(x, k, k->label, name) ||
           (k->written[0] != '\0' && is_named_by(x, k, k->written, name));
}

static enum err check_unique(struct edit *x, const char *name, unsigned matches)
{
    if (matches > 1) {
        return cli_error(
            x->s, ERR_USAGE,
            "several clusters have a keyring '%s'; add the cluster's number, as in %s@1", name,
            name);
    }
    REQUIRE(
        matches == 1,
        cli_error(x->s, ERR_NOTFOUND,
                  "keyring '%s' was not found; see 'ringkeep slots' and 'ringkeep hagroup list'",
                  name));
    return ERR_OK;
}

static enum err find_member(struct edit *x, const char *name, unsigned *index)
{
    unsigned matches = 0;
    for (unsigned i = 0; i < x->d->count; i++) {
        if (is_named(x, &x->d->member[i], name)) {
            matches++;
            *index = i;
        }
    }
    return check_unique(x, name, matches);
}

static unsigned find_keyring(const struct edit *x, const char *name, struct ha_keyring *out)
{
    unsigned matches = 0;
    for (const struct ringkeep_client *c = x->client; c != NULL; c = c->more) {
        for (size_t i = 0; i < c->slots.count; i++) {
            struct ha_keyring k = { 0 };
            memcpy(k.cluster_id, c->config.cluster_id, ID_SIZE);
            memcpy(k.id, c->slots.slot[i].keyring_id, ID_SIZE);
            memcpy(k.label, c->slots.slot[i].label, sizeof k.label);
            output_clean(k.label);
            if (is_named(x, &k, name)) {
                matches++;
                *out = k;
            }
        }
    }
    return matches;
}

static enum err add_member(struct edit *x, const char *name)
{
    struct ha_keyring k = { 0 };
    TRY(check_unique(x, name, find_keyring(x, name, &k)));
    for (const struct ha_definition *d = x->file.group; d < x->file.group + LIMIT_HA_GROUPS; d++) {
        for (unsigned i = 0; i < d->count; i++) {
            if (memcmp(d->member[i].id, k.id, ID_SIZE) == 0) {
                return cli_error(x->s, ERR_EXISTS, "keyring '%s' is already in group '%s'", name,
                                 d->label);
            }
        }
    }
    if (x->d->count == RINGKEEP_HA_MEMBERS) {
        return cli_error(x->s, ERR_USAGE, "a group has at most %u members; remove one first",
                         RINGKEEP_HA_MEMBERS);
    }
    x->d->member[x->d->count++] = k;
    return ERR_OK;
}

/* -- synchronizing -- */

static const char other_password[] =
    "the group's passwords differ, or logins have failed there: "
    "run ringkeep keyring password on that keyring, or log in to it once";

static enum err log_in(struct edit *x)
{
    PASSWORD_SCOPED p = { .size = 0 };
    TRY(cli_checked(x->s, ha_group_open(x->client, x->d, client_open_cluster, &x->group)));
    TRY(password_get(x->s, "", "keyring password", false, &p));
    const struct client_credentials with = { .role = RINGKEEP_ROLE_KRCO,
                                             .password = bytes_of(p.data, p.size) };
    return cli_checked(x->s, ha_login(&x->group, &with));
}

static void on_refused(void *arg,
                       const char *member,
                       const struct ringkeep_object *o,
                       const char *why)
{
    struct edit *x = arg;
    char label[RINGKEEP_NAME_MAX + 1] = "", id[2 * ID_SIZE + 1], reason[2 * LIMIT_ERROR_TEXT];
    (void)record_name_of(o, CKA_LABEL, label);
    (void)hex_from(bytes_of(o->object_id, ID_SIZE), id);
    output_clean(label);
    (void)snprintf(reason, sizeof reason, "%s", why);
    output_clean(reason);
    (void)json_array_append_new(x->rows, json_pack("{ssssso?ss}", "member", member, "object", id,
                                                   "label", json_string(label), "reason", reason));
    output_text(x->s, "%s refused '%s' (%s): %s\n", member, label, id, reason);
}

static void on_warning(void *arg, const char *member, const char *text)
{
    const struct edit *x = arg;
    char line[RINGKEEP_NAME_MAX + 2 * LIMIT_ERROR_TEXT];
    (void)snprintf(line, sizeof line, "%s", text);
    output_clean(line);
    cli_warning(x->s, "at %s, %s", member, line);
}

static bool count_record(void *count, const struct ringkeep_record *record)
{
    (void)record;
    ++*(size_t *)count;
    return true;
}

static void note_credentials(const struct edit *x, const struct ha_member *m)
{
    size_t count = 0;
    for (unsigned kind = 0; kind < STORED_KINDS && count == 0; kind++) {
        if (stored_row(kind)->owner == STORED_OWNER_GATEWAY) {
            (void)ringkeep_record_list(m->client, m->id, stored_row(kind)->space, 0, count_record,
                                       &count);
        }
    }
    if (count > 0) {
        cli_note(x->s, "the gateway's tokens, roles and policies stay in %s", m->name);
    }
}

static void note_departure(const struct edit *x, const struct ha_member *m)
{
    if (ha_has_left(m)) {
        cli_warning(
            x->s,
            "another client has removed %s from its group, so keys that are destroyed there can "
            "return; copy that client's group file, or remove the keyring here and add it again",
            m->name);
    }
}

static enum err synchronize(struct edit *x)
{
    struct cli *s = x->s;
    struct ringkeep_ha_sync r = { .prune = s->options.prune, .on_refused = on_refused, .arg = x };
    x->group.on_warning = on_warning;
    TRY(cli_checked(x->s, ha_synchronize(&x->group, &r)));
    s->problem = r.refused > 0 || r.absent > 0;
    HA_EACH (&x->group, m) {
        if (m->error != 0) {
            cli_warning(s, "%s was not synchronized: %s", m->name,
                        m->error == (int)ERR_PIN_INCORRECT ? other_password
                                                           : ringkeep_error_text(m->error));
        } else {
            note_credentials(x, m);
            note_departure(x, m);
        }
    }
    return output_result(s,
                         json_pack("{sisisisisO}", "copied", (int)r.copied, "changed",
                                   (int)r.changed, "destroyed", (int)r.destroyed, "absent",
                                   (int)r.absent, "refused", x->rows),
                         "%s: %d copied, %d changed, %d destroyed, %d refused\n", x->d->label,
                         (int)r.copied, (int)r.changed, (int)r.destroyed, (int)r.refused);
}

enum err cli_hagroup_synchronize(struct cli *s)
{
    EDIT_SCOPED x = { 0 };
    TRY(begin(s, &x, true));
    if (s->options.dry_run) {
        return output_preview(
            s,
            "copy the missing keys between the %u keyrings of group %s, and apply its destructions "
            "to all%s",
            x.d->count, x.d->label,
            s->options.prune
                ? "; then remove the tombstones, so that a restore can bring destroyed keys back"
                : "");
    }
    TRY(log_in(&x));
    return synchronize(&x);
}

enum err cli_hagroup_recover(struct cli *s)
{
    EDIT_SCOPED x = { 0 };
    TRY(begin(s, &x, true));
    if (s->argument_count == 1) {
        TRY(log_in(&x));
        return synchronize(&x);
    }
    x.d->manual = strcmp(s->argument[1], "manual") == 0;
    x.d->keep_password = strcmp(s->argument[1], "relogin") == 0;
    if (!x.d->manual && !x.d->keep_password && strcmp(s->argument[1], "automatic") != 0) {
        return cli_error(s, ERR_USAGE, "the recovery mode must be automatic, relogin or manual");
    }
    return save_and_confirm(&x);
}

/* -- joining -- */

/* Checks that a keyring can join the group. Cloning a session key to it proves a common domain and
 * compatible policies, and stores nothing. */
static enum err check_member(const struct ha_member *first, const struct ha_member *m)
{
    BUF_SCOPED list = { 0 };
    HA_OBJECTS_SCOPED made = { 0 };
    struct ringkeep_policies p;
    TRY(ha_ping(m, LIMIT_REQUEST_MS));
    if (m->error == (int)ERR_PIN_INCORRECT) {
        client_text_set("%s", other_password);
    }
    TRY((enum err)m->error);
    TRY((enum err)ringkeep_policies(m->client, m->id, &p));
    if (p.effective[POLICY_PRIVATE_CLONING] == 0 || p.effective[POLICY_SECRET_CLONING] == 0) {
        client_text_set("cloning is off; turn on the policies private_cloning and secret_cloning");
        return ERR_POLICY;
    }
    if (m == first) {
        return ERR_OK;
    }
    TRY(template_put_u64(&list, CKA_VALUE_LEN, 32));
    TRY((enum err)ringkeep_generate(first->client, first->id, CKM_AES_KEY_GEN, list.data, list.size,
                                    NULL, 0, false, ha_objects_keep, &made));
    const struct ringkeep_key key = { made.object[0].object_id, made.blob[0].data,
                                      made.blob[0].size, NULL };
    const struct ringkeep_keyring from = { first->client, first->id }, to = { m->client, m->id };
    return (enum err)ringkeep_clone(&from, &to, &key, 1, NULL, NULL);
}

static enum err join(struct edit *x)
{
    struct ha_keyring same;
    size_t count = 0;
    const unsigned before = x->d->count;
    if (x->client->groups != NULL) {
        x->client->groups->only = false;
    }
    TRY(cli_checked(x->s, ringkeep_slots(x->client, NULL, 0, &count)));
    if (before == 0 && find_keyring(x, x->d->label, &same) > 0) {
        return cli_error(x->s, ERR_EXISTS, "a keyring is labeled '%s'; choose another label",
                         x->d->label);
    }
    for (size_t i = 1; i < x->s->argument_count; i++) {
        TRY(add_member(x, x->s->argument[i]));
    }
    TRY(log_in(x));
    HA_EACH (&x->group, m) {
        const enum err e = check_member(x->group.member, m);
        if (e != ERR_OK) {
            TRY(cli_checked(x->s, ha_blame(m, e, "; nothing was changed")));
        }
    }
    HA_EACH_OF (&x->group, ~0u << before, m) {
        TRY(cli_checked(x->s, ha_result(&x->group, m, ha_since_join(m))));
    }
    /* Mark the new members as behind first, so that they do not serve if the copying is
     * interrupted. */
    TRY(cli_checked(
        x->s, ha_markers_put(&x->group, x->group.member, x->group.all & (~0u << before) & ~1u)));
    TRY(save(x));
    return synchronize(x);
}

enum err cli_hagroup_create(struct cli *s)
{
    EDIT_SCOPED x = { 0 };
    TRY(begin(s, &x, false));
    if (!ha_label_is_valid(s->argument[0])) {
        return cli_error(
            s, ERR_USAGE,
            "a group's label must have 1 to %u letters, digits, dots, hyphens or underscores",
            LIMIT_LABEL);
    }
    if (find_group(&x, s->argument[0]) != NULL) {
        return cli_error(s, ERR_EXISTS, "group '%s' exists; extend it with 'ringkeep hagroup add'",
                         s->argument[0]);
    }
    x.d = find_group(&x, "");
    if (x.d == NULL) {
        return cli_error(s, ERR_USAGE, "a client has at most %u groups; remove one first",
                         LIMIT_HA_GROUPS);
    }
    (void)snprintf(x.d->label, sizeof x.d->label, "%s", s->argument[0]);
    TRY(secret_alloc(&x.d->secret, HA_SECRET));
    random_fill(random_system(), x.d->secret.data, HA_SECRET);
    x.d->keep_password = true;
    TRY(join(&x));
    cli_note(s,
             "applications keep the password in locked memory to log in to a cluster that returns; "
             "'ringkeep hagroup recover %s automatic' turns that off",
             SHELL_WORD(x.d->label, "GROUP"));
    cli_note(s,
             "only the KRCO synchronizes a keyring that returns, and applications from 'app add' "
             "log in as the CU; for those, run 'ringkeep hagroup synchronize %s' from a timer",
             SHELL_WORD(x.d->label, "GROUP"));
    return ERR_OK;
}

enum err cli_hagroup_add(struct cli *s)
{
    EDIT_SCOPED x = { 0 };
    TRY(begin(s, &x, true));
    return join(&x);
}

/* -- settings -- */

/* Logs in to the leaving keyring alone, because a group is often changed during an outage. */
static enum err mark_departure(struct edit *x, unsigned index)
{
    PASSWORD_SCOPED p = { .size = 0 };
    struct ha_definition alone = { .count = 1, .member = { x->d->member[index] } };
    struct ha_group g = { 0 };
    bool given = false;
    TRY(password_is_given(x->s, "", &given));
    REQUIRE(given, ERR_LOGIN_REQUIRED);
    TRY(password_get(x->s, "", "keyring password", false, &p));
    const struct client_credentials with = { .role = RINGKEEP_ROLE_KRCO,
                                             .password = bytes_of(p.data, p.size) };
    enum err e = ha_group_open(x->client, &alone, client_open_cluster, &g);
    if (e == ERR_OK) {
        e = ha_password_present(&g, &with, LIMIT_CONNECT_MS);
    }
    if (e == ERR_OK) {
        e = ha_since_leave(g.member);
    }
    ha_group_close(&g, ringkeep_close);
    return e;
}

enum err cli_hagroup_remove(struct cli *s)
{
    EDIT_SCOPED x = { 0 };
    unsigned i = 0;
    TRY(begin(s, &x, true));
    TRY(find_member(&x, s->argument[1], &i));
    if (s->options.dry_run) {
        return output_preview(s, "remove keyring %s from group %s%s", s->argument[1], x.d->label,
                              x.d->count == 1 ? ", and delete the group" : "");
    }
    if (mark_departure(&x, i) != ERR_OK) {
        cli_note(s, "without the KRCO's login, the keyring has not learned of its removal; destroy "
                    "no key in it until every client has restarted with the new group file");
    }
    x.d->count--;
    memmove(x.d->member + i, x.d->member + i + 1, (x.d->count - i) * sizeof x.d->member[0]);
    if (x.d->count == 0) {
        x.d->label[0] = '\0';
    }
    return save_and_confirm(&x);
}

static enum err read_switch(struct cli *s, const char *word, bool *out)
{
    *out = strcmp(word, "on") == 0;
    REQUIRE(*out || strcmp(word, "off") == 0,
            cli_error(s, ERR_USAGE, "expected on or off, not '%s'", word));
    return ERR_OK;
}

enum err cli_hagroup_standby(struct cli *s)
{
    EDIT_SCOPED x = { 0 };
    unsigned i = 0;
    TRY(begin(s, &x, true));
    TRY(find_member(&x, s->argument[1], &i));
    TRY(read_switch(s, s->argument[2], &x.d->member[i].standby));
    return save_and_confirm(&x);
}

enum err cli_hagroup_only(struct cli *s)
{
    EDIT_SCOPED x = { 0 };
    TRY(begin(s, &x, false));
    TRY(read_switch(s, s->argument[0], &x.file.only));
    return save_and_confirm(&x);
}

/* -- listing -- */

static const char *state_of(const struct ringkeep_ha_member *m, bool logged_in)
{
    if (m->error != 0) {
        if (m->error == (int)ERR_REFUSED) {
            return "strict";
        }
        return ringkeep_error_text(m->error);
    }
    if (m->behind) {
        return "behind";
    }
    if (logged_in) {
        return "current";
    }
    return "reachable";
}

static void on_difference(void *arg, const char *text)
{
    struct edit *x = arg;
    char clean[2 * LIMIT_ERROR_TEXT];
    (void)snprintf(clean, sizeof clean, "%s", text);
    output_clean(clean);
    x->s->problem = x->s->problem || x->s->options.check;
    (void)json_array_append_new(x->differences, json_string(clean));
    output_text(x->s, "  difference: %s\n", clean);
}

static enum err list_missed(struct edit *x,
                            struct ha_group *g,
                            struct ha_member *m,
                            const struct ha_baseline *b)
{
    char text[LIMIT_ERROR_TEXT];
    size_t missing = 0, destroyed = 0, conflicting = 0, outdated = 0;
    bool lacks = false;
    for (size_t i = 0; i < ha_row_count(b); i++) {
        const struct ha_difference *r = &ha_rows(b)[i];
        size_t *count;
        if ((r->flags & HA_DESTROYED) != 0) {
            count = &destroyed;
        } else if ((r->flags & HA_CONFLICT) != 0) {
            count = &conflicting;
        } else {
            count = &outdated;
        }
        if ((r->at[HA_OBJECT] & m->bit) == 0) {
            count = &missing;
        }
        if ((r->behind & m->bit) != 0) {
            (*count)++;
        }
    }
    if (missing + destroyed + conflicting + outdated > 0) {
        (void)snprintf(
            text, sizeof text,
            "objects of %s: %zu missing, %zu destroyed elsewhere, %zu outdated, %zu in conflict; "
            "run 'ringkeep hagroup synchronize'",
            m->name, missing, destroyed, outdated, conflicting);
        on_difference(x, text);
    }
    HA_EACH_OF (g, b->members & ~m->bit, other) {
        TRY(ha_lacks_masking_key(g, m, other, &lacks));
        if (lacks) {
            (void)snprintf(text, sizeof text,
                           "%s lacks the masking key of %s; run 'ringkeep hagroup synchronize'",
                           m->name, other->name);
            on_difference(x, text);
        }
    }
    return ERR_OK;
}

static enum err list_differences(struct edit *x, struct ha_group *g)
{
    HA_BASELINE_SCOPED b = { 0 };
    char text[LIMIT_ERROR_TEXT];
    if (ha_is_user(g)) {
        TRY(ha_compare(g, ha_reachable(g), HA_EXACT, &b));
    }
    HA_EACH (g, m) {
        if ((b.members & m->bit) != 0) {
            TRY(list_missed(x, g, m, &b));
        }
        if (m->error == (int)ERR_PIN_INCORRECT) {
            (void)snprintf(text, sizeof text, "%s: %s", m->name, other_password);
            on_difference(x, text);
        }
    }
    return ha_settings_differences(g, on_difference, x);
}

struct timer_advice {
    unsigned role;
    const char *group;
};

static void advise_timer(struct cli *s, const void *arg)
{
    const struct timer_advice *a = arg;
    cli_note(s,
             "this client logs in as the %s, so it never synchronizes %s; run 'ringkeep hagroup "
             "synchronize %s' from a timer",
             role_name(a->role), a->group, SHELL_WORD(a->group, "GROUP"));
}

static void advise_synchronization(struct edit *x,
                                   const struct ha_definition *d,
                                   const struct ringkeep_ha_state *state)
{
    const unsigned role = client_user_role(x->client);
    bool behind = false;
    for (unsigned i = 0; i < state->count; i++) {
        behind = behind || state->member[i].behind;
    }
    if (behind) {
        (void)json_array_append_new(x->outdated, json_string(d->label));
        cli_note(x->s,
                 "%s needs a synchronization, which only the KRCO can do: ringkeep hagroup "
                 "synchronize %s",
                 d->label, SHELL_WORD(d->label, "GROUP"));
    }
    if (!d->manual && !ha_recovers(d, role)) {
        output_section(x->s, advise_timer, &(struct timer_advice){ role, d->label });
    }
}

/* In the group file, the label "a # b" looks like "a" with a comment. The keyring's slot tells. */
static const char *label_of(struct edit *x, const struct ha_keyring *k, const char *id)
{
    struct ha_keyring real = { 0 };
    size_t count = 0;
    if (k->written[0] == '\0' || strcmp(k->written, k->label) == 0) {
        return k->label;
    }
    x->client->groups->only = false;
    const bool is_whole = ringkeep_slots(x->client, NULL, 0, &count) == 0 &&
                          find_keyring(x, id, &real) == 1 && strcmp(real.label, k->written) == 0;
    return is_whole ? k->written : k->label;
}

static enum err list_group(struct edit *x, const struct ringkeep_slot *slot, bool login)
{
    struct cli *s = x->s;
    struct ringkeep_ha_state state;
    const struct ha_definition *d = &x->file.group[slot->slot % LIMIT_CLUSTER_SLOTS];
    const char *recovery = "manual";
    if (!d->manual) {
        if (d->keep_password) {
            recovery = "relogin";
        } else {
            recovery = "automatic";
        }
    }
    if (login) {
        TRY(client_use_login(s, x->client, slot->keyring_id));
    }
    TRY(cli_checked(x->s, ringkeep_ha_state(x->client, slot->keyring_id, &state)));
    output_text(s, "%s: slot %d, %s recovery%s\n", slot->label, (int)slot->slot, recovery,
                x->file.only ? ", real slots hidden" : "");
    for (const struct ringkeep_ha_member *m = state.member; m < state.member + state.count; m++) {
        char id[2 * ID_SIZE + 1];
        (void)hex_from(bytes_of(m->keyring_id, ID_SIZE), id);
        const char *label = label_of(x, &d->member[m - state.member], id);
        s->problem = s->problem || (s->options.check && (m->error != 0 || m->behind));
        (void)json_array_append_new(
            x->rows, json_pack("{sssisssssisssbss}", "group", slot->label, "slot", (int)slot->slot,
                               "recovery", recovery, "label", label, "cluster", (int)m->cluster,
                               "keyring", id, "standby", m->standby, "state", state_of(m, login)));
        output_text(s, "  %s  %-7s  %s@%u: %s\n", id, m->standby ? "standby" : "active", label,
                    m->cluster, state_of(m, login));
    }
    advise_synchronization(x, d, &state);
    if (login || s->options.check) {
        return cli_checked(x->s, list_differences(x, ha_find(x->client, slot->keyring_id)));
    }
    return ERR_OK;
}

enum err cli_hagroup_list(struct cli *s)
{
    EDIT_SCOPED x = { 0 };
    const bool named = s->argument_count > 0;
    TRY(begin(s, &x, named));
    const struct virtual_slots *all = x.client->groups;
    for (size_t i = 0; all != NULL && i < all->count; i++) {
        if (!named || strcmp(all->slot[i].label, x.d->label) == 0) {
            TRY(list_group(&x, &all->slot[i], named));
        }
    }
    if (all == NULL) {
        output_text(s, "no HA groups; create one with 'ringkeep hagroup create'\n");
    }
    return output_values(s, "{sbsOsOsO}", "only", x.file.only, "rows", x.rows, "differences",
                         x.differences, "needs_synchronization", x.outdated);
}
