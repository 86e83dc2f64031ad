/* SPDX-License-Identifier: Apache-2.0 */
/* Builds a report on the heap, and converts commands between words and a shell's line. */
#include "proto/finding.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "admin.pb-c.h"
#include "base/shell_word.h"

/* The characters of an argument that needs no quotes. */
#define BARE "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-/:=,"

/* -- commands -- */

const char *finding_word(const char *label, const char *placeholder)
{
    return SHELL_WORD(label, NULL) != NULL ? label : placeholder;
}

size_t finding_count(const char *const *command)
{
    size_t count = 0;
    while (command != NULL && command[count] != NULL) {
        count++;
    }
    return count;
}

const char *finding_line(const char *const *words, size_t count, char out[FINDING_TEXT])
{
    if (count == 3 && strcmp(words[0], "sh") == 0 && strcmp(words[1], "-c") == 0) {
        (void)snprintf(out, FINDING_TEXT, "%s", words[2]);
        return out;
    }
    out[0] = '\0';
    for (size_t i = 0; i < count; i++) {
        char quoted[FINDING_TEXT];
        const char *word = words[i];
        const size_t used = strlen(out);
        if (word[0] == '\0' || word[strspn(word, BARE)] != '\0') {
            word =
                shell_word_format(word, SHELL_QUOTES_ALWAYS, quoted, sizeof quoted) ? quoted : "";
        }
        if (word[0] == '\0' || used + 1 + strlen(word) >= FINDING_TEXT) {
            out[0] = '\0'; /* a part of a command could do something else */
            break;
        }
        (void)snprintf(out + used, FINDING_TEXT - used, "%s%s", i == 0 ? "" : " ", word);
    }
    return out;
}

void finding_append_run(char *text, size_t capacity, const char *const *command)
{
    char line[FINDING_TEXT];
    const size_t used = strlen(text);
    if (command != NULL) {
        (void)snprintf(text + used, capacity - used, "run: %s",
                       finding_line(command, finding_count(command), line));
    }
}

const char *const *finding_split(const char *line, struct finding_words *out)
{
    const size_t max = sizeof out->word / sizeof out->word[0] - 1;
    size_t count = 0;
    char *to = out->text;
    bool quoted = false, simple = strlen(line) < sizeof out->text;
    for (const char *at = line; simple && *at != '\0'; at += strspn(at, " ")) {
        out->word[count++] = to;
        for (; simple && *at != '\0' && (quoted || *at != ' '); at++) {
            if (*at == '\'') {
                quoted = !quoted;
            } else if (!quoted && at[0] == '\\' && at[1] == '\'') {
                *to++ = *++at;
            } else {
                simple = quoted || strchr(BARE, *at) != NULL;
                *to++ = *at;
            }
        }
        *to++ = '\0';
        simple = simple && !quoted && count < max;
    }
    out->word[count] = NULL;
    if (!simple) {
        memcpy(out->word, WORDS("sh", "-c", line), 4 * sizeof out->word[0]);
    }
    return out->word;
}

/* -- reports -- */

static bool create(Ringkeep__Report **report)
{
    if (*report == NULL && (*report = malloc(sizeof **report)) != NULL) {
        ringkeep__report__init(*report);
    }
    return *report != NULL;
}

/* Appends a copy of `item` to a repeated field, and returns the copy. */
static void *append(void ***list, size_t *count, const void *item, size_t size)
{
    void **longer = realloc(*list, (*count + 1) * sizeof *longer);
    if (longer == NULL) {
        return NULL;
    }
    *list = longer;
    if ((longer[*count] = malloc(size)) == NULL) {
        return NULL;
    }
    return memcpy(longer[(*count)++], item, size);
}
#define APPEND(owner, field, item, size)                                                           \
    append((void ***)&(owner)->field, &(owner)->n_##field, item, size)

static bool copy(char **to, const char *text)
{
    *to = strdup(text != NULL ? text : "");
    return *to != NULL;
}

Ringkeep__Finding *finding_addv(Ringkeep__Report **report,
                                struct finding f,
                                const char *format,
                                va_list arguments)
{
    static const Ringkeep__Finding empty = RINGKEEP__FINDING__INIT;
    char text[2 * FINDING_TEXT + 16], line[FINDING_TEXT];
    Ringkeep__Finding *to = create(report) ? APPEND(*report, findings, &empty, sizeof empty) : NULL;
    if (to == NULL) {
        return NULL;
    }
    bool complete = true;
    size_t count = 0;
    for (; f.command != NULL && f.command[count] != NULL; count++) {
        complete =
            complete && APPEND(to, command, f.command[count], strlen(f.command[count]) + 1) != NULL;
    }
    finding_sentence(text, format, arguments);
    to->severity = f.severity;
    to->has_elsewhere = to->elsewhere = f.ending == FINDING_RUN_THERE;
    if (count > 0 && f.ending != FINDING_AS_IS) {
        to->has_command_at = true;
        to->command_at = (uint32_t)strlen(text);
        (void)snprintf(text + to->command_at, sizeof text - to->command_at, "%s: %s",
                       to->elsewhere ? "or run there" : "run",
                       finding_line(f.command, count, line));
    }
    if (complete && copy(&to->id, f.id) && copy(&to->subject, f.subject) &&
        copy(&to->detail, f.detail) && copy(&to->sentence, text)) {
        return to;
    }
    protobuf_c_message_free_unpacked(&(*report)->findings[--(*report)->n_findings]->base, NULL);
    return NULL;
}

Ringkeep__Finding *finding_add(Ringkeep__Report **report, struct finding f, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    Ringkeep__Finding *added = finding_addv(report, f, format, arguments);
    va_end(arguments);
    return added;
}

bool report_add_note(Ringkeep__Report **report, const char *title, const char *text)
{
    static const Ringkeep__AdminField empty = RINGKEEP__ADMIN_FIELD__INIT;
    Ringkeep__AdminField *to = create(report) ? APPEND(*report, notes, &empty, sizeof empty) : NULL;
    return to != NULL && copy(&to->name, title) && copy(&to->text, text);
}

bool report_add_member(Ringkeep__Report **report, const Ringkeep__MemberVerdict *verdict)
{
    Ringkeep__MemberVerdict member = *verdict;
    member.state = member.data = NULL;
    Ringkeep__MemberVerdict *to =
        create(report) ? APPEND(*report, members, &member, sizeof member) : NULL;
    return to != NULL && copy(&to->state, verdict->state) && copy(&to->data, verdict->data);
}

bool report_set_verdict(Ringkeep__Report **report, const char *verdict, const char *summary)
{
    return create(report) && copy(&(*report)->verdict, verdict) &&
           copy(&(*report)->summary, summary);
}

void report_free(Ringkeep__Report **report)
{
    ringkeep__report__free_unpacked(*report, NULL);
    *report = NULL;
}
