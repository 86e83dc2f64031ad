/* SPDX-License-Identifier: Apache-2.0 */
/* Sample commands for exempt clients and old passwords. */
#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "command.pb-c.h"
#include "keyring/store/passwords.h"
#include "proto/key/session_copy.h"
#include "proto/role.h"
#include "proto/stored/destroys.h"
#include "proto/wire.h"
#include "tests/lib/command_samples.h"

void sample_client_reserve(
    struct buf *out, struct sample *s, unsigned keyring, unsigned client, unsigned member)
{
    Ringkeep__LoginReserve m = RINGKEEP__LOGIN_RESERVE__INIT;
    uint8_t id[ID_SIZE], attempt[ID_SIZE], member_id[ID_SIZE], spki[32];
    sample_id(id, 'K', keyring);
    sample_id(attempt, 'A', client);
    sample_id(member_id, 'M', member);
    sample_spki(spki, client);
    m.keyring_id = wire_array(id, ID_SIZE);
    m.role = ROLE_KRCO;
    m.attempt_id = wire_array(attempt, ID_SIZE);
    m.member_id = wire_array(member_id, ID_SIZE);
    m.has_client = 1;
    m.client = wire_array(spki, sizeof spki);
    sample_command(out, s, RINGKEEP__COMMAND__OP_LOGIN_RESERVE, &m);
}

void sample_client_resolve(
    struct buf *out, struct sample *s, unsigned keyring, unsigned client, uint32_t mark, bool keeps)
{
    Ringkeep__LoginResolve m = RINGKEEP__LOGIN_RESOLVE__INIT;
    Ringkeep__LoginNote note = RINGKEEP__LOGIN_NOTE__INIT, *notes = &note;
    uint8_t id[ID_SIZE], attempt[ID_SIZE], spki[32];
    sample_id(id, 'K', keyring);
    sample_id(attempt, 'A', client);
    sample_spki(spki, client);
    note.client = wire_array(spki, sizeof spki);
    note.mark = mark;
    m.keyring_id = wire_array(id, ID_SIZE);
    m.role = ROLE_KRCO;
    m.attempt_id = wire_array(attempt, ID_SIZE);
    m.ok = mark != 0;
    m.has_wrong = m.wrong = mark == 0;
    m.has_keeps = m.keeps = keeps;
    m.n_notes = 1;
    m.notes = &notes;
    sample_command(out, s, RINGKEEP__COMMAND__OP_LOGIN_RESOLVE, &m);
}

void sample_old_logins_put(struct buf *out, struct sample *s, unsigned member, unsigned count)
{
    Ringkeep__OldLoginsPut m = RINGKEEP__OLD_LOGINS_PUT__INIT;
    struct old_login *logins = calloc(count + 1, sizeof *logins);
    uint8_t id[ID_SIZE];
    assert(logins != NULL);
    for (unsigned i = 0; i < count; i++) {
        sample_id(logins[i].keyring_id, 'K', 99);
        sample_spki(logins[i].client, i);
        logins[i].role = ROLE_KRCO;
    }
    qsort(logins, count, sizeof *logins, old_login_order);
    sample_id(id, 'M', member);
    m.member_id = wire_array(id, ID_SIZE);
    m.logins = wire_array((uint8_t *)logins, count * sizeof *logins);
    sample_command(out, s, RINGKEEP__COMMAND__OP_OLD_LOGINS_PUT, &m);
    free(logins);
}

void sample_with_destroyer(void *op)
{
    static struct copy_destroyer destroyer = { .family = { 'F' } };
    Ringkeep__ObjectDestroy *m = op;
    memcpy(destroyer.fingerprint, m->object_id.data, ID_SIZE);
    m->destroys = DESTROYS_OBJECT;
    m->has_destroys = m->has_destroyer = 1;
    m->destroyer = (ProtobufCBinaryData){ sizeof destroyer, (uint8_t *)&destroyer };
}

void sample_findings_mark(
    struct buf *out, struct sample *s, const char *check, bool passed, const char *account)
{
    Ringkeep__FindingsMark m = RINGKEEP__FINDINGS_MARK__INIT;
    char *name = wire_text(check);
    m.n_checks = 1;
    m.checks = &name;
    m.passed = passed;
    m.account = wire_text(account);
    sample_command(out, s, RINGKEEP__COMMAND__OP_FINDINGS_MARK, &m);
}

void sample_uses_report(
    struct buf *out, struct sample *s, unsigned keyring, uint64_t handle, int age_s, bool lost)
{
    Ringkeep__UsesReport m = RINGKEEP__USES_REPORT__INIT;
    Ringkeep__ReportedUse use = RINGKEEP__REPORTED_USE__INIT, *uses = &use;
    uint8_t id[ID_SIZE], client[DIGEST_SIZE];
    sample_id(id, 'K', keyring);
    sample_spki(client, 1);
    use.keyring_id = wire_array(id, ID_SIZE);
    use.handle = handle;
    use.last_s = s->stamp_s - (uint64_t)age_s;
    use.client = wire_array(client, sizeof client);
    m.n_uses = 1;
    m.uses = &uses;
    m.lost = lost;
    if (s->edit != NULL) {
        s->edit(&m);
        s->edit = NULL;
    }
    sample_command(out, s, RINGKEEP__COMMAND__OP_USES_REPORT, &m);
}
