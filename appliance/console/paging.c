/* SPDX-License-Identifier: Apache-2.0 */
/* Selects one page of a list. */
#include "appliance/console/paging.h"
#include "appliance/limits.h"
#include "base/parse.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#define DEFAULT_LIMIT 50u
#define ID_DIGITS 32u
#define ID_PREFIX 6u /* a shorter search would match ids by accident */
#define DIGITS "0123456789"

struct paging_row {
    json_t *row;
    const json_t *key;
    size_t position;
};

static enum err take_text(json_t *in, const char *name, char *out, size_t size)
{
    const json_t *value = json_object_get(in, name);
    int length = -1;
    if (value == NULL) {
        return ERR_OK;
    }
    if (json_is_integer(value)) {
        length = snprintf(out, size, "%lld", json_integer_value(value));
    } else if (json_is_string(value)) {
        length = snprintf(out, size, "%s", json_string_value(value));
    }
    (void)json_object_del(in, name);
    REQUIRE(length >= 0 && (size_t)length < size, ERR_USAGE);
    return ERR_OK;
}

static enum err take_number(json_t *in, const char *name, size_t max, size_t *out)
{
    char text[8] = "";
    TRY(take_text(in, name, text, sizeof text));
    if (text[0] != '\0') {
        *out = decimal_prefix(text, NULL);
    }
    REQUIRE(text[strspn(text, DIGITS)] == '\0' && *out <= max, ERR_USAGE);
    return ERR_OK;
}

enum err paging_open(struct paging *p, json_t *in)
{
    char order[8] = "asc";
    p->limit = DEFAULT_LIMIT;
    TRY(take_text(in, "search", p->search, sizeof p->search));
    TRY(take_text(in, "sort", p->sort, sizeof p->sort));
    TRY(take_text(in, "order", order, sizeof order));
    TRY(take_number(in, "offset", LIMIT_CONSOLE_OFFSET, &p->offset));
    TRY(take_number(in, "limit", LIMIT_CONSOLE_PAGE, &p->limit));
    p->descending = strcmp(order, "desc") == 0;
    if (p->limit == 0 || (!p->descending && strcmp(order, "asc") != 0)) {
        return ERR_USAGE;
    }
    p->capacity = 2 * (p->offset + p->limit);
    p->kept = calloc(p->capacity, sizeof *p->kept);
    REQUIRE(p->kept != NULL, ERR_NOMEM);
    return ERR_OK;
}

static bool contains(const char *text, const char *search)
{
    const size_t digits = strspn(text, DIGITS "abcdef"), size = strlen(search);
    if (digits >= ID_DIGITS && text[digits] == '\0') {
        return size >= ID_PREFIX && strncasecmp(text, search, size) == 0;
    }
    return strcasestr(text, search) != NULL;
}

static bool matches(json_t *row, const char *search)
{
    bool found = search[0] == '\0';
    for (void *at = json_object_iter(row); at != NULL && !found;
         at = json_object_iter_next(row, at)) {
        const char *text = json_string_value(json_object_iter_value(at));
        found = text != NULL && contains(text, search);
    }
    return found;
}

/* Ignores case, and puts web9 before web10. */
static int compare_text(const char *a, const char *b)
{
    for (;;) {
        const size_t in_a = strspn(a, DIGITS), in_b = strspn(b, DIGITS);
        const bool numbers = in_a > 0 && in_b > 0;
        if (numbers && in_a != in_b) {
            if (in_a >= in_b) {
                return 1;
            }
            return -1;
        }
        const size_t size = numbers ? in_a : 1;
        const int order = strncasecmp(a, b, size);
        if (order != 0 || *a == '\0') {
            return order;
        }
        a += size;
        b += size;
    }
}

static int compare_values(const json_t *a, const json_t *b)
{
    if (json_is_string(a) && json_is_string(b)) {
        return compare_text(json_string_value(a), json_string_value(b));
    }
    if (json_is_integer(a) && json_is_integer(b)) {
        return (json_integer_value(a) > json_integer_value(b)) -
               (json_integer_value(a) < json_integer_value(b));
    }
    return (a == NULL ? -1 : (int)json_typeof(a)) - (b == NULL ? -1 : (int)json_typeof(b));
}

static int ascending(const void *one, const void *other)
{
    const struct paging_row *a = one, *b = other;
    const int order = compare_values(a->key, b->key);
    if (order != 0) {
        return order;
    }
    return (a->position > b->position) - (a->position < b->position);
}

static int descending(const void *one, const void *other)
{
    return -ascending(one, other);
}

static void keep_first(struct paging *p, size_t count)
{
    while (p->count > count) {
        json_decref(p->kept[--p->count].row);
    }
}

static void prune(struct paging *p)
{
    qsort(p->kept, p->count, sizeof *p->kept, p->descending ? descending : ascending);
    keep_first(p, p->offset + p->limit);
}

void paging_add(struct paging *p, json_t *row)
{
    p->all++;
    if (!matches(row, p->search)) {
        return;
    }
    if (p->count == p->capacity) {
        prune(p);
    }
    p->kept[p->count++] =
        (struct paging_row){ json_incref(row), json_object_get(row, p->sort), p->total++ };
}

void paging_add_all(struct paging *p, const json_t *rows)
{
    for (size_t i = 0; i < json_array_size(rows); i++) {
        paging_add(p, json_array_get(rows, i));
    }
}

json_t *paging_result(struct paging *p)
{
    json_t *rows = json_array();
    prune(p);
    for (size_t i = p->offset; i < p->count; i++) {
        (void)json_array_append(rows, p->kept[i].row);
    }
    return json_pack("{so sI sI sI}", "rows", rows, "total", (json_int_t)p->total, "all",
                     (json_int_t)p->all, "offset", (json_int_t)p->offset);
}

void paging_drop(struct paging *p)
{
    keep_first(p, 0);
    free(p->kept);
    p->kept = NULL;
}
