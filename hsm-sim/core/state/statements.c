/* SPDX-License-Identifier: Apache-2.0 */
/* Turns statements into records. A released text never changes. */
#include "hsm-sim/core/state/statements.h"

#include <string.h>

#include "hsm-sim/core/state/memory.h"
#include "hsm-sim/core/state/time.h"

#define USES (AUDIT_FIRST | AUDIT_USAGE)
#define ANY (USES | AUDIT_KEYMANAGE)

static const struct meaning {
    const char *what;
    enum err result;
    unsigned class, selected_by;
} meanings[STATEMENT_KINDS] = {
    [STATEMENT_USED] = { "stated: caller used a key", ERR_OK, AUDIT_FIRST, USES },
    [STATEMENT_REFUSED] = { "stated: caller was refused a key", ERR_REFUSED, AUDIT_FIRST, USES },
    [STATEMENT_CHANGED] = { "stated: caller changed a key", ERR_OK, AUDIT_KEYMANAGE,
                            AUDIT_KEYMANAGE },
    [STATEMENT_MAY_HAVE_CHANGED] = { "stated: caller changed a key", ERR_UNKNOWN_OUTCOME,
                                     AUDIT_KEYMANAGE, AUDIT_KEYMANAGE },
    [STATEMENT_LEFT_OUT] = { "stated: " AUDIT_CALLERS_LEFT_OUT, ERR_OK, AUDIT_FIRST, ANY },
    [STATEMENT_BEGAN] = { "stated: statements begin", ERR_OK, AUDIT_FIRST, ANY },
    [STATEMENT_ENDED] = { "stated: statements end", ERR_OK, AUDIT_FIRST, ANY },
};

static enum err add(struct keymgr *k, struct audit_record r, struct statement s, uint8_t *recorded)
{
    const struct meaning *m = &meanings[s.kind];
    const enum keymgr_quota_kind quota = m->selected_by == USES ? QUOTA_CALLERS : QUOTA_CHANGES;
    r.times = s.kind == STATEMENT_LEFT_OUT ? get_u32(s.times) : 1;
    *recorded = keymgr_events_chosen(k, m->selected_by, m->result) &&
                keymgr_quota_take(k, quota, r.client, r.times);
    if (*recorded == 0) {
        return ERR_OK;
    }
    statement_clean(&s);
    r.class = m->class;
    r.what = m->what;
    r.result = m->result;
    r.statement = &s;
    memcpy(r.object, s.object, ID_SIZE);
    return keymgr_events_add(k, &r);
}

enum err keymgr_statements_add(struct keymgr *k,
                               const struct audit_record *login,
                               struct bytes client_name,
                               struct bytes statements,
                               uint8_t recorded[STATEMENTS])
{
    const struct statement *s = (const void *)statements.data;
    const size_t count = statements.size / sizeof *s;
    struct audit_record r = *login;
    char name[LIMIT_NAME + 1] = "";
    REQUIRE(statements.size % sizeof *s == 0 && count <= STATEMENTS &&
                client_name.size < sizeof name,
            ERR_MALFORMED);
    for (size_t i = 0; i < count; i++) {
        REQUIRE(s[i].kind < STATEMENT_KINDS && get_u64(s[i].at_s) <= UINT32_MAX, ERR_MALFORMED);
    }
    bytes_copy((uint8_t *)name, client_name);
    statement_clean_text(name, sizeof name);
    r.client_name = name;
    r.time_s = keymgr_now_s(k);
    r.note_size = 0;
    memset(r.account, 0, sizeof r.account);
    for (size_t i = 0; i < count; i++) {
        TRY(add(k, r, s[i], &recorded[i]));
    }
    if (bytes_all_zero(bytes_of(recorded, count))) {
        return ERR_OK;
    }
    return keymgr_events_commit(k);
}
