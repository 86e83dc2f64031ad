/* SPDX-License-Identifier: Apache-2.0 */
/* The Linux form of system.h. */
#include "tests/conformance/system.h"

#include <dirent.h>
#include <dlfcn.h>
#include <stdio.h>

void *system_load(const char *path)
{
    void *library = dlopen(path, RTLD_NOW | RTLD_LOCAL);
    if (library == NULL) {
        (void)fprintf(stderr, "%s\n", dlerror());
    }
    return library;
}

void *system_symbol(void *library, const char *name)
{
    return dlsym(library, name);
}

bool system_unload(void *library)
{
    return dlclose(library) == 0;
}

unsigned system_thread_count(void)
{
    unsigned count = 0;
    DIR *tasks = opendir("/proc/self/task");
    for (struct dirent *e = tasks == NULL ? NULL : readdir(tasks); e != NULL; e = readdir(tasks)) {
        count += e->d_name[0] != '.';
    }
    if (tasks != NULL) {
        (void)closedir(tasks);
    }
    return count;
}
