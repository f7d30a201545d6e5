/* SPDX-License-Identifier: MIT */
/* Files of tasks: JSON in each shape that people give it, and CSV as spreadsheets
 * save it. */
#include <unistd.h>

#include "../test.h"
#include "input/entries.h"

/* The entries of a file, a line each: "LINE TEXT", "LINE !FIELD: WHAT IS WRONG"
 * for each error, and "LINE !!FAULT" at the end if there is one. */
static char *entries_of(const char *bytes, size_t len, int passes)
{
    char path[] = "/tmp/stint-entries.XXXXXX";
    char *all = NULL;
    size_t all_len = 0;
    struct entries e;
    int fd = mkstemp(path);
    assert_true(fd >= 0);
    assert_int_equal(write(fd, bytes, len), len);
    close(fd);
    assert_int_equal(entries_open(&e, path), 0);
    unlink(path);
    for (int pass = 0; pass < passes; pass++) {
        ssize_t got;
        free(all);
        FILE *to = open_memstream(&all, &all_len);
        assert_non_null(to);
        if (pass > 0)
            entries_rewind(&e);
        while ((got = entries_next(&e)) >= 0) {
            if (!e.errors.n)
                fprintf(to, "%zu %.*s\n", e.number, (int)got, e.text);
            for (size_t i = 0; i < e.errors.n; i++)
                fprintf(to, "%zu !%s: %s\n", e.number, e.errors.at[i].field,
                        e.errors.at[i].text);
        }
        if (e.fault[0])
            fprintf(to, "%zu !!%s\n", e.number, e.fault);
        fclose(to);
        if (e.fault[0])
            break;
    }
    entries_close(&e);
    return all;
}

struct row {
    const char *file, *entries;
};

static void rows_check(const struct row *rows, size_t n)
{
    for (size_t i = 0; i < n; i++)
        for (int passes = 1; passes <= 2; passes++) {
            char *all = entries_of(rows[i].file, strlen(rows[i].file), passes);
            assert_string_equal(all, rows[i].entries);
            free(all);
        }
}

TEST(json_in_each_shape)
{
    static const struct row rows[] = {
        {"", ""},
        {" \n\r\n", ""},
        {"{\"a\":1}\n\n  {\"a\":2} \r\n{\"a\":3}",
         "1 {\"a\":1}\n3 {\"a\":2}\n4 {\"a\":3}\n"},
        {"{\"a\":1}\r{\"a\":2}\r", "1 {\"a\":1}\n2 {\"a\":2}\n"},
        {"\xef\xbb\xbf{\"a\":1}\r\n", "1 {\"a\":1}\n"},
        /* over several lines */
        {"{\n \"a\": [\n  {\"}\\\"\": 1},\n  {}\n ]\n}\n{\n}\n",
         "1 {\n \"a\": [\n  {\"}\\\"\": 1},\n  {}\n ]\n}\n7 {\n}\n"},
        {"{\"a\":\n{\"b\":1}}", "1 {\"a\":\n{\"b\":1}}\n"},
        /* an array */
        {"[]", ""},
        {"[{\"a\":1},{\"a\":2}]\n", "1 {\"a\":1}\n1 {\"a\":2}\n"},
        {"\n[\n {\"a\":1}\n ,\n {\n},\n]\n \n", "3 {\"a\":1}\n5 {\n}\n"},
        {"[1, {\"a\":2}]", "1 1\n1 {\"a\":2}\n"},
        {"[{\"a\":1}", "1 {\"a\":1}\n1 !!the array has no ] at its end\n"},
        {"[{} {}]", "1 {} {}\n"}, /* no JSON, as on a line */
        {"[{}\n{}]",
         "1 {}\n2 !!a comma is missing between two tasks of the array\n"},
        {"[{}]\n{}", "1 {}\n2 !!nothing may follow the array\n"},
        /* what is broken ends with its line, or where the next one begins */
        {"{\"a\":1\n{\"a\":2}\n", "1 {\"a\":1\n2 {\"a\":2}\n"},
        {"{\"a\":[1,\n{\"a\":2}\n", "1 {\"a\":[1,\n{\"a\":2}\n"},
        {"{\"a\":[1\n{\"a\":2}\n", "1 {\"a\":[1\n2 {\"a\":2}\n"},
        {"{\"a\":1,\n  {\"a\":2}\n", "1 {\"a\":1,\n2 {\"a\":2}\n"},
        {"{\"a\":\"x\n{\"a\":2}\n", "1 {\"a\":\"x\n2 {\"a\":2}\n"},
        {"{\"a\":1}} x\n{\"a\":2},\n", "1 {\"a\":1}} x\n2 {\"a\":2},\n"},
        {"{}\nno\n}\n{}\n", "1 {}\n2 no\n3 }\n4 {}\n"},
        {"{\"a\" {\"b\":1}\n}\n", "1 {\"a\" {\"b\":1}\n}\n"},
    };
    rows_check(rows, sizeof rows / sizeof *rows);
}

#define HEAD "function,args.0,args.1\n"

