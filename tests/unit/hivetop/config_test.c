/* The configuration file: only changed settings are written, and damaged files are left alone. */
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "hivetop/ui/config.h"
#include "unit/hivetop/fixture.h"

static char directory[64], path[128];
static struct config config;
static struct hive_error error;

#define CONFIG_TEST(name)                                                                                    \
    static void name##_opened(void);                                                                         \
    TEST(name)                                                                                               \
    {                                                                                                        \
        snprintf(directory, sizeof directory, "/tmp/hivetop-test-XXXXXX");                                   \
        assert_non_null(mkdtemp(directory));                                                                 \
        snprintf(path, sizeof path, "%s/hive/hivetop.conf", directory);                                      \
        reset();                                                                                             \
        name##_opened();                                                                                     \
        config_finish(&config);                                                                              \
        assert_int_equal(hive_file_remove_tree(directory, NULL), 0);                                         \
    }                                                                                                        \
    static void name##_opened(void)

static void reset(void)
{
    config_finish(&config);
    config.settings = (struct settings){.interval_ms = 500, .has_mouse = true};
}

static void write_config(const char *text)
{
    char *folder = hive_format("%s/hive", directory);
    assert_int_equal(hive_file_make_directories(folder, 0700, NULL), 0);
    assert_int_equal(hive_file_write(path, text, strlen(text), 0600, NULL), 0);
    free(folder);
}

static void assert_file(const char *text)
{
    struct hive_buffer content = {0};
    assert_int_equal(hive_file_read(path, 65536, &content, NULL), 0);
    assert_string_equal(content.data, text);
    hive_buffer_finish(&content);
}

static int save_sort(enum sort_column sort)
{
    struct settings settings = config.settings;
    settings.sort = sort;
    return config_save(&config, &settings, &error);
}

CONFIG_TEST(the_first_change_creates_the_file)
{
    assert_int_equal(config_load(&config, path, &error), 0);
    assert_int_equal(config.settings.interval_ms, 500);
    assert_int_equal(save_sort(SORT_LAG), 0);
    assert_file("sort = lag\n"); /* defaults are not written */
}

CONFIG_TEST(the_file_may_be_in_a_shared_directory)
{
    write_config("");
    char *parent = hive_memdup(path, (size_t)(strrchr(path, '/') - path));
    assert_int_equal(chmod(parent, 01777), 0);
    free(parent);
    assert_int_equal(config_load(&config, path, &error), 0);
    assert_int_equal(save_sort(SORT_LAG), 0);
    assert_file("sort = lag\n");
}

CONFIG_TEST(settings_are_read)
{
    write_config(
        "# mine\n\n theme= dark \ninterval = 2\nsort = lag\nreverse = on\ndetails=on\nmouse = off\n");
    setenv("XDG_CONFIG_HOME", directory, 1);
    assert_int_equal(config_load(&config, NULL, &error), 0); /* from the default place */
    unsetenv("XDG_CONFIG_HOME");
    const struct settings *settings = &config.settings;
    assert_string_equal(settings->theme, "dark");
    assert_int_equal(settings->interval_ms, 2000);
    assert_int_equal(settings->sort, SORT_LAG);
    assert_true(settings->is_sort_reversed && settings->has_details && !settings->has_mouse);
}

CONFIG_TEST(settings_are_read_as_people_write_them)
{
    write_config("\ufeffInterval = 2s\r\ntheme: \"Dark\"\r\nSORT=vote # of 0.3.0\r\nmouse = No");
    assert_int_equal(config_load(&config, path, &error), 0);
    assert_int_equal(config.settings.interval_ms, 2000);
    assert_string_equal(config.settings.theme, "dark");
    assert_int_equal(config.settings.sort, SORT_TERM);
    assert_false(config.settings.has_mouse);
    assert_int_equal(save_sort(SORT_LAG), 0);
    assert_file("Interval = 2s\ntheme: \"Dark\"\nSORT=lag # of 0.3.0\nmouse = No\n");
}

