/* SPDX-License-Identifier: Apache-2.0 */
/* Announces a loss, and has --confirm or a person name its target. */
#include "cli/loss.h"

#include <jansson.h>
#include <stdarg.h>
#include <string.h>

#include "admin.pb-c.h"
#include "base/os/command.h"
#include "base/shell_word.h"
#include "base/text.h"
#include "cli/internal.h"
#include "proto/loss.h"

#define NAME_SIZE 512u   /* exceeds every label and name */
#define ANSWER_MS 120000 /* a program that types passwords may never answer */

static const struct {
    const char *command, *target;
} announced[] = {
#define ANNOUNCED(command, target, ...) { command, target },
#define FINAL(...)
#define EVENT(...)
#define REVERSIBLE(command)
#include "proto/table/loss.def"
};

static const char *target_of(const struct cli_command *v)
{
    for (size_t i = 0; i < sizeof announced / sizeof announced[0]; i++) {
        if (command_is(v, announced[i].command)) {
            return announced[i].target;
        }
    }
    return NULL;
}

bool loss_is_announced(const struct cli_command *v)
{
    return target_of(v) != NULL;
}

void loss_add_sign(struct loss *l, const char *format, ...)
{
    char sign[LIMIT_PREVIEW];
    const size_t used = strlen(l->signs);
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(sign, sizeof sign, format, arguments);
    va_end(arguments);
    output_clean(sign);
    (void)snprintf(l->signs + used, sizeof l->signs - used, "%s%s", used > 0 ? "; " : "", sign);
}

static const char *text_of(const struct cli_reply *r, const char *name)
{
    const Ringkeep__AdminField *f = admin_socket_field(r, name);
    return f != NULL ? f->text : NULL;
}

const char *loss_from_reply(const struct cli_reply *r, struct loss *l)
{
    if (text_of(r, "warning") != NULL) {
        loss_add_sign(l, "%s", text_of(r, "warning"));
    }
    l->recoverable = text_of(r, "target") == NULL;
    l->name = text_of(r, l->recoverable ? "confirm" : "target");
    return text_of(r, "would");
}

/* -- showing -- */

static void warn(struct cli *s, const struct loss *l, const char *text)
{
    cli_warning(s, "%s", text);
    if (l->warnings != NULL) {
        (void)json_array_append_new(l->warnings, json_string(text));
    }
}

/* The description of some acts includes their signs. */
static void show_signs(struct cli *s, const struct loss *l, const char *act)
{
    if (strstr(act, l->signs) == NULL) {
        warn(s, l, l->signs);
    }
}

static void show_preview(struct cli *s, const struct loss *l, const char *act)
{
    show_signs(s, l, act);
    json_t *result = json_pack("{so* so*}", "would", json_string(act), "warning",
                               l->signs[0] == '\0' ? NULL : json_string(l->signs));
    (void)output_result(s, result, "would %s\nnothing was changed (dry run)\n", act);
}

static void show_warning(struct cli *s, const struct loss *l, const char *act)
{
    char holder[NAME_SIZE] = "", text[LIMIT_PREVIEW + 2 * NAME_SIZE];
    const char *lead = l->recoverable ? "about to" : "this cannot be undone: about to";
    if (l->prompt != NULL && s->options.confirm == NULL) {
        lead = l->recoverable ? "the password confirms that you want to"
                              : "typing the name after the password confirms that you want to";
    }
    if (l->keyring != NULL) {
        (void)snprintf(holder, sizeof holder, " (keyring %s)", l->keyring);
        output_clean(holder);
    }
    show_signs(s, l, act);
    (void)snprintf(text, sizeof text, "%s %s%s", lead, act, holder);
    warn(s, l, text);
}

/* -- asking -- */

static bool is_answer(const char *typed, const char *name)
{
    char shown[NAME_SIZE];
    if (name == NULL) {
        return false;
    }
    (void)snprintf(shown, sizeof shown, "%s", name);
    output_clean(shown);
    return typed[0] != '\0' && strcmp(typed, text_trim(shown)) == 0;
}

static const char *kind_of(const struct cli *s, const struct loss *l)
{
    const char *target = l->target != NULL ? l->target : target_of(s->command);
    return target != NULL ? target : "target";
}

/* NULL if the loss has no target, or a member of release 1.0.0 has not named it. */
static const char *name_of(const struct loss *l)
{
    return l->name != NULL && l->name[0] != '\0' ? l->name : l->given;
}

static enum err ask_name(struct cli *s, const struct loss *l)
{
    char question[2 * NAME_SIZE], answer[NAME_SIZE] = "";
    (void)snprintf(question, sizeof question,
                   "To confirm, type the name of the %s (%s): ", kind_of(s, l), name_of(l));
    output_clean(question);
    (void)fflush(s->err);
    REQUIRE(os_read_answer(question, ANSWER_MS, answer, sizeof answer),
            cli_error(s, ERR_REFUSED,
                      "canceled, because the question got no answer; nothing was changed. In a "
                      "script, name the target with --confirm"));
    const char *typed = text_trim(answer);
    REQUIRE(
        is_answer(typed, l->name) || is_answer(typed, l->given),
        cli_error(s, ERR_REFUSED, "canceled, because that is not the name; nothing was changed"));
    return ERR_OK;
}

static enum err announce(struct cli *s, const struct loss *l, const char *act, bool unconfirmed)
{
    const bool may_be_person = l->prompt != NULL || password_was_typed();
    if (l->signs[0] != '\0' && (!unconfirmed || may_be_person)) {
        show_warning(s, l, act);
    }
    if (l->prompt != NULL) {
        TRY(l->prompt(l->arg));
    }
    if (!unconfirmed) {
        return ERR_OK;
    }
    REQUIRE(password_was_typed(), cli_error(s, ERR_CONFIRM, LOSS_UNCONFIRMED_TEXT, l->signs,
                                            SHELL_WORD(name_of(l), "NAME")));
    return ask_name(s, l);
}

bool loss_proceeds(struct cli *s, const struct loss *l, enum err *result, const char *format, ...)
{
    char act[LIMIT_PREVIEW];
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(act, sizeof act, format, arguments);
    va_end(arguments);
    output_clean(act);
    const enum loss_verdict verdict =
        loss_judge(l->signs[0] != '\0' && !l->recoverable, s->options.confirm, l->name, l->given);
    if (verdict == LOSS_MISNAMED && name_of(l) != NULL) {
        *result = cli_error(s, ERR_CONFIRM, LOSS_MISNAMED_TEXT, kind_of(s, l),
                            SHELL_WORD(name_of(l), "NAME"));
        return false;
    }
    if (s->options.dry_run) {
        show_preview(s, l, act);
        *result = ERR_OK;
        return false;
    }
    *result = announce(s, l, act, verdict == LOSS_UNCONFIRMED);
    return *result == ERR_OK;
}