TEST(csv_as_spreadsheets_save_it)
{
    static const struct row rows[] = {
        {"function\nf\n\ng",
         "2 {\"function\":\"f\"}\n4 {\"function\":\"g\"}\n"},
        {"\xef\xbb\xbf"
         "function;id\r\nf;007\r\n",
         "2 {\"function\":\"f\",\"id\":\"007\"}\n"},
        {"sep=;\r\nfunction;id\r\nf;a,b\r\n",
         "3 {\"function\":\"f\",\"id\":\"a,b\"}\n"},
        {"id\tfunction\r1\tf\r", "2 {\"id\":\"1\",\"function\":\"f\"}\n"},
        /* quotes, separators and line ends in cells; the line of what follows */
        {HEAD "f,\"a, \"\"b\"\"\r\nc\",5\"\nf,x\n",
         "2 {\"function\":\"f\",\"args\":[\"a, \\\"b\\\"\\nc\",\"5\\\"\"]}\n"
         "4 {\"function\":\"f\",\"args\":[\"x\"]}\n"},
        {"\"function\", \"id\"\n\"f\" , \"a\" \n",
         "2 {\"function\":\"f\",\"id\":\"a\"}\n"},
        /* options as people and the command line write them */
        {"Function,Start Time,task-name,Vars.My Name\nf,now,a,b c\n",
         "2 {\"function\":\"f\",\"start_time\":\"now\",\"task_name\":\"a\","
         "\"vars\":{\"My Name\":\"b c\"}}\n"},
        /* text stays text; what is empty is not set; quoted blanks are meant */
        {HEAD "f, 1.50 ,\" a \"\nf,,x\nf,,\n,,,,\n",
         "2 {\"function\":\"f\",\"args\":[\"1.50\",\" a \"]}\n"
         "3 {\"function\":\"f\",\"args\":[\"\",\"x\"]}\n"
         "4 {\"function\":\"f\"}\n"},
        {"function,args.0:json,vars.n:json,vars.t\nf,1,\"[true]\",1\n",
         "2 {\"function\":\"f\",\"args\":[1],\"vars\":{\"n\":[true],\"t\":"
         "\"1\"}}\n"},
        {"function,args,vars\nf,\"[1,\"\"a\"\"]\",{}\n",
         "2 {\"function\":\"f\",\"args\":[1,\"a\"],\"vars\":{}}\n"},
        /* options have their types */
        {"function;timeout;disabled;broadcast;tags;start_time\n"
         "f ;0.5;TRUE;false;a, b;1800000000\nf;soon;maybe\n",
         "2 {\"function\":\"f\",\"timeout\":0.5,\"disabled\":true,"
         "\"broadcast\":false,\"tags\":[\"a\",\"b\"],"
         "\"start_time\":\"1800000000\"}\n"
         "3 "
         "{\"function\":\"f\",\"timeout\":\"soon\",\"disabled\":\"maybe\"}\n"},
    };
    rows_check(rows, sizeof rows / sizeof *rows);
}

TEST(what_is_wrong_in_csv_has_a_place)
{
    static const struct row rows[] = {
        {"Tasks of May\nfunction\nf\n",
         "1 !!neither JSON objects nor CSV: the first row of CSV names the "
         "columns, and one of them is function; delete a title above it; "
         "for an export, use "
         "queue-task FUNCTION --file\n"},
        {"function,colour,args.x,args.1000,vars.,size\n",
         "1 !colour: unknown option; for an argument, write vars.colour\n"
         "1 !args.x: must be args.0 to args.999\n"
         "1 !args.1000: must be args.0 to args.999\n"
         "1 !vars.: must be vars.NAME\n"
         "1 !size: unknown option; for an argument, write vars.size\n"},
        {"function,args,args.0,id,vars.a,vars.a,id,vars\n",
         "1 !args.0: an earlier column sets the same option\n"
         "1 !vars.a: an earlier column sets the same option\n"
         "1 !id: an earlier column sets the same option\n"
         "1 !vars: an earlier column sets the same option\n"},
        {HEAD "f,\"a\"b\nf,a,b,,c\nf,\"b\n",
         "2 !column 2: has text after its closing quote\n"
         "3 !column 5: has no name in the first row\n"
         "4 !column 2: has a quote at its beginning, but none at its end\n"},
        {HEAD "f,Zo\xeb\n",
         "2 !args.0: is not UTF-8: save the file as CSV UTF-8\n"},
        {"function,args\nf,[\n",
         "2 !args: is not JSON: ']' expected near end of file\n"},
    };
    rows_check(rows, sizeof rows / sizeof *rows);
    static const char nul[] = HEAD "f,a\0b\n";
    char *all = entries_of(nul, sizeof nul - 1, 1);
    assert_string_equal(all, "2 !column 2: has a NUL byte\n");
    free(all);
    static const char wide[] = "\xff\xfe"
                               "f\0u\0n\0c\0";
    all = entries_of(wide, sizeof wide - 1, 1);
    assert_string_equal(all, "1 !!is UTF-16: save it as UTF-8\n");
    free(all);
}

/* Every option has a column; each is read in the type that the library takes. */
TEST(each_option_has_a_column)
{
    static const char file[] =
        "function,id,task_name,group_name,start_time,stop_time,timeout,repeats,"
        "period,prevent_drift,retry_failed,retry_delay,retry_backoff,"
        "retry_max_delay,immediate,priority,disabled,result_ttl,"
        "discard_results,cronline,timezone,max_crashes,depends_on,"
        "on_dependency,broadcast,sync_output,durability,tags,args,vars\n"
        "f,1,2,3,now,+1h,4,5,6,TRUE,7,8,9,10,TRUE,11,TRUE,12,TRUE,0 3 * * *,"
        "Europe/Rome,13,14,run,TRUE,15,1,16,[],{}\n";
    struct stint_errors errors = {0};
    struct stint_err err = {0};
    char *all = entries_of(file, sizeof file - 1, 1);
    assert_int_equal(strncmp(all, "2 ", 2), 0);
    stint_task *task =
        stint_task_from_json(all + 2, strlen(all + 2), &errors, &err);
    if (!task)
        fail_msg("%s in %s", err.text, all);
    stint_task_free(task);
    free(all);
}

TEST_MAIN(NO_FIXTURES)
