/* SPDX-License-Identifier: Apache-2.0 */
/* Fuzzes what a compromised daemon could write for `ringkeep-people`, as well as SSH keys and
 * delegation tokens. Users must stay within their range, and each generated file may contain only
 * Ringkeep's own lines. */
#include <string.h>

#include "appliance/ssh/ssh_users.h"
#include "proto/delegation.h"
#include "tests/fuzz/fuzz.h"

static bool never_taken(const void *arg, const char *name, unsigned uid)
{
    (void)arg;
    fuzz_must(account_name_valid(name) && uid >= ACCOUNT_UID_FIRST &&
                  uid < ACCOUNT_UID_FIRST + LIMIT_ACCOUNT_NUMBERS,
              "a user has a name and a number of ours");
    return false;
}

static void file(struct bytes text)
{
    static struct ssh_users p;
    BUF_SCOPED out = { 0 };
    BUF_SCOPED again = { 0 };
    unsigned line = 0;
    const struct ssh_users_how how = { .gid = 79999, .shell = "/bin/false", .taken = never_taken };
    if (ssh_users_read(text, &p, &line) != ERR_OK) {
        fuzz_must(p.count == 0, "nothing is kept of a bad file");
        return;
    }
    fuzz_must(ssh_users_passwd(bytes_of(NULL, 0), &p, &how, &out) == ERR_OK &&
                  ssh_users_passwd(buf_bytes(&out), &p, &how, &again) == ERR_OK &&
                  bytes_equal(buf_bytes(&out), buf_bytes(&again)),
              "its own lines are known again");
    for (size_t i = 0; i < p.count; i++) {
        const unsigned uid = ACCOUNT_UID_FIRST + p.row[i].number;
        fuzz_must(ssh_users_passwd_has(buf_bytes(&out), p.row[i].name, uid, how.gid) &&
                      !ssh_users_passwd_has(buf_bytes(&out), p.row[i].name, uid, 0),
                  "a user is found with its gid alone");
    }
}

static void key(struct bytes b)
{
    struct account_ssh_key k, same;
    char text[4 * LIMIT_ACCOUNT_KEY];
    const char *why = NULL;
    uint8_t delegation[DELEGATION_SIZE];
    const size_t size = b.size < sizeof text ? b.size : sizeof text - 1;
    (void)delegation_from_text(b, delegation);
    if (size > 0) {
        memcpy(text, b.data, size);
    }
    text[size] = '\0';
    if (account_ssh_key_parse(text, &k, &why) == ERR_OK) {
        fuzz_must(strpbrk(k.text, "\r\n\"") == NULL &&
                      account_ssh_key_parse(k.text, &same, &why) == ERR_OK &&
                      strcmp(k.text, same.text) == 0,
                  "a key is one plain line, which is the key again");
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct fuzz_input in = fuzz_open(data, size);
    const bool of_file = (fuzz_u8(&in) & 1) != 0;
    (of_file ? file : key)(fuzz_rest(&in));
    return 0;
}

void fuzz_seeds(void)
{
    static const char ssh[] =
        "\0ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8g "
        "me@desk",
                      text[] =
                          "\1" SSH_USERS_HEAD "account alice 3\nkey ssh-ed25519 "
                          "AAAAC3NzaC1lZDI1NTE5AAAAIAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8g\n";
    fuzz_seed("key", bytes_of(ssh, sizeof ssh - 1));
    fuzz_seed("file", bytes_of(text, sizeof text - 1));
}
