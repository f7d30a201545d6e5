/* SPDX-License-Identifier: MIT */
/* How many cores a worker may use, by the files of a host. */
#define _GNU_SOURCE /* sched_setaffinity */
#include <sched.h>
#include <sys/stat.h>
#include <unistd.h>

#include "../test.h"
#include "cores.h"

#define HOST_CORES 16
#define FILES_MAX  6

struct host {
    const char *name;
    int cores;
    struct {
        const char *path, *text;
    } files[FILES_MAX];
};

static const struct host hosts[] = {
    {"no cgroups", 16, {{"proc/self/stat", ""}}},
    {"a service without a limit",
     16,
     {{"proc/self/cgroup", "0::/system.slice/stint.service\n"},
      {"sys/fs/cgroup/system.slice/stint.service/cpu.max", "max 100000\n"}}},
    {"a container with two cores",
     2,
     {{"proc/self/cgroup", "0::/\n"},
      {"sys/fs/cgroup/cpu.max", "200000 100000\n"}}},
    {"a part of a core is one",
     2,
     {{"proc/self/cgroup", "0::/\n"},
      {"sys/fs/cgroup/cpu.max", "150000 100000\n"}}},
    {"at least one",
     1,
     {{"proc/self/cgroup", "0::/\n"},
      {"sys/fs/cgroup/cpu.max", "1000 100000\n"}}},
    {"a quota over all cores",
     16,
     {{"proc/self/cgroup", "0::/\n"},
      {"sys/fs/cgroup/cpu.max", "6400000 100000\n"}}},
    {"the slice has less than the service",
     3,
     {{"proc/self/cgroup", "0::/a.slice/b.service\n"},
      {"sys/fs/cgroup/a.slice/cpu.max", "300000 100000\n"},
      {"sys/fs/cgroup/a.slice/b.service/cpu.max", "800000 100000\n"}}},
    {"the service has less than the slice",
     4,
     {{"proc/self/cgroup", "0::/a.slice/b.service\n"},
      {"sys/fs/cgroup/a.slice/cpu.max", "800000 100000\n"},
      {"sys/fs/cgroup/a.slice/b.service/cpu.max", "200000 50000\n"}}},
    {"version 1",
     5,
     {{"proc/self/cgroup", "5:memory:/docker/1f\n4:cpu,cpuacct:/docker/1f\n"},
      {"sys/fs/cgroup/cpu,cpuacct/docker/1f/cpu.cfs_quota_us", "500000\n"},
      {"sys/fs/cgroup/cpu,cpuacct/docker/1f/cpu.cfs_period_us", "100000\n"},
      {"sys/fs/cgroup/cpu,cpuacct/cpu.cfs_quota_us", "-1\n"},
      {"sys/fs/cgroup/cpu,cpuacct/cpu.cfs_period_us", "100000\n"}}},
    {"version 1, in a container that sees the host's path",
     2,
     {{"proc/self/cgroup", "4:cpu,cpuacct:/docker/1f\n"},
      {"sys/fs/cgroup/cpu,cpuacct/cpu.cfs_quota_us", "200000\n"},
      {"sys/fs/cgroup/cpu,cpuacct/cpu.cfs_period_us", "100000\n"}}},
    {"a path out of sight",
     2,
     {{"proc/self/cgroup", "0::/../other\n"},
      {"sys/fs/cgroup/cpu.max", "200000 100000\n"},
      {"sys/fs/other/cpu.max", "100000 100000\n"}}},
    {"nonsense",
     16,
     {{"proc/self/cgroup", "0::/\nno colons\n:\n"},
      {"sys/fs/cgroup/cpu.max", "2 0\n"}}},
};

static void file_write(const char *root, const char *name, const char *text)
{
    char path[512];
    snprintf(path, sizeof(path), "%s/%s", root, name);
    for (char *p = path + strlen(root) + 1; (p = strchr(p, '/')) != NULL; p++) {
        *p = '\0';
        mkdir(path, 0700);
        *p = '/';
    }
    FILE *f = fopen(path, "w");
    assert_non_null(f);
    fputs(text, f);
    assert_int_equal(fclose(f), 0);
}

TEST(test_quotas)
{
    for (size_t i = 0; i < sizeof(hosts) / sizeof(hosts[0]); i++) {
        const struct host *h = &hosts[i];
        char root[] = "/tmp/stint-cores.XXXXXX", command[64];
        assert_non_null(mkdtemp(root));
        for (int k = 0; k < FILES_MAX && h->files[k].path != NULL; k++)
            file_write(root, h->files[k].path, h->files[k].text);
        int cores = cores_by_quota(root, HOST_CORES);
        snprintf(command, sizeof(command), "rm -r %s", root);
        assert_int_equal(system(command), 0);
        if (cores != h->cores)
            fail_msg("%s: %d cores, not %d", h->name, cores, h->cores);
    }
}

TEST(test_affinity)
{
    cpu_set_t old, one;
    assert_int_equal(sched_getaffinity(0, sizeof(old), &old), 0);
    int cpu = 0;
    while (!CPU_ISSET(cpu, &old))
        cpu++;
    CPU_ZERO(&one);
    CPU_SET(cpu, &one);
    assert_int_equal(sched_setaffinity(0, sizeof(one), &one), 0);
    int cores = cores_count();
    assert_int_equal(sched_setaffinity(0, sizeof(old), &old), 0);
    assert_int_equal(cores, 1);
    assert_in_range(cores_count(), 1, CPU_COUNT(&old));
}

TEST_MAIN(NO_FIXTURES)
