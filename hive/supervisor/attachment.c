/* The numbers change with every request, so they are overwritten in place: ext4 flushes a file that replaces
 * another. */
#include "supervisor/attachment.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <unistd.h>

#include "hive/clock.h"
#include "hive/file.h"
#include "hive/memory.h"
#include "supervisor/task_directory.h"

static int open_in(const char *directory, const char *name, int flags)
{
    char *path = hive_format("%s/%s", directory, name);
    int file = open(path, flags | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK, 0600);
    int result = file < 0 ? -errno : file;
    free(path);
    return result;
}

static int write_number(const char *directory, const char *name, uint64_t number)
{
    int file = open_in(directory, name, O_WRONLY | O_CREAT);
    if (file < 0)
        return file;
    int result = write(file, &number, sizeof number) < 0 ? -errno : 0;
    close(file);
    return result;
}

static uint64_t read_number(const char *directory, const char *name)
{
    uint64_t number = 0, again = 0;
    int file = open_in(directory, name, O_RDONLY);
    if (file < 0)
        return 0;
    /* A read can overlap a write. */
    while (pread(file, &again, sizeof again, 0) == sizeof again && again != number)
        number = again;
    close(file);
    return number;
}

int attachment_renew(const char *directory)
{
    return write_number(directory, "attached", (uint64_t)hive_clock_monotonic_ms());
}

int64_t attachment_renewed_ms(const char *directory)
{
    return (int64_t)read_number(directory, "attached");
}

void attachment_set_delivered(const char *directory, uint64_t bytes)
{
    write_number(directory, "delivered", bytes);
}

uint64_t attachment_delivered(const char *directory)
{
    return read_number(directory, "delivered");
}

int attachment_offer_input(const char *directory, uint64_t from, const struct hive_buffer *part)
{
    uint64_t taken = read_number(directory, "taken");
    if (from != taken)
        return from < taken ? 0 : -EAGAIN;
    char *name = hive_format("input-%" PRIu64, from);
    int result = task_directory_write(directory, name, part->data, part->size);
    free(name);
    return result;
}

bool attachment_take_input(const char *directory, struct hive_buffer *part)
{
    uint64_t taken = read_number(directory, "taken");
    char *path = hive_format("%s/input-%" PRIu64, directory, taken);
    bool is_taken = hive_file_read(path, HIVE_BODY_BYTES, part, NULL) == 0 &&
                    write_number(directory, "taken", taken + part->size) == 0;
    if (is_taken)
        unlink(path);
    else
        hive_buffer_clear(part);
    free(path);
    return is_taken;
}
