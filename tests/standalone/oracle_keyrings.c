/* SPDX-License-Identifier: Apache-2.0 */
/* Checks that the time of a refusal does not reveal which keyrings exist (attack 58), by timing
 * another client's keyring against a nonexistent one.
 *
 *     oracle_keyrings [samples]
 *
 * It measures the access check that every client request passes first
 * (appliance/request/dispatch.c). The positive control looks up the keyring before checking the
 * assignment. */
#include <stdio.h>
#include <stdlib.h>

#include "tests/lib/keyring_fixture.h"
#include "tests/lib/timing.h"

enum { FIRST = 2, KEYRINGS = 32, US = 1, OTHER = 2 };

static struct store_view *view;
static uint8_t us[32], id[ID_SIZE];
static enum err answer;

/* Class 0 is another client's keyring, and class 1 a keyring that does not exist. */
static void prepare(unsigned class)
{
    sample_id(id, 'K', FIRST + (unsigned)rand() % KEYRINGS + class * KEYRINGS);
}

static void ask(void)
{
    answer = query_assigned(view, us, id);
}

static void ask_hastily(void)
{
    ROW_SCOPED struct Ringkeep__KeyringRow *row = NULL;
    answer = query_keyring(view, id, &row);
    answer = answer == ERR_OK ? query_assigned(view, us, id) : answer;
}

static void evaluate(void)
{
    if (answer != ERR_NOTFOUND) {
        printf("not ok row_58: answered %s\n", err_name(answer));
        exit(1);
    }
}

static void fill(struct keyring_fixture *f)
{
    char label[16];
    fixture_keyring(f, 0);
    for (unsigned n = FIRST; n < FIRST + KEYRINGS; n++) {
        (void)snprintf(label, sizeof label, "of-others-%u", n);
        sample_no_request(&f->sample);
        sample_keyring_put(&f->command, &f->sample, n, label, 1, 1);
        const enum err made = fixture_apply(f);
        sample_assign(&f->command, &f->sample, n, OTHER);
        (void)fixture_apply(f);
        if (made != ERR_OK) {
            printf("not ok row_58: %s\n", err_name(made));
            exit(1);
        }
    }
    sample_spki(us, US);
    view = fixture_view(f);
}

int main(int argc, char **argv)
{
    static const struct timing_case cases[] = {
        { "row_58_unassigned_and_missing_keyrings_take_the_same_time", prepare, ask, evaluate,
          false },
        { "row_58_the_measurement_detects_a_lookup_before_the_access_check", prepare, ask_hastily,
          evaluate, true },
    };
    const size_t samples = argc > 1 ? strtoull(argv[1], NULL, 10) : 20000;
    int failed = 0;
#ifdef RINGKEEP_ASAN
    printf("skip oracle_keyrings: sanitizers have times of their own\n");
    return 0;
#endif
    FIXTURE_SCOPED f = { 0 };
    fill(&f);
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        failed |= timing_check(&cases[i], samples);
    }
    store_view_close(view);
    return failed;
}
