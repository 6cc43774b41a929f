/* GET /services: the addresses of the ready instances. The formats of Traefik's HTTP provider and of
 * Prometheus's HTTP discovery are made from the same document. */
#include "api/answer.h"
#include "api/routes.h"
#include "api/task_fields.h"
#include "base/json.h"
#include "hive/address.h"
#include "hive/memory.h"
#include "scheduler/controller.h"
#include "scheduler/publisher.h"

struct listing {
    const struct fsm *fsm;
    struct controller *controller;
    bool keeps_unhealthy; /* list unhealthy instances too: Prometheus needs them most */
    bool skips_unhealthy; /* omit those of the present service, as it has healthy ones */
    bool has_full_names;
    const char *name, *port; /* the service and port to list, or NULL for all */
    cJSON *services;
    cJSON *ports; /* the endpoints of the present service */
};

/* Returns the member `name` of the object, after adding it as an empty object if it is missing. */
static cJSON *object_in(cJSON *object, const char *name)
{
    cJSON *found = cJSON_GetObjectItemCaseSensitive(object, name);
    return found ? found : cJSON_AddObjectToObject(object, name);
}

/* Returns the member `name` of the object, after adding it as an empty array if it is missing. */
static cJSON *array_in(cJSON *object, const char *name)
{
    cJSON *found = cJSON_GetObjectItemCaseSensitive(object, name);
    return found ? found : cJSON_AddArrayToObject(object, name);
}

static cJSON *append_object(cJSON *array)
{
    cJSON *object = cJSON_CreateObject();
    cJSON_AddItemToArray(array, object);
    return object;
}

static bool matches(const char *wanted, const char *name)
{
    return !wanted || strcmp(wanted, name) == 0;
}

static bool add_instance(const struct fsm_task *task, void *context)
{
    const struct listing *listing = context;
    struct hive_address address;
    char id[HIVE_ID_BYTES], text[HIVE_ADDRESS_BYTES];
    if (!fsm_task_is_ready(task) || hive_address_parse(task->drone, &address, NULL) ||
        (listing->skips_unhealthy && controller_count_unhealthy(listing->controller, task)))
        return true;
    fsm_task_id(task->number, id);
    cJSON *ports = task_fields_ports(task->ports);
    for (const cJSON *port = ports->child; port; port = port->next) {
        if (!matches(listing->port, port->string))
            continue;
        address.port = (uint16_t)port->valueint;
        hive_address_format(&address, text);
        cJSON *endpoint = append_object(array_in(listing->ports, port->string));
        cJSON_AddStringToObject(endpoint, "address", text);
        cJSON_AddStringToObject(endpoint, "task", id);
    }
    cJSON_Delete(ports);
    return true;
}

static bool add_service(const struct fsm_task *task, void *context)
{
    struct listing *listing = context;
    char id[HIVE_ID_BYTES];
    if (task->state != FSM_TASK_SERVICE)
        return true;
    fsm_task_id(task->number, id);
    if (!matches(listing->name, id) && !fsm_name_matches(listing->name, task->application, task->name))
        return true;
    char label[FSM_FULL_NAME_BYTES];
    fsm_task_label(listing->fsm, task, label);
    if (listing->has_full_names && *task->application && *task->name)
        snprintf(label, sizeof label, "%s/%s", task->application, task->name);
    cJSON *spec = hive_json_parse_object(task->spec.data, task->spec.size, NULL);
    cJSON *service = append_object(listing->services), *publish = publisher_read_ports(task->spec);
    const cJSON *port;
    cJSON_AddStringToObject(service, "id", id);
    cJSON_AddStringToObject(service, "name", *label ? label : id);
    cJSON_AddNumberToObject(service, "replicas", task->replicas);
    uint32_t healthy = fsm_ready_instances(listing->fsm, task->number) -
                       controller_count_unhealthy(listing->controller, task);
    listing->skips_unhealthy = healthy && !listing->keeps_unhealthy;
    cJSON_AddNumberToObject(service, "running", healthy);
    cJSON_AddItemToObject(service, "publish", publish ? publish : cJSON_CreateObject());
    listing->ports = cJSON_AddObjectToObject(service, "endpoints");
    cJSON_ArrayForEach(port, cJSON_GetObjectItemCaseSensitive(spec, "ports")) {
        if (cJSON_IsString(port) && matches(listing->port, port->valuestring))
            array_in(listing->ports, port->valuestring);
    }
    fsm_task_each_instance(listing->fsm, task->number, add_instance, listing);
    cJSON_Delete(spec);
    return true;
}

