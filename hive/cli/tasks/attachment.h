/* An attachment is a thread of "hive run --wait" that sends standard input to the drone. It also renews the
 * request that the drone keep unread output, even while the main thread is blocked in writing that output.
 * Thread: main. */
#ifndef CLI_ATTACHMENT_H
#define CLI_ATTACHMENT_H

#include "cli/tasks/reader.h"

struct cli_attachment;

/* Starts the thread for task `id`, which sends standard input only if `with_input` is set. If the input
 * cannot be delivered whole, the process exits with a message and CLI_NO_RESULT. */
struct cli_attachment *cli_attachment_create(const struct cli *cli, const char *id, bool with_input);

/* Directs the attachment's requests to the attempt and the drone that `reader` reads from. */
void cli_attachment_follow(struct cli_attachment *attachment, const struct reader *reader);

void cli_attachment_destroy(struct cli_attachment *attachment);

#endif
