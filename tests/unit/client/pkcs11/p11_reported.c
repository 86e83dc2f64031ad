/* SPDX-License-Identifier: Apache-2.0 */
/* Tests what the module writes to stderr, and when. */
#include <criterion/criterion.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "tests/lib/fake/p11_fake.h"

TestSuite(p11_report_refusal, .timeout = 60);

static char stderr_text[65536];
static int before = -1;

static void capture_begin(void)
{
    const int file = open("/tmp", O_TMPFILE | O_RDWR, 0600);
    before = dup(STDERR_FILENO);
    cr_assert(file >= 0 && before >= 0 && dup2(file, STDERR_FILENO) == STDERR_FILENO);
    (void)close(file);
}

static void capture_end(void)
{
    const ssize_t n = pread(STDERR_FILENO, stderr_text, sizeof(stderr_text) - 1, 0);
    stderr_text[n > 0 ? n : 0] = '\0';
    (void)dup2(before, STDERR_FILENO);
    (void)close(before);
}

static bool has(const char *text)
{
    return strstr(stderr_text, text) != NULL;
}

/* -- configurations --------------------------------------------------------------------- */

static void write_text(const char *path, const char *text)
{
    FILE *file = fopen(path, "we");
    cr_assert_not_null(file);
    cr_assert(fputs(text, file) >= 0);
    cr_assert_eq(fclose(file), 0);
}

static void try(const char *path, const char *wanted)
{
    CK_FUNCTION_LIST_PTR f = NULL;
    cr_assert_eq(C_GetFunctionList(&f), CKR_OK);
    cr_assert_eq(setenv("RINGKEEP_CONF", path, 1), 0);
    capture_begin();
    for (unsigned i = 0; i < 3; i++) {
        cr_expect_neq(f->C_Initialize(NULL), CKR_OK);
    }
    capture_end();
    cr_expect(has(path) && has(wanted), "of %s it says '%s'", path, stderr_text);
    const char *end = strchr(stderr_text, '\n');
    cr_expect(end != NULL && end[1] == '\0', "once: '%s'", stderr_text);
}

Test(p11_report_refusal, an_unusable_configuration_is_reported_once_with_its_path)
{
    char directory[] = "/tmp/p11_reported.XXXXXX";
    cr_assert(mkdtemp(directory) != NULL && chdir(directory) == 0);
    cr_assert_eq(unsetenv("RINGKEEP_DEBUG"), 0);
    write_text("no-files.conf",
               "[cluster]\nid = 00000000000000000000000000000001\nmember = 127.0.0.1:9\n");
    write_text("typo.conf",
               "[cluster]\nid = 00000000000000000000000000000001\nmembre = 127.0.0.1:9\n");
    try("nowhere.conf", "No such file");
    try("typo.conf", "membre");
    try("no-files.conf", "/client.crt' cannot be read");
    cr_assert(unlink("no-files.conf") == 0 && unlink("typo.conf") == 0 && rmdir(directory) == 0);
}

/* -- refusals ----------------------------------------------------------------------------- */

static CK_RV refused(struct p11_fake *p)
{
    static CK_OBJECT_CLASS class_secret = CKO_SECRET_KEY;
    static CK_KEY_TYPE aes = CKK_AES;
    static CK_BBOOL yes = CK_TRUE;
    CK_OBJECT_HANDLE made = 0;
    CK_ATTRIBUTE list[] = {
        { CKA_CLASS, &class_secret, sizeof(class_secret) },
        { CKA_KEY_TYPE, &aes, sizeof(aes) },
        { CKA_LABEL, (void *)(uintptr_t) "a\n\033[2Jb", 7 },
        { CKA_VALUE, (void *)(uintptr_t) "SECRET-SECRET-16", 16 },
        { CKA_MODULUS_BITS, &aes, sizeof(aes) },
        { CKA_ENCRYPT, &yes, 3 },
    };
    return p->f->C_CreateObject(p->session, list, sizeof(list) / sizeof(list[0]), &made);
}

Test(p11_report_refusal, debug_mode_explains_a_refused_template_without_showing_secrets)
{
    struct p11_fake p;
    p11_fake_open(&p, bytes_of(NULL, 0), 1);
    cr_assert_eq(unsetenv("RINGKEEP_DEBUG"), 0);
    capture_begin();
    cr_expect_neq(refused(&p), CKR_OK);
    capture_end();
    cr_expect_str_eq(stderr_text, "", "without being asked it says nothing");
    cr_assert_eq(setenv("RINGKEEP_DEBUG", "1", 1), 0);
    capture_begin();
    cr_expect_neq(refused(&p), CKR_OK);
    capture_end();
    cr_expect(has("C_CreateObject: CKR_ATTRIBUTE_TYPE_INVALID"), "%s", stderr_text);
    cr_expect(has("CKA_MODULUS_BITS = 31: objects of this class do not have it"), "%s",
              stderr_text);
    cr_expect(has("CKA_ENCRYPT = 3 bytes: it must be one byte, 0 or 1"), "%s", stderr_text);
    cr_expect(has("CKA_LABEL = 'a\\x0a\\x1b[2Jb'"), "text stays text: %s", stderr_text);
    cr_expect(has("CKA_VALUE = 16 bytes") && !has("SECRET-"), "no secret: %s", stderr_text);
    cr_assert_eq(unsetenv("RINGKEEP_DEBUG"), 0);
    p11_fake_close(&p);
}