CONFIG_TEST(every_setting_of_a_release_is_read)
{
    write_config("theme = default\ntheme = dark\ntheme = light\ntheme = deuteranopia\ntheme = tritanopia\n"
                 "theme = mono\ninterval = 700ms\nreverse = on\ndetails = on\nmouse = off\nsort = name\n"
                 "sort = state\nsort = term\nsort = last\nsort = commit\nsort = applied\nsort = vote\n"
                 "sort = rtt\nsort = age\nsort = health\nsort = heartbeat\nsort = load\nsort = done\n"
                 "sort = failed\nsort = lag\n");
    assert_int_equal(config_load(&config, path, &error), 0);
    assert_string_equal(config.settings.theme, "mono");
    assert_int_equal(config.settings.interval_ms, 700);
    assert_int_equal(config.settings.sort, SORT_LAG);
}

CONFIG_TEST(a_mistyped_name_is_reported)
{
    write_config("\nintervall = 2\nsort = lag\n");
    assert_int_equal(config_load(&config, path, &error), -EINVAL);
    assert_non_null(
        strstr(error.message, "hivetop.conf:2: unknown setting 'intervall': did you mean 'interval'?"));
    assert_int_equal(config.settings.sort, SORT_LAG);
}

CONFIG_TEST(only_changed_settings_are_written)
{
    write_config("# mine\nlater = 7\nsort = lag\n\ninterval = 2\n");
    assert_int_equal(config_load(&config, path, &error), -EINVAL); /* "later" is reported, and kept */
    struct settings settings = config.settings;
    settings.sort = SORT_TERM;
    snprintf(settings.theme, sizeof settings.theme, "mono");
    assert_int_equal(config_save(&config, &settings, &error), 0);
    assert_file("# mine\nlater = 7\nsort = term\n\ninterval = 2\ntheme = mono\n");
    assert_int_equal(save_sort(SORT_NAME), 0);
    assert_file("# mine\nlater = 7\nsort = name\n\ninterval = 2\ntheme = mono\n");
}

CONFIG_TEST(a_damaged_file_is_reported_and_not_changed)
{
    static const struct {
        const char *text, *line;
    } cases[] = {
        {"theme = dark\nsort = sideways\n", "hivetop.conf:2: "},
        {"interval = 0.5\nsort\n", "hivetop.conf:2: "},
        {"interval = 1000000\n", "hivetop.conf:1: "},
        {"mouse = maybe\n", "hivetop.conf:1: "},
        {"theme = none that exists, and a very long name that fits nowhere at all\n", "hivetop.conf:1: "},
        {"nonsense\nsort = lag\n", "hivetop.conf:1: "}};
    for (size_t i = 0; i < LENGTH(cases); i++) {
        reset();
        write_config(cases[i].text);
        assert_int_equal(config_load(&config, path, &error), -EINVAL);
        assert_non_null(strstr(error.message, cases[i].line));
        assert_true(save_sort(SORT_RTT) < 0);
        assert_non_null(strstr(error.message, path));
        assert_file(cases[i].text);
    }
    assert_int_equal(config.settings.sort, SORT_LAG); /* the other lines are used */
}

CONFIG_TEST(links_and_devices_are_not_replaced)
{
    struct stat before, after;
    char *link = hive_format("%s/link", directory), *device = hive_format("%s/device", directory);
    write_config("sort = lag\n");
    assert_int_equal(symlink(path, link), 0);
    assert_int_equal(config_load(&config, link, &error), 0);
    assert_int_equal(save_sort(SORT_RTT), 0);
    assert_int_equal(lstat(link, &after), 0);
    assert_true(S_ISLNK(after.st_mode));
    assert_file("sort = rtt\n");

    mode_t kind = geteuid() == 0 ? S_IFCHR : S_IFIFO; /* only root can create a device */
    reset();
    assert_int_equal(mknod(device, kind | 0600, makedev(1, 3)), 0);
    assert_int_equal(stat(device, &before), 0);
    if (kind == S_IFCHR)
        assert_int_equal(config_load(&config, device, &error), 0);
    else
        config.path = hive_strdup(device);
    assert_int_equal(save_sort(SORT_RTT), 0);
    assert_int_equal(lstat(device, &after), 0);
    assert_true(after.st_ino == before.st_ino && after.st_mode == before.st_mode);
    free(link);
    free(device);
}
