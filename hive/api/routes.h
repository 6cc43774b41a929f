/* The handlers of the route table, one file for each resource. Their context is the struct node. */
#ifndef API_ROUTES_H
#define API_ROUTES_H

#include "hive/server.h"

void handle_healthz(struct hive_request *request, void *context);
void handle_readyz(struct hive_request *request, void *context);
void handle_metrics(struct hive_request *request, void *context);
void handle_leader(struct hive_request *request, void *context);
void handle_get_openapi(struct hive_request *request, void *context);

void handle_request_vote(struct hive_request *request, void *context);
void handle_append_entries(struct hive_request *request, void *context);
void handle_install_snapshot(struct hive_request *request, void *context);
void handle_timeout_now(struct hive_request *request, void *context);
void handle_stream(struct hive_request *request, void *context);

void handle_list_members(struct hive_request *request, void *context);
void handle_add_member(struct hive_request *request, void *context);
void handle_init_members(struct hive_request *request, void *context);
void handle_promote_member(struct hive_request *request, void *context);
void handle_transfer_leadership(struct hive_request *request, void *context);
void handle_remove_member(struct hive_request *request, void *context);

void handle_get_authority(struct hive_request *request, void *context);
void handle_make_join_tokens(struct hive_request *request, void *context);
void handle_issue_certificate(struct hive_request *request, void *context);

void handle_register(struct hive_request *request, void *context);
void handle_list_drones(struct hive_request *request, void *context);
void handle_drain_drone(struct hive_request *request, void *context);
void handle_get_drain(struct hive_request *request, void *context);
void handle_forget_drone(struct hive_request *request, void *context);
void handle_undrain_drone(struct hive_request *request, void *context);

void handle_get_faults(struct hive_request *request, void *context);
void handle_put_faults(struct hive_request *request, void *context);
void handle_time_out(struct hive_request *request, void *context);

void handle_submit_task(struct hive_request *request, void *context);
void handle_list_tasks(struct hive_request *request, void *context);
void handle_get_task(struct hive_request *request, void *context);
void handle_release_task(struct hive_request *request, void *context);
void handle_update_task(struct hive_request *request, void *context);
void handle_rollback_task(struct hive_request *request, void *context);
void handle_scale_task(struct hive_request *request, void *context);
void handle_restart_task(struct hive_request *request, void *context);
void handle_stop_task(struct hive_request *request, void *context);
void handle_get_output(struct hive_request *request, void *context);
void handle_run_command(struct hive_request *request, void *context);
void handle_send_input(struct hive_request *request, void *context);
void handle_list_services(struct hive_request *request, void *context);
void handle_list_traefik_services(struct hive_request *request, void *context);
void handle_list_prometheus_targets(struct hive_request *request, void *context);
void handle_report_apply(struct hive_request *request, void *context);
void handle_list_data(struct hive_request *request, void *context);
void handle_get_data(struct hive_request *request, void *context);
void handle_hold_data(struct hive_request *request, void *context);
void handle_confirm_data(struct hive_request *request, void *context);
void handle_adopt_data(struct hive_request *request, void *context);
void handle_list_copies(struct hive_request *request, void *context);
void handle_mark_copy(struct hive_request *request, void *context);
void handle_delete_data(struct hive_request *request, void *context);
void handle_publish(struct hive_request *request, void *context);
void handle_delete_copy(struct hive_request *request, void *context);
void handle_begin_transfer(struct hive_request *request, void *context);
void handle_get_transfer(struct hive_request *request, void *context);
void handle_cancel_transfer(struct hive_request *request, void *context);
void handle_get_archive(struct hive_request *request, void *context);
void handle_put_archive(struct hive_request *request, void *context);
void handle_do_task(struct hive_request *request, void *context);

void handle_put_project(struct hive_request *request, void *context);
void handle_put_piece(struct hive_request *request, void *context);
void handle_get_project(struct hive_request *request, void *context);
void handle_get_piece(struct hive_request *request, void *context);
void handle_prefetch_project(struct hive_request *request, void *context);

void handle_put_key(struct hive_request *request, void *context);
void handle_get_key(struct hive_request *request, void *context);
void handle_delete_key(struct hive_request *request, void *context);
void handle_delete_keys(struct hive_request *request, void *context);
void handle_list_keys(struct hive_request *request, void *context);

void handle_txn(struct hive_request *request, void *context);

void handle_grant_lease(struct hive_request *request, void *context);
void handle_renew_lease(struct hive_request *request, void *context);
void handle_revoke_lease(struct hive_request *request, void *context);
void handle_get_lease(struct hive_request *request, void *context);
void handle_list_leases(struct hive_request *request, void *context);

void handle_append_entry(struct hive_request *request, void *context);
void handle_trace_entry(struct hive_request *request, void *context);
void handle_list_events(struct hive_request *request, void *context);
void handle_get_log(struct hive_request *request, void *context);
void handle_list_decisions(struct hive_request *request, void *context);
void handle_get_motion(struct hive_request *request, void *context);
void handle_list_entries(struct hive_request *request, void *context);

void handle_watch(struct hive_request *request, void *context);
void handle_get_snapshot(struct hive_request *request, void *context);

#endif
