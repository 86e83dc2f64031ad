/* SPDX-License-Identifier: Apache-2.0 */
/* Tests parsing of ringkeep.conf and login.state, including rejected input and its error
 * messages. */
#include <criterion/criterion.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/random.h"
#include "client/config.h"
#include "client/link/pins.h"
#include "client/include/ringkeep.h"

static char path[64];

static void write_text(const char *text)
{
    (void)snprintf(path, sizeof(path), "/tmp/client_config.XXXXXX");
    const int fd = mkstemp(path);
    cr_assert_geq(fd, 0);
    cr_assert_eq(write(fd, text, strlen(text)), (ssize_t)strlen(text));
    (void)close(fd);
}

#define CLUSTER "[cluster]\nid = 00112233445566778899aabbccddeeff\nmember = 127.0.0.1:1792\n"

static enum err read_text(const char *text, struct client_config *out, char error[256])
{
    write_text(text);
    const enum err e = client_config_read(path, 0, out, error, 256);
    (void)unlink(path);
    return e;
}

Test(client_config, relative_paths_are_resolved_against_the_configuration_directory, .timeout = 60)
{
    struct client_config c;
    char error[256];
    cr_assert_eq(read_text("[client]\ncertificate = a.crt\nkey = /k\n" CLUSTER
                           "member = [::1]:2000\n",
                           &c, error),
                 ERR_OK);
    cr_expect_str_eq(c.certificate, "/tmp/a.crt");
    cr_expect_str_eq(c.key, "/k");
    cr_expect_str_eq(c.ca, "/tmp/ca.crt");
    cr_expect_str_eq(c.state, "/tmp/login.state");
    cr_expect_eq(c.member_count, 2);
    cr_expect_eq(c.cluster_id[1], 0x11);
}

#define SECOND "[cluster 2]\nid = ff112233445566778899aabbccddeeff\nmember = 127.0.0.1:1802\n"

static enum err read_cluster(const char *text,
                             unsigned index,
                             struct client_config *out,
                             char error[256])
{
    write_text(text);
    const enum err e = client_config_read(path, index, out, error, 256);
    (void)unlink(path);
    return e;
}

Test(client_config, one_file_configures_up_to_ten_clusters, .timeout = 60)
{
    struct client_config c;
    char error[256];
    cr_assert_eq(read_cluster(CLUSTER SECOND "folder = two\nkey = /k\n", 2, &c, error), ERR_OK,
                 "%s", error);
    cr_expect_str_eq(c.certificate, "/tmp/two/client.crt");
    cr_expect_str_eq(c.key, "/k");
    cr_expect_str_eq(c.state, "/tmp/two/login.state");
    cr_expect_eq(c.cluster_id[0], 0xff);
    cr_expect_str_eq(c.members[0], "127.0.0.1:1802");
    cr_expect_eq(read_cluster(CLUSTER SECOND, 1, &c, error), ERR_NOTFOUND);
    cr_expect_eq(read_cluster(CLUSTER SECOND, 9, &c, error), ERR_NOTFOUND);
    cr_expect_eq(read_cluster(CLUSTER SECOND, 0, &c, error), ERR_OK);
    cr_expect_eq(read_cluster(CLUSTER "[cluster 1]\nfolder = x\n", 1, &c, error), ERR_CONFIG);
    cr_expect_not_null(strstr(error, "[cluster 1] needs id"), "%s", error);
    cr_expect_eq(read_cluster(CLUSTER SECOND "folders = x\n", 0, &c, error), ERR_CONFIG);
    cr_expect_not_null(strstr(error, ":7: "), "%s", error);
    cr_expect_eq(read_cluster(CLUSTER "[cluster 10]\nfolder = x\n", 0, &c, error), ERR_CONFIG);
}

struct bad {
    const char *text, *message;
};

Test(client_config, every_error_message_names_the_cause_and_the_file, .timeout = 60)
{
    static const struct bad bad[] = {
        { "[client]\nkeys = a\n" CLUSTER, "keys" },
        { "[cluster]\nid = 0011\nmember = a:1\n", "32 hex digits" },
        { "[cluster]\nmember = a:1\n", "32 hex digits" },
        { "[cluster]\nid = 00112233445566778899aabbccddeeff\n", "member" },
        { CLUSTER "member = nowhere\n", "host:port" },
        { CLUSTER "member = a:123456\n", "host:port" },
        { CLUSTER "member = :1\n", "host:port" },
        { "nonsense\n", ":1:" },
    };
    for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++) {
        struct client_config c;
        char error[256] = "";
        cr_expect_eq(read_text(bad[i].text, &c, error), ERR_CONFIG, "%s", bad[i].text);
        cr_expect_not_null(strstr(error, bad[i].message), "%s", error);
        cr_expect_not_null(strstr(error, path), "%s", error);
    }
}

Test(client_config, open_names_the_missing_file, .timeout = 60)
{
    struct ringkeep_client *c = NULL;
    const char *text = NULL;
    cr_expect_eq(ringkeep_open("/nonexistent/ringkeep.conf", &c, &text), ERR_NOTFOUND);
    cr_expect_not_null(strstr(text, "/nonexistent"));
    write_text(CLUSTER);
    cr_expect_eq(ringkeep_open(path, &c, &text), ERR_CONFIG);
    cr_expect_not_null(strstr(text, "client.crt"), "%s", text);
    (void)setenv("HOME", "/nonexistent", 1);
    (void)setenv("RINGKEEP_CONF", path, 1);
    cr_expect_eq(ringkeep_open(NULL, &c, &text), ERR_CONFIG);
    (void)unsetenv("RINGKEEP_CONF");
    (void)unlink(path);
    cr_expect_null(c);
}

