/* SPDX-License-Identifier: Apache-2.0 */
/* The string and memory functions of base/os/windows_libc.h, and the environment. */
#include "base/os/windows_api.h"

#define _SEARCH_PRIVATE /* declares the nodes of tsearch */
#include <search.h>

#include "base/text.h"

void explicit_bzero(void *data, size_t size)
{
    memset(data, 0, size);
    __asm__ volatile("" : : "r"(data) : "memory");
}

static void *at(const void *start, size_t offset)
{
    return (void *)((uintptr_t)start + offset);
}

void *memmem(const void *data, size_t size, const void *wanted, size_t wanted_size)
{
    for (size_t i = 0; i + wanted_size <= size; i++) {
        if (memcmp(at(data, i), wanted, wanted_size) == 0) {
            return at(data, i);
        }
    }
    return NULL;
}

void *memrchr(const void *data, int byte, size_t size)
{
    while (size-- > 0) {
        if (((const uint8_t *)data)[size] == (uint8_t)byte) {
            return at(data, size);
        }
    }
    return NULL;
}

char *strsep(char **rest, const char *separators)
{
    char *field = *rest;
    if (field != NULL) {
        char *end = field + strcspn(field, separators);
        *rest = *end == '\0' ? NULL : end + 1;
        *end = '\0';
    }
    return field;
}

char *strndup(const char *text, size_t max)
{
    const size_t size = strnlen(text, max);
    char *copy = calloc(size + 1, 1);
    if (copy != NULL) {
        memcpy(copy, text, size);
    }
    return copy;
}

char *strchrnul(const char *text, int c)
{
    const char wanted[] = { (char)c, '\0' };
    return at(text, strcspn(text, wanted));
}

char *strcasestr(const char *text, const char *wanted)
{
    const size_t size = strlen(text), wanted_size = strlen(wanted);
    for (size_t i = 0; i + wanted_size <= size; i++) {
        if (strncasecmp(text + i, wanted, wanted_size) == 0) {
            return at(text, i);
        }
    }
    return NULL;
}

void *reallocarray(void *old, size_t count, size_t size)
{
    size_t total = 0;
    if (__builtin_mul_overflow(count, size, &total)) {
        errno = ENOMEM;
        return NULL;
    }
    return realloc(old, total);
}

/* The tree is not balanced, so it is rotated into a list: recursion could exhaust the stack. */
void tdestroy(void *root, void (*free_key)(void *))
{
    node_t *node = root;
    while (node != NULL) {
        node_t *next = node->llink;
        if (next != NULL) {
            node->llink = next->rlink;
            next->rlink = node;
        } else {
            next = node->rlink;
            free_key(node->key);
            free(node);
        }
        node = next;
    }
}

/* -- the environment -- */

struct value {
    struct value *next;
    char text[];
};

/* Callers of getenv keep its result, so each distinct value is kept until the process ends. */
static char *keep(struct value *fresh)
{
    static SRWLOCK lock = SRWLOCK_INIT;
    static struct value *values;
    struct value **link = &values;
    AcquireSRWLockExclusive(&lock);
    while (*link != NULL && strcmp((*link)->text, fresh->text) != 0) {
        link = &(*link)->next;
    }
    if (*link == NULL) {
        *link = fresh;
    } else {
        free(fresh);
    }
    char *text = (*link)->text;
    ReleaseSRWLockExclusive(&lock);
    return text;
}

char *secure_getenv(const char *name)
{
    wchar_t wide_name[MAX_PATH];
    if (!windows_widen(name, wide_name, MAX_PATH)) {
        return NULL;
    }
    const DWORD count = GetEnvironmentVariableW(wide_name, NULL, 0);
    if (count == 0) {
        return NULL;
    }
    const size_t capacity = (size_t)count * 3;
    wchar_t *wide = calloc(count, sizeof *wide);
    struct value *fresh = calloc(1, sizeof *fresh + capacity);
    const bool found = wide != NULL && fresh != NULL &&
                       GetEnvironmentVariableW(wide_name, wide, count) < count &&
                       windows_narrow(wide, fresh->text, capacity);
    free(wide);
    if (!found) {
        free(fresh);
        return NULL;
    }
    /* In cmd.exe, `set NAME="VALUE" && ...` stores the quotes and the space. */
    const char *text = text_unquote(text_trim(fresh->text));
    memmove(fresh->text, text, strlen(text) + 1);
    return keep(fresh);
}
