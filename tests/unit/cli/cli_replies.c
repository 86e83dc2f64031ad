/* SPDX-License-Identifier: Apache-2.0 */
/* Runs the CLI against a fake member and checks the output and exit code for its replies. */
#include <criterion/criterion.h>

#include <fcntl.h>
#include <pthread.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mount.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include "admin.pb-c.h"
#include "cli/internal.h"
#include "cli/format.h"
#include "proto/finding.h"
#include "tests/unit/cli/cli_member.h"

#define ROWS 1200u

TestSuite(replies, .timeout = 60);

static char errors_directory[40];

static void begin_row(struct reply *r)
{
    Ringkeep__AdminRow *row = &r->row[r->m.n_rows];
    ringkeep__admin_row__init(row);
    row->fields = r->cells[r->m.n_rows];
    r->rows[r->m.n_rows++] = row;
}

static void cell(struct reply *r, const char *name, const char *value, uint64_t number)
{
    const size_t at = r->m.n_rows - 1;
    Ringkeep__AdminRow *row = &r->row[at];
    put(&r->cell[at][row->n_fields], name, value, number);
    r->cells[at][row->n_fields] = &r->cell[at][row->n_fields];
    row->n_fields++;
}

static unsigned count_of(const char *word)
{
    unsigned n = 0;
    for (const char *at = out_text; (at = strstr(at, word)) != NULL; at++) {
        n++;
    }
    return n;
}

/* -- lists ------------------------------------------------------------------------------------- */

/* Replies with one page of a list, as all releases do: up to ADMIN_ROWS rows that follow the hex
 * key in the argument "after". */
static void reply_with_list(const Ringkeep__AdminRequest *request, struct reply *r)
{
    unsigned from = 0;
    const bool keyrings = strcmp(request->command, "keyring list") == 0;
    for (size_t i = 0; i < request->n_arguments; i++) {
        cr_expect_str_eq(request->arguments[i]->name, "after");
        from = (unsigned)strtoul(request->arguments[i]->text, NULL, 16) + 1;
    }
    for (unsigned i = from; i < ROWS && r->m.n_rows < PAGE; i++) {
        begin_row(r);
        (void)snprintf(r->text[r->m.n_rows - 1], 80, "%032x", i);
        cell(r, "label", "row", 0);
        cell(r, keyrings ? "keyring" : "client", r->text[r->m.n_rows - 1], 0);
    }
    if (from + r->m.n_rows < ROWS) {
        add_field(r, "more", NULL, 1);
    }
}

Test(replies, a_list_of_several_pages_is_printed_completely)
{
    static const char *const commands[] = { "keyring list", "client list" };
    char line[64], last[40];
    open_member(reply_with_list);
    (void)snprintf(last, sizeof last, "%032x", ROWS - 1);
    for (unsigned i = 0; i < 2; i++) {
        member.asked = 0;
        cr_expect_eq(run(commands[i]), 0);
        cr_expect_eq(count_of("row "), ROWS, "%s: %u rows", commands[i], count_of("row "));
        cr_expect_not_null(strstr(out_text, last));
        cr_expect_null(strstr(out_text, "more"));
        cr_expect_eq(member.asked, 3);
        (void)snprintf(line, sizeof line, "%s --json", commands[i]);
        cr_expect_eq(run(line), 0);
        cr_expect_eq(count_of("\"row\""), ROWS);
    }
    close_member();
}

/* -- status --------------------------------------------------------------------------------------
 */

static void put_member(struct reply *r, const char *name, bool alive)
{
    begin_row(r);
    cell(r, "name", name, 0);
    cell(r, "alive", alive ? "yes" : "no", 0);
    cell(r, "state", alive ? "authorized" : "unknown", 0);
    if (alive) { /* real replies omit this field for a member that is down */
        cell(r, "knows_version", NULL, 2);
    }
    cell(r, "address", "10.0.0.1:1792", 0);
}

