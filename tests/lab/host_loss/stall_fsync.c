/* A preloaded library that blocks fsync and fdatasync while one marker file exists, and delays them while another exists. */
#include <sys/syscall.h>
#include <unistd.h>

static void wait_for_the_disk(void) {
    while (access("/srv/shared/stall-fsync", F_OK) == 0) {
        usleep(20000);
    }
    if (access("/srv/shared/slow-fsync", F_OK) == 0) {
        sleep(2);
    }
}

int fsync(int descriptor) {
    wait_for_the_disk();
    return syscall(SYS_fsync, descriptor);
}

int fdatasync(int descriptor) {
    wait_for_the_disk();
    return syscall(SYS_fdatasync, descriptor);
}
