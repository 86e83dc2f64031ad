/* SPDX-License-Identifier: Apache-2.0 */
/* The `shell` command: runs lines that a user types, or the one line of an SSH command. As an
 * account's login shell it is confined: it only sends requests to the local member, and neither
 * starts programs nor opens files. It fetches the account's rights again before each line. */
#include <histedit.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "admin.pb-c.h"
#include "cli/main/help.h"
#include "cli/internal.h"
#include "cli/main/ssh_key.h"
#include "client/base/limits.h"

#define HISTORY 500
#define PROMPT 160u

struct shell_session {
    struct cli *s;
    struct cli_reply rights; /* the latest reply to whoami */
    char prompt[PROMPT];
    int code; /* exit code of the last line */
    bool ends;
};

/* -- rights ------------------------------------------------------------------------------- */

static bool may(const void *arg, const char *command)
{
    const struct shell_session *p = arg;
    if (strcmp(command, "help") == 0 || !p->s->confined) {
        return strcmp(command, "shell") != 0;
    }
    return rights_have(&p->rights, command);
}

static enum err refresh_rights(struct shell_session *p)
{
    const enum err e = rights_fetch(p->s, &p->rights);
    if (e == ERR_OK) {
        (void)snprintf(p->prompt, sizeof(p->prompt), "%.32s@%.64s> ",
                       admin_socket_text(&p->rights, "account"),
                       admin_socket_text(&p->rights, "member"));
        output_clean(p->prompt);
    }
    return e;
}

/* -- one line --------------------------------------------------------------------------------- */

static void show_help(const struct shell_session *p)
{
    help_list(p->s, may, p);
    (void)fputs("  exit      Leave the shell\n\n"
                "Commands can be abbreviated ('mem li'). For details: help member list\n",
                p->s->out);
}

/* Sends a command that the account may not use, without asking for passwords, so that the member
 * names the required role and records the attempt. */
static enum err try_command(struct shell_session *p, const struct line_words *w)
{
    size_t used = 0;
    Ringkeep__AdminRequest request = RINGKEEP__ADMIN_REQUEST__INIT;
    REPLY_SCOPED r = { 0 };
    const struct cli_command *v = command_find((const char *const *)w->word, w->count, &used);
    if (v == NULL || may(p, v->name)) {
        v = NULL;
    } else {
        v = command_admin(v->name);
    }
    if (v == NULL) {
        return ERR_OK;
    }
    request.command = (char *)(uintptr_t)answer_wire_name(v->name);
    TRY(admin_socket_ask(p->s, &request, &r));
    return ERR_ROLE;
}

/* Ends a line that failed before its command ran. Prints the JSON failure if the line has --json,
 * and returns the exit code. */
static int end_line(const struct shell_session *p, const struct line_words *w, enum err e)
{
    struct cli line = { .out = p->s->out };
    line.options.json = options_name_json(w->word, w->count);
    output_failure(&line, e);
    return cli_exit_code(e);
}

/* Reports an unknown or ambiguous command, with a suggestion for an unknown one. */
static enum err refuse_words(struct shell_session *p,
                             const struct line_words *w,
                             enum err e,
                             const char *why)
{
    char suggestion[LIMIT_NAME];
    if (e == ERR_NOTFOUND &&
        suggest_command((const char *const *)w->word, w->count, may, p, suggestion)) {
        return cli_error(p->s, ERR_USAGE, "%s; did you mean '%s'?", why, suggestion);
    }
    return cli_error(p->s, ERR_USAGE, "%s", why);
}

