# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# Shifts the wall clock of a script's processes, the sandboxed core included, through an
# /etc/ld.so.preload that exists only in the script's own mount namespace. Source it before e2e.sh:
# it starts the script again in that namespace.
if [ -z "${OWN_MOUNTS:-}" ] && [ "$(id -u)" -eq 0 ] && [[ ${RINGKEEP_TEST_BUILD:-} != */asan ]] && unshare -m true 2>/dev/null; then
    OWN_MOUNTS=1 exec unshare -m --propagation private bash "$0" "$@"
fi

# Installs the preloaded library. Fails without root, a mount namespace or an overlay file system, and under ASan.
clock_shift_begin() {
    local layer
    [ -n "${OWN_MOUNTS:-}" ] && layer=$(mktemp -d) && mount -t tmpfs tmpfs "$layer" && mkdir -m 755 "$layer"/{etc,work} || return 1
    gcc -shared -fPIC -o "$layer/etc/skew.so" -x c - -ldl <<'EOF' || return 1
#define _GNU_SOURCE
#include <dlfcn.h>
#include <fcntl.h>
#include <sys/mman.h>
#include <time.h>
#include <unistd.h>
static const volatile long *skew;
static int (*real)(clockid_t, struct timespec *);
__attribute__((constructor)) static void begin(void)
{
    const int fd = open("/etc/skew", O_RDONLY);
    skew = mmap(NULL, sizeof *skew, PROT_READ, MAP_SHARED, fd, 0);
    close(fd);
    *(void **)&real = dlsym(RTLD_NEXT, "clock_gettime");
}
int clock_gettime(clockid_t id, struct timespec *t)
{
    if (real == NULL) begin();
    const int rc = real(id, t);
    if (id == CLOCK_REALTIME || id == CLOCK_REALTIME_COARSE) t->tv_sec += *skew;
    return rc;
}
time_t time(time_t *out)
{
    struct timespec t;
    clock_gettime(CLOCK_REALTIME, &t);
    return out != NULL ? (*out = t.tv_sec) : t.tv_sec;
}
EOF
    head -c 8 /dev/zero >"$layer/etc/skew"
    echo /etc/skew.so >"$layer/etc/ld.so.preload"
    chmod 644 "$layer"/etc/*
    mount -t overlay overlay -o "lowerdir=/etc,upperdir=$layer/etc,workdir=$layer/work" /etc && umount -l "$layer" && rmdir "$layer"
}
clock_shift() { # clock_shift SECONDS: sets the offset from the real time, also for running processes
    python3 -c 'import struct, sys; open("/etc/skew", "r+b").write(struct.pack("l", int(sys.argv[1])))' "$1"
}
