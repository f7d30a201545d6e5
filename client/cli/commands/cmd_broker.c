/* SPDX-License-Identifier: MIT */
/* stint broker: serves the dashboard, the REST interface and metrics. */
#include "cli.h"

#include "output/log_print.h"
#include "server/broker.h"

const char cmd_broker_usage[] =
    "usage: stint broker [options]\n\n"
    "  --listen ADDRESS:PORT  listen there; again for more; port 0: any that\n"
    "                    is free (127.0.0.1:7420)\n"
    "  --config FILE     the configuration, a JSON file\n"
    "  --users-file FILE  NAME:HASH:ROLE a line; read again at SIGHUP\n"
    "  --token-file FILE  TOKEN ROLE a line; read again at SIGHUP\n"
    "  --tls-certificate FILE  speak TLS: the certificate with its chain,\n"
    "                    PEM\n"
    "  --tls-key FILE    its key, PEM\n"
    "  --allow-host HOST  a name under which it is reached; again for more\n"
    "  --hide NAME       hide fields of this name in args, vars and results;\n"
    "                    again, or NAME,NAME, for more\n"
    "  --base-path PATH  serve everything below it, such as /stint\n"
    "  --allow-origin URL  pages of this origin may call with a token\n"
    "  --trusted-proxy ADDRESS  believe its X-Forwarded-For; or ADDRESS/BITS\n"
    "  --proxy-user-header NAME  a trusted proxy names the user in it\n"
    "  --proxy-groups-header NAME  and the user's groups, with commas\n"
    "  --proxy-role RULE  USER=ROLE, @GROUP=ROLE or *=ROLE, for those users\n"
    "  --log text|json   the form of its log, on stderr (text)\n"
    "  --log-level error|warn|info|debug\n"
    "                    what it logs (info); debug: every request, too\n\n"
    "Options that take several values accept commas and repetition.\n"
    "Prints the address. Without users and tokens everybody who reaches it\n"
    "may do everything: so it listens beyond loopback with them only.\n"
    "SIGTERM or SIGINT: it finishes what it answers, for at most 5 s.\n";

static void address_print(const char *url, void *arg)
{
    (void)arg;
    printf("%s\n", url);
    fflush(stdout);
}

static int broker_serve(const struct command *c, const struct common *common,
                        struct broker_options *o, const char *form,
                        const char *level)
{
    struct stint_err err = {0};
    struct log_print how = {.most = log_level_find(level)};
    if (common->words.n)
        return usage_fail(c, "unexpected word %s", common->words.at[0]);
    if (how.most < 0)
        return usage_fail(c, "--log-level: no such level: %s", level);
    if (log_form_find(form, &how.is_json) < 0)
        return usage_fail(c, "--log: must be text or json");
    o->url = common->url;
    o->name_space = common->name_space;
    o->log = log_print;
    o->log_arg = &how;
    o->listening = address_print;
    return broker_run(o, &err) ? error_print(&err) : EXIT_DONE;
}

int cmd_broker_run(const struct command *c, int argc, char **argv)
{
    struct common common = {0};
    struct broker_options o = {0};
    enum { LISTEN, HOSTS, HIDE, ORIGINS, PROXIES, ROLES, LISTS };
    struct broker_list *lists[LISTS] = {&o.listen,  &o.hosts,   &o.hide,
                                        &o.origins, &o.proxies, &o.proxy_roles};
    struct words given[LISTS] = {0}, split[LISTS] = {0};
    const char *level = "info", *form = "text";
    const struct option_row rows[] = {
        {"listen", OPTION_WORDS, &given[LISTEN]},
        {"config", OPTION_TEXT, &o.config_path},
        {"users-file", OPTION_TEXT, &o.users_path},
        {"token-file", OPTION_TEXT, &o.tokens_path},
        {"tls-certificate", OPTION_TEXT, &o.certificate_path},
        {"tls-key", OPTION_TEXT, &o.key_path},
        {"allow-host", OPTION_WORDS, &given[HOSTS]},
        {"hide", OPTION_WORDS, &given[HIDE]},
        {"base-path", OPTION_TEXT, &o.base_path},
        {"allow-origin", OPTION_WORDS, &given[ORIGINS]},
        {"trusted-proxy", OPTION_WORDS, &given[PROXIES]},
        {"proxy-user-header", OPTION_TEXT, &o.user_header},
        {"proxy-groups-header", OPTION_TEXT, &o.groups_header},
        {"proxy-role", OPTION_WORDS, &given[ROLES]},
        {"log", OPTION_TEXT, &form},
        {"log-level", OPTION_TEXT, &level},
    };
    int status =
        options_parse(c, rows, sizeof rows / sizeof *rows, &common, argc, argv);
    for (int i = 0; i < LISTS; i++) {
        words_split(&given[i], &split[i]);
        *lists[i] = (struct broker_list){split[i].at, split[i].n};
    }
    if (status < 0)
        status = broker_serve(c, &common, &o, form, level);
    for (int i = 0; i < LISTS; i++) {
        words_free(&given[i]);
        words_free_copies(&split[i]);
    }
    words_free(&common.words);
    return status;
}