static int run_words(struct shell_session *p, struct line_words *w)
{
    struct cli *s = p->s;
    struct cli inner = {
        .out = s->out, .err = s->err, .confined = s->confined, .rights = &p->rights
    };
    char text[1024] = "", *argv[LINE_WORDS + 2] = { NULL };
    static char name[] = "ringkeep", help[] = "help";
    if (strcmp(w->word[0], "exit") == 0 || strcmp(w->word[0], "quit") == 0) {
        p->ends = true;
        return p->code;
    }
    if (w->count == 2 && strcmp(w->word[1], "--help") == 0) { /* treat as help GROUP */
        w->word[1] = w->word[0];
        w->word[0] = help;
    }
    const bool helps = strcasecmp(w->word[0], "help") == 0;
    if (helps && w->count == 1) {
        show_help(p);
        return 0;
    }
    const enum err tried = try_command(p, w);
    if (tried != ERR_OK) {
        return end_line(p, w, tried);
    }
    struct line_words command_words = *w;
    memmove(command_words.word, w->word + (helps ? 1 : 0),
            (LINE_WORDS - 1) * sizeof(command_words.word[0]));
    command_words.count = w->count - (helps ? 1 : 0);
    const bool is_page = helps && help_is_page(command_words.word[0]);
    const enum err e = is_page ? ERR_OK : line_expand(&command_words, may, p, text, sizeof(text));
    if (e != ERR_OK) {
        return end_line(p, w, refuse_words(p, &command_words, e, text));
    }
    argv[0] = name;
    argv[1] = help; /* replaced unless the line asks for help */
    memcpy(argv + (helps ? 2 : 1), command_words.word, command_words.count * sizeof(argv[0]));
    inner.options.socket = s->options.socket;
    inner.options.via = s->options.via;
    inner.options.pins = s->options.pins;
    inner.options.json = output_is_json(s);
    return cli_run(&inner, (int)w->count + 1, argv);
}

static int run_line(struct shell_session *p, const char *line)
{
    struct line_words w;
    const char *why = NULL;
    if (line_split(line, &w, &why) != ERR_OK) {
        return cli_exit_code(cli_error(p->s, ERR_USAGE, "%s", why));
    }
    if (w.count > 0 && strcmp(w.word[0], "ringkeep") == 0) { /* the prefix is optional */
        memmove(w.word, w.word + 1, w.count * sizeof(w.word[0]));
        w.count--;
    }
    if (w.count == 0) {
        return p->code;
    }
    if (p->s->confined && w.count == 1 && strcmp(w.word[0], "relay") == 0) {
        return cli_exit_code(cli_relay(p->s)); /* for a remote `ringkeep --member` */
    }
    const enum err e = refresh_rights(p);
    if (e == ERR_OK) {
        return run_words(p, &w);
    }
    return end_line(p, &w, e);
}

/* -- at a terminal ------------------------------------------------------------------------ */

static char *prompt_of(EditLine *el)
{
    struct shell_session *p = NULL;
    (void)el_get(el, EL_CLIENTDATA, &p);
    return p->prompt;
}

static size_t common_prefix_size(char (*found)[LIMIT_NAME], size_t count)
{
    size_t size = strlen(found[0]);
    for (size_t i = 1; i < count; i++) {
        size_t same = 0;
        while (same < size && found[i][same] == found[0][same]) {
            same++;
        }
        size = same;
    }
    return size;
}

static unsigned char complete(EditLine *el, int key)
{
    struct shell_session *p = NULL;
    const LineInfo *line = el_line(el);
    struct line_words w;
    char found[LINE_WORDS][LIMIT_NAME], begin[LIMIT_SHELL_LINE];
    const char *why = NULL;
    (void)key;
    (void)el_get(el, EL_CLIENTDATA, &p);
    const int size = (int)(line->cursor - line->buffer);
    if (size >= (int)sizeof(begin)) {
        return CC_ERROR;
    }
    (void)snprintf(begin, sizeof(begin), "%.*s", size, line->buffer);
    if (line_split(begin, &w, &why) != ERR_OK) {
        return CC_ERROR;
    }
    const bool new_word = size == 0 || begin[size - 1] == ' ';
    const size_t count = line_complete(&w, new_word, may, p, found, LINE_WORDS);
    size_t typed = 0;
    if (!new_word && w.count != 0) {
        typed = strlen(w.word[w.count - 1]);
    }
    if (count == 0) {
        return CC_ERROR;
    }
    const size_t prefix_size = common_prefix_size(found, count);
    if (prefix_size > typed || count == 1) {
        found[0][prefix_size] = '\0';
        if (el_insertstr(el, found[0] + typed) != 0 || (count == 1 && el_insertstr(el, " ") != 0)) {
            return CC_ERROR;
        }
        return CC_REFRESH;
    }
    (void)fputc('\n', p->s->out);
    for (size_t i = 0; i < count; i++) {
        (void)fprintf(p->s->out, "%s%s", found[i], i + 1 == count ? "\n" : "  ");
    }
    (void)fflush(p->s->out);
    return CC_REDISPLAY;
}