static bool one_is_dead;

static Ringkeep__Report *status_report; /* NULL is a member of 1.0.0 */

static void answer_status(const Ringkeep__AdminRequest *request, struct reply *r)
{
    (void)request;
    r->m.report = status_report;
    add_field(r, "state", "authorized", 0);
    add_field(r, "client_door", "open", 0);
    add_field(r, "expires", NULL, 1797873026);
    add_field(r, "next", "run: ringkeep cluster clock", 0);
    add_field(r, "next", "the MTK lies beside the core's state", 0);
    put_member(r, "m1", true);
    put_member(r, "m2", !one_is_dead);
    put_member(r, "m3", true);
}

Test(replies, status_check_exits_with_a_problem_code_if_a_member_is_down)
{
    open_member(answer_status);
    one_is_dead = false;
    cr_expect_eq(run("status --check"), 0, "%s", captured_err);
    one_is_dead = true;
    cr_expect_eq(run("status"), 0, "as ever");
    cr_expect_eq(run("status --check --json"), CLI_PROBLEM);
    cr_expect_not_null(strstr(captured_err, "m2"));
    cr_expect_null(strstr(captured_err, "m3"));
    cr_expect_eq(count_of("\"ok\""), 1, "one object");
    close_member();
}

Test(replies, json_has_every_next_step)
{
    open_member(answer_status);
    cr_expect_eq(run("status --json"), 0);
    cr_expect_not_null(
        strstr(out_text, "\"next_steps\": [\"run: ringkeep cluster clock\", \"the MTK"));
    cr_expect_not_null(strstr(out_text, "\"next\": \"run: ringkeep cluster clock\""));
    cr_expect_not_null(strstr(out_text, "\"expires\": 1797873026"));
    close_member();
}

Test(replies, a_dead_member_shifts_no_column)
{
    unsigned lines = 0;
    size_t column = 0;
    char *rest = out_text;
    open_member(answer_status);
    one_is_dead = true;
    cr_expect_eq(run("status --verbose"), 0);
    while (rest != NULL) {
        const char *line = strsep(&rest, "\n");
        const char *address = strstr(line, "10.0.0.1:1792");
        if (address != NULL) {
            column = column == 0 ? (size_t)(address - line) : column;
            cr_expect_eq((size_t)(address - line), column, "%s", line);
            lines++;
        }
    }
    cr_expect_eq(lines, 3);
    close_member();
}

Test(replies, verbose_status_formats_dates_and_adds_the_socket_to_suggested_commands)
{
    char step[160];
    open_member(answer_status);
    cr_expect_eq(run("status --verbose"), 0);
    cr_expect_not_null(strstr(out_text, "2026-12-21 17:10:26 UTC"), "%s", out_text);
    cr_expect_not_null(strstr(out_text, "run: ringkeep cluster clock"), "%s", out_text);
    const struct finding clock = { .id = "reset-cluster-clock",
                                   .severity = FINDING_TODO,
                                   .command = RINGKEEP("cluster", "clock") };
    cr_assert(report_set_verdict(&status_report, "HEALTHY", "all is well"));
    cr_assert_not_null(finding_add(&status_report, clock, "%s", ""));
    cr_expect_eq(run("status --verbose"), 0);
    (void)snprintf(step, sizeof step, "run: ringkeep --socket '%s' cluster clock", member.path);
    cr_expect_not_null(strstr(out_text, step), "%s", out_text);
    close_member();
    report_free(&status_report);
}

/* -- backups by an account that may not delete them -- */

static void answer_backup(const Ringkeep__AdminRequest *request, struct reply *r)
{
    r->m.error = strcmp(request->command, "backup delete") == 0 ? ERR_ROLE : ERR_OK;
    add_field(r, "state", "done", 0);
    add_field(r, "backup", "one.rkbackup", 0);
}

