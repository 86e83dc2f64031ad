/* SPDX-License-Identifier: Apache-2.0 */
/* Decides what a repeated setup may correct. A draft is a member that setup has installed and that
 * is not in a cluster yet. Its core holds no keys, so a new core can take its place. */
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/file.h>
#include <unistd.h>

#include "base/file.h"
#include "base/syserr.h"
#include "cli/member/machine.h"
#include "cli/operations.h"
#include "cli/policy/text.h"
#include "cli/kit.h"
#include "cli/setup/setup.h"
#include "proto/invite_policies.h"

/* This file marks a draft. It holds the path of the MTK's file, or nothing. */
#define DRAFT "setup.draft"
#define UNUSED_CORES 1000u

static bool is_missing(const struct setup *x, const char *key, const char *name)
{
    char directory[PATH_MAX], member[CLI_PATH], path[CLI_PATH + PATH_MAX + 16];
    (void)snprintf(directory, sizeof directory, "%s", key);
    (void)setup_config_peek(x, "paths", key, directory);
    (void)snprintf(path, sizeof path, "%s%s/%s",
                   directory[0] == '/' ? "" : machine_path(x->s, "", member), directory, name);
    return access(path, F_OK) != 0 && errno == ENOENT;
}

/* A core without any store may be a member whose disk is not mounted. */
static bool has_no_cluster(const struct setup *x)
{
    return (x->state == STATE_MEMBER_SILENT || x->state == STATE_MEMBER_UNINITIALISED ||
            x->state == STATE_MEMBER_INITIALISED) &&
           is_missing(x, "raft", "identity") && is_missing(x, "store", "identity") &&
           !(setup_core_has_state(x) && is_missing(x, "store", "."));
}

void setup_draft_survey(struct setup *x)
{
    char path[CLI_PATH];
    (void)setup_find_member(x);
    x->launcher = setup_find_launcher(x);
    x->had_core = setup_core_has_state(x);
    x->is_new = has_no_cluster(x);
    x->correctable = x->is_new && setup_config_is_own(x) &&
                     (!x->answers || x->launcher != 0 || setup_has_systemd(x));
    memset(x->draft_mtk, 0, sizeof x->draft_mtk);
    FD_SCOPED fd = open(machine_path(x->s, DRAFT, path), O_RDONLY | O_NONBLOCK | O_CLOEXEC);
    x->has_draft =
        x->correctable && fd >= 0 && read(fd, x->draft_mtk, sizeof x->draft_mtk - 1) >= 0;
}

enum err setup_draft_record(struct setup *x)
{
    char path[CLI_PATH];
    if (!x->correctable || (x->has_draft ? strcmp(x->draft_mtk, x->mtk) == 0 : x->had_core)) {
        return ERR_OK;
    }
    return cli_file_write(x->s, machine_path(x->s, DRAFT, path), bytes_of_text(x->mtk), 0600, true);
}

void setup_draft_end(const struct setup *x)
{
    char path[CLI_PATH];
    (void)unlink(machine_path(x->s, DRAFT, path));
}

enum err setup_draft_discard_core(struct setup *x, const char *difference)
{
    char core[CLI_PATH], aside[CLI_PATH], exported[CLI_PATH], name[48];
    unsigned n = 0;
    TRY(setup_stop(x));
    FD_SCOPED lock = open(machine_path(x->s, ".", core), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    REQUIRE(flock(lock, LOCK_EX | LOCK_NB) == 0, setup_stop_failed(x)); /* a launcher holds it */
    do {
        (void)snprintf(name, sizeof name, "core.unused-%u", ++n);
    } while (access(machine_path(x->s, name, aside), F_OK) == 0 && n < UNUSED_CORES);
    REQUIRE(rename(machine_path(x->s, "core", core), aside) == 0, syserr("rename %s", core));
    /* The daemon would take the old core's exported audit log for damage. */
    (void)snprintf(name, sizeof name, "core.unused-%u/exported", n);
    (void)rename(machine_path(x->s, "audit", core), machine_path(x->s, name, exported));
    cli_note(x->s,
             "the unfinished setup gave its core %s, so a new core takes its place; the unused one "
             "is kept in %s",
             difference, aside);
    return file_sync_name(aside);
}

/* -- a core that the unfinished setup has initialized -- */

static enum err policies_differ(struct setup *x, bool *differ)
{
    __attribute__((cleanup(envelope_token_wipe))) struct envelope_token token = { .count = 0 };
    char text[INVITE_POLICIES_TEXT];
    struct policy_set own, cluster;
    struct policy_changes given = { .count = 0 };
    TRY(operation_read_policies(x->s, NULL, &own));
    if (x->token != NULL && envelope_token_decode(x->token, &token) == ERR_OK &&
        invite_policies_get(&token, &cluster)) {
        *differ = invite_policies_compare(&own, &cluster, text);
        return ERR_OK;
    }
    TRY(policy_text_given(x->s, POLICY_OF_HSM, &given));
    *differ = x->guided && (own.value[POLICY_HSM_SO_RESET] != 0) != x->resets;
    for (unsigned i = 0; i < given.count; i++) {
        *differ = *differ || own.value[given.row[i].number] != given.row[i].value;
    }
    return ERR_OK;
}

/* `hsm clock` takes the HSM SO's password, and changes nothing that matters to an empty core. */
static enum err log_in(void *arg)
{
    struct step step;
    step_begin(&step, arg, NULL, "hsm clock", NULL, NULL);
    return step_take(&step, "this member");
}

/* A pipe can be read only once. */
static bool is_regular(const char *path)
{
    struct stat st;
    return path != NULL && stat(path, &st) == 0 && S_ISREG(st.st_mode);
}

/* Only a password from a file counts, because a typed one may just be mistyped. */
static enum err password_differs(struct setup *x, struct apply *a, bool *differs)
{
    struct cli *s = x->s;
    const struct cli_source *source = options_source(&s->options, "so");
    char secrets[PATH_MAX];
    struct failure f;
    bool given = false;
    if (x->guided) {
        TRY(kit_path(s->options.kit, KIT_SECRETS, secrets));
        *differs = access(secrets, F_OK) != 0;
    } else {
        *differs = s->options.secrets_out != NULL && source == NULL;
    }
    if (*differs || (source != NULL && !is_regular(source->file))) {
        return ERR_OK;
    }
    TRY(kit_open(s));
    TRY(password_is_given(s, "so", &given));
    *differs = given && cli_attempt(s, log_in, a, &f) == ERR_PIN_INCORRECT;
    return ERR_OK;
}

enum err setup_draft_renew_core(struct setup *x, struct apply *a, bool *renewed)
{
    bool policies = false, password = false;
    if (!x->has_draft || x->s->options.ped_count > 0) {
        return ERR_OK;
    }
    TRY(policies_differ(x, &policies));
    if (!policies) {
        TRY(password_differs(x, a, &password));
    }
    *renewed = policies || password;
    if (!*renewed) {
        return ERR_OK;
    }
    const char *difference = policies ? "other policies" : "another password";
    TRY(setup_draft_discard_core(x, difference));
    return setup_start_member(x);
}
