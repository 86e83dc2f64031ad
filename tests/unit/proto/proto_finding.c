/* SPDX-License-Identifier: Apache-2.0 */
/* Passes the commands of findings through a real shell. */
#include <criterion/criterion.h>
#include <stdio.h>
#include <string.h>

#include "admin.pb-c.h"
#include "proto/finding.h"

TestSuite(finding, .timeout = 60);

static const char *const labels[] = {
    "web (prod)", "it's", "''",  "\"a\" b", "$HOME `id` $(id)", "a;b && c", "*",
    "~",          "#x",   "a\\", "a=b,c",   "run: ringkeep x",  " ",        "",
    "\xc3\xa4"
};

Test(finding, a_shell_and_the_checklist_read_back_the_words_of_a_command)
{
    for (size_t i = 0; i < sizeof labels / sizeof labels[0]; i++) {
        REPORT_SCOPED *report = NULL;
        char printed[256] = "", wanted[256];
        struct finding_words split;
        const Ringkeep__Finding *f = finding_add(
            &report,
            (struct finding){ .id = "test", .command = WORDS("printf", "<%s>", labels[i], "krco") },
            "keyring %s: ", labels[i]);
        const char *line = f->sentence + f->command_at + strlen("run: ");
        FILE *shell = popen(line, "r"); /* NOLINT(cert-env33-c): the shell is under test */
        cr_assert_gt(fread(printed, 1, sizeof printed - 1, shell), 0);
        cr_expect_eq(pclose(shell), 0);
        (void)snprintf(wanted, sizeof wanted, "<%s><krco>", labels[i]);
        cr_expect_str_eq(printed, wanted);
        const char *const *words = finding_split(line, &split);
        cr_assert_eq(finding_count(words), 4, "%s", line);
        cr_expect_str_eq(words[2], labels[i]);
    }
}

Test(finding, a_line_with_operators_stays_whole)
{
    static const char *const lines[] = { "systemctl stop ringkeep && mv OLD FILE", "echo 'open" };
    for (size_t i = 0; i < sizeof lines / sizeof lines[0]; i++) {
        char line[FINDING_TEXT];
        struct finding_words split;
        const char *const *words = finding_split(lines[i], &split);
        cr_expect_str_eq(words[0], "sh");
        cr_expect_str_eq(finding_line(words, finding_count(words), line), lines[i]);
    }
}

Test(finding, a_label_that_cannot_be_pasted_becomes_a_placeholder)
{
    cr_expect_str_eq(finding_word("--force", "KEYRING"), "KEYRING");
    cr_expect_str_eq(finding_word("a\033[2J", "KEYRING"), "KEYRING");
    cr_expect_str_eq(finding_word("web (prod)", "KEYRING"), "web (prod)");
}
