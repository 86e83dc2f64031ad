/* SPDX-License-Identifier: Apache-2.0 */
/* The check `audit-forwarding`. Syslog has no receipts, so it combines what can be observed: the
 * log server accepts a connection, rsyslog runs, and it has read and sent every record. */
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "appliance/health/checklist/internal.h"
#include "appliance/audit/export/export.h"
#include "base/executor_thread.h"
#include "host/rsyslog/rsyslog.h"
#include "base/shell_word.h"

/* Log servers log connections, so probes are rare unless somebody runs the checklist. */
#define AFTER_SUCCESS_MS 300000u
#define AFTER_FAULT_MS 30000u
#define TIMEOUT_MS (RSYSLOG_PROBE_MS + 700u) /* well within CHECKLIST_WAIT_MS */
#define UNREAD_S 15u                         /* rsyslog may poll for files every ten seconds */
#define RUNNING "/run/systemd/units/invocation:"
#define RESTART "systemctl restart rsyslog"
#define BOOT_MS 15000u /* after a boot, rsyslog has had no time to write statistics */

struct probe_result {
    struct rsyslog_server server;
    uint64_t began_ms;
    enum rsyslog_fault fault;
    char why[RSYSLOG_WHY];
};

/* It runs on a detached thread, because the lookup of a name cannot be interrupted. */
struct probe {
    atomic_uint references; /* the thread's, until it has the result, and the checklist's */
    struct probe_result result;
};

struct forwarding {
    struct probe *running;
    struct probe_result last;
    bool demanded;
    uint64_t demanded_ms;
    struct rsyslog_queue queue;
    uint64_t grew_s;   /* when the statistics last showed that rsyslog had read a record */
    uint64_t unread_s; /* when the member wrote the first record after that, or 0 */
};

/* -- the log server -- */

static void release(struct probe *p)
{
    if (p != NULL && atomic_fetch_sub(&p->references, 1) == 1) {
        free(p);
    }
}

static void *run_probe(void *arg)
{
    struct probe *p = arg;
    p->result.fault = rsyslog_probe(&p->result.server, p->result.why);
    release(p);
    return NULL;
}

static void start_probe(struct forwarding *f, const struct rsyslog_server *server, uint64_t now_ms)
{
    pthread_t thread;
    struct probe *p = calloc(1, sizeof *p);
    if (p == NULL) {
        return;
    }
    atomic_init(&p->references, 2);
    p->result.server = *server;
    p->result.began_ms = now_ms;
    if (thread_start(&thread, run_probe, p) != 0) {
        free(p);
        return;
    }
    (void)pthread_detach(thread);
    f->running = p;
}

static bool is_same(const struct rsyslog_server *a, const struct rsyslog_server *b)
{
    return a->trial == b->trial && strcmp(a->host, b->host) == 0 && strcmp(a->port, b->port) == 0 &&
           strcmp(a->name, b->name) == 0 && strcmp(a->ca, b->ca) == 0;
}

static void advance_probe(struct forwarding *f,
                          const struct rsyslog_server *server,
                          uint64_t now_ms)
{
    if (f->running != NULL && atomic_load(&f->running->references) == 1) {
        f->last = f->running->result;
        release(f->running);
        f->running = NULL;
    }
    const uint64_t pause_ms = f->last.fault == RSYSLOG_REACHED ? AFTER_SUCCESS_MS : AFTER_FAULT_MS;
    const bool known = is_same(&f->last.server, server);
    f->demanded = f->demanded && !(known && f->last.began_ms >= f->demanded_ms);
    if (f->running == NULL && (f->demanded || !known || now_ms - f->last.began_ms >= pause_ms)) {
        start_probe(f, server, now_ms);
    }
}