Test(replies, backup_create_succeeds_without_permission_to_delete_the_remote_copy)
{
    char line[80];
    open_member(answer_backup);
    (void)snprintf(line, sizeof line, "backup create --out %s/mine", member.directory);
    cr_expect_eq(run(line), 0, "%s", captured_err);
    cr_expect_not_null(strstr(out_text, "/mine"), "%s", out_text);
    cr_expect_not_null(
        strstr(captured_err, "one.rkbackup also remains in the member's backup directory"), "%s",
        captured_err);
    (void)snprintf(line, sizeof line, "%s/mine", member.directory);
    cr_expect_eq(unlink(line), 0);
    close_member();
}

static void hang_up_at_last(const Ringkeep__AdminRequest *request, struct reply *r)
{
    answer_backup(request, r);
    member.answers =
        strcmp(request->command, "backup delete") == 0 ? ANSWERS_NOTHING : ANSWERS_NORMALLY;
}

Test(replies, backup_create_gives_advice_if_the_cleanup_reply_is_lost)
{
    char line[80];
    open_member(hang_up_at_last);
    (void)snprintf(line, sizeof line, "backup create --out %s/mine", member.directory);
    cr_expect_eq(run(line), 3, "%s", captured_err);
    cr_expect_not_null(strstr(captured_err, "the file is written, but the member did not respond"),
                       "%s", captured_err);
    cr_expect_not_null(strstr(captured_err, "ringkeep backup delete one.rkbackup"), "%s",
                       captured_err);
    (void)snprintf(line, sizeof line, "%s/mine", member.directory);
    cr_expect_eq(unlink(line), 0);
    close_member();
}

/* -- errors ------------------------------------------------------------------------------ */

static void replies_ok(const Ringkeep__AdminRequest *request, struct reply *r)
{
    (void)request;
    (void)r;
}

static void refuses(const Ringkeep__AdminRequest *request, struct reply *r)
{
    (void)request;
    r->m.error = ERR_NOTFOUND;
    r->m.text = text("look there");
}

static void hangs_up(const Ringkeep__AdminRequest *request, struct reply *r)
{
    (void)request;
    (void)r;
    member.answers = ANSWERS_NOTHING;
}

static void sends_garbage(const Ringkeep__AdminRequest *request, struct reply *r)
{
    (void)request;
    (void)r;
    member.answers = ANSWERS_NOISE;
}

static void add_data_field(struct reply *r, const char *name, int fill, size_t size)
{
    static uint8_t data[256][128];
    add_field(r, name, "", 0);
    Ringkeep__AdminField *f = &r->field[r->m.n_fields - 1];
    memset(data[fill], fill, size);
    f->text = NULL;
    f->has_data = 1;
    f->data.data = data[fill];
    f->data.len = size;
}

static void add_core_fields(const Ringkeep__AdminRequest *request, struct reply *r, int key)
{
    if (strcmp(request->command, "challenge") == 0) {
        add_data_field(r, "challenge", 1, 16);
        add_data_field(r, "core", 2, 16);
        add_data_field(r, "id", 3, 32);
        add_data_field(r, "ak", key, 32);
    }
}

static void has_core(const Ringkeep__AdminRequest *request, struct reply *r)
{
    add_core_fields(request, r, 9);
}

static void has_a_weak_core(const Ringkeep__AdminRequest *request, struct reply *r)
{
    add_core_fields(request, r, 0);
}

static void changes_its_core(const Ringkeep__AdminRequest *request, struct reply *r)
{
    add_core_fields(request, r, 9 + (int)member.asked);
}

static void has_another_login_key(const Ringkeep__AdminRequest *request, struct reply *r)
{
    add_core_fields(request, r, 9);
    add_data_field(r, "login_key", 7, 128);
}

static void answer_problem(const Ringkeep__AdminRequest *request, struct reply *r)
{
    one_is_dead = true;
    answer_status(request, r);
}

/* Creates the files that cli_errors.def refers to. Files of over 1,000 bytes are filled with
 * 'x'. */
