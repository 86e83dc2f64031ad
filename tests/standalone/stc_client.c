/* SPDX-License-Identifier: Apache-2.0 */
/* Logs in once, then runs one command for each input line and prints the name of its result. For
 * tests/e2e/stc_*.sh. It signs MARKER-data and labels its key MARKER-label.
 *
 *   stc_client CONF KEYRING PIN_FILE MARKER */
#include <p11-kit/pkcs11.h>
#include <stdio.h>
#include <string.h>

#include "base/err.h"
#include "client/link/internal.h"
#include "tests/lib/fixture/client.h"

static struct client_fixture f;
static uint8_t id[16], signature[64];
static char data[128], label[128];

static int operate(enum ringkeep_operation operation, const char *text)
{
    const struct ringkeep_use use = { .operation = operation,
                                      .key.object_id = id,
                                      .mechanism = CKM_ECDSA_SHA256,
                                      .data = text,
                                      .data_size = strlen(text),
                                      .signature = signature,
                                      .signature_size = sizeof signature };
    size_t size = sizeof signature;
    return ringkeep_operate_with(f.client, f.keyring_id, &use, signature, &size);
}

static int key(void)
{
    return client_fixture_make_p256(&f, id);
}

static int sign(void)
{
    return operate(RINGKEEP_SIGN, data);
}

static int verify(void)
{
    return operate(RINGKEEP_VERIFY, data);
}

static int verify_other(void)
{
    return operate(RINGKEEP_VERIFY, "other data");
}

static int secret(void)
{
    uint8_t other[16];
    return client_fixture_make_aes(&f, other);
}

static int set_label(void)
{
    struct ringkeep_data list = { 0 };
    TRY(ringkeep_put(&list, CKA_LABEL, label, strlen(label)));
    const int e =
        ringkeep_set_attributes(f.client, f.keyring_id, id, list.data, list.size, NULL, NULL);
    ringkeep_data_free(&list);
    return e;
}

static bool has_label(void *found, const struct ringkeep_object *o)
{
    *(bool *)found |= memmem(o->attributes, o->attributes_size, label, strlen(label)) != NULL;
    return true;
}

static int list_all(void)
{
    bool found = false;
    TRY(ringkeep_list(f.client, f.keyring_id, false, has_label, &found));
    return found ? ERR_OK : ERR_NOTFOUND;
}

/* Unlike a list, this lets the daemon cache the attributes that it can read. */
static int find(void)
{
    bool found = false;
    TRY(ringkeep_find(f.client, f.keyring_id, has_label, &found));
    return found ? ERR_OK : ERR_NOTFOUND;
}

static int log_out(void)
{
    return ringkeep_logout(f.client, f.keyring_id);
}

static int hedged(void)
{
    struct ringkeep_counters counters;
    ringkeep_counters(f.client, &counters);
    return counters.hedges > 0 ? ERR_OK : ERR_NOTFOUND;
}

/* Signs with a short deadline, for refusals that the library would retry until it expires. */
static int sign_briefly(void)
{
    ringkeep_set_call_ms(f.client, 1000);
    const int e = sign();
    ringkeep_set_call_ms(f.client, 20000);
    return e;
}

static const struct {
    const char *name;
    int (*run)(void);
} commands[] = { { "key\n", key },        { "sign\n", sign },
                 { "verify\n", verify },  { "verify-other\n", verify_other },
                 { "secret\n", secret },  { "label\n", set_label },
                 { "list\n", list_all },  { "hedged\n", hedged },
                 { "logout\n", log_out }, { "sign-briefly\n", sign_briefly },
                 { "find\n", find } };

int main(int argc, char **argv)
{
    char line[64];
    if (argc != 5 || client_fixture_open(&f, argv[1], argv[2], argv[3]) != 0) {
        return 1;
    }
    (void)snprintf(data, sizeof data, "%s-data", argv[4]);
    (void)snprintf(label, sizeof label, "%s-label", argv[4]);
    while (fgets(line, sizeof line, stdin) != NULL) {
        int e = ERR_USAGE;
        for (size_t i = 0; i < sizeof commands / sizeof commands[0]; i++) {
            e = strcmp(line, commands[i].name) == 0 ? commands[i].run() : e;
        }
        printf("%s\n", err_name((enum err)e));
        (void)fflush(stdout);
    }
    ringkeep_close(f.client);
    return 0;
}
