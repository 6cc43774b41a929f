/* Fuzzes the lines of a recording, and the sentences and the diagram that are made from its events. */
#include "hive/memory.h"
#include "model/last_election.h"
#include "recording/recording.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void describe(const struct model *model)
{
    char sentence[LANES_TEXT_BYTES];
    struct last_election last;
    struct hive_buffer diagram = {0};
    for (size_t i = 0; i < model->story.count; i++)
        hive_story_describe(&model->story, &model->story.items[i], sentence, sizeof sentence);
    last_election_init(&last, model);
    if (last.election.count) {
        election_condense(&last.election, election_essential_steps(&last.election));
        election_draw(&last.election);
        election_title(&last.election, sentence, sizeof sentence);
        lanes_print(&last.election.lanes, 80, true, &diagram);
    }
    last_election_finish(&last);
    hive_buffer_finish(&diagram);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct recording_reader *reader = hive_calloc(1, sizeof *reader);
    struct hive_error error;
    char *text = hive_memdup(data, size), *rest = text;
    const char *line = strsep(&rest, "\n");
    int result = recording_read_header(reader, line, strlen(line), &error);
    while (!result && (line = strsep(&rest, "\n"))) {
        int64_t at_ms;
        cJSON *json = recording_parse(reader, line, strlen(line), &at_ms, &error);
        if (json)
            recording_apply(reader, json, at_ms, &error);
        cJSON_Delete(json);
    }
    describe(&reader->model);
    model_finish(&reader->model);
    free(reader);
    free(text);
    return 0;
}