static void write_files(void)
{
    static const struct {
        const char *name;
        mode_t mode;
        size_t size;
        const char *text;
    } files[] = {
        { "pin", 0600, 13, "a password 1\n" },
        { "open", 0644, 13, "a password 1\n" },
        { "no_policy", 0644, 14, "; none\n[hsm]\n\n" },
        { "keyring_policy", 0644, 21, "[keyring]\n33 = 1 ; x\n" },
        { "zero_byte", 0644, 14, "[hsm]\n\00015 = 1\n" },
        { "short", 0600, 3, "ab\n" },
        { "tab", 0600, 11, "a\tpassword\n" },
        { "empty", 0600, 0, "" },
        { "blank", 0600, 5, "\xef\xbb\xbf\r\n" },
        { "zeros", 0600, 14, "a\0p\0a\0s\0s\0w\0o" },
        { "text", 0600, 5, "text\n" },
        { "large", 0600, 2000, "x" },
        { "utf16", 0644, 8, "\xff\xfe{\0\"\0\n" },
        { "huge", 0600, 140000, "x" },
        { "template", 0600, 54, "33 = 1\n[other]\n[hsm]\n33\n33 = x\nnone = 1\n33 = 1\n33 = 2\n" },
        { "bad/client.key", 0600, 5, "text\n" },
        { "member/ringkeepd.conf", 0644, 62,
          "[member]\nname = m1\nclient = 127.0.0.1:1792\n[log]\nlevel = info\n" },
        { "member/core/mtk", 0600, 5, "text\n" },
        { "data/core/state.0", 0600, 5, "text\n" },
    };
    static const char *const directories[] = { "bad", "member", "member/core", "data",
                                               "data/core" };
    char path[128];
    for (size_t i = 0; i < sizeof directories / sizeof directories[0]; i++) {
        (void)snprintf(path, sizeof path, "%s/%s", errors_directory, directories[i]);
        cr_assert_eq(mkdir(path, 0700), 0);
    }
    for (size_t i = 0; i < sizeof files / sizeof files[0]; i++) {
        (void)snprintf(path, sizeof path, "%s/%s", errors_directory, files[i].name);
        FILE *f = fopen(path, "we");
        cr_assert_not_null(f);
        for (size_t n = 0; n < files[i].size; n++) {
            (void)fputc(files[i].size > 1000 ? 'x' : files[i].text[n], f);
        }
        cr_assert_eq(fclose(f), 0);
        cr_assert_eq(chmod(path, files[i].mode), 0);
    }
}

/* Expands the placeholders of cli_errors.def (@, LONG, HUGE and DOTS) in one argument. */
static char *word_of(const char *word, char out[160])
{
    static char filler[140001], dots[4090];
    const char *at = strchr(word, '@');
    if (strcmp(word, "LONG") == 0 || strcmp(word, "HUGE") == 0) {
        memset(filler, 'x', sizeof filler - 1);
        return filler + (word[0] == 'L' ? sizeof filler - 5001 : 0);
    }
    if (strcmp(word, "DOTS") == 0) {
        (void)snprintf(dots, sizeof dots, "%s", errors_directory);
        for (size_t n = strlen(dots); n + 2 < sizeof dots; n += 2) {
            memcpy(dots + n, "/.", 3);
        }
        return dots;
    }
    (void)snprintf(out, 160, "%.*s%s%s", at == NULL ? 159 : (int)(at - word), word,
                   at == NULL ? "" : errors_directory, at == NULL ? "" : at + 1);
    return out;
}

