/* SPDX-License-Identifier: Apache-2.0 */
/* The command `slots`. */
#include <stdlib.h>
#include <string.h>

#include <jansson.h>

#include "base/os/command.h"
#include "cli/key/match.h"
#include "cli/table.h"
#include "proto/state.h"

static void show_slots(struct cli *s, const struct ringkeep_slot *slots, size_t count)
{
    json_t *rows = json_array();
    char hex[2 * ID_SIZE + 1], line[64];
    for (size_t i = 0; i < count; i++) {
        const struct ringkeep_slot *slot = &slots[i];
        (void)hex_from(bytes_of(slot->keyring_id, ID_SIZE), hex);
        (void)snprintf(line, sizeof(line), "%s", slot->label);
        output_clean(line);
        output_text(s, "%4llu  %s  %-32s %s\n", (unsigned long long)slot->slot, hex, line,
                    state_keyring_text(slot->active ? STATE_KEYRING_ACTIVE : STATE_KEYRING_UNUSED));
        (void)json_array_append_new(rows,
                                    json_pack("{sI ss so* sb sb}", "slot", (json_int_t)slot->slot,
                                              "keyring", hex, "label", json_string(line), "active",
                                              slot->active, "strict", slot->strict));
    }
    (void)output_values(s, "{so}", "rows", rows);
}

static int by_label(const void *a, const void *b)
{
    const struct ringkeep_slot *one = a, *two = b;
    const int order = os_compare_names(one->label, two->label);
    if (order != 0) {
        return order;
    }
    return (one->slot > two->slot) - (one->slot < two->slot);
}

static void show_slots_on_terminal(struct cli *s, struct ringkeep_slot *slots, size_t count)
{
    static const char *const header[] = { "LABEL", "SLOT", "KEYRING ID", "STATE" };
    struct table_layout layout;
    qsort(slots, count, sizeof(*slots), by_label);
    table_begin(&layout, header, sizeof header / sizeof header[0]);
    for (int prints = 0; prints <= 1; prints++) {
        if (prints) {
            table_print_header(s, &layout);
        }
        for (size_t i = 0; i < count; i++) {
            char hex[2 * ID_SIZE + 1], slot[24];
            (void)snprintf(slot, sizeof slot, "%llu", (unsigned long long)slots[i].slot);
            const char *const cells[] = { slots[i].label, slot,
                                          hex_from(bytes_of(slots[i].keyring_id, ID_SIZE), hex),
                                          slots[i].active ? "active"
                                                          : "initial password not changed" };
            if (prints) {
                table_print_row(s->out, &layout, cells);
            } else {
                table_measure(&layout, cells);
            }
        }
    }
}

enum err cli_slots(struct cli *s)
{
    CLIENT_SCOPED *c = NULL;
    size_t count = 0;
    TRY(client_use_open(s, &c));
    struct ringkeep_slot *slots = calloc(LIMIT_ASSIGNMENTS_PER_CLIENT, sizeof(*slots));
    if (slots == NULL) {
        return ERR_NOMEM;
    }
    const enum err e = (enum err)ringkeep_slots(c, slots, LIMIT_ASSIGNMENTS_PER_CLIENT, &count);
    if (count >= LIMIT_ASSIGNMENTS_PER_CLIENT) {
        count = LIMIT_ASSIGNMENTS_PER_CLIENT;
    }
    if (e == ERR_OK && output_is_terminal(s)) {
        show_slots_on_terminal(s, slots, count);
    } else if (e == ERR_OK) {
        show_slots(s, slots, count);
    }
    free(slots);
    return cli_checked_as(s, e, "slots");
}
