/* SPDX-License-Identifier: Apache-2.0 */
/* `audit encryption`: commits the Auditor's setting, and reports which members have applied it.
 * Also warns in `status` if members differ. Loop thread. */
#include <stdio.h>
#include <string.h>

#include "appliance/audit/log.h"
#include "appliance/command/handlers.h"
#include "appliance/command/preview.h"
#include "appliance/command/record_edit.h"
#include "appliance/command/step.h"
#include "appliance/limits.h"
#include "appliance/task/core_port.h"
#include "base/parse.h"
#include "proto/audit/cipher.h"

struct encryption {
    bool on;
    uint8_t public_key[32], key_id[AUDIT_KEY_ID];
    uint64_t wait_until_ms;
};

static uint32_t own_classes(const struct admin_request *r)
{
    const struct cluster_core *core = core_port_cluster(r->a->port);
    return core->audit_classes(core->impl);
}

uint32_t admin_audit_marks(const struct admin_request *r)
{
    return own_classes(r) & ~AUDIT_CHOICES;
}

uint32_t admin_audit_classes_of(const struct admin_request *r, const struct cluster_member *m)
{
    if (m->self) {
        return own_classes(r);
    }
    if (!m->alive) {
        return 0;
    }
    return m->audit_classes;
}

/* Finds a live member whose key mark is another. */
static bool find_differing(const struct admin_request *r, uint32_t mark, struct cluster_member *out)
{
    struct cluster_member members[LIMIT_MEMBERS];
    const unsigned count = cluster_members(r->a->cluster, members, LIMIT_MEMBERS);
    for (unsigned i = 0; i < count; i++) {
        const uint32_t classes = admin_audit_classes_of(r, &members[i]);
        if (classes != 0 && (classes & AUDIT_KEY_MARK) != mark) {
            *out = members[i];
            return true;
        }
    }
    return false;
}

void admin_audit_put_encryption(struct admin_request *r)
{
    struct cluster_member m;
    if (own_classes(r) != 0 && find_differing(r, own_classes(r) & AUDIT_KEY_MARK, &m)) {
        admin_step(r, TODO("align-audit-encryption", m.name, NULL),
                   "the audit encryption of %s differs from this member's: unseal both, or "
                   "have the Auditor repeat 'ringkeep audit encryption' at each",
                   m.name);
    }
}

static void put_members(struct admin_request *r, uint32_t wanted)
{
    struct cluster_member members[LIMIT_MEMBERS];
    const unsigned count = cluster_members(r->a->cluster, members, LIMIT_MEMBERS);
    for (unsigned i = 0; i < count; i++) {
        const uint32_t classes = admin_audit_classes_of(r, &members[i]),
                       mark = classes & AUDIT_KEY_MARK;
        const char *on = wanted == 0 || mark == wanted ? "on" : "another key";
        admin_row_begin(r);
        admin_text(r, "member", members[i].name);
        admin_text(r, "encryption", classes == 0 ? "unknown" : mark == 0 ? "off" : on);
        admin_row_end(r);
    }
}

static void await_members(struct admin_request *r)
{
    const struct encryption *x = r->state;
    const uint32_t wanted = audit_key_mark(x->key_id);
    struct cluster_member m;
    if (find_differing(r, wanted, &m) && clock_mono_ms(r->a->clock) < x->wait_until_ms) {
        admin_later(r, LIMIT_AUDIT_RETRY_MS, await_members);
        return;
    }
    admin_text(r, "encryption", x->on ? "on" : "off");
    if (x->on) {
        admin_hex(r, "key_id", bytes_of(x->key_id, sizeof x->key_id));
        admin_text(r, "next",
                   "keep the private key off the members, and back it up: nothing else decrypts "
                   "the records");
    }
    admin_audit_put_encryption(r);
    put_members(r, wanted);
    admin_done(r);
}

static void on_committed(struct admin_request *r, const struct core_reply *core)
{
    struct encryption *x = r->state;
    (void)core;
    x->wait_until_ms = clock_mono_ms(r->a->clock) + LIMIT_AUDIT_CLASSES_MS;
    task_extend(&r->task, LIMIT_REQUEST_MS);
    await_members(r);
}

static void issue(struct admin_request *r)
{
    const struct encryption *x = r->state;
    struct core_request q = { .command = CORE_AUDIT_ENCRYPTION };
    q.section[CORE_IN(AUDIT_ENCRYPTION, public_key)] =
        bytes_of(x->public_key, x->on ? sizeof x->public_key : 0);
    admin_record_edit(r, NULL, &q, "setting audit encryption", on_committed);
}

/* Reads the arguments into r->state. On error, fails the request and returns NULL. */
static const struct encryption *prepare(struct admin_request *r)
{
    const char *mode = admin_argument(r, "encryption"), *key = admin_argument(r, "public_key");
    struct encryption *x = admin_state(r, sizeof *x, NULL);
    if (x == NULL) {
        return NULL;
    }
    if (mode == NULL || !switch_parse(mode, &x->on) || x->on != (key != NULL) ||
        (key != NULL && hex_to(key, x->public_key, sizeof x->public_key) != ERR_OK)) {
        admin_fail(r, ERR_USAGE, "give 'off', or 'on' and an X25519 public key of 64 hex digits");
        return NULL;
    }
    if (x->on) {
        audit_key_id(x->public_key, x->key_id);
    }
    return x;
}

void admin_audit_encryption(struct admin_request *r)
{
    if (prepare(r) != NULL) {
        admin_act(r, "auditor", ROLE_AUDITOR, issue);
    }
}

void admin_audit_encryption_preview(struct admin_request *r)
{
    const struct encryption *x = prepare(r);
    if (x != NULL) {
        admin_preview(r, "%s",
                      x->on ? "encrypt new audit records, so that only the private key reads them"
                            : "write new audit records unencrypted");
    }
}
