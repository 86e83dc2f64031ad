/* SPDX-License-Identifier: Apache-2.0 */
/* Tests the summary of `status` and its agreement with --check, against a scripted member. It
 * sends no report, like one of 1.0.0, unless a test gives it one. */
#include "proto/finding.h"
#include "tests/unit/cli/cli_member.h"

TestSuite(status, .timeout = 60);

#define CELLS 9u

/* `members` has one letter per member: o serving, x unresponsive, n never contacted, s sealed, q in
 * quarantine, f disk full, d diverged, r non-voting, R non-voting and unresponsive. */
static const char *members, *own_field, *own_value;
static Ringkeep__Report *report;

static void put_member(struct reply *r, size_t at, char kind)
{
    static Ringkeep__AdminField cell[LIMIT_MEMBERS][CELLS], *cells[LIMIT_MEMBERS][CELLS];
    const bool silent = strchr("xnR", kind) != NULL, voter = strchr("rR", kind) == NULL;
    Ringkeep__AdminField *f = cell[at];
    (void)snprintf(r->text[at], sizeof r->text[at], "m%zu", at + 1);
    put(f++, "name", r->text[at], 0);
    put(f++, "role", at == 0 ? "leader" : voter ? "follower" : "reader", 0);
    put(f++, "state", silent ? "unknown" : kind == 's' ? "sealed" : "authorized", 0);
    put(f++, "alive", silent ? "no" : "yes", 0);
    put(f++, "contact_ms", kind == 'n' ? "never" : NULL, silent ? 12345 : 20);
    put(f++, "disk", kind == 'f' ? "full: takes no entries" : "enough room", 0);
    put(f++, "votes", kind == 'q' ? "no: quarantine until entry 7" : voter ? "yes" : "no", 0);
    put(f++, "copy", kind == 'd' ? "in doubt" : "sound", 0);
    put(f, "address", "a-rather-long-host-name.example.org:1792", 0);
    for (size_t i = 0; i < CELLS; i++) {
        cells[at][i] = &cell[at][i];
    }
    ringkeep__admin_row__init(&r->row[at]);
    r->row[at].fields = cells[at];
    r->row[at].n_fields = CELLS;
    r->rows[r->m.n_rows++] = &r->row[at];
}

static void answer_status(const Ringkeep__AdminRequest *request, struct reply *r)
{
    (void)request;
    r->m.report = report;
    add_field(r, "name", "m1", 0);
    if (own_field != NULL) {
        add_field(r, own_field, own_value, 0);
    }
    add_field(r, "state", members[0] == 's' ? "sealed" : "authorized", 0);
    add_field(r, "label", "demo", 0);
    add_field(r, "last_backup", "2026-12-21 17:10 UTC (in this member's folder)", 0);
    add_field(r, "last_drill", "2026-12-22 09:00 UTC: well, 2 of 4 objects opened", 0);
    add_field(r, "recovery_key", "there is one", 0);
    add_field(r, "smk_backup", "none by itself: whole backups have it", 0);
    add_field(r, "next", "run: ringkeep cluster unseal", 0);
    add_field(
        r, "next",
        "a step that is so long that it does not fit into one line of eighty columns and must be "
        "wrapped",
        0);
    for (size_t i = 0; members[i] != '\0'; i++) {
        put_member(r, i, members[i]);
    }
}

