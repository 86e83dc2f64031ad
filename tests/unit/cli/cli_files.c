/* SPDX-License-Identifier: Apache-2.0 */
/* Tests key and signature files without a cluster: both ECDSA encodings, damaged keys, and the
 * messages for invalid files. tests/e2e/certificates/file_formats.sh checks the rest against
 * openssl. */
#include <criterion/criterion.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/crypt/signature.h"
#include "base/crypt/x509_keyfile.h"
#include "cli/internal.h"

TestSuite(cli_files, .timeout = 60);

static const char ssh_key[] =
    "-----BEGIN OPENSSH PRIVATE KEY-----\n"
    "b3BlbnNzaC1rZXktdjEAAAAABG5vbmUAAAAEbm9uZQAAAAAAAAABAAAAMwAAAAtzc2gtZW\n"
    "QyNTUxOQAAACDO2+Q1pZY2fpLtErnHrrSPLSkQnHzNoQE0XCJUxDBO0AAAAIigLKecoCyn\n"
    "nAAAAAtzc2gtZWQyNTUxOQAAACDO2+Q1pZY2fpLtErnHrrSPLSkQnHzNoQE0XCJUxDBO0A\n"
    "AAAEAepog3UCJs1YEgQ3FQ+4BX8cG6S2bL1g6+nSKj5sAR6M7b5DWlljZ+ku0SuceutI8t\n"
    "KRCcfM2hATRcIlTEME7QAAAAAAECAwQF\n"
    "-----END OPENSSH PRIVATE KEY-----\n";
static const uint8_t ssh_public[] = { 0xce, 0xdb, 0xe4, 0x35, 0xa5, 0x96, 0x36, 0x7e,
                                      0x92, 0xed, 0x12, 0xb9, 0xc7, 0xae, 0xb4, 0x8f,
                                      0x2d, 0x29, 0x10, 0x9c, 0x7c, 0xcd, 0xa1, 0x01,
                                      0x34, 0x5c, 0x22, 0x54, 0xc4, 0x30, 0x4e, 0xd0 };

static enum err no_password(void *arg, uint8_t *out, size_t capacity, size_t *size)
{
    (void)out, (void)capacity, (void)size;
    ++*(unsigned *)arg;
    return ERR_USAGE;
}

static enum err read_key(const char *text, size_t size, struct keyfile *f)
{
    unsigned asked = 0;
    const enum err e = x509_keyfile_read(bytes_of(text, size), no_password, &asked, f);
    cr_expect_eq(asked, 0, "nothing is encrypted");
    return e;
}

Test(cli_files, an_openssh_ed25519_key_parses_to_its_seed_and_public_key)
{
    KEYFILE_SCOPED f = { .count = 0 };
    BUF_SCOPED pem = { 0 };
    cr_assert_eq(read_key(ssh_key, sizeof(ssh_key) - 1, &f), ERR_OK, "%s", f.why);
    cr_assert_eq(f.count, 1);
    cr_expect_eq(f.item[0].kind, KEYFILE_PRIVATE);
    cr_assert_eq(f.item[0].material.size, 64);
    cr_expect_arr_eq(f.item[0].material.data + 32, ssh_public, 32);
    cr_assert_eq(x509_keyfile_public_pem(&f.item[0].pub, &pem), ERR_OK);
    cr_expect_eq(strncmp((char *)pem.data, "-----BEGIN PUBLIC KEY-----", 26), 0);
}

Test(cli_files, a_damaged_key_is_a_clean_error)
{
    char text[sizeof(ssh_key)];
    unsigned good = 0;
    for (size_t i = 0; i < sizeof(ssh_key) - 1; i++) {
        KEYFILE_SCOPED cut = { .count = 0 };
        KEYFILE_SCOPED changed = { .count = 0 };
        const enum err e = read_key(ssh_key, i, &cut);
        cr_expect(e != ERR_OK || i + 1 == sizeof(ssh_key) - 1, "%zu bytes", i);
        memcpy(text, ssh_key, sizeof(text));
        text[i] = text[i] == 'A' ? '/' : 'A';
        good += read_key(text, sizeof(text) - 1, &changed) == ERR_OK;
    }
    cr_expect_lt(good, sizeof(ssh_key) / 2, "its two halves must fit");
}