Test(client_config, any_error_number_has_a_text, .timeout = 60)
{
    cr_expect_str_eq(ringkeep_error_text(ERR_SEALED), err_text(ERR_SEALED));
    cr_expect_str_eq(ringkeep_error_text(-5), "unknown error");
    cr_expect_str_eq(ringkeep_error_text(100000), "unknown error");
}

/* -- pins ------------------------------------------------------------------------ */

static struct envelope_pinned some_pins(uint64_t lk_version, uint64_t membership_version)
{
    struct envelope_pinned p = { .lk_version = lk_version };
    random_fill(random_system(), p.lk_pub, 32);
    p.identities.membership_version = membership_version;
    p.identities.count = 2;
    p.identities.row[0].member_id[0] = 1;
    p.identities.row[1].member_id[0] = 2;
    memset(p.identities.row[0].id_pub, 7, 32);
    memset(p.identities.row[1].id_pub, 8, 32);
    return p;
}

static void expect_same(const struct envelope_pinned *a, const struct envelope_pinned *b)
{
    uint8_t x[CLIENT_PINS_MAX], y[CLIENT_PINS_MAX];
    const size_t m = client_pins_encode(a, x), n = client_pins_encode(b, y);
    cr_expect_eq(m, n);
    cr_expect_arr_eq(x, y, n);
}

Test(client_pins, pins_round_trip_through_a_file_that_only_its_owner_may_write, .timeout = 60)
{
    struct envelope_pinned p = some_pins(5, 6), back;
    struct stat info;
    write_text("");
    (void)unlink(path);
    cr_expect_eq(client_pins_load(path, &back), ERR_NOTFOUND);
    cr_assert_eq(client_pins_save(path, &p), ERR_OK);
    cr_assert_eq(stat(path, &info), 0);
    cr_expect_eq(info.st_mode & 0777, 0600);
    cr_assert_eq(client_pins_load(path, &back), ERR_OK);
    expect_same(&p, &back);
    (void)chmod(path, 0620);
    cr_expect_eq(client_pins_load(path, &back), ERR_REFUSED);
    (void)unlink(path);
}

/* In a shared directory such as /tmp, another user could plant pins and receive our passwords. */
Test(client_pins, a_pin_file_owned_by_another_user_is_refused, .timeout = 60)
{
    const struct envelope_pinned p = some_pins(5, 6);
    struct envelope_pinned back;
    if (geteuid() != 0) {
        cr_skip_test("only root can give a file away");
    }
    write_text("");
    (void)unlink(path);
    cr_assert_eq(client_pins_save(path, &p), ERR_OK);
    cr_assert_eq(chown(path, 4711, 4711), 0);
    cr_expect_eq(client_pins_load(path, &back), ERR_REFUSED);
    (void)unlink(path);
}

Test(client_pins, older_pins_never_replace_newer_ones, .timeout = 60)
{
    struct envelope_pinned newer = some_pins(5, 6), older = some_pins(4, 6), back;
    write_text("");
    (void)unlink(path);
    cr_assert_eq(client_pins_save(path, &newer), ERR_OK);
    cr_expect_eq(client_pins_save(path, &older), ERR_OK);
    cr_assert_eq(client_pins_load(path, &back), ERR_OK);
    expect_same(&newer, &back);
    older = some_pins(5, 5);
    cr_expect_eq(client_pins_save(path, &older), ERR_OK);
    cr_assert_eq(client_pins_load(path, &back), ERR_OK);
    expect_same(&newer, &back);
    (void)unlink(path);
}

Test(client_pins, damaged_files_are_refused, .timeout = 60)
{
    const struct envelope_pinned p = some_pins(1, 1);
    uint8_t good[CLIENT_PINS_MAX], bad[CLIENT_PINS_MAX + 1];
    struct envelope_pinned out;
    const size_t size = client_pins_encode(&p, good);
    for (size_t n = 0; n < size; n++) {
        cr_expect_eq(client_pins_decode(bytes_of(good, n), &out), ERR_MALFORMED, "%zu", n);
    }
    memcpy(bad, good, size);
    bad[size] = 0;
    cr_expect_eq(client_pins_decode(bytes_of(bad, size + 1), &out), ERR_MALFORMED);
    for (size_t n = 0; n < 8; n++) {
        memcpy(bad, good, size);
        bad[n] ^= 1;
        cr_expect_eq(client_pins_decode(bytes_of(bad, size), &out), ERR_MALFORMED, "%zu", n);
    }
    cr_expect_eq(client_pins_decode(bytes_of(good, size), &out), ERR_OK);
}

Test(client_config, one_line_may_name_several_members, .timeout = 60)
{
    struct client_config c;
    char error[256];
    cr_assert_eq(read_text(CLUSTER "member = a:1, b:2,[::1]:3 d:4,\n", &c, error), ERR_OK);
    cr_assert_eq(c.member_count, 5);
    cr_expect_str_eq(c.members[2], "b:2");
    cr_expect_str_eq(c.members[3], "[::1]:3");
    cr_expect_str_eq(c.members[4], "d:4");
    cr_expect_eq(read_text(CLUSTER "member = a, b:2\n", &c, error), ERR_CONFIG);
    cr_expect_not_null(strstr(error, "'a' is not host:port"), "%s", error);
    cr_expect_eq(read_text(CLUSTER "member = a:1;b:2\n", &c, error), ERR_CONFIG);
}
