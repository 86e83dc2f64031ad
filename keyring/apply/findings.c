/* SPDX-License-Identifier: Apache-2.0 */
/* Applies FindingsMark: what the cluster remembers about the checks of the production checklist. */
#include "command.pb-c.h"
#include "keyring/apply/internal.h"
#include "keyring/limits.h"
#include "keyring/store/rows.h"

static enum err validate(const struct apply *a, const Ringkeep__FindingsMark *m)
{
    uint64_t rows = store_count(a->v, STORE_FINDINGS);
    REQUIRE(m->n_checks > 0 && m->n_checks <= LIMIT_FINDINGS, ERR_MALFORMED);
    REQUIRE(m->account == NULL || apply_text(m->account, LIMIT_ACCOUNT), ERR_MALFORMED);
    REQUIRE(m->reason == NULL || apply_text(m->reason, LIMIT_FINDING_REASON), ERR_MALFORMED);
    for (size_t i = 0; i < m->n_checks; i++) {
        REQUIRE(apply_text(m->checks[i], LIMIT_LABEL), ERR_MALFORMED);
        const enum err e = rows_exist(a->v, STORE_FINDINGS, bytes_of_text(m->checks[i]));
        REQUIRE(e == ERR_OK || e == ERR_NOTFOUND, e);
        if (e == ERR_NOTFOUND) {
            rows++;
        }
    }
    REQUIRE(rows <= LIMIT_FINDINGS, ERR_FULL);
    return ERR_OK;
}

static enum err mark(struct apply *a, const Ringkeep__FindingsMark *m, struct bytes name)
{
    ROW_SCOPED Ringkeep__FindingRow *old = NULL;
    Ringkeep__FindingRow row = RINGKEEP__FINDING_ROW__INIT;
    const enum err e = rows_get_finding(a->v, name, &old);
    REQUIRE(e == ERR_OK || e == ERR_NOTFOUND, e);
    if (e == ERR_OK) {
        row = *old;
    }
    if (m->passed) {
        row.passed = 1;
    } else {
        row.account = m->account;
        row.reason = m->reason;
        row.has_accepted_s = m->account != NULL;
        row.accepted_s = a->stamp;
    }
    return rows_put(a->t, STORE_FINDINGS, name, &row);
}

enum err apply_findings_mark(struct apply *a, const struct Ringkeep__Command *c)
{
    const Ringkeep__FindingsMark *m = c->findings_mark;
    TRY(validate(a, m));
    for (size_t i = 0; i < m->n_checks; i++) {
        TRY(mark(a, m, bytes_of_text(m->checks[i])));
    }
    return ERR_OK;
}
