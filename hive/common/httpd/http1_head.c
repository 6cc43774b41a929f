/* Finds the faults of a request's head that libmicrohttpd hides, or cannot survive.
 *
 * libmicrohttpd 0.9.75 accepts many malformed requests: a space before the colon,
 * several Transfer-Encoding headers, a bare CR, a folded line. At a NUL byte, it ends the name or value, and
 * ignores the rest of the line.
 *
 * Most of this can be detected in the names and values. Ignored bytes cannot, but they leave a gap:
 * libmicrohttpd keeps the head as it was received, replaces the byte behind each part with a NUL, and
 * returns pointers to the parts. So each part must begin where the previous one ends, plus the
 * separator. Versions from 1.0 on may rearrange the head, so positions are not compared there. They reject
 * these requests themselves in their strict mode, which http1.c selects. */
#include "httpd/http1_parts.h"
#include "httpd/request_head.h"

struct reading {
    struct head head;
    /* The address at which the next header must begin, or NULL if positions are not compared. */
    const char *next;
};

static enum MHD_Result read_header(void *context, enum MHD_ValueKind kind, const char *name,
                                   size_t name_bytes, const char *value, size_t value_bytes)
{
    struct reading *reading = context;
    (void)kind;
    if (!value) {
        value = "";
        value_bytes = 0;
    }
    if (reading->next && (name != reading->next || value < name + name_bytes + 1))
        reading->head.fault = "a header contains a NUL byte, or continues on a second line";
    else if (reading->next)
        reading->next = value + value_bytes + 2; /* CR LF */
    request_head_add(&reading->head, name, name_bytes, value, value_bytes);
    return reading->head.fault ? MHD_NO : MHD_YES;
}

/* Returns true if the parts of the request line are not adjacent, or the version has a wrong length. */
static bool has_gap_in_line(const struct hive_request *request)
{
    return request->target_text != request->method + strlen(request->method) + 1 ||
           request->version != request->target_text + request->target.sent_bytes + 1 ||
           strlen(request->version) != 8;
}

#define FIELD_BYTES       64 /* what libmicrohttpd needs for each header, cookie and parameter */
#define ANSWER_HEAD_BYTES 2048

/* Returns true if the connection's memory has room for the head of an answer, beside the request's head, its
 * fields and a copy of its cookies. Without that room, libmicrohttpd would close the connection after the
 * request has been carried out. */
static bool has_room_for_answer(struct MHD_Connection *handle, size_t head_bytes)
{
    const char *cookies = MHD_lookup_connection_value(handle, MHD_HEADER_KIND, MHD_HTTP_HEADER_COOKIE);
    int fields = MHD_get_connection_values(handle, MHD_HEADER_KIND, NULL, NULL) +
                 MHD_get_connection_values(handle, MHD_COOKIE_KIND, NULL, NULL) +
                 MHD_get_connection_values(handle, MHD_GET_ARGUMENT_KIND, NULL, NULL);
    return head_bytes + (cookies ? strlen(cookies) : 0) + (size_t)fields * FIELD_BYTES + ANSWER_HEAD_BYTES <=
           HIVE_CONNECTION_BYTES;
}

static enum MHD_Result add_field_bytes(void *context, enum MHD_ValueKind kind, const char *name,
                                       size_t name_bytes, const char *value, size_t value_bytes)
{
    bool is_one_line = (uintptr_t)value > (uintptr_t)name; /* then the blanks between them count, too */
    (void)kind;
    *(size_t *)context +=
        FIELD_BYTES + (is_one_line ? (uintptr_t)value - (uintptr_t)name : name_bytes) + value_bytes;
    return MHD_YES;
}

bool http1_check_trailers(struct hive_request *request)
{
    size_t bytes = 0;
    MHD_get_connection_values_n(request->connection->handle, MHD_FOOTER_KIND, add_field_bytes, &bytes);
    return bytes <= ANSWER_HEAD_BYTES / 2 ||
           request_head_refuse(request, MHD_HTTP_REQUEST_HEADER_FIELDS_TOO_LARGE, "bad-request",
                               "the trailers are too long");
}

bool http1_check_head(struct hive_request *request)
{
    struct MHD_Connection *handle = request->connection->handle;
    size_t head_bytes = MHD_get_connection_info(handle, MHD_CONNECTION_INFO_REQUEST_HEADER_SIZE)->header_size;
    if (!request_head_check_size(request, head_bytes))
        return false;
    if (!has_room_for_answer(handle, head_bytes))
        return request_head_refuse(request, MHD_HTTP_REQUEST_HEADER_FIELDS_TOO_LARGE, "bad-request",
                                   "there are too many headers, or too many bytes of cookies");
    struct reading reading = {.head.fault = request_head_fault_of_line(request)};
    struct head *head = &reading.head;
    if (request->server->http1->compares_positions)
        reading.next = request->version + strlen(request->version) + 2;
    if (reading.next && has_gap_in_line(request))
        head->fault =
            "the request line must be METHOD TARGET HTTP/1.1, with single spaces and without NUL bytes";
    if (!head->fault)
        MHD_get_connection_values_n(handle, MHD_HEADER_KIND, read_header, &reading);
    if (!head->fault && reading.next && reading.next + 2 != request->method + head_bytes)
        head->fault = "a header contains a NUL byte, or a line does not end with CR LF";
    request->has_open_body = head->encodings > 0;
    return request_head_check(request, head);
}
