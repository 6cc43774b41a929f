/* Lets the answers of one session take turns with nghttp2 1.65 or later, which orders them by RFC 9218.
 *
 * Among the streams of one urgency, that library sends the whole answer of the oldest one first, so a small
 * answer would wait for all earlier downloads. Streams that are marked as incremental take turns with each
 * other, but every new answer overtakes them, so steady requests would starve downloads and watchers.
 *
 * Answers are therefore sent in rounds. A stream becomes incremental once it has sent a frame, which puts it
 * behind the others. The round ends when the library reaches a stream that is younger than the round. The
 * streams that were served then lose their mark, which puts them in front again. */
#include "httpd/http2_parts.h"

/* The priorities of RFC 9218. Headers before 1.48 lack them, but the loaded library may be newer. */
#if NGHTTP2_VERSION_NUM < 0x013000
typedef struct nghttp2_extpri {
    uint32_t urgency;
    int inc;
} nghttp2_extpri;
#endif
/* NOLINTNEXTLINE(readability-redundant-declaration) */
__attribute__((weak)) int nghttp2_session_get_extpri_stream_priority(nghttp2_session *session,
                                                                     nghttp2_extpri *extpri,
                                                                     int32_t stream_id);
/* NOLINTNEXTLINE(readability-redundant-declaration) */
__attribute__((weak)) int nghttp2_session_change_extpri_stream_priority(nghttp2_session *session,
                                                                        int32_t stream_id,
                                                                        const nghttp2_extpri *extpri,
                                                                        int ignore_client_signal);

bool http2_turns_are_needed(void)
{
    return nghttp2_version(0x014100) && nghttp2_session_get_extpri_stream_priority;
}

/* Sets whether a stream is incremental, and keeps the urgency that its client has requested. Returns true if
 * the stream exists and has changed. */
static bool set_incremental(nghttp2_session *frames, int32_t id, bool is_incremental)
{
    nghttp2_extpri priority = {0};
    if (nghttp2_session_get_extpri_stream_priority(frames, &priority, id) || priority.inc == is_incremental)
        return false;
    priority.inc = is_incremental;
    return nghttp2_session_change_extpri_stream_priority(frames, id, &priority, 0) == 0;
}

int http2_turns_on_frame_sent(nghttp2_session *frames, const nghttp2_frame *frame, void *context)
{
    struct session *session = context;
    if (frame->hd.type != NGHTTP2_DATA)
        return 0;
    int32_t id = frame->hd.stream_id;
    size_t served_count = session->served_ids.size / sizeof id;
    /* The second condition bounds the list, since a client can remove the mark of a stream repeatedly. */
    if (id > session->round_last_id || served_count > 2 * session->stream_count) {
        for (size_t i = 0; i < served_count; i++)
            set_incremental(frames, ((const int32_t *)session->served_ids.data)[i], false);
        hive_buffer_clear(&session->served_ids);
        session->round_last_id = nghttp2_session_get_last_proc_stream_id(frames);
    }
    if (!(frame->hd.flags & NGHTTP2_FLAG_END_STREAM) && set_incremental(frames, id, true))
        hive_buffer_append(&session->served_ids, &id, sizeof id);
    return 0;
}