Test(cli_files, ecdsa_signatures_convert_between_raw_and_der)
{
    static const uint8_t der[] = { 0x30, 0x08, 0x02, 0x02, 0x00, 0x80, 0x02, 0x02, 0x01, 0x02 };
    uint8_t raw[8] = { 0, 0, 0, 0x80, 0, 0, 1, 2 }, out[ECDSA_DER_MAX], back[8];
    cr_assert_eq(ecdsa_to_der(bytes_of(raw, 8), out), sizeof(der));
    cr_expect_arr_eq(out, der, sizeof(der));
    cr_assert(ecdsa_from_der(bytes_of(der, sizeof(der)), 4, back));
    cr_expect_arr_eq(back, raw, 8);
    cr_expect_not(ecdsa_from_der(bytes_of(der, sizeof(der)), 1, back), "too long for the curve");
    cr_expect_not(ecdsa_from_der(bytes_of(der, sizeof(der) - 1), 4, back));
    cr_expect_not(ecdsa_from_der(bytes_of(raw, 8), 4, back));
    cr_expect_eq(ecdsa_to_der(bytes_of(raw, 7), out), 0);
}

/* -- import commands -- */

static char stderr_text[1024];

static int run(const char *command, const char *content, const char *option, const char *value)
{
    char path[] = "/tmp/cli_files.XXXXXX", words[2][16];
    FILE *out = tmpfile(), *err = tmpfile();
    const int fd = mkstemp(path);
    cr_assert_geq(fd, 0);
    cr_assert_eq(write(fd, content, strlen(content)), (ssize_t)strlen(content));
    (void)close(fd);
    cr_assert_eq(sscanf(command, "%15s %15s", words[0], words[1]), 2);
    char program[] = "ringkeep", keyring[] = "demo";
    char *argv[] = { program,
                     words[0],
                     words[1],
                     keyring,
                     path,
                     (char *)(uintptr_t)option,
                     (char *)(uintptr_t)value,
                     NULL };
    const int code = cli_main(option == NULL ? 5 : 7, argv, out, err);
    rewind(err);
    stderr_text[fread(stderr_text, 1, sizeof(stderr_text) - 1, err)] = '\0';
    (void)fclose(out);
    (void)fclose(err);
    (void)unlink(path);
    return code;
}

Test(cli_files, importing_an_unsuitable_file_reports_the_reason)
{
    static const struct {
        const char *command, *content, *option, *value, *words;
        int code;
    } rows[] = {
        { "key import", "", NULL, NULL, "is empty", 1 },
        { "key import", "hello", NULL, NULL, "no key or certificate", 1 },
        { "key import", "PuTTY-User-Key-File-3: ssh-ed25519", NULL, NULL, "puttygen", 1 },
        { "key import", "ssh-rsa AAAA", NULL, NULL, "ssh-keygen -e -m PKCS8", 1 },
        { "cert import", "-----BEGIN CERTIFICATE REQUEST-----\n", NULL, NULL, "certificate request",
          1 },
        { "cert import", ssh_key, NULL, NULL, "key import", 1 },
        { "key import", "00 11", "--type", "aes:128", "requires exactly 16 bytes", 1 },
        { "key import", "00 11", "--type", "rsa:2048", "aes:BITS", 2 },
        { "key import", ssh_key, "--id", "xyz", "hex digits", 2 },
    };
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        cr_expect_eq(run(rows[i].command, rows[i].content, rows[i].option, rows[i].value),
                     rows[i].code, "row %zu: %s", i, stderr_text);
        cr_expect_not_null(strstr(stderr_text, rows[i].words), "row %zu: %s", i, stderr_text);
    }
}

/* -- output files -- */

static char directory[] = "/tmp/cli_files.XXXXXX";

static const char *in_directory(const char *name)
{
    static char path[4][64];
    static unsigned at;
    char *out = path[at++ % 4];
    (void)snprintf(out, sizeof path[0], "%s/%s", directory, name);
    return out;
}

static void expect_content(const char *name, const char *content)
{
    char was[64] = "";
    FILE *f = fopen(in_directory(name), "re");
    cr_assert_not_null(f, "%s", name);
    was[fread(was, 1, sizeof was - 1, f)] = '\0';
    cr_expect_str_eq(was, content, "%s", name);
    (void)fclose(f);
}

