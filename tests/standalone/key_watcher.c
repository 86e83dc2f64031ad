/* SPDX-License-Identifier: Apache-2.0 */
/* An application that stays logged in and keeps using one key, while others change that key.
 *
 *   key_watcher CONF KEYRING PIN-FILE
 *
 * It answers each line of standard input with one line of JSON:
 *
 *   watch NAME   forgets the previous key, and starts to use this one
 *   report       the states seen since the last report, the keyring's objects, and how many of all
 *                its ciphertexts decrypt now
 *   contents     each object's id, label and sealed state, and a checksum of each KMIP record
 *   clear        destroys and purges the keyring's keys, certificates and HA tombstones */
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/checksum.h"
#include "base/limits.h"
#include "client/named/deleted.h"
#include "client/named/key.h"
#include "client/ops.h"
#include "proto/key/pkcs11_numbers.h"
#include "proto/key/template.h"

#define PAUSE_MS 20
#define SAMPLES 65536u
#define PLAINTEXT "sixteen bytes..."

static struct ringkeep_client *c;
static uint8_t ring[ID_SIZE];
static char name[RINGKEEP_NAME_MAX + 1], seen[8192], state[128];
static struct sample {
    uint32_t version;
    uint8_t text[64];
    size_t size;
} samples[SAMPLES];
static size_t sample_count;

static void must(int e)
{
    if (e != 0) {
        (void)fprintf(stderr, "key_watcher: %s: %s\n", ringkeep_error_text(e),
                      ringkeep_last_text());
        exit(1);
    }
}

static int operate(const struct ringkeep_named *key, enum ringkeep_operation op, struct sample *s)
{
    const struct sample in = *s;
    struct ringkeep_named_version v;
    TRY((enum err)ringkeep_named_select(key, s->version, op, &v));
    const struct ringkeep_use use = { .operation = op,
                                      .key.object_id = v.key_id,
                                      .mechanism =
                                          op == RINGKEEP_SIGN ? CKM_ECDSA_SHA256 : CKM_AES_ECB,
                                      .data = in.text,
                                      .data_size = in.size };
    s->size = sizeof s->text;
    return ringkeep_operate_with(c, ring, &use, s->text, &s->size);
}

/* Sets `state`. A use that fails returns the error. */
static int use_key(void)
{
    struct ringkeep_named *key = NULL;
    int e = ringkeep_named_get(c, ring, name, RINGKEEP_LINEARIZABLE, &key);
    (void)snprintf(state, sizeof state, "%s",
                   e == ERR_NOTFOUND ? "absent" : ringkeep_error_text(e));
    if (e != 0) {
        return 0;
    }
    struct sample s = { key->latest_version, PLAINTEXT, sizeof PLAINTEXT - 1 };
    (void)snprintf(state, sizeof state, "%s %u-%u", key->revision == 0 ? "plain" : "named",
                   key->settings.min_decryption_version, key->latest_version);
    e = operate(key, key->signs ? RINGKEEP_SIGN : RINGKEEP_ENCRYPT, &s);
    if (e == 0 && !key->signs) {
        must(sample_count < SAMPLES ? 0 : ERR_FULL);
        samples[sample_count++] = s;
    }
    ringkeep_named_free(key);
    return e;
}

static void observe(void)
{
    char quoted[sizeof state + 4];
    int e = use_key();
    if (e == ERR_NOTFOUND) { /* it may have been destroyed between the look-up and the use */
        e = use_key();
    }
    if (e != 0) {
        (void)snprintf(state, sizeof state, "unusable: %s", ringkeep_error_text(e));
    }
    (void)snprintf(quoted, sizeof quoted, "\"%s\",", state);
    if (strstr(seen, quoted) == NULL) {
        (void)snprintf(seen + strlen(seen), sizeof seen - strlen(seen), "%s", quoted);
    }
}

static size_t count_decrypting(void)
{
    struct ringkeep_named *key = NULL;
    size_t count = 0;
    if (ringkeep_named_get(c, ring, name, RINGKEEP_LINEARIZABLE, &key) != 0) {
        return 0;
    }
    for (size_t i = 0; i < sample_count; i++) {
        struct sample s = samples[i];
        count += operate(key, RINGKEEP_DECRYPT, &s) == 0 &&
                 bytes_equal(bytes_of(s.text, s.size), bytes_of_text(PLAINTEXT));
    }
    ringkeep_named_free(key);
    return count;
}

/* Leaves out the records of HA groups and of the gateway's logins. */
static bool is_relevant(const struct ringkeep_object *o, char label[RINGKEEP_NAME_MAX + 1])
{
    (void)record_name_of(o, CKA_LABEL, label);
    return template_u64_or_zero(bytes_of(o->attributes, o->attributes_size), CKA_CLASS) !=
               CKO_DATA ||
           label[0] == '\0' || strcmp(label, "ringkeep/key") == 0 ||
           strstr(label, "ringkeep/kmip") == label;
}

