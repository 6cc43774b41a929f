/* Reads what a program has printed before it ended. The functions do no I/O. */
#ifndef CHECK_CRASHES_H
#define CHECK_CRASHES_H

/* Returns the last lines of a program's output, or NULL if the output is empty. After a panic of Go, returns
 * the first lines of the panic instead, because they name the cause. The caller frees the result. */
char *crash_excerpt(const char *output);

/* Returns a text that is equal for two crashes with the same cause, or NULL if the output is empty. If the
 * output has a stack trace, the text is the innermost line of the program's own code, as in "raft.go:12",
 * and that of its caller if the function is named like `assert`. Otherwise, the text is the last line of the
 * output without its numbers. The caller frees the result. */
char *crash_signature(const char *output);

#endif