/* Runs a line of cli_errors.def. MANY expands to one more --policy option than is allowed. */
static int run_error(const char *line)
{
    static char words[80][160], copy[256];
    char *argv[160] = { text("ringkeep"), text("--socket"), member.path }, *rest = copy;
    int argc = strstr(line, "--socket") != NULL ? 1 : 3;
    FILE *out = tmpfile(), *err = tmpfile();
    (void)snprintf(copy, sizeof copy, "%s", line);
    while (rest != NULL) {
        const char *word = strsep(&rest, " ");
        const bool many = strcmp(word, "MANY") == 0;
        for (unsigned i = 0; many && i < CLI_LIST + 1; i++) {
            argv[argc++] = text("--policy=33=1");
        }
        if (!many) {
            argv[argc] = word_of(word, words[argc % 80]);
            argc++;
        }
    }
    const int code = cli_main(argc, argv, out, err);
    read_back(out, out_text, sizeof out_text);
    read_back(err, captured_err, sizeof captured_err);
    return code;
}

/* Removes the pins and client files that the previous row left, and resets the fake member. */
static void forget_last_row(void)
{
    static const char *const made[] = { ".config/ringkeep/cores", "new/client.key",
                                        "new/client.crt", "new/client.spki" };
    char path[128];
    for (size_t i = 0; i < sizeof made / sizeof made[0]; i++) {
        (void)snprintf(path, sizeof path, "%s/%s", errors_directory, made[i]);
        (void)unlink(path);
    }
    member.asked = 0;
    member.answers = ANSWERS_NORMALLY;
}

static void expect_error(const char *line, int code, const char *words)
{
    forget_last_row();
    const int got = run_error(line);
    cr_expect_eq(got, code, "%.80s: exit %d: %.300s", line, got, captured_err);
    cr_expect_not_null(strstr(captured_err, words), "%.80s: not '%s': %.300s", line, words,
                       captured_err);
}

static void begin_errors(void)
{
    (void)snprintf(errors_directory, sizeof errors_directory, "/tmp/cli_errors.XXXXXX");
    cr_assert_not_null(mkdtemp(errors_directory));
    cr_assert_eq(setenv("HOME", errors_directory, 1), 0);
    write_files();
    (void)setsid(); /* detach from the terminal, so that prompts fail */
}

static void end_errors(void)
{
    char line[96];
    (void)snprintf(line, sizeof line, "rm -rf '%s'", errors_directory);
    cr_expect_eq(system(line), 0);
}

#define OFFLINE(source, words, code, line)
#define HEARS(source, words, code, line, member)
#define TYPES(source, words, code, line, typed)
#define TESTED(source, words, file)
#define NEVER(source, words, why)

Test(replies, command_line_errors_have_their_message_and_exit_code)
{
    begin_errors();
    (void)snprintf(member.path, sizeof member.path, "/nonexistent/admin.sock");
#undef OFFLINE
#define OFFLINE(source, words, code, line) expect_error(line, code, words);
#include "tests/unit/cli/cli_errors.def"
#undef OFFLINE
#define OFFLINE(source, words, code, line)
    end_errors();
}

Test(replies, errors_involving_a_member_have_their_message_and_exit_code)
{
    begin_errors();
    open_member(replies_ok);
#undef HEARS
#define HEARS(source, words, code, line, how)                                                      \
    member.answer = how;                                                                           \
    expect_error(line, code, words);
#include "tests/unit/cli/cli_errors.def"
#undef HEARS
#define HEARS(source, words, code, line, member)
    close_member();
    end_errors();
}

Test(replies, a_missing_user_directory_and_a_full_stdout_are_reported)
{
    char *argv[] = { text("ringkeep"), text("help"), NULL };
    FILE *full = fopen("/dev/full", "we"), *err = tmpfile();
    begin_errors();
    open_member(has_core);
    cr_assert_eq(unsetenv("HOME"), 0);
    expect_error("cluster unseal --co-pin-file @/pin", 2, "no home directory: give --pins FILE");
    cr_assert(full != NULL && err != NULL);
    cr_expect_eq(cli_main(2, argv, full, err), 1);
    read_back(err, captured_err, sizeof captured_err);
    cr_expect_not_null(strstr(captured_err, "cannot write to standard output"), "%s", captured_err);
    (void)fclose(full);
    close_member();
    end_errors();
}

