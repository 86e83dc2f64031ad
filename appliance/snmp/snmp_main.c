/* SPDX-License-Identifier: Apache-2.0 */
/* ringkeep-snmp [--url URL] [--ca FILE] [--certificate FILE --key FILE] [--token FILE]
 *               [--agentx SOCKET] [--every SECONDS]
 *
 * Exit: 0 stopped by a signal, 2 wrong usage, 75 snmpd's library cannot be used. */
#include <signal.h>
#include <stdlib.h>
#include <string.h>

#include "appliance/snmp/snmp.h"
#include "base/about.h"
#include "base/clock.h"
#include "base/log.h"
#include "base/parse.h"
#include "base/syserr.h"

#define EXIT_USAGE 2
#define EXIT_RESTART 75
#define URL "http://127.0.0.1:9410/metrics"
#define EVERY_S 10u
#define MAX_INTERVAL_S 3600u

static volatile sig_atomic_t stopped;

static void on_signal(int number)
{
    (void)number;
    stopped = 1;
}

struct options {
    struct snmp_source source;
    const char *socket, *every;
};

static bool parse(int argc, char **argv, struct options *o)
{
    const struct {
        const char *name, **value;
    } rows[] = {
        { "--url", &o->source.url },     { "--ca", &o->source.ca },
        { "--key", &o->source.key },     { "--certificate", &o->source.certificate },
        { "--token", &o->source.token }, { "--agentx", &o->socket },
        { "--every", &o->every },
    };
    for (int i = 1; i < argc; i += 2) {
        bool found = false;
        for (size_t j = 0; j < sizeof rows / sizeof rows[0] && i + 1 < argc; j++) {
            if (strcmp(argv[i], rows[j].name) == 0) {
                *rows[j].value = argv[i + 1];
                found = true;
            }
        }
        if (!found) {
            return false;
        }
    }
    return (o->source.certificate == NULL) == (o->source.key == NULL);
}

/* Parses the scrape interval. Returns 0 if it is invalid or out of range. */
static unsigned seconds(const char *text)
{
    return (unsigned)decimal_or(text, MAX_INTERVAL_S, 0);
}

static void on_alert(const struct snmp_alert *a)
{
    log_info("alert %s %s", a->name, a->raised ? "raised" : "has cleared");
    snmp_agent_report(a);
}

/* Scrapes the member and updates the agent. Logs its reachability at first and on changes. */
static void scrape(const struct snmp_source *source, struct buf *page, bool first)
{
    struct snmp_numbers *n = snmp_numbers();
    const bool was_up = n->up;
    char text[SYSERR_TEXT] = "";
    if (snmp_fetch(source, page, text, sizeof text) == ERR_OK) {
        snmp_numbers_read(n, (const char *)page->data);
    } else {
        snmp_numbers_forget(n);
    }
    n->read = false;
    if (first || was_up != n->up) {
        log_info("the member %s%s", n->up ? "answers" : "is not responding: ", text);
    }
    snmp_agent_renew();
    snmp_alerts_check(n, clock_mono_ms(clock_system()), on_alert);
}

static const char help[] = "[OPTION ..]\n"
                           "Passes a member's metrics to snmpd.\n"
                           "  --url URL                      The metrics; by default " URL "\n"
                           "  --ca FILE                      CA certificate, for https\n"
                           "  --certificate FILE --key FILE  Client certificate and its key\n"
                           "  --token FILE                   Bearer token\n"
                           "  --agentx SOCKET                The AgentX socket of snmpd\n"
                           "  --every SECONDS                Time between two readings\n";

int main(int argc, char **argv)
{
    struct options o = { .source = { .url = URL } };
    const struct sigaction stop = { .sa_handler = on_signal };
    BUF_SCOPED page = { 0 };
    about_answer(argc, argv, "ringkeep-snmp", help);
    log_init("ringkeep-snmp", LOG_LEVEL_INFO, false);
    const bool valid = parse(argc, argv, &o);
    unsigned every_s = EVERY_S;
    if (o.every != NULL) {
        every_s = seconds(o.every);
    }
    if (!valid || every_s == 0) {
        log_error("usage: ringkeep-snmp [--url " URL
                  "] [--ca FILE] [--certificate FILE --key FILE] [--token FILE] [--agentx SOCKET] "
                  "[--every SECONDS]");
        return EXIT_USAGE;
    }
    (void)sigaction(SIGTERM, &stop, NULL);
    (void)sigaction(SIGINT, &stop, NULL);
    if (snmp_agent_open(o.socket) != ERR_OK) {
        log_error("cannot initialize the net-snmp library");
        return EXIT_RESTART;
    }
    for (uint64_t next_ms = 0; !stopped;) {
        const uint64_t now_ms = clock_mono_ms(clock_system());
        if (now_ms >= next_ms) {
            scrape(&o.source, &page, next_ms == 0);
            next_ms = now_ms + UINT64_C(1000) * every_s;
        }
        snmp_agent_poll();
    }
    snmp_agent_close();
    return 0;
}