static bool is_kind(const char *name, mode_t kind)
{
    struct stat at;
    return lstat(in_directory(name), &at) == 0 && (at.st_mode & S_IFMT) == kind;
}

static enum err put(struct cli *s, const char *name, const char *content)
{
    return cli_file_write(s, in_directory(name), bytes_of_text(content), 0644, true);
}

Test(cli_files, writing_to_a_fifo_or_symlink_does_not_replace_it)
{
    struct cli s = { .out = tmpfile(), .err = tmpfile() };
    char got[16] = "";
    cr_assert_not_null(mkdtemp(directory));
    cr_assert_eq(mkfifo(in_directory("pipe"), 0600), 0);
    const int read_fd = open(in_directory("pipe"), O_RDONLY | O_NONBLOCK | O_CLOEXEC);
    cr_expect_eq(put(&s, "pipe", "signature"), ERR_OK);
    cr_expect(is_kind("pipe", S_IFIFO));
    cr_expect_eq(read(read_fd, got, sizeof got - 1), 9);
    cr_expect_str_eq(got, "signature");
    cr_assert(symlink("file", in_directory("link")) == 0 &&
              symlink("link", in_directory("second")) == 0);
    cr_expect_eq(put(&s, "second", "made"), ERR_OK, "a link to nothing yet");
    expect_content("file", "made");
    cr_expect_eq(put(&s, "link", "new"), ERR_OK);
    expect_content("file", "new");
    cr_expect(is_kind("link", S_IFLNK) && is_kind("second", S_IFLNK) && is_kind("file", S_IFREG));
    (void)close(read_fd);
    (void)(unlink(in_directory("pipe")) + unlink(in_directory("link")) +
           unlink(in_directory("second")) + unlink(in_directory("file")));
    cr_expect_eq(rmdir(directory), 0, "nothing else is left there");
}

/* This is the case of `--out /dev/stdout >>FILE`. */
Test(cli_files, writing_through_a_symlink_to_standard_output_appends)
{
    cr_assert_not_null(mkdtemp(directory));
    struct cli s = { .out = fopen(in_directory("all"), "ae"), .err = tmpfile() };
    FILE *out = s.out;
    cr_assert(out != NULL && fputs("first ", out) >= 0 &&
              symlink("all", in_directory("output")) == 0);
    cr_expect_eq(put(&s, "output", "second"), ERR_OK);
    (void)fputs("ok", s.out);
    cr_expect_eq(fclose(out), 0);
    expect_content("all", "first second");
    (void)(unlink(in_directory("output")) + unlink(in_directory("all")));
    cr_expect_eq(rmdir(directory), 0);
}

/* -- `--out /dev/stderr` and `--out /dev/fd/N` must write to the descriptor, not replace its file.
 * -- */
Test(cli_files, writing_to_a_dev_fd_path_appends_to_the_open_file)
{
    struct cli s = { .out = tmpfile(), .err = tmpfile() };
    char name[32];
    struct stat before, after;
    cr_assert_not_null(mkdtemp(directory));
    const int fd = open(in_directory("log"), O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600);
    cr_assert(fd >= 0 && write(fd, "first ", 6) == 6 && fstat(fd, &before) == 0);
    (void)snprintf(name, sizeof name, "/dev/fd/%d", fd);
    cr_expect_eq(cli_file_write(&s, name, bytes_of_text("second "), 0644, true), ERR_OK);
    (void)snprintf(name, sizeof name, "/proc/self/fd/%d", fd);
    cr_assert(symlink(name, in_directory("link")) == 0 &&
              symlink("link", in_directory("relative")) == 0);
    cr_expect_eq(put(&s, "relative", "third"), ERR_OK);
    expect_content("log", "first second third");
    cr_expect(stat(in_directory("log"), &after) == 0 && after.st_ino == before.st_ino &&
              after.st_mode == before.st_mode);
    (void)close(fd);
    (void)(unlink(in_directory("link")) + unlink(in_directory("relative")) +
           unlink(in_directory("log")));
    cr_expect_eq(rmdir(directory), 0);
}
