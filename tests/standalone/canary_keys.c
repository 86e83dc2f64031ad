/* SPDX-License-Identifier: Apache-2.0 */
/* Creates and uses keys whose values the test knows.
 *
 *   canary_keys make CONF KEYRING PIN_FILE IMPORTED GENERATED OUT
 * Imports random sensitive AES keys, and generates readable ones in the core and reads them back.
 * Writes one hex line per key to OUT.
 *
 *   canary_keys use CONF KEYRING PIN_FILE SECONDS STOP
 * Encrypts with each secret key of the keyring in turn, until SECONDS elapse, or the file STOP
 * exists and every key has been used. Prints "in use" once every key has been used. At the end,
 * prints the count and how many were lost with a worker that died. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include <p11-kit/pkcs11.h>

#include "base/bytes.h"
#include "base/crypt/crypt.h"
#include "client/include/ringkeep.h"
#include "proto/key/mechanism.h"
#include "proto/key/template.h"

#define KEYS 4096u

static struct ringkeep_client *client;
static uint8_t keyring_id[ID_SIZE], last_id[ID_SIZE], ids[KEYS][ID_SIZE];
static unsigned id_count;
static char pin[256];

static void must(int error, const char *what)
{
    if (error != 0) {
        printf("error %s: %s\n", what, ringkeep_error_text(error));
        exit(1);
    }
}

static bool note_id(void *arg, const struct ringkeep_object *object)
{
    (void)arg;
    memcpy(last_id, object->object_id, ID_SIZE);
    return true;
}

static void put_bool(struct buf *t, uint32_t type, bool value)
{
    must((int)template_put_bool(t, type, value), "template");
}

static void put_number(struct buf *t, uint32_t type, uint64_t value)
{
    must((int)template_put_u64(t, type, value), "template");
}

static void open_client(char **argv)
{
    struct ringkeep_slot slots[16];
    const char *text = "";
    size_t count = 0;
    FILE *f = fopen(argv[4], "r");
    const bool has_pin = f != NULL && fgets(pin, sizeof pin, f) != NULL;
    if (f != NULL) {
        (void)fclose(f);
    }
    must(!has_pin, "the PIN file");
    pin[strcspn(pin, "\n")] = 0;
    must(ringkeep_open(argv[2], &client, &text), "open");
    must(ringkeep_slots(client, slots, 16, &count), "slots");
    for (size_t i = 0; i < count && i < 16; i++) {
        if (strcmp(slots[i].label, argv[3]) == 0) {
            memcpy(keyring_id, slots[i].keyring_id, ID_SIZE);
        }
    }
}

static void login(unsigned role)
{
    (void)ringkeep_logout(client, keyring_id);
    must(ringkeep_login(client, keyring_id, role, pin, strlen(pin)), "login");
}

static void write_hex(FILE *out, const uint8_t *bytes, size_t size)
{
    char hex[129];
    (void)fprintf(out, "%s\n", hex_from(bytes_of(bytes, size), hex));
}

/* -- make ------------------------------------------------------------------------- */

static void import_keys(unsigned count, FILE *out)
{
    BUF_SCOPED t = { 0 };
    uint8_t key[32];
    put_number(&t, CKA_CLASS, CKO_SECRET_KEY);
    put_number(&t, CKA_KEY_TYPE, CKK_AES);
    put_bool(&t, CKA_TOKEN, true);
    put_bool(&t, CKA_SENSITIVE, true);
    for (unsigned i = 0; i < count; i++) {
        must((int)crypt_random(key, sizeof key), "random");
        must(ringkeep_import(client, keyring_id, t.data, t.size, key, sizeof key, true, note_id,
                             NULL),
             "import");
        write_hex(out, key, sizeof key);
    }
    bytes_wipe(key, sizeof key);
}

/* Generates extractable, non-sensitive keys and reads them back. The core seals each value for this
 * login, so even these values must never appear in the daemon. */
