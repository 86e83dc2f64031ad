/* SPDX-License-Identifier: Apache-2.0 */
/* Compiles only if every operation of core.def has exactly one audit rule and one approval rule,
 * each of a kind that takes effect where the operation runs. A row declares an enumerator, so a
 * missing row is an undeclared name and a second row is a redeclaration. Generates no code. */
#include "proto/core.h"

#define COMMAND(number, name, runs, handler, state, roles, ...)                                    \
    enum {                                                                                         \
        in_worker_##name = CORE_RUNS_##runs == CORE_RUNS_WORKER,                                   \
        has_session_##name = ROLES_##roles != ROLES_ANYONE                                         \
    };
#include "proto/table/core.def"
#undef COMMAND

#define RULE_CHECK(name, condition, advice) _Static_assert(condition, #name ": " advice);
#define EXPLAINED(name, text) RULE_CHECK(name, sizeof(text) > 1, "give a text or a reason")

/* -- audit rules -- */

#define NO no_section
#define SUPPORTS_ALWAYS(name, object) true
#define SUPPORTS_SUCCEEDED(name, object) (!in_worker_##name)
#define SUPPORTS_REFUSED(name, object) true
#define SUPPORTS_WITH_OBJECT(name, object)                                                         \
    (in_worker_##name && CORE_IN(name, object) < CORE_SECTIONS)
#define AUDIT_ROW(name, text)                                                                      \
    enum { audit_rule_of_##name = 1 };                                                             \
    EXPLAINED(name, text)
#define UNAUDITED AUDIT_ROW
#define ACT(name, when, class, role, owner, client, object, note, text)                            \
    AUDIT_ROW(name, text)                                                                          \
    RULE_CHECK(name, SUPPORTS_##when(name, object), "this operation does not support " #when)      \
    RULE_CHECK(name, !in_worker_##name || has_session_##name,                                      \
               "workers record only within a session")
#include "proto/table/audit.def"

/* -- approval rules -- */

#define APPROVAL_ROW(name, text)                                                                   \
    enum { approval_rule_of_##name = 1 };                                                          \
    EXPLAINED(name, text)
#define KEYMGR_ROW(name, text)                                                                     \
    APPROVAL_ROW(name, text)                                                                       \
    RULE_CHECK(name, !in_worker_##name, "move this row to key_uses.def")
#define GUARDED(name, operation, keyring, describe, text) KEYMGR_ROW(name, text)
#define UNGUARDED KEYMGR_ROW
#include "hsm-sim/core/approval/guarded.def"

#define WORKER_ROW(name, text)                                                                     \
    APPROVAL_ROW(name, text)                                                                       \
    RULE_CHECK(name, in_worker_##name, "move this row to guarded.def")
#define USE(name, text, ...) WORKER_ROW(name, text)
#define FREE WORKER_ROW
#define FREE_IF(name, condition, text) EXPLAINED(name, text)
#define REFUSED WORKER_ROW
#define NO_USE WORKER_ROW
#include "hsm-sim/core/approval/key_uses.def"

/* -- completeness -- */

#define COMMAND(number, name, ...)                                                                 \
    RULE_CHECK(name, audit_rule_of_##name, "add a row to audit.def")                               \
    RULE_CHECK(name, approval_rule_of_##name, "add a row to guarded.def or key_uses.def")          \
    RULE_CHECK(name, CORE_IN(name, no_section) == CORE_SECTIONS,                                   \
               "the request has too many sections")
#include "proto/table/core.def"
