/* SPDX-License-Identifier: Apache-2.0 */
/* Tests how the CLI handles secrets that are issued only once: recovery key shares and the domain
 * secret. Neither an existing file nor a lost reply may cause the administrator to lose them. */
#include <sys/stat.h>

#include "proto/backup/share.h"
#include "proto/envelope.h"
#include "proto/role.h"
#include "tests/lib/classical_envelope.h"
#include "tests/unit/cli/cli_member.h"

TestSuite(secrets, .timeout = 60);

static char directory[40];
static enum {
    SUCCEEDS,
    DELETES_SHARE_FILE,
    FILLS_SHARE_FILE,
    REFUSES,
    HANGS_UP,
    OUTCOME_UNKNOWN
} behavior; /* how the fake member handles the command */
static unsigned made;

static const char *in_directory(const char *name)
{
    static char path[96];
    (void)snprintf(path, sizeof path, "%s/%s", directory, name);
    return path;
}

static bool file_exists(const char *name)
{
    return access(in_directory(name), F_OK) == 0;
}

/* Returns the file's content, or "" if the file does not exist. */
static const char *content(const char *name)
{
    static char was[1024];
    FILE *f = fopen(in_directory(name), "re");
    was[0] = '\0';
    if (f != NULL) {
        read_back(f, was, sizeof was);
    }
    return was;
}

static void write_data(const char *name, const void *data, size_t size, mode_t mode)
{
    FILE *f = fopen(in_directory(name), "we");
    cr_assert(f != NULL && fwrite(data, 1, size, f) == size && fchmod(fileno(f), mode) == 0 &&
              fclose(f) == 0);
}

static void write_pin(const char *name, mode_t mode)
{
    write_data(name, "a password 1\n", 13, mode);
}

/* a fake core that opens password envelopes */

static const uint8_t ak_private[32] = { 8, 1 }, challenge[ID_SIZE] = { 1 },
                     request_id[ID_SIZE] = { 2 };

static void add_bytes_field(struct reply *r, const char *name, const uint8_t *data, size_t size)
{
    add_field(r, name, "", 0);
    Ringkeep__AdminField *f = &r->field[r->m.n_fields - 1];
    f->text = NULL;
    f->has_data = 1;
    f->data.data = (uint8_t *)(uintptr_t)data;
    f->data.len = size;
}

static void add_challenge(struct reply *r)
{
    static uint8_t ak[32];
    static const uint8_t id[32] = { 3 };
    cr_assert_eq(x25519_public(ak_private, ak), ERR_OK);
    add_bytes_field(r, "challenge", challenge, ID_SIZE);
    add_bytes_field(r, "core", id, ID_SIZE);
    add_bytes_field(r, "id", id, 32);
    add_bytes_field(r, "ak", ak, 32);
}

/* Adds three shares to the reply, sealed to the sender of the PO password. */
static void add_shares(const Ringkeep__AdminRequest *request, struct reply *r)
{
    static uint8_t sealed[3 * BACKUP_SHARE_SENT + ENVELOPE_REVEAL_OVERHEAD];
    uint8_t shares[3 * BACKUP_SHARE_SENT] = { 0 }, packed[ENVELOPE_PIN_CONTEXT];
    struct envelope_context context = { .role = ROLE_PO };
    struct envelope_pin pin;
    const ProtobufCBinaryData given = request->envelopes[0]->envelope;
    memcpy(context.challenge, challenge, ID_SIZE);
    envelope_pin_context(&context, packed);
    cr_assert_eq(envelope_pin_open(bytes_of(given.data, given.len), ak_private, packed, &pin),
                 ERR_OK);
    for (unsigned i = 0; i < 3; i++) {
        shares[i * BACKUP_SHARE_SENT] = (uint8_t)(i + 1);
    }
    cr_assert_eq(envelope_reveal_seal(pin.ts, request_id, bytes_of(shares, sizeof shares), sealed),
                 ERR_OK);
    add_bytes_field(r, "shares", sealed, sizeof sealed);
    add_bytes_field(r, "request", request_id, ID_SIZE);
}

