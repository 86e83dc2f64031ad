/* SPDX-License-Identifier: Apache-2.0 */
/* Compares each share with its commitment in the backup's share manifest, which needs neither the
 * other shares nor a core. Without a backup, only a share's checksum can be tested. */
#include <string.h>

#include <admin.pb-c.h>

#include "cli/backup/share_input.h"

#define SHARE_INPUT 4096u /* maximum size of a share's text */
#define PROMPT_TEXT 64u
#define HOLDER_TEXT (LIMIT_LABEL + 16u)

struct judging {
    struct cli *s;
    const struct backup_file_info *b; /* or NULL */
    enum share_demand demand;
    struct cli_password *out;
    struct share_report *report;
    size_t needed;            /* 0 while it is unknown */
    size_t at;                /* the current share's position among those given */
    char prompt[PROMPT_TEXT]; /* of the current share, if it is typed */
    bool was_read;            /* the current share's text is there */
    bool seen[UINT8_MAX + 1]; /* by share number: given, and given correctly */
    bool good[UINT8_MAX + 1];
    enum err error; /* that of a bad share */
};

static bool is_from_file(const struct judging *j)
{
    return j->at < j->s->options.share_count;
}

static const char *source_of(const struct judging *j)
{
    return is_from_file(j) ? j->s->options.share[j->at] : j->prompt;
}

static bool has_enough(const struct judging *j)
{
    return j->needed > 0 && j->report->good.count >= j->needed;
}

static const char *holder_of(const struct judging *j, unsigned x, char out[HOLDER_TEXT])
{
    if (j->b != NULL && x >= 1 && x <= j->b->share_manifest.count) {
        (void)snprintf(out, HOLDER_TEXT, "%s", j->b->share_manifest.row[x - 1].holder);
    } else {
        (void)snprintf(out, HOLDER_TEXT, "holder %u", x);
    }
    return out;
}

/* -- one share -- */

static enum err read_text(struct judging *j, struct buf *text)
{
    PASSWORD_SCOPED typed = { .size = 0 };
    if (is_from_file(j)) {
        return cli_file_text(j->s, source_of(j), SHARE_INPUT, text);
    }
    const unsigned number = j->report->good.count + 1;
    if (j->needed > 0 && j->demand != SHARES_ALL) {
        (void)snprintf(j->prompt, PROMPT_TEXT, "share %u of %zu (22 words)", number, j->needed);
    } else {
        (void)snprintf(j->prompt, PROMPT_TEXT, "share %u (22 words)", number);
    }
    TRY(password_get_for_option(j->s, "share", j->prompt, &typed));
    TRY(buf_append(text, bytes_of(typed.data, typed.size), SHARE_INPUT));
    return buf_append(text, bytes_of("", 1), SHARE_INPUT);
}

static enum err read_share(struct judging *j, struct backup_share *out)
{
    BUF_SCOPED text = { 0 };
    TRY(read_text(j, &text));
    j->was_read = true;
    const enum err e = backup_share_read((const char *)text.data, out);
    REQUIRE(e != ERR_DATA_INVALID,
            cli_error(j->s, e, "%s has a typo: compare the words with the original", source_of(j)));
    REQUIRE(e == ERR_OK,
            cli_error(j->s, ERR_DATA_INVALID,
                      "%s: a share must have 22 words of five letters; give each holder's file "
                      "with --share FILE",
                      source_of(j)));
    return ERR_OK;
}

static enum err remove_pin(struct judging *j, struct backup_share *share)
{
    PASSWORD_SCOPED pin = { .size = 0 };
    struct cli *s = j->s;
    char name[48];
    (void)snprintf(name, sizeof(name), "PIN of share %u", share->x);
    if (j->at < s->options.share_pin_count && is_from_file(j)) {
        TRY(password_read_file(s, s->options.share_pin[j->at], &pin));
    } else if (j->report->good.count < s->options.share_pin_count && !is_from_file(j)) {
        TRY(password_read_file(s, s->options.share_pin[j->report->good.count], &pin));
    } else if (j->demand == SHARES_ENOUGH && has_enough(j)) {
        return cli_error(s, ERR_USAGE, "%s was not checked, because its PIN was not given",
                         source_of(j));
    } else {
        TRY(password_get_for_option(s, "share-pin-file", name, &pin));
    }
    password_warn_exact(s, name, &pin);
    return backup_share_toggle_pin(share, bytes_of(pin.data, pin.size));
}

static enum err compare(struct judging *j, struct backup_share *share)
{
    char holder[HOLDER_TEXT];
    const bool has_pin = share->pin;
    if (has_pin && j->b == NULL && j->demand == SHARES_ALL) {
        j->report->has_pin = true;
    } else if (has_pin) {
        TRY(remove_pin(j, share));
    }
    REQUIRE(j->b == NULL ||
                backup_share_belongs(&j->b->head, &j->b->share_manifest, share->x, share->y),
            cli_error(j->s, ERR_KEY_AUTH,
                      "%s: the share of %s does not belong to this backup's recovery key: %sit is "
                      "from an earlier or later key or another cluster, or was altered",
                      source_of(j), holder_of(j, share->x, holder),
                      has_pin ? "its PIN is wrong, or " : ""));
    REQUIRE(!j->good[share->x], cli_error(j->s, ERR_USAGE, "%s: the share of %s is given twice",
                                          source_of(j), holder_of(j, share->x, holder)));
    return ERR_OK;
}

