/* SPDX-License-Identifier: Apache-2.0 */
/* The printer. A command ends by handing it one result, which it prints as JSON, for a pipe or for
 * a terminal. A command does not ask which. */
#ifndef RINGKEEP_CLI_OUTPUT_H
#define RINGKEEP_CLI_OUTPUT_H

#include "cli/cli.h"

struct json_t;

/* -- the result (result.c) ---------------------------------------------------------------- */
/* With --json these print `result`, a JSON object, after "ok": true. Otherwise they print the
 * format, "ok", or what `layout` makes of the result, which is nothing if `layout` is NULL. They
 * release the result, and fail only if `layout` does. */
typedef enum err (*output_layout_cb)(struct cli *s, struct json_t *result);
enum err output_result(struct cli *s, struct json_t *result, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
enum err output_ok(struct cli *s);
enum err output_layout(struct cli *s, struct json_t *result, output_layout_cb layout);
/* A result without a text of its own, from the arguments of json_pack. */
enum err output_values(struct cli *s, const char *pack, ...);
/* Prints the JSON object of a failed command, {"ok":false,...}, if --json asks for one. */
void output_failure(struct cli *s, enum err e);

/* Text that precedes the result, or that needs more than the result holds. --json omits it. */
void output_text(struct cli *s, const char *format, ...) __attribute__((format(printf, 2, 3)));
void output_section(struct cli *s, void (*print)(struct cli *s, const void *arg), const void *arg);
struct progress;
void output_progress(struct progress *p, uint64_t done);

/* With --json, prints the array's rows ahead of the result, as its member "rows", and empties the
 * array. The result or the failure completes the object. */
void output_json_rows(struct cli *s, struct json_t *rows);
/* Prints and releases a document that is JSON with or without --json. */
void output_json(struct cli *s, struct json_t *object);
/* Only for a command that streams, passes --json on, or refuses it. tests/lint/banned_calls.sh
 * lists them. */
bool output_is_json(const struct cli *s);

/* -- a member's reply as the result (output.c) -------------------------------------------- */
enum err output_reply(struct cli *s, const struct cli_reply *r) MUST_USE;
/* The same, but the text lacks the fields for which `omits` is true. */
enum err output_reply_without(struct cli *s,
                              struct cli_reply *r,
                              bool (*omits)(const struct Ringkeep__AdminField *f)) MUST_USE;
/* The same, but a pipe also gets "(no entries)" for an empty list, in place of "ok". */
enum err output_list(struct cli *s, const struct cli_reply *r) MUST_USE;
/* Under --dry-run, prints what the command would do. One that looks for signs of a mistake calls
 * loss_proceeds instead. */
enum err output_preview(struct cli *s, const char *format, ...) MUST_USE
    __attribute__((format(printf, 2, 3)));

/* -- for layouts (output.c) --------------------------------------------------------------- */
/* Whether the output is text on a terminal. Lists keep their released layout where it is not. */
bool output_is_terminal(const struct cli *s);
/* Whether it is also for a person who has not asked for every detail with --verbose. */
bool output_is_brief(const struct cli *s);
/* Prints an aligned table, which --json omits. `cells` is in row order, beginning with the header;
 * NULL is an empty cell. */
void output_table(struct cli *s, const char *const *cells, size_t columns, size_t rows);
/* Prints the string fields of an array of objects as such a table. */
struct output_column {
    const char *title, *field;
};
enum err output_columns(struct cli *s,
                        const struct json_t *rows,
                        const struct output_column *column,
                        size_t columns) MUST_USE;
void output_notices(struct cli *s, const struct cli_reply *r); /* on standard error */
/* Prints the reply's fields as text, one on each line, without its rows. */
void output_fields(struct cli *s, const struct Ringkeep__AdminReply *reply);
void output_line(struct cli *s, const char *text); /* unwrapped, so that it can be copied */
/* Writes the --via or --socket option that reached the member, for a shell. Returns false if the
 * command had neither. */
#define OUTPUT_OPTION 8192u
bool output_member_option(const struct cli *s, char out[OUTPUT_OPTION]);
/* The same, but also false for an advised command that takes no such option. */
bool advised_option(const struct cli *s,
                    const char *const *words,
                    size_t count,
                    char out[OUTPUT_OPTION]);
/* Prints text and a newline, wrapped at spaces to OUTPUT_WIDTH. The cursor is at `column`; the
 * text starts at `indent`, on a new line if the cursor is past it. (wrap.c) */
#define OUTPUT_WIDTH 80u
void output_wrapped(FILE *out, size_t column, size_t indent, const char *text);

#endif