/* -- the ringkeep-authorize service -- */

static void answer_undecided(const Ringkeep__AdminRequest *request, struct reply *r)
{
    cr_expect(strcmp(request->command, "status") == 0 ||
              strcmp(request->command, "tamper show") == 0);
    add_field(r, "state", "sealed", 0);
    add_field(r, "duplicate", "unknown", 0);
    add_field(r, "core", "02020202020202020202020202020202", 0);
    add_field(r, "current", "yes", 0); /* ends the wait for peers */
}

Test(replies, a_member_that_may_be_a_copy_gets_no_password_unattended)
{
    char line[160];
    begin_errors();
    open_member(answer_undecided);
    (void)snprintf(line, sizeof line, "cluster unseal --unattended --co-pin-file %s/pin",
                   errors_directory);
    cr_expect_eq(run(line), 3, "systemd repeats the command");
    cr_expect_not_null(strstr(captured_err, "still checking whether"), "%s", captured_err);
    close_member();
    end_errors();
}

#define SERVICE_PINS "/var/lib/ringkeep-authorize/cores"

/* Creates the service's directories in a private mount namespace, leaving the host's untouched. */
static bool make_machine(void)
{
    return geteuid() == 0 && unshare(CLONE_NEWNS) == 0 &&
           mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) == 0 &&
           mount("none", "/run", "tmpfs", 0, NULL) == 0 &&
           mount("none", "/var/lib", "tmpfs", 0, NULL) == 0 &&
           mkdir("/var/lib/ringkeep", 0700) == 0 && mkdir("/var/lib/ringkeep/ctl", 0700) == 0 &&
           mkdir("/var/lib/ringkeep-authorize", 0700) == 0;
}

Test(replies, init_as_root_updates_the_pin_of_the_authorize_service)
{
    char pin[128], text_now[1024] = "";
    char *argv[] = { text("ringkeep"), text("init"), text("m"), text("--so-pin-file"), pin, NULL };
    if (!make_machine()) {
        cr_skip_test("it wants root, and folders of its own");
    }
    begin_errors();
    open_member(has_core);
    (void)snprintf(pin, sizeof pin, "%s/pin", errors_directory);
    cr_assert_eq(symlink(member.path, "/var/lib/ringkeep/ctl/admin.sock"), 0);
    FILE *f = fopen(SERVICE_PINS, "we"), *out = tmpfile(), *err = tmpfile();
    cr_assert(f != NULL && out != NULL && err != NULL);
    (void)fprintf(f, "%032d %064d %064d %s\n", 7, 7, 7, member.path);
    cr_assert_eq(fclose(f), 0);
    cr_expect_eq(cli_main(5, argv, out, err), 0);
    f = fopen(SERVICE_PINS, "re");
    cr_assert_not_null(f);
    cr_expect_not_null(fgets(text_now, sizeof text_now, f));
    cr_expect_eq(strncmp(text_now, "0202020202", 10), 0, "%s", text_now);
    cr_expect_null(fgets(text_now, sizeof text_now, f), "one line");
    (void)fclose(f);
    close_member();
    end_errors();
}

/* -- at a terminal ----------------------------------------------------------------------- */

struct typist {
    int fd;
    const char *lines;
};

/* Types one line in response to each prompt. */
static void *type_lines(void *arg)
{
    struct typist *x = arg;
    char seen = 0;
    while (*x->lines != '\0' && read(x->fd, &seen, 1) == 1) {
        if (seen == ':') {
            const size_t size = strcspn(x->lines, "\n") + 1;
            (void)usleep(50000); /* input that arrives before the prompt is ready is discarded */
            cr_assert_eq(write(x->fd, x->lines, size), (ssize_t)size);
            x->lines += size;
        }
    }
    return NULL;
}

