/* SPDX-License-Identifier: Apache-2.0 */
/* Collects a list that the daemon returns in pages, each of which starts after the key of the
 * previous page's last row, and prints it as one list. */
#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "admin.pb-c.h"
#include "client/cli/internal.h"

#define KEY 80u /* buffer size for a row's key as text */

struct pages {
    struct cli_reply *page;
    size_t count, capacity;
    size_t rows;
};

static void pages_drop(struct pages *p)
{
    for (size_t i = 0; i < p->count; i++) {
        cli_reply_drop(&p->page[i]);
    }
    free(p->page);
}
#define PAGES_SCOPED __attribute__((cleanup(pages_drop))) struct pages

static struct cli_reply *add_page(struct pages *p)
{
    if (p->count == p->capacity) {
        const size_t capacity = p->capacity == 0 ? 8 : 2 * p->capacity;
        struct cli_reply *more = realloc(p->page, capacity * sizeof(*more));
        if (more == NULL) {
            return NULL;
        }
        p->page = more;
        p->capacity = capacity;
    }
    struct cli_reply *page = &p->page[p->count++];
    memset(page, 0, sizeof(*page));
    return page;
}

/* Copies the key of the last row, after which the next page begins. Returns false if there is
 * none. */
static bool last_key(const Ringkeep__AdminReply *reply, const char *name, char out[KEY])
{
    const Ringkeep__AdminRow *row = reply->n_rows == 0 ? NULL : reply->rows[reply->n_rows - 1];
    for (size_t i = 0; row != NULL && i < row->n_fields; i++) {
        const Ringkeep__AdminField *f = row->fields[i];
        if (strcmp(f->name, name) != 0) {
            continue;
        }
        const int n = f->has_number ? snprintf(out, KEY, "%llu", (unsigned long long)f->number)
                                    : snprintf(out, KEY, "%s", f->text == NULL ? "" : f->text);
        return n > 0 && n < (int)KEY;
    }
    return false;
}

static enum err read_page(struct cli *s, struct pages *p, char after[KEY], bool *more)
{
    struct cli_ask ask = { 0 };
    char last[KEY] = "";
    struct cli_reply *page = add_page(p);
    if (page == NULL) {
        return ERR_NOMEM;
    }
    ask.command = command_admin(s->command->name);
    ask.argument = s->argument;
    ask.argument_count = s->argument_count;
    ask.extra[0] = (struct cli_extra){ "after", { NULL, 0 }, after };
    ask.extra_count = after[0] != '\0' ? 1 : 0;
    if (s->options.ending != NULL) {
        ask.extra[ask.extra_count++] =
            (struct cli_extra){ "ending", { NULL, 0 }, s->options.ending };
    }
    TRY(admin_command_ask(s, &ask, page));
    *more = admin_socket_field(page, "more") != NULL &&
            last_key(page->reply, answer_page_key(s->command->name), last) &&
            strcmp(last, after) != 0;
    memcpy(after, last, KEY);
    p->rows += page->reply->n_rows;
    return ERR_OK;
}

static void gather_rows(const struct pages *p, Ringkeep__AdminReply *all)
{
    for (size_t i = 0; i < p->count; i++) {
        const Ringkeep__AdminReply *page = p->page[i].reply;
        if (page->n_rows > 0) {
            memcpy(all->rows + all->n_rows, page->rows, page->n_rows * sizeof(*all->rows));
        }
        all->n_rows += page->n_rows;
    }
    assert(all->n_rows == p->rows);
}

/* Prints the pages as one reply, with the fields of the first page and the rows of all pages. */
static enum err show_pages(struct cli *s, const struct pages *p)
{
    Ringkeep__AdminReply all = *p->page[0].reply;
    const struct cli_reply shown = { .reply = &all };
    Ringkeep__AdminField *const *first = all.fields;
    const size_t count = all.n_fields;
    enum err e = ERR_NOMEM;
    all.n_rows = all.n_fields = 0;
    all.rows = calloc(p->rows + 1, sizeof(*all.rows));
    all.fields = calloc(count + 1, sizeof(*all.fields));
    if (all.rows != NULL && all.fields != NULL) {
        for (size_t i = 0; i < count; i++) {
            if (strcmp(first[i]->name, "more") != 0) {
                all.fields[all.n_fields++] = first[i];
            }
        }
        gather_rows(p, &all);
        e = output_reply(s, &shown);
    }
    free(all.rows);
    free(all.fields);
    return e;
}

enum err cli_paged_list(struct cli *s)
{
    PAGES_SCOPED p = { .page = NULL };
    char after[KEY] = "";
    bool more = false;
    do {
        TRY(read_page(s, &p, after, &more));
    } while (more);
    return show_pages(s, &p);
}
