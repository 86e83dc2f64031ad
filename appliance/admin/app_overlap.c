/* SPDX-License-Identifier: Apache-2.0 */
/* The steps of a password rotation (hsm-sim/core/login/rotate.c). They serve keyrings that are in
 * use, so each needs the PO's login as well as the keyring's password. Loop thread. */
#include "appliance/admin/app_overlap.h"

#include <stdio.h>

static void fail(struct admin_request *r, enum err e)
{
    const struct admin_keyring_login *l = r->state;
    const char *text = NULL;
    char login[LIMIT_ERROR_TEXT];
    r->half_done = l->password_ok;
    if (l->spared) {
        (void)snprintf(
            login, sizeof login,
            "the keyring's role %s has too few attempts remaining, so the password was not "
            "tried: log in once as that role, or raise the policy max_failed if it is 1",
            role_name(l->role));
        text = login;
    } else if (e == ERR_EXISTS) {
        text = "the role has two passwords already: first end the old one with "
               "'ringkeep app rotate NAME --end-old'";
    } else if (e == ERR_REFUSED && l->step != CORE_ROTATION_END) {
        text = "another role of the keyring has the new password, or the sealed request has "
               "expired; each role needs a password of its own";
    } else if (e == ERR_PIN_OLD) {
        text = "a rotation has made this the role's old password, so nothing was changed; give the "
               "new one, or repeat that rotation if it was interrupted";
    } else if (e == ERR_NOTFOUND) {
        text = "the keyring does not have this role; see ringkeep keyring roles";
    } else if (e == ERR_PIN_INCORRECT || e == ERR_PIN_WAIT || e == ERR_PIN_LOCKED) {
        const bool officer_can = l->role != ROLE_KRCO && e != ERR_PIN_LOCKED;
        (void)snprintf(
            login, sizeof login,
            "the login to the keyring failed for the role %s, and nothing was changed: %s%s",
            role_name(l->role), err_text(e),
            officer_can ? "; to use the KRCO's password instead, give --officer-file" : "");
        text = login;
    }
    admin_fail(r, e, text);
}

/* Ignores errors: the change is committed, and the core may already have seen a newer record. */
static void on_seen(void *arg, enum err e, const struct core_reply *core)
{
    struct admin_request *r = arg;
    const struct admin_keyring_login *l = r->state;
    (void)e, (void)core;
    admin_later(r, LIMIT_KEY_CHECK_MS, l->after_step);
}

static void show_core(struct admin_request *r)
{
    const struct admin_keyring_login *l = r->state;
    const struct core_request q = { .command = CORE_RECORD_SEEN,
                                    .section = { buf_bytes(&l->record.sealed) } };
    task_core(&r->task, &q, on_seen);
}

static void on_step(struct admin_request *r)
{
    const struct admin_keyring_login *l = r->state;
    /* The caller must not take a failure for a refusal, and drop the password. */
    r->half_done = true;
    if (l->put_index == 0) {
        l->after_step(r);
    } else {
        admin_visible(r, l->put_index, show_core);
    }
}

void app_overlap_take(struct admin_request *r, admin_cb done)
{
    struct admin_keyring_login *l = r->state;
    l->after_step = done;
    l->retry_until_ms = clock_mono_ms(r->a->clock) + LIMIT_REQUEST_MS;
    admin_keyring_login(r, l->role, on_step);
}

static unsigned role_or(const char *name, unsigned absent)
{
    if (name == NULL) {
        return absent;
    }
    return role_find(name);
}

bool app_overlap_prepare(struct admin_request *r, enum core_rotation step)
{
    struct admin_keyring_login *l = r->state;
    const unsigned target = role_or(admin_argument(r, "role"), ROLE_CU);
    const unsigned by = role_or(admin_argument(r, "by"), target);
    if (target < ROLE_KRCO || target > ROLE_CU || (by != target && by != ROLE_KRCO)) {
        admin_fail(r, ERR_USAGE,
                   "give the role krco, lco or cu, and its own password or the KRCO's");
        return false;
    }
    *l = (struct admin_keyring_login){ .role = by, .step = step, .target = target, .fail = fail };
    return true;
}