static void put_setup(const struct rsyslog_server *s, enum rsyslog_fault fault, struct remark *r)
{
    char address[LIMIT_ADDRESS + 16] = "", fix[2 * CHECKLIST_REMARK] = "";
    const bool v6 = fault != RSYSLOG_UNKNOWN_NAME && strchr(s->host, ':') != NULL;
    CHECK_APPEND(address, "%s%s%s:%s", v6 ? "[" : "",
                 fault == RSYSLOG_UNKNOWN_NAME ? "HOST" : s->host, v6 ? "]" : "", s->port);
    CHECK_APPEND(fix, "ringkeep setup --audit-to %s", SHELL_WORD(address, "HOST"));
    if (fault == RSYSLOG_UNTRUSTED) {
        CHECK_APPEND(fix, " --audit-ca FILE");
    } else if (strcmp(s->ca, RSYSLOG_SYSTEM_CAS) != 0) {
        CHECK_APPEND(fix, " --audit-ca %s", SHELL_WORD(s->ca, "FILE"));
    }
    if (s->trial != RSYSLOG_TRY_TLS) { /* `setup` would replace the site's own settings */
        CHECK_APPEND(r->fix, RESTART);
    } else if (strlen(fix) < sizeof r->fix) {
        CHECK_APPEND(r->fix, "%s", fix);
    }
}

/* -- rsyslog -- */

/* The sandbox hides processes, but systemd keeps a link for each unit that runs. */
static bool systemd_has_stopped_rsyslog(void)
{
    struct stat st;
    return lstat(RUNNING "ringkeep.service", &st) == 0 &&
           lstat(RUNNING "rsyslog.service", &st) != 0;
}

/* The file starts again at its size limit, and one sample says less than the one before it did. */
static void read_queue(struct forwarding *f, const char *path, uint64_t now_s)
{
    struct rsyslog_queue q;
    rsyslog_read_queue(path, &q);
    if (rsyslog_queue_is_current(&f->queue, now_s) && q.samples < 2 &&
        (q.samples == 0 || q.stuck)) {
        return;
    }
    if (q.taken != f->queue.taken || f->queue.samples == 0 || q.at_s < f->queue.at_s) {
        f->grew_s = q.at_s;
        f->unread_s = 0;
    }
    f->queue = q;
}

static bool leaves_records_unread(struct forwarding *f, const struct appliance *a)
{
    struct stat st;
    /* A restart resets the count, and hides what rsyslog read after its last statistics. */
    if (lstat(RUNNING "rsyslog.service", &st) == 0 && (uint64_t)st.st_mtime > f->grew_s) {
        f->grew_s = (uint64_t)st.st_mtime;
        f->unread_s = 0;
    }
    if (f->unread_s == 0 && a->audit != NULL &&
        stat(audit_export_status(a->audit)->file, &st) == 0 && st.st_size > 0 &&
        (uint64_t)st.st_mtime > f->grew_s + 1) {
        f->unread_s = (uint64_t)st.st_mtime;
    }
    return f->unread_s != 0 && f->queue.at_s > f->unread_s + UNREAD_S;
}

struct problem {
    const char *text; /* NULL if there is none */
    enum {
        CURE_RESTART,
        CURE_SETUP, /* a restart would change nothing */
        CURE_TIME,  /* just after a boot; later, a restart */
    } cure;
};

static bool lacks_permission(const struct appliance *a, const struct rsyslog_config *c)
{
    struct rsyslog_ids ids;
    return rsyslog_find_ids(&c->account, &ids) &&
           (rsyslog_is_denied(&ids, a->settings->audit, R_OK | X_OK) ||
            (a->audit != NULL &&
             rsyslog_is_denied(&ids, audit_export_status(a->audit)->file, R_OK)));
}

static struct problem cause_of_unread(const struct rsyslog_config *c)
{
    if (!c->has_imfile) {
        return (struct problem){ "rsyslog does not read the audit files, because none of its files "
                                 "loads imfile",
                                 CURE_SETUP };
    }
    if (access(RSYSLOG_APPARMOR, X_OK) == 0 && access(RSYSLOG_APPARMOR_RULES, F_OK) != 0) {
        return (struct problem){ "rsyslog does not read the audit files, for which its AppArmor "
                                 "profile lacks Ringkeep's rules",
                                 CURE_SETUP };
    }
    return (struct problem){ "rsyslog does not read the audit files", CURE_RESTART };
}