/* Runs the interactive loop. The history is never saved to a file, because a line may contain an
 * invite token. */
static void edit_lines(struct shell_session *p)
{
    HistEvent event;
    EditLine *el = el_init("ringkeep", stdin, stdout, stderr);
    History *line_history = history_init();
    int size = 0;
    if (el == NULL || line_history == NULL) {
        p->code = cli_exit_code(
            cli_error(p->s, ERR_NOMEM, "cannot start the line editor: out of memory"));
    } else {
        (void)history(line_history, &event, H_SETSIZE, HISTORY);
        (void)history(line_history, &event, H_SETUNIQUE, 1);
        (void)el_set(el, EL_CLIENTDATA, p);
        (void)el_set(el, EL_PROMPT, prompt_of);
        (void)el_set(el, EL_EDITOR, "emacs");
        (void)el_set(el, EL_SIGNAL, 1);
        (void)el_set(el, EL_HIST, history, line_history);
        (void)el_set(el, EL_ADDFN, "complete", "complete a command", complete);
        (void)el_set(el, EL_BIND, "^I", "complete", NULL);
        while (!p->ends) {
            const char *line = el_gets(el, &size);
            if (line == NULL || size <= 0) {
                break;
            }
            char copy[LIMIT_SHELL_LINE + 1];
            (void)snprintf(copy, sizeof(copy), "%.*s", (int)strcspn(line, "\n"), line);
            if (copy[0] != '\0') {
                (void)history(line_history, &event, H_ENTER, copy);
                p->code = run_line(p, copy);
                (void)fflush(p->s->out);
            }
        }
    }
    if (line_history != NULL) {
        history_end(line_history);
    }
    if (el != NULL) {
        el_end(el);
    }
}

/* Runs piped lines until the input ends or a command fails. */
static void read_lines(struct shell_session *p)
{
    char *line = NULL;
    size_t capacity = 0;
    while (!p->ends && p->code == 0 && getline(&line, &capacity, stdin) > 0) {
        line[strcspn(line, "\r\n")] = '\0';
        p->code = run_line(p, line);
        (void)fflush(p->s->out);
    }
    free(line);
}

enum err cli_shell(struct cli *s)
{
    struct shell_session p = { .s = s };
    const char *line = NULL;
    if (s->confined) {
        line = secure_getenv("SSH_ORIGINAL_COMMAND");
    }
    if (s->line != NULL) {
        line = s->line;
    }
    if (line != NULL) {
        p.code = run_line(&p, line);
    } else {
        TRY(refresh_rights(&p));
        if (isatty(STDIN_FILENO) != 0 && isatty(STDOUT_FILENO) != 0) {
            (void)fprintf(s->out, "Your role is %s. 'help' lists the commands that you may use.\n",
                          admin_socket_text(&p.rights, "role"));
            (void)fflush(s->out);
            edit_lines(&p);
        } else {
            read_lines(&p);
        }
    }
    cli_reply_drop(&p.rights);
    s->code = p.code;
    return ERR_OK;
}

/* sshd and login(1) start this shell as `NAME -c LINE`, or as `-NAME` alone. LINE is ignored if it
 * is only sshd's ForceCommand. As AuthorizedKeysCommand, it is started as `NAME --authorized-key
 * TYPE BASE64`. */
int cli_login_shell(int argc, char **argv, FILE *out, FILE *err)
{
    struct cli s = { .out = out, .err = err, .confined = true };
    if (argc == 4 && strcmp(argv[1], "--authorized-key") == 0) {
        return cli_exit_code(ssh_key_authorize(&s, argv[2], argv[3]));
    }
    if (argc == 3 && strcmp(argv[1], "-c") == 0 && strcmp(argv[2], "ringkeep-shell") != 0 &&
        secure_getenv("SSH_ORIGINAL_COMMAND") == NULL) {
        s.line = argv[2];
    }
    const enum err e = cli_shell(&s);
    admin_socket_end();
    (void)fflush(out);
    if (e == ERR_OK) {
        return s.code;
    }
    return cli_exit_code(e);
}
