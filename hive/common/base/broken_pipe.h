/* Handles SIGPIPE in a program whose libraries write to sockets without MSG_NOSIGNAL. */
#ifndef BASE_BROKEN_PIPE_H
#define BASE_BROKEN_PIPE_H

/* Installs a handler so that SIGPIPE ends the process only if its standard output or error has no reader, as
 * in `hive watch | head`. Other writes fail with EPIPE. Changes nothing if the signal is already ignored or
 * handled. */
void broken_pipe_spare_sockets(void);

#endif