static struct problem problem_of_rsyslog(struct forwarding *f,
                                         const struct appliance *a,
                                         const struct rsyslog_config *c)
{
    if (lacks_permission(a, c)) {
        return (struct problem){ "rsyslog gives up root, and its user has no permission to read "
                                 "the audit files",
                                 CURE_SETUP };
    }
    if (systemd_has_stopped_rsyslog()) {
        return (struct problem){ "rsyslog is not running", CURE_RESTART };
    }
    if (c->statistics[0] == '\0') {
        return (struct problem){ NULL, CURE_RESTART };
    }
    read_queue(f, c->statistics, clock_wall_s(a->clock));
    if (!rsyslog_queue_is_current(&f->queue, clock_wall_s(a->clock))) {
        if (c->other_statistics) {
            return (struct problem){ "rsyslog writes no statistics, because a second file loads "
                                     "impstats",
                                     CURE_SETUP };
        }
        return (struct problem){ "rsyslog is not running, or writes no statistics", CURE_TIME };
    }
    if (f->queue.stuck) {
        return (struct problem){ "audit records wait unsent in rsyslog's queue", CURE_RESTART };
    }
    return leaves_records_unread(f, a) ? cause_of_unread(c)
                                       : (struct problem){ NULL, CURE_RESTART };
}

/* -- the check -- */

static void put_examined(const struct forwarding *f,
                         const struct rsyslog_config *c,
                         struct remark *r)
{
    static const char *const tried[] = {
        [RSYSLOG_TRY_NOTHING] = "could not try the log server",
        [RSYSLOG_TRY_TCP] = "tried the log server's port, but not TLS",
        [RSYSLOG_TRY_TLS] = "tried the log server and its certificate",
    };
    const char *sent = "read rsyslog's statistics of sent records";
    if (c->statistics[0] == '\0') {
        sent = "looked only at rsyslog's configuration, not at whether it sends records";
    } else if (f->queue.samples > 0 && f->queue.taken == 0) {
        sent = "rsyslog has read no record since it started";
    }
    CHECK_APPEND(r->examined, "%s; %s", tried[c->server.trial], sent);
}

void examine_audit_forwarding(struct checklist *c, struct remark *r)
{
    const struct appliance *a = c->task.a;
    struct forwarding *f = c->forwarding;
    struct rsyslog_config config;
    const uint64_t now_ms = clock_mono_ms(a->clock);
    rsyslog_read_config("/etc", a->settings->audit, &config);
    if (!config.forwards || !config.enabled) {
        f->demanded = false;
        if (config.forwards) {
            CHECK_APPEND(r->problem, "rsyslog does not start at boot");
            CHECK_APPEND(r->fix, "systemctl enable --now rsyslog");
        }
        return;
    }
    advance_probe(f, &config.server, now_ms);
    const struct problem problem = problem_of_rsyslog(f, a, &config);
    const bool known = is_same(&f->last.server, &config.server);
    put_examined(f, &config, r);
    if (known && f->last.fault != RSYSLOG_REACHED) {
        CHECK_APPEND(r->problem, "%s, which stops audit forwarding", f->last.why);
        put_setup(&config.server, f->last.fault, r);
    } else if (problem.cure == CURE_TIME && now_ms - c->opened_ms < BOOT_MS) {
        r->unknown = r->is_set_up = true;
    } else if (problem.text != NULL) {
        CHECK_APPEND(r->problem, "%s", problem.text);
        if (problem.cure != CURE_SETUP) {
            CHECK_APPEND(r->fix, RESTART);
        } else if (config.server.trial == RSYSLOG_TRY_TLS) {
            put_setup(&config.server, RSYSLOG_REACHED, r);
        }
    } else if (!known || f->demanded) {
        r->unknown = !known || now_ms - f->demanded_ms >= TIMEOUT_MS;
        r->passes = !r->unknown;
        r->is_set_up = true;
    } else {
        r->passes = true;
    }
}

void forwarding_demand(struct forwarding *f, uint64_t now_ms)
{
    if (!f->demanded) {
        f->demanded = true;
        f->demanded_ms = now_ms;
    }
}

uint64_t forwarding_age_ms(const struct forwarding *f, uint64_t now_ms)
{
    const uint64_t waited_ms = now_ms - f->demanded_ms;
    return f->demanded && waited_ms < TIMEOUT_MS ? waited_ms + CHECKLIST_WAIT_MS : 0;
}

struct forwarding *forwarding_open(void)
{
    return calloc(1, sizeof(struct forwarding));
}

void forwarding_close(struct forwarding *f)
{
    release(f->running);
    free(f);
}