static void generate_keys(unsigned count, FILE *out)
{
    BUF_SCOPED t = { 0 };
    uint8_t made_id[ID_SIZE], key[32];
    put_number(&t, CKA_VALUE_LEN, 32);
    put_bool(&t, CKA_TOKEN, true);
    put_bool(&t, CKA_SENSITIVE, false);
    put_bool(&t, CKA_EXTRACTABLE, true);
    for (unsigned i = 0; i < count; i++) {
        const struct ringkeep_key made = { .object_id = made_id };
        size_t size = sizeof key;
        must(ringkeep_generate(client, keyring_id, CKM_AES_KEY_GEN, t.data, t.size, NULL, 0, true,
                               note_id, NULL),
             "generate");
        memcpy(made_id, last_id, ID_SIZE);
        must(ringkeep_reveal(client, keyring_id, &made, key, &size), "reveal");
        write_hex(out, key, size);
    }
    bytes_wipe(key, sizeof key);
}

/* -- use -------------------------------------------------------------------------- */

static bool keep_secret(void *arg, const struct ringkeep_object *object)
{
    uint64_t class = 0;
    (void)arg;
    if (template_get_u64(bytes_of(object->attributes, object->attributes_size), CKA_CLASS,
                         &class) == ERR_OK &&
        class == CKO_SECRET_KEY && id_count < KEYS) {
        memcpy(ids[id_count++], object->object_id, ID_SIZE);
    }
    return true;
}

/* `number` makes each IV unique, as a real caller's would be. Repeating the exact request during
 * which a worker died would be refused for a minute. */
static int encrypt(const uint8_t id[ID_SIZE], uint64_t number)
{
    static const uint8_t plain[64] = "to be encrypted";
    const struct ringkeep_key key = { .object_id = id };
    uint8_t iv[12] = { [11] = 1 }, out[128];
    const struct mechanism_gcm gcm = { .gcm_tag_bits = 128, .iv = bytes_of(iv, sizeof iv) };
    size_t size = sizeof out;
    BUF_SCOPED parameter = { 0 };
    put_u64(iv, number);
    must((int)mechanism_gcm_append(&parameter, &gcm), "parameter");
    return ringkeep_operate(client, keyring_id, RINGKEEP_ENCRYPT, &key, CKM_AES_GCM, parameter.data,
                            parameter.size, plain, sizeof plain, NULL, 0, out, &size);
}

static void use_keys(long seconds, const char *stop)
{
    const time_t end = time(NULL) + seconds;
    unsigned long used = 0, lost = 0;
    must(ringkeep_find(client, keyring_id, keep_secret, NULL), "find");
    while (id_count > 0 && time(NULL) < end && (used < id_count || access(stop, F_OK) != 0)) {
        const int e = encrypt(ids[used % id_count], used);
        /* An operation whose worker died is not retried, because it could crash the workers of all
         * members. */
        lost += e == ERR_WORKER_DIED ? 1u : 0u;
        must(e == ERR_WORKER_DIED ? 0 : e, "encrypt");
        used++;
        if (used == id_count) {
            printf("in use\n");
            (void)fflush(stdout);
        }
        (void)usleep(1000); /* avoids saturating the processors */
    }
    printf("keys %u\nlost %lu\nused %lu\n", id_count, lost, used);
}

int main(int argc, char **argv)
{
    if (argc == 8 && strcmp(argv[1], "make") == 0) {
        FILE *out = fopen(argv[7], "w");
        must(out == NULL, "the file of keys");
        open_client(argv);
        login(RINGKEEP_ROLE_KRCO);
        import_keys((unsigned)strtoul(argv[5], NULL, 10), out);
        generate_keys((unsigned)strtoul(argv[6], NULL, 10), out);
        (void)fclose(out);
    } else if (argc == 7 && strcmp(argv[1], "use") == 0) {
        open_client(argv);
        login(RINGKEEP_ROLE_KRCO);
        use_keys(strtol(argv[5], NULL, 10), argv[6]);
    } else {
        return 2;
    }
    ringkeep_close(client);
    return 0;
}
