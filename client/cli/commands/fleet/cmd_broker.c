/* SPDX-License-Identifier: MIT */
/* stint broker: serves the dashboard, the REST interface and metrics. */
#include "cli.h"

#include <unistd.h>

#include "input/service_url.h"
#include "output/log_print.h"
#include "server/broker.h"

const char cmd_broker_usage[] =
    "usage: stint broker [options]\n"
    "\n"
    "Serves the dashboard, the HTTP interface and the metrics, and prints\n"
    "its address.\n"
    "\n"
    "  --listen ADDRESS:PORT\n"
    "                    Listen at this address. Port 0 means any free\n"
    "                    port. Default: 127.0.0.1:7420.\n"
    "  --config FILE     Read the configuration from this JSON file.\n"
    "  --users-file FILE\n"
    "                    Read users from lines of the form NAME:HASH:ROLE.\n"
    "  --token-file FILE\n"
    "                    Read tokens from lines of the form TOKEN ROLE.\n"
    "  --no-login        Let everybody who reaches the broker do everything.\n"
    "                    It then listens only on loopback addresses.\n"
    "  --tls-certificate FILE\n"
    "                    Serve TLS with this certificate and its chain, in\n"
    "                    PEM.\n"
    "  --tls-key FILE    The key of that certificate, in PEM.\n"
    "  --allow-host HOST\n"
    "                    Accept requests for this host name.\n"
    "  --hide NAME       Hide fields of this name in args, vars and\n"
    "                    results.\n"
    "  --base-path PATH  Serve everything below this path, such as /stint.\n"
    "  --allow-origin URL\n"
    "                    Let pages of this origin call with a token.\n"
    "  --trusted-proxy ADDRESS\n"
    "                    Believe the X-Forwarded-For of this proxy.\n"
    "                    ADDRESS/BITS names a network.\n"
    "  --proxy-user-header NAME\n"
    "                    The header in which a trusted proxy names the\n"
    "                    user.\n"
    "  --proxy-groups-header NAME\n"
    "                    The header in which it names the user's groups,\n"
    "                    with commas between them.\n"
    "  --proxy-role RULE\n"
    "                    Give such users a role. RULE is USER=ROLE,\n"
    "                    @GROUP=ROLE or *=ROLE.\n"
    "  --log text|json   The form of the log on stderr. Default: text.\n"
    "  --log-level error|warn|info|debug\n"
    "                    What to log. debug adds every request. Default:\n"
    "                    info.\n"
    "\n"
    "To give an option several values, repeat it or use commas. Without\n"
    "users and tokens, the broker makes a token, and keeps it in the file\n"
    "~/.local/state/stint/broker-token. At a terminal, the address that it\n"
    "prints logs you in. Give Prometheus the file metrics-token beside it.\n"
    "\n"
    "At SIGHUP, it reads the users and tokens again. At SIGTERM or SIGINT,\n"
    "it finishes its answers for up to 5 s, and ends.\n";

/* A pipe or a file may be a log, which must not get the token. */
static void address_print(const char *url, const char *login)
{
    printf("%s%s\n", url, isatty(STDOUT_FILENO) ? login : "");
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
        return usage_fail(
            c,
            "--log-level: no such level: %s; write error, warn, info or debug",
            level);
    if (log_form_find(form, &how.is_json) < 0)
        return usage_fail(c, "--log: must be text or json");
    service_url_warn(common->url);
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
        {"no-login", OPTION_FLAG, &o.no_login},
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
    log_messages_follow(argc, argv);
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
