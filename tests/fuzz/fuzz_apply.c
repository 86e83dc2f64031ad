/* SPDX-License-Identifier: Apache-2.0 */
/* Fuzzes Raft log commands. Each input holds one or more commands (u16 length, bytes), applied to a
 * store with a cluster and a keyring. Refusals are fine, but an unknown version or command must
 * stop the member rather than be refused. The store must pass its own checks after each. */
#include <string.h>

#include "tests/fuzz/fuzz.h"
#include "tests/lib/command_samples_change.h"
#include "tests/lib/keyring_fixture.h"

#define COMMANDS 8u

static struct keyring_fixture fixture;
static bool initialized;

static void apply(struct bytes command)
{
    struct outcome out = { 0 };
    bool skipped = false;
    char text[256];
    if (fixture.txn == NULL) {
        fuzz_must(store_begin(fixture.store, &fixture.txn) == ERR_OK, "a transaction begins");
    }
    const enum err e = apply_command(fixture.txn, fixture.index + 1, command, &out, &skipped);
    fuzz_must(e == ERR_OK || e == ERR_VERSION || e == ERR_CORRUPT || e == ERR_MALFORMED,
              "no local failure but an unknown command");
    if (e != ERR_OK) {
        store_abort(&fixture.txn);
        return;
    }
    fuzz_must(out.error < ERR_COUNT, "an outcome of the table");
    fixture.index++;
    fuzz_must(fixture_check(&fixture, text, sizeof text) == ERR_OK, "the store passes its checks");
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct fuzz_input in = fuzz_open(data, size);
    if (!initialized) {
        fixture_keyring(&fixture, 64);
        fixture_commit(&fixture);
        initialized = true;
    }
    for (unsigned i = 0; i < COMMANDS && in.left > 0; i++) {
        const unsigned length = fuzz_u16(&in);
        apply(fuzz_bytes(&in, length));
    }
    if (fixture.index > 4000) { /* start over to bound the store's size */
        fixture_close(&fixture);
        initialized = false;
    }
    return 0;
}

static void sample_change(struct buf *out)
{
    struct buf parts = { 0 };
    struct sample s;
    sample_begin(&s);
    sample_guard(&parts, 1, 0, 0);
    sample_tag_guard(&parts, bytes_of_text("label..........."));
    sample_objects_create(out, &s, 1, 1, 1);
    sample_step(&parts, out);
    sample_object_destroy(out, &s, 1, 1);
    sample_step(&parts, out);
    sample_objects_change(out, &s, 1, &parts);
}

void fuzz_seeds(void)
{
    char name[16] = "log.00";
    for (unsigned i = 0; i <= SAMPLE_LOG; i++) {
        BUF_SCOPED command = { 0 };
        BUF_SCOPED out = { 0 };
        if (i < SAMPLE_LOG) {
            sample_log(&command, i);
        } else {
            sample_change(&command);
        }
        const uint8_t head[2] = { (uint8_t)command.size, (uint8_t)(command.size >> 8) };
        fuzz_must(buf_append(&out, bytes_of(head, 2), LIMIT_COMMAND) == ERR_OK &&
                      buf_append(&out, buf_bytes(&command), LIMIT_COMMAND) == ERR_OK,
                  "a seed fits");
        name[4] = (char)('0' + i / 10);
        name[5] = (char)('0' + i % 10);
        fuzz_seed(name, buf_bytes(&out));
    }
}
