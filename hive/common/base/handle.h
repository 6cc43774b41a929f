/* Callbacks for the handles of libuv. */
#ifndef BASE_HANDLE_H
#define BASE_HANDLE_H

#include <stdlib.h>
#include <uv.h>

/* Frees the block that `handle->data` points to. Pass it to uv_close if that block contains the handle. */
static inline void handle_free_owner(uv_handle_t *handle)
{
    free(handle->data);
}

#endif