static void answer(const Ringkeep__AdminRequest *request, struct reply *r)
{
    if (strcmp(request->command, "challenge") == 0) {
        add_challenge(r);
        return;
    }
    if (strcmp(request->command, "approval rules") == 0 ||
        strcmp(request->command, "status") == 0) {
        return;
    }
    made++;
    member.answers = behavior == HANGS_UP ? ANSWERS_NOTHING : ANSWERS_NORMALLY;
    if (behavior == DELETES_SHARE_FILE) {
        (void)unlink(in_directory("shares/share-2.txt"));
    }
    if (behavior == FILLS_SHARE_FILE) {
        write_data("shares/share-1.txt", "a share", 7, 0600);
    }
    if (behavior == FILLS_SHARE_FILE || behavior == REFUSES || behavior == OUTCOME_UNKNOWN) {
        r->m.error = behavior == OUTCOME_UNKNOWN ? ERR_UNKNOWN_OUTCOME : ERR_PIN_INCORRECT;
    } else if (strcmp(request->command, "backup key") == 0) {
        add_shares(request, r);
    }
}

static void begin(void)
{
    (void)snprintf(directory, sizeof directory, "/tmp/cli_secrets.XXXXXX");
    cr_assert(mkdtemp(directory) != NULL && crypt_init() == ERR_OK);
    write_pin("pin", 0600);
    write_pin("open", 0644);
    open_member(answer);
}

static void end(void)
{
    char line[96];
    close_member();
    (void)snprintf(line, sizeof line, "rm -rf '%s'", directory);
    cr_expect_eq(system(line), 0);
}

/* Runs a command line in which @ stands for the test directory. */
static int ask(const char *line)
{
    char expanded[400];
    size_t used = 0;
    for (; *line != '\0' && used + sizeof directory < sizeof expanded; line++) {
        used += (size_t)snprintf(expanded + used, sizeof expanded - used, "%.*s",
                                 *line == '@' ? 40 : 1, *line == '@' ? directory : line);
    }
    member.answers = ANSWERS_NORMALLY;
    return run(expanded);
}

/* -- the shares of a recovery key
 * ---------------------------------------------------------------------- */

#define KEY "backup key 2 alice,bob,carol --pins @/cores --po-pin-file @/pin "

Test(secrets, no_recovery_key_is_requested_if_its_shares_cannot_be_saved)
{
    static const struct {
        const char *line, *words;
        int code;
    } rows[] = {
        { KEY "--out @/shares", "give a new directory", 6 },
        { KEY "--out @/pin", "pin/share-1.txt: Not a directory", 70 },
        { KEY "--out @/new --share-pin-file @/none", "none: No such file", 2 },
        { KEY "--out @/new --share-pin-file @/pin --share-pin-file @/open", "others may read it",
          2 },
    };
    char first[1024];
    begin();
    cr_assert_eq(ask(KEY "--out @/shares --share-pin-file @/pin"), 0, "%s", captured_err);
    cr_expect_not_null(
        strstr(content("shares/share-1.txt"), "held by alice; 2 open a backup; under a PIN"));
    cr_expect_not_null(strstr(content("shares/share-3.txt"), "held by carol; 2 open a backup."));
    (void)snprintf(first, sizeof first, "%s", content("shares/share-1.txt"));
    (void)unlink(in_directory("shares/share-3.txt"));
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        cr_expect_eq(ask(rows[i].line), rows[i].code, "row %zu: %s", i, captured_err);
        cr_expect_not_null(strstr(captured_err, rows[i].words), "row %zu: %s", i, captured_err);
    }
    cr_expect_eq(made, 1, "the member was asked for %u keys", made);
    cr_expect_str_eq(content("shares/share-1.txt"), first);
    end();
}

Test(secrets, a_share_that_cannot_be_saved_is_printed)
{
    struct backup_share share;
    begin();
    behavior = DELETES_SHARE_FILE;
    cr_expect_eq(ask(KEY "--out @/shares"), 70);
    cr_expect_not_null(strstr(captured_err, "share 2 is shown instead"), "%s", captured_err);
    cr_expect_not_null(strstr(out_text, "share 2 of 3, held by bob"), "%s", out_text);
    cr_expect_eq(backup_share_read(out_text, &share), ERR_OK, "it alone: %s", out_text);
    cr_expect_eq(backup_share_read(content("shares/share-3.txt"), &share), ERR_OK);
    end();
}

