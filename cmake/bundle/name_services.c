/* SPDX-License-Identifier: MIT */
/* Keeps the static program to the name services that are linked into it. Any
 * other one in /etc/nsswitch.conf is a module of the host, which needs the
 * host's C library. */
#include <nss.h>

__attribute__((constructor)) static void name_services_choose(void)
{
    __nss_configure_lookup("hosts", "files dns");
    __nss_configure_lookup("passwd", "files");
    __nss_configure_lookup("group", "files");
    __nss_configure_lookup("initgroups", "files");
}
