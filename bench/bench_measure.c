/* SPDX-License-Identifier: Apache-2.0 */
/* Measures elapsed time, the CPU time of processes, latencies and the disk's fdatasync rate. */
#include <errno.h>
#include <fcntl.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <time.h>
#include <unistd.h>

#include "bench/bench.h"

#define LATENCIES (1u << 22)
#define BLOCK 4096u

void bench_fail(const char *format, ...)
{
    va_list args;
    va_start(args, format);
    (void)fputs("error: ", stderr);
    (void)vfprintf(stderr, format, args);
    (void)fputc('\n', stderr);
    va_end(args);
    exit(1);
}

double bench_now_us(void)
{
    struct timespec t;
    (void)clock_gettime(CLOCK_MONOTONIC, &t);
    return (double)t.tv_sec * 1e6 + (double)t.tv_nsec / 1e3;
}

/* -- processor time ------------------------------------------------------------------- */

void bench_pids_read(const char *text, int *out, unsigned *count)
{
    while (*text != '\0' && *count < BENCH_PIDS) {
        char *end = NULL;
        const long pid = strtol(text, &end, 10);
        if (pid <= 0 || end == text) {
            bench_fail("'%s' is no list of process numbers", text);
        }
        out[(*count)++] = (int)pid;
        text = *end == ',' ? end + 1 : end;
    }
}

/* Returns a process's CPU time from utime and stime, fields 14 and 15 of /proc/PID/stat. */
static double process_us(int pid)
{
    char path[64], line[1024];
    unsigned long ticks = 0;
    (void)snprintf(path, sizeof(path), "/proc/%d/stat", pid);
    FILE *f = fopen(path, "re");
    const bool read = f != NULL && fgets(line, sizeof(line), f) != NULL;
    if (f != NULL) {
        (void)fclose(f);
    }
    const char *at = read ? strrchr(line, ')') : NULL;
    for (unsigned field = 3; field <= 15 && at != NULL; field++) {
        at = strchr(at + 1, ' ');
        ticks += at != NULL && field >= 14 ? strtoul(at + 1, NULL, 10) : 0;
    }
    if (at == NULL) {
        bench_fail("process %d has ended", pid);
    }
    return (double)ticks * 1e6 / (double)sysconf(_SC_CLK_TCK);
}

static double self_us(void)
{
    struct rusage r;
    (void)getrusage(RUSAGE_SELF, &r);
    return (double)(r.ru_utime.tv_sec + r.ru_stime.tv_sec) * 1e6 +
           (double)(r.ru_utime.tv_usec + r.ru_stime.tv_usec);
}

void bench_cpu_read(const struct bench_pids *pids, struct bench_cpu *out)
{
    *out = (struct bench_cpu){ self_us(), 0, 0 };
    for (unsigned i = 0; i < pids->daemons; i++) {
        out->daemon_us += process_us(pids->daemon[i]);
    }
    for (unsigned i = 0; i < pids->cores; i++) {
        out->core_us += process_us(pids->core[i]);
    }
}

/* -- memory -- */

static long process_kib(int pid)
{
    static const char field[] = "RssAnon:";
    char path[64], line[256] = "";
    (void)snprintf(path, sizeof(path), "/proc/%d/status", pid);
    FILE *f = fopen(path, "re");
    while (strncmp(line, field, strlen(field)) != 0) {
        if (f == NULL || fgets(line, sizeof(line), f) == NULL) {
            bench_fail("process %d has ended", pid);
        }
    }
    (void)fclose(f);
    return strtol(line + strlen(field), NULL, 10);
}

long bench_memory_kib(const struct bench_pids *pids)
{
    long kib = 0;
    for (unsigned i = 0; i < pids->daemons; i++) {
        kib += process_kib(pids->daemon[i]);
    }
    for (unsigned i = 0; i < pids->cores; i++) {
        kib += process_kib(pids->core[i]);
    }
    return kib;
}

/* -- results -- */

void bench_figure_begin(struct bench_figure *f, const char *name)
{
    *f = (struct bench_figure){ .name = name };
    f->latency = malloc(LATENCIES * sizeof(*f->latency));
    if (f->latency == NULL) {
        bench_fail("no memory");
    }
    memset(f->latency, 0, LATENCIES * sizeof(*f->latency)); /* fault the pages in now */
}

void bench_figure_note(struct bench_figure *f, double latency_us, bool good)
{
    const double now = bench_now_us();
    f->ops++;
    f->errors += good ? 0 : 1;
    if (good) {
        f->gap_us = f->last_us != 0 && now - f->last_us > f->gap_us ? now - f->last_us : f->gap_us;
        f->last_us = now;
    }
    if (f->kept < LATENCIES) {
        f->latency[f->kept++] = latency_us < 4e9 ? (uint32_t)latency_us : UINT32_MAX;
    }
}

static int compare(const void *a, const void *b)
{
    const uint32_t x = *(const uint32_t *)a, y = *(const uint32_t *)b;
    return (x > y) - (x < y);
}

void bench_figure_print(struct bench_figure *f)
{
    const double ops = f->ops == 0 ? 1 : (double)f->ops;
    qsort(f->latency, f->kept, sizeof(*f->latency), compare);
    const uint32_t p50 = f->kept == 0 ? 0 : f->latency[f->kept / 2];
    const uint32_t p99 = f->kept == 0 ? 0 : f->latency[f->kept * 99 / 100];
    printf("figure %s %.1f %u %u %llu %.1f %.1f %.1f %.0f %s\n", f->name,
           (double)f->ops / f->seconds, p50, p99, (unsigned long long)f->errors,
           f->cpu.client_us / ops, f->cpu.daemon_us / ops, f->cpu.core_us / ops, f->gap_us / 1e3,
           f->share);
    if (getenv("BENCH_TIMES") != NULL) {
        struct timespec wall;
        (void)clock_gettime(CLOCK_REALTIME, &wall);
        (void)fprintf(stderr, "%s: measured until %.3f\n", f->name,
                      (double)wall.tv_sec + (double)wall.tv_nsec / 1e9 -
                          (bench_now_us() - f->last_us) / 1e6);
    }
    free(f->latency);
    f->latency = NULL;
}

/* -- the disk ------------------------------------------------------------------------------ */

void bench_fdatasync(const char *dir, double seconds)
{
    static uint8_t block[BLOCK];
    char path[4096];
    unsigned count = 0;
    (void)snprintf(path, sizeof(path), "%s/fdatasync.probe", dir);
    const int fd = open(path, O_CREAT | O_TRUNC | O_WRONLY | O_CLOEXEC, 0600);
    if (fd < 0) {
        bench_fail("%s: %s", path, strerror(errno));
    }
    const double begin = bench_now_us();
    double now = begin;
    while (now - begin < seconds * 1e6) {
        if (write(fd, block, sizeof(block)) != (ssize_t)sizeof(block) || fdatasync(fd) != 0) {
            bench_fail("%s: %s", path, strerror(errno));
        }
        count++;
        now = bench_now_us();
    }
    (void)close(fd);
    (void)unlink(path);
    printf("%.1f\n", count * 1e6 / (now - begin));
}