static void expect_typed(const char *line, int code, const char *words, const char *typed)
{
    struct typist x = { posix_openpt(O_RDWR | O_NOCTTY), typed };
    pthread_t thread;
    cr_assert(x.fd >= 0 && grantpt(x.fd) == 0 && unlockpt(x.fd) == 0);
    const int terminal = open(ptsname(x.fd), O_RDWR); /* becomes the controlling terminal */
    cr_assert(terminal >= 0);
    cr_assert_eq(pthread_create(&thread, NULL, type_lines, &x), 0);
    expect_error(line, code, words);
    cr_assert_eq(pthread_join(thread, NULL), 0);
    (void)signal(SIGHUP, SIG_IGN);
    (void)ioctl(terminal, TIOCNOTTY);
    (void)close(terminal);
    (void)close(x.fd);
}

Test(replies, invalid_answers_to_prompts_have_their_message_and_exit_code)
{
    begin_errors();
    open_member(has_core);
#undef TYPES
#define TYPES(source, words, code, line, typed) expect_typed(line, code, words, typed);
#include "tests/unit/cli/cli_errors.def"
    close_member();
    end_errors();
}

/* -- error codes from a member -- */

static enum err refusal;

static void answer_refusal(const Ringkeep__AdminRequest *request, struct reply *r)
{
    (void)request;
    r->m.error = refusal;
}

Test(replies, every_error_from_a_member_has_its_text_and_exit_code)
{
    open_member(answer_refusal);
    for (unsigned e = 1; e < ERR_COUNT; e++) {
        refusal = (enum err)e;
        if (err_from_wire(e) == refusal) {
            cr_expect_eq(run("member list"), cli_exit_code(refusal), "%s", err_name(refusal));
            cr_expect_not_null(strstr(captured_err, err_text(refusal)), "%s: %s", err_name(refusal),
                               captured_err);
        }
    }
    close_member();
}

/* -- permissions of remote accounts -- */

static struct {
    bool old, forgets; /* whoami is unsupported; whoami omits permitted commands */
    char asked[256];
} listener;

static void answer_as_helpdesk(const Ringkeep__AdminRequest *request, struct reply *r)
{
    const bool who = strcmp(request->command, "whoami") == 0;
    const size_t used = strlen(listener.asked);
    (void)snprintf(listener.asked + used, sizeof listener.asked - used, "%s%s",
                   used > 0 ? ", " : "", request->command);
    if (who && !listener.old) {
        begin_row(r);
        cell(r, "may", "client list", 0);
        begin_row(r);
        cell(r, "may", "client revoke", 0);
    } else if (who) {
        r->m.error = ERR_UNSUPPORTED;
    } else if (strcmp(request->command, "client revoke") != 0 &&
               strcmp(request->command, "challenge") != 0) {
        r->m.error = listener.forgets ? ERR_USAGE : ERR_ROLE;
        r->m.text = text("your role is helpdesk");
    }
}

static void *serve_remote(void *arg)
{
    while (serve(*(int *)arg)) {
    }
    return NULL;
}

/* Runs a command with --via, as through ssh, with two `cat` processes instead of `ringkeep relay`.
 * It uses bash because not every sh supports two-digit descriptors. */
static void expect_remote(const char *line, int code, const char *words, const char *asked)
{
    int ends[2];
    char copy[256], via[64], *argv[16] = { text("ringkeep"), text("--via"), via }, *rest = copy;
    int argc = 3;
    pthread_t thread;
    cr_assert_eq(socketpair(AF_UNIX, SOCK_STREAM, 0, ends), 0);
    cr_assert_eq(fcntl(ends[0], F_SETFD, FD_CLOEXEC), 0);
    cr_assert_eq(pthread_create(&thread, NULL, serve_remote, &ends[0]), 0);
    (void)snprintf(via, sizeof via, "exec bash -c 'cat <&%d & exec cat >&%d'", ends[1], ends[1]);
    (void)snprintf(copy, sizeof copy, "%s", line);
    while (rest != NULL) {
        argv[argc++] = strsep(&rest, " ");
    }
    FILE *out = tmpfile(), *err = tmpfile();
    listener.asked[0] = '\0';
    const int got = cli_main(argc, argv, out, err);
    read_back(out, out_text, sizeof out_text);
    read_back(err, captured_err, sizeof captured_err);
    (void)shutdown(ends[0], SHUT_RDWR);
    (void)pthread_join(thread, NULL);
    (void)close(ends[0]);
    (void)close(ends[1]);
    cr_expect_eq(got, code, "%s: exit %d: %s", line, got, captured_err);
    cr_expect_str_eq(captured_err, words, "%s: %s", line, captured_err);
    cr_expect_str_eq(listener.asked, asked, "%s asked: %s", line, listener.asked);
}