static enum err take_share(void *arg)
{
    struct judging *j = arg;
    BACKUP_SHARE_SCOPED share = { .x = 0 };
    char holder[HOLDER_TEXT];
    TRY(read_share(j, &share));
    j->seen[share.x] = true;
    TRY(compare(j, &share));
    if (j->needed == 0) {
        j->needed = share.needed;
    }
    /* A backup opens with exactly its threshold. Elsewhere, more shares give the same secret. */
    if (j->report->good.count < (j->b != NULL ? j->needed : LIMIT_SHARES_NEEDED)) {
        j->out->data[j->out->size] = share.x;
        memcpy(j->out->data + j->out->size + 1, share.y, sizeof(share.y));
        j->out->size += BACKUP_SHARE_SENT;
    }
    j->good[share.x] = true;
    backup_names_add(&j->report->good, holder_of(j, share.x, holder));
    return ERR_OK;
}

/* Fails only if a prompt yields nothing, because another one would fare no better. */
static enum err judge_next(struct judging *j)
{
    struct failure why;
    j->was_read = false;
    const enum err e = cli_attempt(j->s, take_share, j, &why);
    REQUIRE(e == ERR_OK || j->was_read || is_from_file(j), cli_report(j->s, e, &why));
    if (e != ERR_OK) {
        cli_remark(j->s, "%s", why.text[0] != '\0' ? why.text : err_text(e));
        backup_names_add(&j->report->bad, source_of(j));
        if (is_from_file(j) && j->was_read && (e == ERR_DATA_INVALID || e == ERR_KEY_AUTH)) {
            j->report->damaged = true;
        }
        if (j->error == ERR_OK || j->error == ERR_KEY_AUTH) {
            j->error = e;
        }
    }
    j->at++;
    return ERR_OK;
}

/* -- all shares -- */

/* A restore asks again after a typing mistake, so that the other holders need not type again. */
static bool prompts_again(const struct judging *j)
{
    if (j->demand == SHARES_ALL || has_enough(j) || j->at == LIMIT_SHARES) {
        return false;
    }
    return j->error == ERR_OK || (j->demand == SHARES_ENOUGH && password_was_typed());
}

static enum err judge_all(struct judging *j)
{
    const size_t files = j->s->options.share_count;
    char holder[HOLDER_TEXT];
    do {
        TRY(judge_next(j));
    } while (files > 0 ? j->at < files : prompts_again(j));
    for (unsigned x = 1; j->b != NULL && x <= j->b->share_manifest.count; x++) {
        if (!j->seen[x]) {
            backup_names_add(&j->report->not_given, holder_of(j, x, holder));
        }
    }
    return ERR_OK;
}

static enum err refuse_bad(const struct judging *j)
{
    const struct share_report *r = j->report;
    const bool suffice = j->b != NULL && has_enough(j);
    return cli_error(
        j->s, j->error, "these shares cannot be used: %s; good shares: %s%s%s%s", r->bad.text,
        r->good.count > 0 ? r->good.text : "none", suffice ? ", which suffice for a restore" : "",
        r->not_given.count > 0 ? "; no readable share was given for: " : "", r->not_given.text);
}

enum err backup_shares_judge(struct cli *s,
                             const struct backup_file_info *b,
                             enum share_demand demand,
                             struct cli_password *out,
                             struct share_report *report)
{
    struct judging j = { .s = s, .b = b, .demand = demand, .out = out, .report = report };
    const size_t files = s->options.share_count;
    *report = (struct share_report){ .damaged = false };
    out->size = 0;
    if (b != NULL) {
        j.needed = b->share_manifest.needed;
    }
    TRY(judge_all(&j));
    if (b != NULL && demand != SHARES_ALL && files > 0 && files < j.needed) {
        return cli_error(s, ERR_USAGE,
                         "this backup requires %zu shares, but got only %zu: ask the other holders "
                         "(%s), or check a share alone with ringkeep backup verify --share-only",
                         j.needed, files, report->not_given.text);
    }
    if (j.error == ERR_OK) {
        return ERR_OK;
    }
    REQUIRE(demand == SHARES_ENOUGH && has_enough(&j), refuse_bad(&j));
    cli_warning(s, "continuing with the shares of %s, and without %s", report->good.text,
                report->bad.text);
    return ERR_OK;
}

enum err backup_shares(struct cli *s, const struct backup_file_info *b, struct cli_password *out)
{
    struct share_report report;
    return backup_shares_judge(s, b, SHARES_ENOUGH, out, &report);
}

void backup_shares_show(struct cli_fields *a, const struct share_report *report)
{
    backup_names_show(a, "shares_good", &report->good);
    backup_names_show(a, "shares_bad", &report->bad);
    backup_names_show(a, "shares_not_given", &report->not_given);
}