Test(status, the_verdict_counts_members_and_agrees_with_check)
{
    static const struct {
        const char *members, *field, *value, *verdict;
    } rows[] = {
        { "ooo", NULL, NULL, "demo: HEALTHY, 3 of 3 members serve; writes survive 1 failure" },
        { "o", NULL, NULL, "demo: HEALTHY, 1 of 1 member serves; one failure stops writes" },
        { "oxo", NULL, NULL,
          "demo: DEGRADED, 2 of 3 members serve; one more failure stops writes" },
        { "oooR", NULL, NULL, "demo: DEGRADED, 3 of 4 members serve; writes survive 1 failure" },
        { "oso", NULL, NULL, "demo: DEGRADED, 2 of 3 members serve; writes survive 1 failure" },
        { "oxnrr", NULL, NULL, "demo: CRITICAL, 3 of 5 members serve; no quorum" },
        { "oqf", NULL, NULL, "demo: CRITICAL, 3 of 3 members serve; no quorum" },
        { "ddx", NULL, NULL, "demo: CRITICAL, 2 of 3 members serve; data diverged" },
        { "sss", NULL, NULL, "demo: UNAVAILABLE, 0 of 3 members serve\n" },
        { "ooo", "client_tls", "expired", "demo: DEGRADED, 2 of 3 members serve" },
        { "ooo", "reload", "failed: x", "demo: DEGRADED, 3 of 3 members serve" },
        { "ooo", "scrub", "DAMAGED", "demo: DEGRADED, 3 of 3 members serve" },
        { "ooo", "state", "removed", "m1: UNAVAILABLE, this member was removed" },
        { "", "state", "uninitialised", "m1: NOT SET UP, this member is not initialized" },
    };
    open_member(answer_status);
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        const bool healthy = strstr(rows[i].verdict, "HEALTHY") != NULL;
        members = rows[i].members;
        own_field = rows[i].field;
        own_value = rows[i].value;
        cr_expect_eq(run("status"), 0);
        cr_expect_eq(strstr(out_text, rows[i].verdict), out_text, "%s: %s", members, out_text);
        cr_expect_eq(run("status --check"), healthy ? 0 : CLI_PROBLEM, "%s", rows[i].verdict);
        cr_expect_eq(captured_err[0] == '\0', healthy, "%s", captured_err);
    }
    close_member();
}

Test(status, the_summary_fits_a_screen_and_claims_nothing_about_silent_members)
{
    static const char *const shown[] = {
        "  - m2 does not answer\n",
        "m2         follower    unknown  12 s ago   unknown\n",
        "m3         follower    unknown  unknown    unknown\n",
        "m4         non-voting  serving  now        consistent\n",
        "2026-12-21 17:10 UTC (in this member's folder)\n",
        "09:00 UTC: well, 2 of 4 objects opened\n",
        "1. run: ringkeep cluster unseal\n  2. a step",
    };
    unsigned lines = 0;
    members = "oxnr";
    open_member(answer_status);
    cr_assert_eq(run("status"), 0);
    for (size_t i = 0; i < sizeof shown / sizeof shown[0]; i++) {
        cr_expect_not_null(strstr(out_text, shown[i]), "%s in %s", shown[i], out_text);
    }
    for (const char *at = out_text; *at != '\0'; at += strcspn(at, "\n") + 1) {
        cr_expect_leq(strcspn(at, "\n"), OUTPUT_WIDTH, "%s", at);
        lines++;
    }
    cr_expect_leq(lines, 24);
    cr_assert_eq(run("status --json"), 0);
    cr_expect_null(strstr(out_text, "\"copy\": \"unknown\""), "JSON keeps the released values");
    close_member();
}

Test(status, a_report_decides_alone_and_its_commands_are_printed_whole)
{
    const struct finding step = { .id = "activate-role",
                                  .severity = FINDING_TODO,
                                  .command = RINGKEEP("role", "activate", "web (prod)", "krco") };
    members = "oxx";
    cr_assert(report_set_verdict(&report, "HEALTHY", "all is well"));
    cr_assert_not_null(finding_add(&report, step, "keyring 'run: ringkeep x' (a) has ended: "));
    open_member(answer_status);
    cr_expect_eq(run("status --check"), 0);
    cr_expect_not_null(
        strstr(out_text,
               "1. keyring 'run: ringkeep x' (a) has ended:\n     run: ringkeep --socket '"),
        "%s", out_text);
    cr_expect_not_null(strstr(out_text, "' role activate 'web (prod)' krco\n"), "%s", out_text);
    cr_expect_eq(run("status --json"), 0);
    cr_expect_not_null(strstr(out_text, "\"activate\", \"web (prod)\", \"krco\"]"), "%s", out_text);
    close_member();
    report_free(&report);
}
