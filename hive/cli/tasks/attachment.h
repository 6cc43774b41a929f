/* A thread of "hive run --wait" that sends standard input to the drone, and renews the hold on the output
 * while the main thread is blocked by its reader. Thread: main. */
#ifndef CLI_ATTACHMENT_H
#define CLI_ATTACHMENT_H

#include "cli/tasks/reader.h"

struct cli_attachment;

/* If the input cannot be delivered whole, the process ends with a message and CLI_NO_RESULT. */
struct cli_attachment *cli_attachment_create(const struct cli *cli, const char *id, bool with_input);

/* Directs it to the attempt and the drone of this reader. */
void cli_attachment_follow(struct cli_attachment *attachment, const struct reader *reader);

void cli_attachment_destroy(struct cli_attachment *attachment);

#endif
