/* SPDX-License-Identifier: Apache-2.0 */
/* Parses the text of /metrics into the values that ringkeep-snmp exports. */
#include <stdlib.h>
#include <string.h>

#include "appliance/snmp/snmp.h"

#define BLOCKED "ringkeep_member_blocked_peers"
#define DUPLICATE "ringkeep_member_duplicate"

#define GAUGE SNMP_GAUGE
#define COUNTER SNMP_COUNTER
#define BALANCE SNMP_BALANCE
static struct snmp_value values[] = {
#define VALUE(name, type, object, source, help) { #name, type, object, false, 0 },
#define SERIES(name, type, labels, writer, help)
#define ALERT(name, severity, metric, test, bound, seconds, text)
#include "appliance/monitoring/metric.def"
#undef VALUE
#undef SERIES
#undef ALERT
};
static struct snmp_numbers numbers = { .values = values,
                                       .count = sizeof values / sizeof values[0] };

struct snmp_numbers *snmp_numbers(void)
{
    return &numbers;
}

void snmp_numbers_forget(struct snmp_numbers *n)
{
    n->up = false;
    n->members = 0;
    n->blocked = n->duplicates = 0;
    for (unsigned i = 0; i < n->count; i++) {
        n->values[i].known = false;
    }
}

static struct snmp_member *member_of(struct snmp_numbers *n, const char *name, size_t size)
{
    for (unsigned i = 0; i < n->members; i++) {
        if (strlen(n->member[i].name) == size && strncmp(n->member[i].name, name, size) == 0) {
            return &n->member[i];
        }
    }
    if (n->members == LIMIT_MEMBERS || size > LIMIT_NAME) {
        return NULL;
    }
    struct snmp_member *m = &n->member[n->members++];
    *m = (struct snmp_member){ 0 };
    memcpy(m->name, name, size);
    return m;
}

/* Parses a line such as `name{member="m1"} 7` if it starts with `metric`. The member's name keeps
 * its Prometheus escapes. */
static bool read_member(struct snmp_numbers *n,
                        const char *line,
                        const char *metric,
                        struct snmp_member **out,
                        double *value)
{
    const size_t size = strlen(metric);
    const char *end = strstr(line, "\"} ");
    if (strncmp(line, metric, size) != 0 || end == NULL || (size_t)(end - line) < size) {
        return false;
    }
    *out = member_of(n, line + size, (size_t)(end - line) - size);
    *value = strtod(end + 3, NULL);
    return *out != NULL;
}

static void read_line(struct snmp_numbers *n, const char *line)
{
    struct snmp_member *m = NULL;
    double value = 0;
    if (read_member(n, line, "ringkeep_member_alive{member=\"", &m, &value)) {
        m->alive = value;
    } else if (read_member(n, line, "ringkeep_member_applied_index{member=\"", &m, &value)) {
        m->applied = value;
    } else if (read_member(n, line, BLOCKED "{member=\"", &m, &value)) {
        n->blocked += value;
    } else if (read_member(n, line, DUPLICATE "{member=\"", &m, &value)) {
        n->duplicates += value;
    }
    for (unsigned i = 0; i < n->count; i++) {
        const size_t size = strlen(n->values[i].name);
        if (strncmp(line, n->values[i].name, size) == 0 && line[size] == ' ') {
            n->values[i].known = true;
            n->values[i].value = strtod(line + size, NULL);
            return;
        }
    }
}

void snmp_numbers_read(struct snmp_numbers *n, const char *text)
{
    snmp_numbers_forget(n);
    n->up = true;
    for (const char *line = text; line != NULL && *line != '\0'; line = strchr(line, '\n')) {
        if (*line == '\n') {
            line++;
        }
        if (*line != '#') {
            read_line(n, line);
        }
    }
}

bool snmp_numbers_find(const struct snmp_numbers *n, const char *name, double *out)
{
    if (strcmp(name, "up") == 0) {
        *out = n->up ? 1 : 0;
        return true;
    }
    if (strcmp(name, BLOCKED) == 0) {
        *out = n->blocked;
        return n->up;
    }
    if (strcmp(name, DUPLICATE) == 0) {
        *out = n->duplicates;
        return n->up;
    }
    for (unsigned i = 0; i < n->count; i++) {
        if (n->values[i].known && strcmp(n->values[i].name, name) == 0) {
            *out = n->values[i].value;
            return true;
        }
    }
    return false;
}