#define NO_TERMINAL                                                                                \
    "ringkeep: cannot prompt for a password without a terminal; use --po-pin-file FILE\n"
#define ROLE_REFUSAL "your role is helpdesk"

Test(replies, a_forbidden_command_is_refused_before_the_password_prompt)
{
    member.answer = answer_as_helpdesk;
    (void)setsid(); /* detach from the terminal, so that prompts fail */
    expect_remote("account delete x", 1, "ringkeep: account delete: " ROLE_REFUSAL "\n",
                  "whoami, account delete");
    expect_remote("account delete x --json", 1, "ringkeep: account delete: " ROLE_REFUSAL "\n",
                  "whoami, account delete");
    cr_expect_not_null(strstr(out_text, "\"error\": \"ROLE\""), "%s", out_text);
    cr_expect_not_null(strstr(out_text, "account delete: " ROLE_REFUSAL "\""), "%s", out_text);
    expect_remote("client register x", 1, "ringkeep: client register: " ROLE_REFUSAL "\n",
                  "whoami, client register");
    expect_remote("client revoke x", 2, NO_TERMINAL, "whoami");
    expect_remote("member address x y", 1, "ringkeep: member address: " ROLE_REFUSAL "\n",
                  "member address");
}

Test(replies, a_remote_shell_sends_whoami_at_startup_and_once_per_line)
{
    FILE *typed = tmpfile();
    member.answer = answer_as_helpdesk;
    (void)setsid();
    cr_assert(typed != NULL && fputs("account delete x\n", typed) >= 0 && fflush(typed) == 0);
    rewind(typed);
    cr_assert_eq(dup2(fileno(typed), STDIN_FILENO), STDIN_FILENO);
    expect_remote("shell", 1, "ringkeep: account delete: " ROLE_REFUSAL "\n",
                  "whoami, whoami, account delete");
    (void)fclose(typed);
}

Test(replies, an_incomplete_or_unsupported_whoami_does_not_block_a_command)
{
    member.answer = answer_as_helpdesk;
    (void)setsid();
    listener.forgets = true;
    expect_remote("account delete x", 2, NO_TERMINAL, "whoami, account delete");
    listener.old = true;
    expect_remote("account delete x", 2, NO_TERMINAL, "whoami");
}

Test(replies, no_whoami_is_sent_on_the_local_socket)
{
    begin_errors();
    open_member(answer_as_helpdesk);
    expect_error("account delete x", 2, "without a terminal"); /* no whoami on the local socket */
    cr_expect_str_eq(listener.asked, "");
    expect_error("account delete x --po-pin-file @/pin", 70, "lacks 'challenge'");
    cr_expect_str_eq(listener.asked, "challenge");
    close_member();
    end_errors();
}

/* -- fingerprints -- */

Test(replies, a_core_fingerprint_has_words_and_hex_digits)
{
    uint8_t id[32];
    char name[FINGERPRINT_TEXT];
    memset(id, 0xab, sizeof id);
    format_fingerprint(id, name);
    cr_expect_not_null(strstr(name, "(abababababababab)"));
    cr_expect_gt(strlen(name), 40);
}
