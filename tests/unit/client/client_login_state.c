/* SPDX-License-Identifier: Apache-2.0 */
/* The table of a login's states and events, for each password source. */
#include "client/link/login_state.h"

#include <criterion/criterion.h>

#include "client/base/limits.h"

#define NOW_MS 5000u

/* A cell has the next state and the action.
 *   States:  Out, Pending, In, Repeating, X for refused
 *   Actions: - nothing, s send the password, w wait, f fail; drop the t ticket, p password, b both
 * The columns are the events: deferral, acceptance, sole acceptance, end, need, no verdict, wrong
 * password, refusal, withdrawal and logout. A state without a row cannot be reached. */
static const char *const table[LOGIN_SOURCES][LOGIN_STATES] = {
    /* clang-format off */
    [SOURCE_NONE] = {
        [LOGIN_OUT]       = "O- I- Ip O- Of O- O- O- Ob Ob",
        [LOGIN_IN]        = "I- I- I- Ob If I- I- I- Ip Ob",
        [LOGIN_REFUSED]   = "X- X- X- X- Xf X- X- X- Ob Ob" },
    [SOURCE_KEPT] = {
        [LOGIN_OUT]       = "P- I- Ip O- Of O- O- O- Ob Ob",
        [LOGIN_PENDING]   = "P- P- P- Pt Rs P- P- P- Ob Ob",
        [LOGIN_IN]        = "I- I- I- Pt Rs I- I- I- Ip Ob",
        [LOGIN_REPEATING] = "R- I- Xb Rt Rw P- Xb Xb Ob Ob" },
    [SOURCE_SHARED] = {
        [LOGIN_OUT]       = "P- I- Ip O- Of O- O- O- Ob Ob",
        [LOGIN_PENDING]   = "P- P- P- Pt Rs P- P- P- Ob Ob",
        [LOGIN_IN]        = "I- I- I- Pt Rs I- I- I- Ip Ob",
        [LOGIN_REPEATING] = "R- I- Xb Rt Rw P- Xt Xt Ob Ob",
        [LOGIN_REFUSED]   = "X- X- X- X- Rs X- X- X- Ob Ob" },
    [SOURCE_FILE] = {
        [LOGIN_OUT]       = "P- I- I- O- Of O- O- O- Ob Ob",
        [LOGIN_PENDING]   = "P- P- P- Pt Rs P- P- P- Ob Ob",
        [LOGIN_IN]        = "I- I- I- Pt Rs I- I- I- Ip Ob",
        [LOGIN_REPEATING] = "R- I- I- Rt Rw P- Xt Xt Ob Ob",
        [LOGIN_REFUSED]   = "X- X- X- X- Rs X- X- X- Ob Ob" },
    /* clang-format on */
};

static void check_row(enum login_source source, enum login_state state)
{
    char row[3 * LOGIN_EVENTS];
    for (size_t event = 0; event < LOGIN_EVENTS; event++) {
        struct login_machine m = { .state = state, .source = source };
        const enum login_action action = login_next(&m, (enum login_event)event, NOW_MS);
        const bool erases = action == DO_DROP_PASSWORD || action == DO_DROP_BOTH;
        row[3 * event] = "OPIRX"[m.state];
        row[3 * event + 1] = "-swftpb"[action];
        row[3 * event + 2] = ' ';
        cr_expect_eq(m.source, erases ? SOURCE_NONE : source);
        cr_expect_not_null(table[m.source][m.state]);
    }
    row[sizeof row - 1] = '\0';
    cr_expect_str_eq(row, table[source][state], "source %u, state %u: %s", source, state, row);
}

Test(client_login_state, every_state_and_event_follows_the_table)
{
    for (enum login_source source = 0; source < LOGIN_SOURCES; source++) {
        for (enum login_state state = 0; state < LOGIN_STATES; state++) {
            if (table[source][state] != NULL) {
                check_row(source, state);
            }
        }
    }
}

Test(client_login_state, a_refusal_delays_the_next_attempt_but_a_wrong_password_does_not)
{
    struct login_machine m = { .state = LOGIN_REPEATING, .source = SOURCE_FILE };
    const uint64_t due_ms = NOW_MS + LIMIT_RELOGIN_PAUSE_MS;
    cr_expect_eq(login_next(&m, ON_REFUSAL, NOW_MS), DO_DROP_TICKET);
    cr_expect_eq(login_next(&m, ON_NEED, due_ms - 1), DO_FAIL);
    cr_expect_eq(login_next(&m, ON_NEED, due_ms), DO_PRESENT);
    cr_expect_eq(login_next(&m, ON_WRONG_PASSWORD, due_ms), DO_DROP_TICKET);
    cr_expect_eq(login_next(&m, ON_NEED, due_ms), DO_PRESENT);
}

Test(client_login_state, an_outage_or_a_delay_does_not_cost_a_kept_password)
{
    for (enum login_source source = SOURCE_KEPT; source < LOGIN_SOURCES; source++) {
        cr_expect_eq(login_event_of(source, ERR_UNREACHABLE), ON_NO_VERDICT);
        cr_expect_eq(login_event_of(source, ERR_NO_QUORUM), ON_NO_VERDICT);
        cr_expect_eq(login_event_of(source, ERR_PIN_INCORRECT), ON_WRONG_PASSWORD);
        cr_expect_eq(login_event_of(source, ERR_PIN_LOCKED), ON_REFUSAL);
        cr_expect_eq(login_event_of(source, ERR_PIN_WAIT),
                     source == SOURCE_FILE ? ON_REFUSAL : ON_NO_VERDICT);
    }
}