static bool print_object(void *separator, const struct ringkeep_object *o)
{
    static const char *const classes[] = { "data", "certificate", "public", "private", "secret" };
    const struct bytes list = bytes_of(o->attributes, o->attributes_size);
    char label[RINGKEEP_NAME_MAX + 1] = "";
    struct bytes serial;
    if (is_relevant(o, label)) {
        printf("%s\"%s %s", *(const char **)separator,
               classes[template_u64_or_zero(list, CKA_CLASS)], label);
        if (template_get(list, CKA_SERIAL_NUMBER, &serial) == ERR_OK && serial.size > 0) {
            printf(" #%u", serial.data[serial.size - 1]);
        }
        if (strstr(label, "-name") != NULL && record_name_of(o, CKA_APPLICATION, label)) {
            printf(" %s", label);
        }
        printf("\"");
        *(const char **)separator = ",";
    }
    return true;
}

/* A command that is still running can change the key during a count, which then starts again. */
static void report(void)
{
    const char *separator = "";
    char counted[sizeof state];
    size_t made, decrypting;
    observe();
    do {
        memcpy(counted, state, sizeof state);
        made = sample_count;
        decrypting = count_decrypting();
        observe();
    } while (strcmp(counted, state) != 0);
    printf("\"seen\":[%s\"%s\"],\"made\":%zu,\"decrypt\":%zu,\"objects\":[", seen, state, made,
           decrypting);
    must(ringkeep_list(c, ring, true, print_object, (void *)&separator));
    printf("]");
}

static bool print_content(void *separator, const struct ringkeep_object *o)
{
    BUF_SCOPED value = { 0 };
    char label[RINGKEEP_NAME_MAX + 1] = "", id[2 * ID_SIZE + 1];
    if (!is_relevant(o, label)) {
        return true;
    }
    if (strstr(label, "ringkeep/kmip") == label) {
        must((int)record_read_value(&(struct record_store){ c, ring }, o->object_id,
                                    bytes_of(NULL, 0), &value));
    }
    printf("%s\"%s\":\"%s %d %llx\"", *(const char **)separator,
           hex_from(bytes_of(o->object_id, ID_SIZE), id), label, (int)ringkeep_state_of(o),
           (unsigned long long)checksum_of(0, buf_bytes(&value)));
    *(const char **)separator = ",";
    return true;
}

static bool destroy_object(void *arg, const struct ringkeep_object *o)
{
    char label[RINGKEEP_NAME_MAX + 1] = "";
    (void)arg;
    if (is_relevant(o, label)) {
        must(ringkeep_destroy(c, ring, o->object_id));
    }
    return true;
}

static bool delete_record(void *arg, const struct ringkeep_record *record)
{
    (void)arg;
    must(ringkeep_record_delete(c, ring, record));
    return true;
}

/* Tombstones that stayed would make each trial slower than the one before. */
static void clear(void)
{
    DELETED_SET_SCOPED deleted = { 0 };
    const struct record_store store = { c, ring };
    DESTROYING_BY_SETTINGS();
    name[0] = '\0';
    must(ringkeep_list(c, ring, true, destroy_object, NULL));
    must(ringkeep_record_list(c, ring, stored_row(STORED_HA_TOMBSTONE)->space, 0, delete_record,
                              NULL));
    must((int)named_deleted_read(&store, &deleted));
    DELETED_EACH (&deleted, item) {
        must((int)named_deleted_purge(&store, &deleted, item));
    }
}

static void answer(const char *line)
{
    printf("{");
    if (sscanf(line, "watch %255s", name) == 1) {
        sample_count = 0;
    } else if (strcmp(line, "report\n") == 0) {
        report();
    } else if (strcmp(line, "contents\n") == 0) {
        const char *separator = "";
        must(ringkeep_list(c, ring, true, print_content, (void *)&separator));
    } else {
        clear();
    }
    seen[0] = '\0';
    printf("}\n");
    (void)fflush(stdout);
}

int main(int argc, char **argv)
{
    struct ringkeep_slot slots[8];
    char line[LIMIT_PASSWORD + 2] = "";
    const char *why = NULL;
    size_t count = 0;
    FILE *file = argc == 4 ? fopen(argv[3], "re") : NULL;
    if (file == NULL) {
        return 2;
    }
    must(fgets(line, sizeof line, file) == NULL ? ERR_IO : 0);
    (void)fclose(file);
    must(ringkeep_open(argv[1], &c, &why));
    must(ringkeep_slots(c, slots, sizeof slots / sizeof slots[0], &count));
    for (size_t i = 0; i < count; i++) {
        if (strcmp(slots[i].label, argv[2]) == 0) {
            memcpy(ring, slots[i].keyring_id, ID_SIZE);
        }
    }
    must(ringkeep_login(c, ring, RINGKEEP_ROLE_KRCO, line, strcspn(line, "\n")));
    for (;;) {
        if (poll(&(struct pollfd){ .fd = 0, .events = POLLIN }, 1,
                 name[0] == '\0' ? -1 : PAUSE_MS) == 0) {
            observe();
        } else if (fgets(line, sizeof line, stdin) != NULL) {
            answer(line);
        } else {
            break;
        }
    }
    ringkeep_close(c);
    return 0;
}
