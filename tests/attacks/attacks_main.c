/* SPDX-License-Identifier: Apache-2.0 */
/* Runs the attacks of rows.def through one client interface and prints a line for each.
 *
 *   attacks pkcs11 WHERE MODULE PIN_FILE      (RINGKEEP_CONF selects the client)
 *   attacks frames WHERE CONF PIN_FILE
 *
 * WHERE describes the target member in the output. With PACED set, the rows run slowly enough for
 * the members to log their refusals. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/limits.h"
#include "tests/attacks/attacks.h"

struct attack {
    char failure[512]; /* the first failure; empty if there was none */
    unsigned refusals, twins;
};

static void fail(struct attack *a, const char *what, CK_RV rv)
{
    if (a->failure[0] == 0) {
        (void)snprintf(a->failure, sizeof a->failure, "%s: 0x%lx", what, rv);
    }
}

void attack_refused(struct attack *a, CK_RV rv, const char *what, CK_RV one, CK_RV two, CK_RV three)
{
    a->refusals++;
    if (rv == CKR_OK || (rv != one && (two == 0 || rv != two) && (three == 0 || rv != three))) {
        fail(a, what, rv);
    }
}

void attack_twin(struct attack *a, CK_RV rv, const char *what)
{
    a->twins++;
    if (rv != CKR_OK) {
        fail(a, what, rv);
    }
}

void attack_must(struct attack *a, bool holds, const char *what)
{
    if (!holds) {
        fail(a, what, 0);
    }
}

static const struct {
    unsigned number;
    const char *name;
    attack_row run;
} rows[] = {
#define ROW(number, name, function) { number, name, function },
#include "tests/attacks/rows.def"
#undef ROW
};

/* Starts a row in a new second of the logs' rate limit, unless the previous rows used little of it.
 */
static void pace(const struct attack *done)
{
    static unsigned calls;
    calls += done->refusals + done->twins;
    if (calls >= LIMIT_REFUSALS_LOGGED / 4 && getenv("PACED") != NULL) {
        (void)sleep(1);
        calls = 0;
    }
}

/* Runs one attack. It fails unless it tried both a refused and a legitimate use. */
static bool run_row(size_t i, const struct face *f, const char *where)
{
    struct attack a = { 0 };
    rows[i].run(&a, f);
    if (a.failure[0] == 0 && (a.refusals == 0 || a.twins == 0)) {
        (void)snprintf(a.failure, sizeof a.failure, "%u refusals and %u twins tried", a.refusals,
                       a.twins);
    }
    if (a.failure[0] != 0) {
        printf("  %s\n", a.failure);
    }
    printf("%s attack row %u %s (%s, %s)\n", a.failure[0] == 0 ? "ok" : "not ok", rows[i].number,
           rows[i].name, f->name, where);
    (void)fflush(stdout);
    pace(&a);
    return a.failure[0] == 0;
}

int main(int argc, char **argv)
{
    const char *only = getenv("ROW");
    bool good = true;
    if (argc != 5) {
        (void)fprintf(
            stderr, "usage: attacks pkcs11 WHERE MODULE PIN_FILE, or frames WHERE CONF PIN_FILE\n");
        return 2;
    }
    const bool module = strcmp(argv[1], "pkcs11") == 0;
    const struct face *f =
        module ? face_p11_open(argv[3], argv[4]) : face_frames_open(argv[3], argv[4]);
    if (f == NULL) {
        printf("not ok attacks: %s has no login at %s\n", argv[1], argv[2]);
        return 1;
    }
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        if (only == NULL || (unsigned)strtoul(only, NULL, 10) == rows[i].number) {
            good = run_row(i, f, argv[2]) && good;
        }
    }
    if (module) {
        face_p11_close();
    } else {
        face_frames_close();
    }
    return good ? 0 : 1;
}
