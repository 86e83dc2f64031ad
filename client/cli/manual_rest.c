/* SPDX-License-Identifier: Apache-2.0 */
/* What REST takes and answers, made from the tables of verbs: for programs as the OpenAPI document,
 * for people as the page docs/reference/rest-routes.md. */
#include <string.h>

#include "client/cli/internal.h"
#include "proto/answer.h"
#include "proto/openapi.h"

enum err manual_openapi(struct cli *s)
{
    output_json(s, openapi_document());
    return ERR_OK;
}

/* -- the page ------------------------------------------------------------------------------- */

static void put_path(struct cli *s, const struct answer_command *v)
{
    (void)fprintf(s->out, "| `%s ", v->read_only ? "GET" : "POST");
    for (const char *at = v->command; *at != '\0'; at++) {
        (void)fputc(*at == ' ' ? '/' : *at, s->out);
    }
    (void)fputs("` | ", s->out);
}

static void put_taken(struct cli *s, const struct answer_command *v)
{
    const char *list = v->arguments, *takes = v->takes, *logins = v->logins, *comma = "";
    struct answer_name n;
    char purpose[LIMIT_NAME];
    while (answer_argument(&list, &n) == ERR_OK || answer_next(&takes, &n)) {
        (void)fprintf(s->out, n.needed ? "%s**%s**" : "%s%s", comma, n.name);
        comma = ", ";
    }
    for (const char *before = "; passwords: "; answer_purpose(&logins, purpose); before = ", ") {
        (void)fprintf(s->out, "%s%s", comma[0] == '\0' && before[0] == ';' ? before + 2 : before,
                      purpose);
    }
}

static void put_given(struct cli *s, const struct answer_command *v)
{
    const char *gives = v->gives, *rows = v->rows;
    struct answer_name n;
    for (const char *comma = ""; answer_next(&gives, &n); comma = ", ") {
        (void)fprintf(s->out, "%s%s", comma, n.name);
    }
    for (const char *comma = v->gives[0] == '\0' ? "rows: " : "; rows: "; answer_next(&rows, &n);
         comma = ", ") {
        (void)fprintf(s->out, "%s%s", comma, n.name);
    }
}

static const char *type_text(enum answer_type type)
{
    static const char *const texts[] = { [ANSWER_TEXT] = "text",
                                         [ANSWER_NUMBER] = "number",
                                         [ANSWER_TIME] = "seconds since 1970",
                                         [ANSWER_HEX] = "bytes in digits",
                                         [ANSWER_EITHER] = "number or text",
                                         [ANSWER_STEPS] = "text, and all in a list",
                                         [ANSWER_FLAG] = "true or false",
                                         [ANSWER_POLICIES] = "values by policy",
                                         [ANSWER_VALUES] = "values by policy",
                                         [ANSWER_VERDICTS] = "a list, one for each policy",
                                         [ANSWER_KEYRINGS] = "a list of label and id" };
    return texts[type];
}

/* What a name means, once for each meaning. */
#define NAMES 512u
struct names {
    struct answer_name name[NAMES];
    size_t count;
};

static void add_name(struct names *all, const struct answer_name *n)
{
    for (size_t i = 0; i < all->count; i++) {
        if (strcmp(all->name[i].name, n->name) == 0 && strcmp(all->name[i].text, n->text) == 0) {
            return;
        }
    }
    if (all->count < NAMES) {
        all->name[all->count++] = *n;
    }
}

static void add_names(struct names *all, const char *list)
{
    struct answer_name n;
    while (answer_next(&list, &n)) {
        add_name(all, &n);
    }
}

static void put_names(struct cli *s)
{
    static struct names all;
    struct answer_command v;
    all.count = 0;
    for (size_t i = 0; answer_command(i, &v); i++) {
        add_names(&all, v.takes);
        add_names(&all, v.gives);
        add_names(&all, v.rows);
    }
    for (size_t i = 0; i < all.count; i++) {
        const struct answer_name *n = &all.name[i];
        (void)fprintf(s->out, "| %s | %s | %s |\n", n->name, type_text(n->type), n->text);
    }
}

enum err manual_rest(struct cli *s)
{
    struct answer_command v;
    (void)fputs("# REST: the verbs\n\nEach verb of the command line that asks a member has a path "
                "below `" OPENAPI_ROOT "`. Arguments in bold are needed.\n[rest.md](rest.md) shows "
                                       "how to ask, `ringkeep help VERB` says what a "
                "verb does. `ringkeep manual rest` prints this page.\n\n| request | takes | "
                "answers |\n|---|---|---|\n",
                s->out);
    for (size_t i = 0; answer_command(i, &v); i++) {
        put_path(s, &v);
        put_taken(s, &v);
        (void)fputs(" | ", s->out);
        put_given(s, &v);
        (void)fputs(" |\n", s->out);
    }
    (void)fputs("\n## Names\n| name | type | meaning |\n|---|---|---|\n", s->out);
    put_names(s);
    return ERR_OK;
}
