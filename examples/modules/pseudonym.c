/* SPDX-License-Identifier: Apache-2.0 */
/* Turns names into pseudonyms with a key that the module generates, keeps and never returns.
 *
 * The input "generate" creates the key unless it exists, so a retry is safe. "name TEXT" returns
 * the pseudonym of TEXT. It never creates a key, because all pseudonyms would then silently change
 * after a restore from a backup that is older than the key. */
#include "ringkeep_fm.h"

#define KEY 32
#define HASH 32

/* The input of the one-step key derivation of NIST SP 800-56C. The core computes the hash. */
struct derivation {
    uint8_t counter[4], key[KEY];
    char input[1024];
};

static void generate(uint8_t key[KEY])
{
    if (rk_random(key, KEY) == KEY) {
        rk_state_set(key, KEY);
    } else {
        rk_refuse(RK_TEXT("cannot generate the key"));
    }
}

void rk_main(void)
{
    struct derivation d = { .counter = { 0, 0, 0, 1 } };
    uint8_t pseudonym[HASH];
    const int size = rk_input(d.input, sizeof d.input);
    const int stored = rk_state_get(d.key, KEY);
    if (stored != 0 && stored != KEY) {
        rk_refuse(RK_TEXT("the state is not a key of this module"));
    } else if (size == 8 && memcmp(d.input, "generate", 8) == 0) {
        if (stored == 0) {
            generate(d.key);
        }
    } else if (size < 5 || memcmp(d.input, "name ", 5) != 0) {
        rk_refuse(RK_TEXT(
            "the input is 'generate' without a newline, or 'name TEXT' of up to 1024 bytes"));
    } else if (stored == 0) {
        rk_refuse(RK_TEXT("there is no key: restore it, or send 'generate'"));
    } else if (rk_digest(RK_SHA3_256, &d, offsetof(struct derivation, input) + (size_t)size,
                         pseudonym, HASH) != HASH) {
        rk_refuse(RK_TEXT("cannot hash the name"));
    } else {
        rk_output(pseudonym, HASH);
    }
}
