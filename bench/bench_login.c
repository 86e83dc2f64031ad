/* SPDX-License-Identifier: Apache-2.0 */
/* Logs a benchmark driver in as the KRCO. */
#include <stdio.h>
#include <string.h>

#include "base/bytes.h"
#include "bench/bench.h"
#include "client/include/ringkeep.h"

void bench_must(int error, const char *what)
{
    if (error != RINGKEEP_OK) {
        bench_fail("%s: %s; %s", what, ringkeep_error_text(error), ringkeep_last_text());
    }
}

void bench_log_in(struct ringkeep_client *c,
                  const char *label,
                  const char *pin_file,
                  uint8_t id[ID_SIZE])
{
    struct ringkeep_slot slots[16];
    size_t count = 0;
    char pin[256] = "";
    FILE *f = fopen(pin_file, "r");
    if (f == NULL || fgets(pin, sizeof pin, f) == NULL) {
        bench_fail("cannot read %s", pin_file);
    }
    (void)fclose(f);
    bench_must(ringkeep_slots(c, slots, 16, &count), "slots");
    for (size_t i = 0; i < count && i < 16; i++) {
        if (strcmp(slots[i].label, label) == 0) {
            memcpy(id, slots[i].keyring_id, ID_SIZE);
        }
    }
    bench_must(ringkeep_login(c, id, RINGKEEP_ROLE_KRCO, pin, strcspn(pin, "\n")), label);
}
