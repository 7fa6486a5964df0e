/* Imitates a file server for the targets of rename and link that end in 1.json, which is version 1 of a log. Load it with LD_PRELOAD.
 *
 * FILE_SERVER=delay:DIRECTORY  The call waits until a second process has also checked the target and made its call. The file
 *                              DIRECTORY/successes lists the target of each successful call.
 * FILE_SERVER=lost-reply       A link succeeds, but reports that the target exists.
 * FILE_SERVER=no-links         Every link fails, whatever its target.
 */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <glob.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

typedef int (*call)(const char *, const char *);

static int is_mode(const char *prefix) {
    const char *mode = getenv("FILE_SERVER");
    return mode != NULL && strncmp(mode, prefix, strlen(prefix)) == 0;
}

static int is_version_1(const char *path) {
    size_t length = strlen(path);
    return length >= 6 && strcmp(path + length - 6, "1.json") == 0;
}

static void wait_for_second_process(void) {
    const char *directory = getenv("FILE_SERVER") + strlen("delay:");
    char path[4096];
    snprintf(path, sizeof path, "%s/process-%d", directory, getpid());
    mkdir(path, 0700);
    snprintf(path, sizeof path, "%s/process-*", directory);
    for (size_t processes = 0; processes < 2; usleep(10000)) {
        glob_t matches;
        if (glob(path, 0, NULL, &matches) == 0) {
            processes = matches.gl_pathc;
            globfree(&matches);
        }
    }
}

static void record_success(const char *target) {
    char path[4096];
    snprintf(path, sizeof path, "%s/successes", getenv("FILE_SERVER") + strlen("delay:"));
    FILE *file = fopen(path, "a");
    fprintf(file, "%s\n", target);
    fclose(file);
}

static int forward(const char *name, const char *from, const char *to) {
    int is_delayed = is_mode("delay:") && is_version_1(to);
    if (is_delayed) {
        wait_for_second_process();
    }
    int result = ((call)dlsym(RTLD_NEXT, name))(from, to);
    if (is_delayed && result == 0) {
        record_success(to);
    }
    return result;
}

int rename(const char *from, const char *to) {
    return forward("rename", from, to);
}

int link(const char *from, const char *to) {
    if (is_mode("no-links")) {
        errno = EPERM;
        return -1;
    }
    int result = forward("link", from, to);
    if (result == 0 && is_mode("lost-reply") && is_version_1(to)) {
        errno = EEXIST;
        return -1;
    }
    return result;
}
