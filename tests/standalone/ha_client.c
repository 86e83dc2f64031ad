/* SPDX-License-Identifier: Apache-2.0 */
/* Drives a slot for the tests and the benchmark of HA groups. Any error ends it.
 *
 *   ha_client CONF LABEL PIN_FILE sign|queue STOP   signs with a new stored key and a session key
 *                                                   until the file STOP exists
 *   ha_client CONF LABEL PIN_FILE fill COUNT        creates key pairs */
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "client/ha/group.h"
#include "proto/key/pkcs11_numbers.h"

static struct ringkeep_client *client;
static uint8_t slot[ID_SIZE];

#define MUST(error) must(error, __LINE__)
static void must(int error, int line)
{
    if (error != 0) {
        (void)printf("line %d: %s; %s\n", line, ringkeep_error_text(error), ringkeep_last_text());
        exit(1);
    }
}

static void log_in(char **argv)
{
    struct ringkeep_slot slots[16];
    const char *text = NULL;
    char pin[64];
    size_t count = 0;
    MUST(ringkeep_open(argv[1], &client, &text));
    MUST(ringkeep_slots(client, slots, 16, &count));
    for (size_t i = 0; i < count && i < 16; i++) {
        if (strcmp(slots[i].label, argv[2]) == 0) {
            memcpy(slot, slots[i].keyring_id, ID_SIZE);
        }
    }
    FILE *f = fopen(argv[3], "re");
    if (f == NULL) {
        exit(2);
    }
    count = fread(pin, 1, sizeof pin, f);
    (void)fclose(f);
    MUST(ringkeep_login(client, slot, RINGKEEP_ROLE_KRCO, pin, count));
}

static void on_made(void *arg, const struct ringkeep_result *result)
{
    MUST(result->error);
    if (arg != NULL) {
        (void)ha_objects_keep(arg, result->objects);
    }
}

static void create(unsigned long count, bool token, struct ha_objects *keys)
{
    struct ringkeep_data private = { 0 }, public = { 0 };
    struct ringkeep_queue *q = NULL;
    MUST(ringkeep_put_flag(&private, CKA_SIGN, true));
    MUST(ringkeep_put(&public, CKA_EC_PARAMS, "\x06\x08\x2a\x86\x48\xce\x3d\x03\x01\x07", 10));
    const struct ringkeep_keygen_params with = { CKM_EC_KEY_PAIR_GEN, private.data, private.size,
                                                 public.data,         public.size,  token };
    MUST(ringkeep_queue_open(client, slot, 64, 0, &q));
    while (count > 0 || ringkeep_queue_pending(q) > 0) {
        for (; count > 0 && ringkeep_queue_pending(q) < 64; count--) {
            MUST(ringkeep_queue_generate(q, &with, on_made, keys));
        }
        (void)ringkeep_queue_poll(q, 1000);
    }
    ringkeep_queue_close(q);
    ringkeep_data_free(&private);
    ringkeep_data_free(&public);
}

/* Returns milliseconds. */
static uint64_t sign(const struct ringkeep_object *o, bool queued)
{
    uint8_t digest[32] = { 1 }, out[64];
    struct ringkeep_item item = { .use = { .key = { o->object_id, o->blob, o->blob_size, NULL },
                                           .mechanism = CKM_ECDSA,
                                           .data = digest,
                                           .data_size = sizeof digest },
                                  .out = out,
                                  .out_size = sizeof out };
    const uint64_t start = client_now_ms();
    MUST(queued ? ringkeep_operate_many(client, slot, &item, 1)
                : ringkeep_operate_with(client, slot, &item.use, out, &item.out_size));
    MUST(item.out_size != sizeof out);
    return client_now_ms() - start;
}

static void load(bool queued, const char *stop)
{
    HA_OBJECTS_SCOPED keys = { 0 };
    HA_OBJECTS_SCOPED found = { 0 };
    struct ringkeep_ha_state state;
    uint64_t longest = 0;
    create(1, true, &keys);
    create(1, false, &keys);
    for (unsigned n = 0, last = 0; last < 2; n++) {
        last += access(stop, F_OK) == 0 ? 1 : 0;
        const uint64_t ms = sign(&keys.object[n % 2], queued);
        longest = ms > longest ? ms : longest;
        if (n == 1) {
            (void)puts("ready");
            (void)fflush(stdout);
        }
        (void)usleep(20000);
    }
    MUST(ringkeep_find_object(client, slot, keys.object[0].object_id, ha_objects_keep, &found));
    MUST(found.count != 1 || found.object[0].handle != keys.object[0].handle);
    MUST(ringkeep_ha_state(client, slot, &state));
    (void)printf("longest_ms=%u first=%u second=%u\n", (unsigned)longest,
                 (unsigned)state.member[0].uses, (unsigned)state.member[1].uses);
}

int main(int argc, char **argv)
{
    if (argc != 6) {
        return 2;
    }
    (void)alarm(600);
    log_in(argv);
    if (strcmp(argv[4], "fill") == 0) {
        create(strtoul(argv[5], NULL, 10), true, NULL);
    } else {
        load(strcmp(argv[4], "queue") == 0, argv[5]);
    }
    ringkeep_close(client);
    return 0;
}
