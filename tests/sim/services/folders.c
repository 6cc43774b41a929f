/* The directories with data on the models of drones, and the answers to the leader's requests about them. */
#include <inttypes.h>

#include "sim/services/world.h"
#include "state/bytes.h"

/* So that lists have several. */
#define PAGE_COPIES 3

struct folder *folder_find(struct drone *drone, const char *directory)
{
    for (size_t i = 0; i < drone->folder_count; i++)
        if (strcmp(drone->folders[i].copy.directory, directory) == 0)
            return &drone->folders[i];
    return NULL;
}

void folder_put(struct drone *drone, struct folder folder)
{
    struct folder *place = folder_find(drone, folder.copy.directory);
    if (!place && drone->folder_count == FOLDERS)
        world_fail("convergence: %s gets folders without end", drone->address);
    if (!place)
        place = &drone->folders[drone->folder_count++];
    *place = folder;
}

void folder_remove(struct drone *drone, struct folder *folder)
{
    *folder = drone->folders[--drone->folder_count];
}

struct attempt *folder_user(struct drone *drone, const char *directory)
{
    for (size_t i = 0; i < drone->count; i++)
        if (attempt_is_alive(&drone->attempts[i]) && strcmp(drone->attempts[i].directory, directory) == 0)
            return &drone->attempts[i];
    return NULL;
}

struct data_copies folders_list(const struct drone *drone)
{
    struct data_copies list = {0};
    uint64_t hash = 0;
    for (size_t i = 0; i < drone->folder_count; i++) {
        const struct data_copy *copy = &drone->folders[i].copy;
        data_copies_put(&list, copy);
        hash = bytes_hash_number(bytes_hash_number(hash, copy->generation), copy->flaw);
        hash = bytes_hash_number(hash, copy->is_dismissed);
        hash = bytes_hash(hash, copy->directory, strlen(copy->directory));
    }
    snprintf(list.digest, sizeof list.digest, "%" PRIx64, hash);
    return list;
}

static int answer_list(const struct drone *drone, const char *after, struct hive_buffer *body)
{
    struct data_copies list = folders_list(drone);
    data_copies_append_page(&list, after, PAGE_COPIES, body);
    free(list.items);
    return 200;
}

/* It takes a few requests, and may lack the room. */
static int answer_clone(struct drone *drone, const struct data_mark *mark)
{
    const struct folder *source = folder_find(drone, mark->seen.directory);
    const struct folder *old = folder_find(drone, mark->copy.directory);
    if (!source || !data_copy_is_alike(&source->copy, &mark->seen) || (old && old->copy.generation))
        return 409;
    if (old)
        return 200;
    if (!world_between(0, 3) || folder_user(drone, mark->seen.directory))
        return 500;
    struct folder clone = {.content = source->content};
    memcpy(clone.copy.directory, mark->copy.directory, sizeof clone.copy.directory);
    memcpy(clone.copy.name, source->copy.name, sizeof clone.copy.name);
    folder_put(drone, clone);
    return 503;
}

static int answer_mark(struct drone *drone, const char *json)
{
    struct data_mark mark = {0};
    if (hive_json_parse(json, strlen(json), data_mark_fields, &mark, NULL))
        world_fail("a mark cannot be read");
    if (strcmp(mark.store, drone->store) != 0)
        return 409;
    if (mark.is_clone)
        return answer_clone(drone, &mark);
    const struct folder *old = folder_find(drone, mark.copy.directory);
    if (!data_mark_fits(&mark, old ? &old->copy : NULL))
        return 409;
    folder_put(drone, (struct folder){mark.copy, mark.is_starting || (old && old->is_reserved),
                                      old ? old->content : 0});
    return 200;
}

static int answer_deletion(struct drone *drone, const char *directory, uint64_t generation)
{
    struct folder *folder = folder_find(drone, directory);
    if (!folder)
        return 200;
    if (folder_user(drone, directory) || folder->copy.generation != generation)
        return 409;
    check_deletion(folder);
    folder_remove(drone, folder);
    writes_check("a deletion");
    return 200;
}

int folders_answer(struct drone *drone, const char *request, struct hive_buffer *body)
{
    char directory[DATA_COPY_DIRECTORY_BYTES];
    if (directory_after(request, "?after=", directory))
        return answer_list(drone, directory, body);
    if (directory_after(request, "/data/", directory))
        return answer_deletion(drone, directory, number_after(request, "generation"));
    return answer_mark(drone, strchr(request, '{'));
}
