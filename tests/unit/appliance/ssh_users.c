/* SPDX-License-Identifier: Apache-2.0 */
/* Tests the mapping of accounts to SSH users: what is accepted from the daemon's file, and what is
 * written. */
#include <criterion/criterion.h>
#include <stdio.h>
#include <string.h>

#include "appliance/ssh/ssh_users.h"

#define KEY "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8g"

static struct ssh_users p;

static enum err read_text(const char *text)
{
    unsigned line = 0;
    return ssh_users_read(bytes_of_text(text), &p, &line);
}

static bool is_daemon(const void *arg, const char *name, unsigned uid)
{
    (void)arg;
    (void)uid;
    return strcmp(name, "daemon") == 0;
}

Test(ssh_users, ringkeep_passwd_lines_are_rewritten_and_other_lines_are_kept)
{
    BUF_SCOPED out = { 0 };
    const struct ssh_users_how how = { .gid = 79999,
                                       .shell = "/x/ringkeep-shell",
                                       .taken = is_daemon };
    const struct bytes before = bytes_of_text(
        "# a note\nguest:x:5000:5000::/home/guest:/bin/sh\n"
        "gone:*:80007:79999:Ringkeep account:/:/x/ringkeep-shell\nlast:x:5001:5001::/:/bin/sh");
    cr_assert_eq(read_text(SSH_USERS_HEAD "account alice 3\nkey " KEY "\nkey " KEY
                                          " a comment\naccount daemon 4\n"),
                 ERR_OK);
    cr_assert_eq(p.count, 2);
    cr_assert_eq(ssh_users_passwd(before, &p, &how, &out), ERR_OK);
    cr_expect(bytes_equal(
        buf_bytes(&out),
        bytes_of_text(
            "# a note\nguest:x:5000:5000::/home/guest:/bin/sh\nlast:x:5001:5001::/:/bin/sh\n"
            "alice:*:80003:79999:Ringkeep account:/:/x/ringkeep-shell\n")));
}

Test(ssh_users, a_user_is_an_account_only_with_the_name_uid_and_gid_of_its_line)
{
    const struct bytes passwd =
        bytes_of_text("ldap:*:80001:79999:Somebody:/:/bin/sh\n"
                      "alice:*:80003:79999:Ringkeep account:/:/x/ringkeep-shell\n");
    cr_expect(ssh_users_passwd_has(passwd, "alice", 80003, 79999));
    cr_expect_not(ssh_users_passwd_has(passwd, "alice", 80003, 100));
    cr_expect_not(ssh_users_passwd_has(passwd, "alice", 80004, 79999));
    cr_expect_not(ssh_users_passwd_has(passwd, "lice", 80003, 79999));
    cr_expect_not(ssh_users_passwd_has(passwd, "ldap", 80001, 79999));
    cr_expect_not(ssh_users_passwd_has(bytes_of(NULL, 0), "alice", 80003, 79999));
}

Test(ssh_users, a_file_with_any_invalid_line_is_rejected_entirely)
{
    static const char *const bad[] = {
        "",
        "account alice 3\n",
        SSH_USERS_HEAD "account root 0\n",
        SSH_USERS_HEAD "account Alice 3\n",
        SSH_USERS_HEAD "account a:b 3\n",
        SSH_USERS_HEAD "account ../x 3\n",
        SSH_USERS_HEAD "account alice\n",
        SSH_USERS_HEAD "account alice 10000\n",
        SSH_USERS_HEAD "account alice -1\n",
        SSH_USERS_HEAD "account alice 3 4\n",
        SSH_USERS_HEAD "account alice 3\naccount bob 3\n",
        SSH_USERS_HEAD "account alice 3\naccount alice 4\n",
        SSH_USERS_HEAD "account alice 3",
        SSH_USERS_HEAD "account alice 3\nroot::0:0::/:/bin/sh\n",
    };
    for (size_t i = 0; i < sizeof bad / sizeof bad[0]; i++) {
        cr_expect_eq(read_text(bad[i]), ERR_DATA_INVALID, "%s", bad[i]);
        cr_expect_eq(p.count, 0);
    }
}

Test(ssh_users, public_keys_are_parsed_and_private_or_weak_keys_are_refused)
{
    struct account_ssh_key key;
    const char *why = NULL;
    char text[ACCOUNT_KEY_TEXT];
    cr_assert_eq(account_ssh_key_parse("  " KEY "\talice@desk\r\n", &key, &why), ERR_OK);
    cr_expect_str_eq(key.text, KEY);
    cr_expect_str_eq(key.note, "alice@desk");
    cr_expect_eq(strlen(account_key_text(ACCOUNT_SSH, key.id, text)), strlen("SHA256:") + 43);
    cr_expect_eq(account_ssh_key_parse("-----BEGIN OPENSSH PRIVATE KEY-----", &key, &why),
                 ERR_DATA_INVALID);
    cr_expect_not_null(strstr(why, "private"));
    cr_expect_eq(account_ssh_key_parse("ssh-dss AAAA", &key, &why), ERR_DATA_INVALID);
    cr_expect_eq(account_ssh_key_parse("ssh-rsa AAAAB3NzaC1yc2EAAAADAQABAAAAAQE=", &key, &why),
                 ERR_DATA_INVALID, "a short RSA key");
}

/* A weak key must still parse, or one that is stored would invalidate the file of all users. */
Test(ssh_users, an_rsa_key_just_below_2048_bits_is_weak)
{
    static const struct {
        const char *head, *tail;
        bool weak;
    } rows[] = {
        { "AAAAB3NzaC1yc2EAAAADAQABAAABAACA", "=", true },  /* 2040 bits */
        { "AAAAB3NzaC1yc2EAAAADAQABAAABAEAA", "=", true },  /* 2047 bits */
        { "AAAAB3NzaC1yc2EAAAADAQABAAABAQCA", "A", false }, /* 2048 bits */
    };
    char zeros[340] = "", line[400];
    memset(zeros, 'A', sizeof zeros - 1);
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        struct account_ssh_key key;
        const char *why = NULL;
        (void)snprintf(line, sizeof line, "ssh-rsa %s%s%s", rows[i].head, zeros, rows[i].tail);
        cr_assert_eq(account_ssh_key_parse(line, &key, &why), ERR_OK);
        cr_expect_eq(key.weak, rows[i].weak, "row %zu", i);
    }
}
