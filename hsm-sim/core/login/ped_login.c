/* SPDX-License-Identifier: Apache-2.0 */
/* Describes a quorum login to its key holders, and limits it to the operations shown to them. */
#include <inttypes.h>
#include <string.h>

#include "hsm-sim/limits.h"
#include "hsm-sim/core/login/job.h"
#include "hsm-sim/core/login/password.h"
#include "hsm-sim/core/ped/internal.h"

static const struct scope {
    const char *command, *text;
    unsigned role, operation;
} scopes[] = {
#define SCOPE(command, role, operation, text) { command, text, ROLE_##role, CORE_##operation },
#include "hsm-sim/core/ped/scopes.def"
#undef SCOPE
};
#define SCOPES (sizeof scopes / sizeof scopes[0])

/* -- officers -- */

static struct bytes take_line(struct bytes *text)
{
    size_t size = 0;
    while (size < text->size && text->data[size] != '\n') {
        size++;
    }
    const struct bytes line = bytes_of(text->data, size);
    if (size < text->size) {
        *text = bytes_of(text->data + size + 1, text->size - size - 1);
    } else {
        *text = bytes_of(NULL, 0);
    }
    return line;
}

static enum err describe_policies(struct bytes encoded, struct approval_text *t)
{
    struct policy_changes changes = { 0 };
    char name[LIMIT_NAME];
    if (encoded.size > 0) {
        TRY(policy_change_decode(encoded, &changes));
    }
    for (unsigned i = 0; i < changes.count; i++) {
        const struct policy_row *row = policy_find(POLICY_OF_HSM, changes.row[i].number);
        if (row == NULL) {
            return ERR_POLICY;
        }
        policy_name(row, name);
        approval_text_line(t, "Policy %u (%s): %" PRIu32, row->number, name, changes.row[i].value);
    }
    return ERR_OK;
}

static enum err describe_login(const struct core_request *login,
                               unsigned role,
                               struct ped_question *q)
{
    struct bytes lines = login->section[CORE_IN(LOGIN_CORE, command)];
    const struct bytes first = take_line(&lines);
    char command[LIMIT_NAME] = "";
    if (first.size == 0 || first.size >= sizeof command) {
        return ERR_TOO_LARGE; /* the daemon omits a command that does not fit */
    }
    memcpy(command, first.data, first.size);
    ped_question_begin(q, role, command);
    const size_t before = q->text.size;
    if (role == ROLE_CO) {
        approval_text_line(&q->text, "Allows: unseal this member");
    }
    for (size_t i = 0; i < SCOPES; i++) {
        if (scopes[i].role == role && strcmp(scopes[i].command, command) == 0) {
            approval_text_line(&q->text, "Allows: %s", scopes[i].text);
        }
    }
    if (q->text.size == before) {
        approval_text_line(&q->text, "Allows: nothing in the core; the daemon runs this command");
    }
    TRY(describe_policies(login->section[CORE_IN(LOGIN_CORE, policies)], &q->text));
    while (lines.size > 0) {
        approval_text_quoted(&q->text, "Reported argument", take_line(&lines));
    }
    return ERR_OK;
}

/* These refusals do not count as failed attempts, because no password has been tested. */
enum err ped_officer_login(struct keymgr_job *job)
{
    struct keymgr *k = job->k;
    const struct core_request *login = k->ped.running;
    struct envelope_pin *pin = &job->pin[0];
    PED_QUESTION_SCOPED q = { 0 };
    const bool credential = ped_credential_parse(bytes_of(pin->pin, pin->pin_size), &q.credential);
    const enum err e = ped_holders_get(k, &k->state.cluster_record, job->role, &q.quorum);
    if (e != ERR_OK) {
        if (e == ERR_PED_NOT_ENROLLED && !credential) {
            return ERR_OK;
        }
        return e;
    }
    if (!credential || login->command != CORE_LOGIN_CORE) {
        return ERR_PED_REQUIRED;
    }
    TRY(describe_login(login, job->role, &q));
    struct ped_pending *p = ped_granted(k, &q);
    if (p == NULL) {
        return ped_ask(k, &q, login->origin.account);
    }
    digest_sha256(&login->section[CORE_IN(LOGIN_CORE, policies)], 1, p->policies);
    memcpy(job->act.record.object, p->summary.id, ID_SIZE);
    job->ped_request = p->serial;
    return ped_password(p, pin->pin, &pin->pin_size);
}

static bool is_in_scope(const struct ped_pending *p, const struct core_request *q)
{
    uint8_t digest[DIGEST_SIZE];
    if (q->command == CORE_POLICY_CORE) {
        digest_sha256(&q->section[CORE_IN(POLICY_CORE, changes)], 1, digest);
        if (!keymgr_same_key(digest, p->policies)) {
            return false;
        }
    }
    for (size_t i = 0; i < SCOPES; i++) {
        if (scopes[i].role == p->summary.role && scopes[i].operation == q->command &&
            strcmp(scopes[i].command, p->summary.command) == 0) {
            return true;
        }
    }
    return false;
}