/* Adds one port of a service to a document in another format. */
typedef void convert_port(cJSON *document, const char *service, const cJSON *port);

/* Adds one port of a service to Traefik's configuration, as a load balancer over its endpoints. It adds no
 * routers, since what is exposed is the user's decision. Sections are created only as needed, because Traefik
 * refuses empty ones. */
static void add_for_traefik(cJSON *document, const char *service, const cJSON *port)
{
    char *name = hive_format("%s-%s", service, port->string);
    cJSON *entry = object_in(object_in(object_in(document, "http"), "services"), name);
    cJSON *servers = array_in(object_in(entry, "loadBalancer"), "servers");
    for (const cJSON *endpoint = port->child; endpoint; endpoint = endpoint->next) {
        char *url = hive_format("http://%s", json_text(endpoint, "address"));
        cJSON_AddStringToObject(append_object(servers), "url", url);
        free(url);
    }
    free(name);
}

static void add_for_prometheus(cJSON *document, const char *service, const cJSON *port)
{
    for (const cJSON *endpoint = port->child; endpoint; endpoint = endpoint->next) {
        cJSON *group = append_object(document);
        cJSON_AddItemToArray(array_in(group, "targets"), cJSON_CreateString(json_text(endpoint, "address")));
        cJSON *labels = object_in(group, "labels");
        cJSON_AddStringToObject(labels, "service", service);
        cJSON_AddStringToObject(labels, "__meta_hive_port", port->string);
        cJSON_AddStringToObject(labels, "__meta_hive_task", json_text(endpoint, "task"));
    }
}

/* Adds each service that is listed as APPLICATION/NAME to Traefik's configuration under its name alone, too.
 * If several have a name, the oldest gets it, so that a router does not lose its service when another
 * application adds one of that name. */
static void add_short_names(cJSON *document, const cJSON *services)
{
    cJSON *taken = cJSON_CreateObject();
    for (const cJSON *service = services->child; service; service = service->next) {
        const char *slash = strchr(json_text(service, "name"), '/');
        if (!slash || cJSON_GetObjectItemCaseSensitive(taken, slash + 1))
            continue;
        cJSON_AddNullToObject(taken, slash + 1);
        for (const cJSON *port = cJSON_GetObjectItemCaseSensitive(service, "endpoints")->child; port;
             port = port->next)
            add_for_traefik(document, slash + 1, port);
    }
    cJSON_Delete(taken);
}

/* Answers with the list of services, written into the empty `document`, which it takes over. `convert` adds
 * each port in another format; if it is NULL, the answer has Hive's own format. */
static void reply(struct hive_request *request, const struct queen_answer *answer, cJSON *document,
                  convert_port *convert)
{
    bool has_full_names = false;
    if (answer_unless_done(request, answer) || !answer_flag(request, "full_names", &has_full_names)) {
        cJSON_Delete(document);
        return;
    }
    const struct node *node = hive_request_context(request);
    struct listing listing = {.fsm = answer->fsm,
                              .controller = node->controller,
                              .keeps_unhealthy = convert == add_for_prometheus,
                              .has_full_names = has_full_names,
                              .name = hive_request_query(request, "name"),
                              .port = hive_request_query(request, "port"),
                              .services = cJSON_CreateArray()};
    fsm_task_each_unfinished(answer->fsm, add_service, &listing);
    if (convert) {
        for (const cJSON *service = listing.services->child; service; service = service->next)
            for (const cJSON *port = cJSON_GetObjectItemCaseSensitive(service, "endpoints")->child; port;
                 port = port->next)
                convert(document, json_text(service, "name"), port);
        if (convert == add_for_traefik && !has_full_names)
            add_short_names(document, listing.services);
        cJSON_Delete(listing.services);
    } else {
        cJSON_AddItemToObject(document, "services", listing.services);
    }
    answer_document(request, document);
}

static void on_list(const struct queen_answer *answer, void *request)
{
    reply(request, answer, cJSON_CreateObject(), NULL);
}

static void on_traefik(const struct queen_answer *answer, void *request)
{
    reply(request, answer, cJSON_CreateObject(), add_for_traefik);
}

static void on_prometheus(const struct queen_answer *answer, void *request)
{
    reply(request, answer, cJSON_CreateArray(), add_for_prometheus);
}

void handle_list_services(struct hive_request *request, void *context)
{
    answer_from_state(request, context, on_list);
}

void handle_list_traefik_services(struct hive_request *request, void *context)
{
    answer_from_state(request, context, on_traefik);
}

void handle_list_prometheus_targets(struct hive_request *request, void *context)
{
    answer_from_state(request, context, on_prometheus);
}