Test(secrets, a_failed_backup_key_command_leaves_no_share_files)
{
    begin();
    behavior = REFUSES;
    cr_expect_eq(ask(KEY "--out @/shares"), 4);
    cr_expect_null(strstr(captured_err, "nobody has its shares"), "%s", captured_err);
    cr_expect(!file_exists("shares/share-1.txt") && !file_exists("shares/share-3.txt"));
    behavior = HANGS_UP;
    cr_expect_eq(ask(KEY "--out @/shares"), 3);
    cr_expect_not_null(strstr(captured_err, "nobody has its shares"), "%s", captured_err);
    cr_expect(!file_exists("shares/share-1.txt") && !file_exists("shares/share-3.txt"));
    end();
}

/* Ctrl-C at the password prompt leaves zero-filled placeholders for the shares. */
Test(secrets, backup_key_reuses_the_placeholders_of_an_interrupted_run)
{
    static const uint8_t blank[512];
    begin();
    cr_assert_eq(mkdir(in_directory("shares"), 0700), 0);
    write_data("shares/share-1.txt", blank, sizeof blank, 0600);
    write_data("shares/share-2.txt", blank, sizeof blank - 1, 0600);
    cr_expect_eq(ask(KEY "--out @/shares"), 6, "not one of this command's");
    write_data("shares/share-1.txt", blank, sizeof blank, 0600);
    write_data("shares/share-2.txt", blank, sizeof blank, 0600);
    cr_expect_eq(ask(KEY "--out @/shares"), 0, "%s", captured_err);
    cr_expect_not_null(strstr(content("shares/share-1.txt"), "held by alice"));
    cr_expect_not_null(strstr(content("shares/share-2.txt"), "held by bob"));
    cr_expect_eq(made, 1);
    end();
}

Test(secrets, a_refused_command_keeps_a_share_written_by_a_concurrent_run)
{
    begin();
    behavior = FILLS_SHARE_FILE;
    cr_expect_eq(ask(KEY "--out @/shares"), 4);
    cr_expect_str_eq(content("shares/share-1.txt"), "a share");
    cr_expect_not(file_exists("shares/share-2.txt"));
    end();
}

/* -- the cluster secret
 * ---------------------------------------------------------------------------------- */

#define CREATE                                                                                     \
    "cluster create c --pins @/cores --so-pin-file @/pin --po-pin-file @/pin --co-pin-file @/pin"

Test(secrets, the_domain_secret_is_kept_if_the_outcome_is_unknown)
{
    begin();
    for (behavior = HANGS_UP; behavior <= OUTCOME_UNKNOWN; behavior++) {
        cr_expect_eq(ask(CREATE " --domain-out @/domain"), 3, "%s", captured_err);
        cr_expect_not_null(strstr(captured_err, "the cluster may have been created"), "%s",
                           captured_err);
        cr_expect_gt(strlen(content("domain")), 40);
        (void)unlink(in_directory("domain"));
        cr_expect_eq(ask(CREATE), 3);
        cr_expect_not_null(strstr(captured_err, "Cluster secret (shown only once"), "%s",
                           captured_err);
    }
    end();
}

Test(secrets, sealing_cluster_create_for_rest_outputs_the_domain_secret)
{
    begin();
    cr_expect_eq(ask("seal " CREATE " --domain-out @/domain"), 0, "%s", captured_err);
    cr_expect_gt(strlen(content("domain")), 40);
    cr_expect_eq(ask("seal " CREATE), 0);
    cr_expect_not_null(strstr(captured_err, "Cluster secret (shown only once"), "%s", captured_err);
    cr_expect_eq(made, 0);
    end();
}

Test(secrets, the_domain_secret_is_discarded_if_no_cluster_was_created)
{
    begin();
    behavior = REFUSES;
    cr_expect_eq(ask(CREATE " --domain-out @/domain"), 4);
    cr_expect(!file_exists("domain"), "refused");
    cr_assert_eq(rename(member.path, in_directory("moved")), 0);
    cr_expect_eq(ask(CREATE " --domain-out @/domain"), 3);
    cr_assert_eq(rename(in_directory("moved"), member.path), 0);
    cr_expect(!file_exists("domain"), "never asked");
    cr_expect_null(strstr(captured_err, "may have been created"), "%s", captured_err);
    cr_expect_eq(ask(CREATE), 4);
    cr_expect_null(strstr(captured_err, "Cluster secret"), "%s", captured_err);
    end();
}