enum err ped_permits(struct keymgr *k, const struct keymgr_handle *h)
{
    const struct core_request *q = k->ped.running;
    if (h->ped_request == 0) {
        return ERR_OK;
    }
    for (unsigned i = 0; i < LIMIT_PED_REQUESTS; i++) {
        struct ped_pending *p = (void *)k->ped.pending[i].data;
        if (p == NULL || p->serial != h->ped_request) {
            continue;
        }
        if (q == NULL || !is_in_scope(p, q)) {
            return ERR_PED_SCOPE;
        }
        const bool dry_run = q->command == CORE_POLICY_CORE && (q->number & CORE_DRY_RUN) != 0;
        /* RESTORE_OPEN may repeat: the backup is opened again after the CO's quorum. */
        if (dry_run || q->command == CORE_RESTORE_OPEN) {
            return ERR_OK;
        }
        return ped_spend(k, p);
    }
    return ERR_PED_EXPIRED;
}

/* -- quorums in files -- */

static enum err describe_domain_add(const struct core_request *op, struct ped_question *q)
{
    struct blob_record_header h; /* the handler has opened this record */
    TRY(blob_record_parse(op->section[CORE_IN(DOMAIN_ADD, record)], BLOB_RECORD, &h));
    ped_question_begin(q, PED_DOMAIN, "domain add");
    approval_text_line(&q->text, "Allows: add this keyring to the cloning domain");
    approval_text_hex(&q->text, "Keyring", bytes_of(h.owner_id, ID_SIZE));
    approval_text_quoted(&q->text, "Domain label", op->section[CORE_IN(DOMAIN_ADD, label)]);
    return ERR_OK;
}

static enum err describe_use(const struct core_request *op, unsigned role, struct ped_question *q)
{
    switch (op->command) {
        case CORE_DOMAIN_ADD: return describe_domain_add(op, q);
        case CORE_CLUSTER_CREATE:
            ped_question_begin(q, role, "cluster create");
            approval_text_line(&q->text, "Allows: create a cluster with this domain secret");
            approval_text_quoted(&q->text, "Label", op->section[CORE_IN(CLUSTER_CREATE, label)]);
            return ERR_OK;
        case CORE_JOIN_BEGIN:
            ped_question_begin(q, role, "member join");
            approval_text_line(&q->text,
                               "Allows: let this core join a cluster and receive its SMK");
            return ERR_OK;
        case CORE_SMK_OPEN:
            ped_question_begin(q, role, "smk restore");
            approval_text_line(&q->text, "Allows: restore this SMK backup into this core");
            approval_text_digest(&q->text, "Backup", op->section[CORE_IN(SMK_OPEN, file)]);
            return ERR_OK;
        default: return ERR_REFUSED;
    }
}

/* If `password` is a quorum credential, replaces it by the secret of a loaded quorum file. The
 * holders' encrypted shares authenticate the role, so a file cannot pass for another role's. */
static enum err use_file(struct keymgr *k,
                         unsigned role,
                         uint8_t password[LIMIT_PASSWORD],
                         uint8_t *size)
{
    PED_QUESTION_SCOPED q = { 0 };
    if (!ped_credential_parse(bytes_of(password, *size), &q.credential)) {
        return ERR_OK;
    }
    for (unsigned i = 0; i < LIMIT_PED_LOADED; i++) {
        q.quorum = k->ped.loaded[i];
        if (q.quorum.count == 0 || q.quorum.role != role ||
            !ped_credential_names(&q.credential, &q.quorum)) {
            continue;
        }
        TRY(describe_use(k->ped.running, role, &q));
        approval_text_hex(&q.text, "Quorum id",
                          bytes_of(q.credential.digest, sizeof q.credential.digest));
        return ped_obtain(k, &q, password, size);
    }
    return ERR_PED_NOT_ENROLLED;
}

enum err ped_envelope(struct keymgr *k, unsigned role, struct envelope_pin *pin)
{
    const unsigned operation = k->ped.running->command;
    if (operation == CORE_PED_CHANGE) {
        return ERR_OK;
    }
    if (role == PED_DOMAIN) {
        return use_file(k, role, pin->new_pin, &pin->new_pin_size);
    }
    if (operation == CORE_SMK_OPEN) {
        return use_file(k, role, pin->pin, &pin->pin_size);
    }
    if (!ped_is_credential(keymgr_new_pin(pin))) {
        return ERR_OK;
    }
    return keymgr_refuse(k, "login", "a quorum credential as a new password", ERR_REFUSED);
}
