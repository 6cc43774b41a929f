/* The table of the client verbs, with their help texts. */
#include "cli/cli.h"

#define VERB(verb) .name = #verb, .options = cli_##verb##_options, .run = cli_##verb

const struct hive_command cli_verbs[] = {
    {VERB(append), .text_argument = 1, .completion = "PUT|GET|DELETE key -",
     .summary = "Append an entry to the replicated log", .synopsis = "WORD...",
     .description =
         "Appends one entry, the words with spaces between them, and prints the answer of the state machine "
         "once the entry is applied. Without a program of your own ('hive --queen --state-machine'), an "
         "entry is a statement for the key-value store: PUT KEY VALUE, GET KEY or DELETE KEY. If the state "
         "machine answers with an error, also for a missing key, the exit status is 1.",
     .arguments_min = 1, .arguments_max = -1,
     .examples = "hive append PUT pizzatoppings pepperoni cheddar\n    Set a key; 'hive get pizzatoppings' "
                 "reads it\n"},
    {VERB(apply), .known_as = "compose deploy up", .completion = "file -",
     .summary = "Start or update the services and jobs of a file", .synopsis = "[FILE]",
     .description = "Checks FILE, which is YAML or JSON (default: hive.yaml; '-' is standard input). Then "
                    "creates what is missing and updates what differs, in the order of 'depends_on'. If it "
                    "is interrupted, the next run continues. See docs/applications.md.",
     .arguments_max = 1,
     .examples = "hive apply hive.yaml --wait\n    Start the application, and wait until it is ready\nhive "
                 "apply --dry-run --prune\n    Show what would be created, updated and stopped\n"},
    {VERB(apps), .known_as = "app applications stack",
     .summary = "Show the services and jobs of applications", .synopsis = "[NAME]",
     .description = "Prints one row for each service and job that 'hive apply' has started, of the "
                    "application NAME or of all. 'hive tasks SERVICE' lists the instances.",
     .arguments_max = 1, .examples = "hive apps shop\n    Show how the application shop is doing\n"},
    {VERB(backup), .completion = "directory -", .summary = "Save keys, tasks, certificates and all data",
     .synopsis = "FOLDER",
     .description = "Adds a directory to FOLDER with all that is needed after the loss of every machine: a "
                    "snapshot, the certificate authority with the token, and the data of all services. One "
                    "instance after the other is stopped while its data is read. If anything cannot be "
                    "saved, or FOLDER hangs for a minute, no backup is added. Exit status 8: the backup is "
                    "complete, but an instance has not started again.\n\nA backup waits while another "
                    "command saves or moves the same data. That wait counts towards --timeout only while the "
                    "other copy does not advance. See docs/backups.md.",
     .arguments_min = 1, .arguments_max = 1,
     .examples = "hive backup /mnt/backups --keep 7\n    Add a backup, and keep the newest seven\n"},
    {VERB(data), .known_as = "volume volumes",
     .completion = "move|save|restore|adopt|delete|abandon|discard|confirm - drone|file drone -",
     .summary = "List and manage the data of services", .synopsis = "[ACTION NAME …]",
     .description =
         "Each instance of a service with --data has a directory in the --data-dir of its drone. "
         "It stays when the service is stopped, and the next service with that name and "
         "application gets it. The list has every copy, with its size and condition. An instance "
         "starts only on the current one; see docs/data.md.\n\n"
         "'move NAME DRONE' stops the instance, copies and verifies its files, and starts it on "
         "that drone. If it is interrupted, repeat it. 'save NAME FILE' stops it while the "
         "files are written to a tar file. 'restore NAME FILE [DRONE]' restarts it on the files "
         "of one, and keeps the previous copy. FILE can be -. A move or a save waits while another "
         "command copies the same data.\n\n"
         "'adopt NAME DRONE [DIRECTORY]' makes another copy the current one, and restarts the "
         "instance on it. "
         "'delete' removes one that no instance uses, as soon as its drone can be reached. "
         "'abandon' is for a drone that will not return: the cluster forgets the directory, and "
         "its instance starts again with an empty one. Its files stay.\n\n"
         "'discard NAME DRONE [DIRECTORY]' deletes a copy that is not the current one. In a restored "
         "cluster, new data waits for the drones of the backup; 'confirm' ends that wait.",
     .arguments_max = 4,
     .examples = "hive data move redis.1 d2\n    Move an instance with its data\n"
                 "hive data save redis.1 redis.tar\n    Back it up\n"
                 "hive stop --wait redis && hive data delete redis.1\n    Remove a service and its data\n"},
    {VERB(del), .completion = "key", .summary = "Remove keys from the store",
     .synopsis = "KEY | --prefix PREFIX | --all",
     .description = "If the answer is lost, the removal is sent again, but applied only once: see 'hive put "
                    "--help'. With --prefix, up to 2048 keys are removed in one step. If it cannot be "
                    "finished, the exit status is 8. --if-match and --idempotency-key are for a single KEY."
                    "\n\n--prefix and --all spare the keys of 'hive lock' and 'hive elect' that are held, "
                    "and name them.",
     .arguments_max = 1,
     .examples = "hive del greeting\n    Remove the key, whatever it holds\nhive del --prefix tmp/\n    "
                 "Remove all keys that start with tmp/\n"},
    {VERB(down), .completion = "file -", .summary = "Stop the services and jobs of a file",
     .synopsis = "[FILE]",
     .description =
         "Stops all that 'hive apply' has started for the application in FILE (default: hive.yaml), in "
         "reverse order, and waits for its end. The data of services is kept: see 'hive data'.",
     .arguments_max = 1},
    {VERB(drain), .completion = "drone", .summary = "Move the tasks of drones to others",
     .synopsis = "NAME|ADDRESS...",
     .description =
         "A drone that is drained gets no more tasks. Instances of services and programs with --restart go "
         "to other drones, and keep running until one has room. Instances with --data stay, and all other "
         "programs run to their end. This lasts until 'hive drain --undo', or until the drone was away for "
         "so long that it is removed.\n\nWith --wait, prints the progress, and returns once those that had "
         "to move have run elsewhere for 3 seconds. If one keeps failing there, the exit status is 1. If the "
         "drain is undone meanwhile, it is 6.",
     .arguments_min = 1, .arguments_max = -1,
     .examples = "hive drain d2 --wait --timeout 10m\n    Before the machine of d2 is restarted\nhive drain "
                 "d2 --undo\n    After that\n"},
    {VERB(drones), .summary = "List the drones", .synopsis = ""},
    {VERB(elect), .completion = "- command file",
     .summary = "Run a program on one machine at a time, with another one taking over",
     .synopsis = "NAME [--] COMMAND [ARGUMENT...]",
     .description =
         "Waits until it is elected among all that run 'hive elect NAME', then runs COMMAND. "
         "Everything is as with 'hive lock', except for two things. It waits for as long as it "
         "takes, also for a cluster that does not answer yet: --timeout limits only the latter. If "
         "the leadership is lost, COMMAND is ended, and started again once this one is elected "
         "again. 'hive get elect/NAME' shows who leads.\n\nIn a unit of systemd, set "
         "KillMode=mixed: see 'hive lock --help-all'.",
     .arguments_min = 2, .arguments_max = -1, .program_argument = 2,
     .examples = "hive elect reports -- ./make-reports\n    Run it on two machines: one works, the other one "
                 "waits\n"},
    {VERB(exec), .known_as = "shell ssh", .completion = "unfinished command file",
     .summary = "Run a command in an instance of a service", .synopsis = "ID|NAME [--] COMMAND [ARGUMENT...]",
     .description = "Runs COMMAND beside a running program: in its directory or container, with its "
                    "variables and limits, and as its user. Of a service, it takes a healthy instance; an ID "
                    "selects one. The cluster's token is needed.\n\nThe exit status is that of COMMAND; 128 "
                    "+ N after signal N; 126 or 127 if it cannot be run; and 125 if there is no result. "
                    "COMMAND is stopped if this program or the instance ends.",
     .arguments_min = 2, .arguments_max = -1, .program_argument = 2,
     .examples = "hive exec web -- sh\n    Open a shell\nhive exec db -- psql -p '$PORT_sql' < schema.sql\n  "
                 "  Pass a file on as its input\n"},
    {VERB(get), .known_as = "cat keys list ls", .completion = "key",
     .summary = "Print the value of a key, or list keys", .synopsis = "[KEY]",
     .description =
         "Prints the value as it is. On a terminal only, control characters are escaped and a newline is "
         "added. ('while read' skips a last line without one.) Without --stale, the answer includes every "
         "write that was acknowledged before.\n\nA listing of more than 1,000 keys or a few MB is read in "
         "pages, so it may show a part of a transaction that is made meanwhile. For the values of one "
         "moment, "
         "use 'hive txn get', or a backup.",
     .arguments_max = 1,
     .examples = "hive get greeting\n    Print one value\nhive get --prefix config/\n    List the keys that "
                 "start with config/\n"},
    {VERB(lease), .completion = "grant|renew|revoke renew:lease|revoke:lease -",
     .summary = "Grant, renew, revoke or list leases", .synopsis = "[grant TIME | renew ID | revoke ID]",
     .description = "Keys that are written with 'hive put --lease ID' are deleted once the lease has ended: "
                    "TIME after it was granted or renewed, or later if the leader changes. 'grant' prints "
                    "the ID. Without arguments, lists "
                    "the leases. For a single key, 'hive put --ttl TIME' is enough.",
     .arguments_max = 2,
     .examples = "hive put --lease $(hive lease grant 30s) nodes/$(hostname) up\n    A key that disappears "
                 "unless 'hive lease renew' is called in time\n"},
    {VERB(lock), .completion = "- command file", .summary = "Run a program while holding a lock",
     .synopsis = "NAME [--] COMMAND [ARGUMENT...]",
     .description =
         "Waits until nobody else holds the lock, runs COMMAND, releases the lock, and exits with the exit "
         "status of COMMAND, or with 128 + N if signal N has ended it. With --timeout, waits for no longer "
         "than that, and exits with 6 if somebody else still has it. Status 4 means that COMMAND was not "
         "run, but the lock may stay taken for --ttl. Those who wait get it in order of "
         "arrival.\n\nIf a signal ends COMMAND, or this program gets SIGTERM, SIGINT, SIGHUP or SIGQUIT, or "
         "COMMAND fails after another signal, all its processes are ended before the lock is released: those "
         "that outlive COMMAND get SIGKILL after two thirds of --ttl (at once if the lock is lost), so let a "
         "wrapper script use 'exec'. "
         "The lock is also released if this program is killed or its machine fails, after --ttl; programs "
         "that COMMAND has started may still run then. If the cluster cannot be reached for so long that the "
         "lock may be lost, COMMAND gets SIGTERM, then SIGKILL before that time is over, and the exit status "
         "is 125.\n\nThe lock is the key lock/NAME. Deleting it by name breaks the lock: the next holder "
         "starts, while COMMAND gets SIGTERM at once, and SIGKILL within 2 seconds."
         "\n\nCOMMAND finds a number in $HIVE_FENCE, which is higher for each "
         "holder of the lock. Storage that refuses lower numbers is safe from a holder that was "
         "frozen.\n\nSignals that would end this program are passed on to COMMAND, so send them to this "
         "process only, and not to its group (KillMode=mixed for systemd). Otherwise COMMAND gets them "
         "twice, which many programs take as the order to end at once. Only root can kill what sudo has "
         "started: write 'sudo hive lock', and not 'hive lock NAME sudo'.\n\nOptions such as --cluster are "
         "not passed on. If COMMAND uses hive, too, choose the cluster with $HIVE_CLUSTER or $HIVE_CONNECT.",
     .arguments_min = 2, .arguments_max = -1, .program_argument = 2,
     .examples = "hive lock deploy -- ./deploy.sh\n    Only one deployment at a time, on whatever machine\n"},
    {VERB(logs), .known_as = "attach tail", .completion = "task -",
     .summary = "Print the output of a task's program", .synopsis = "ID|NAME",
     .description =
         "Prints what the program of a task has written to its standard output and error. NAME "
         "means the service or schedule with this name, or else the newest such task. "
         "The output is on the task's drone, which keeps "
         "the last 4 to 8 MiB, and drops the output of old tasks when it needs the space. After a "
         "restart, the output is that of the last attempt.\n\nWith --json, each part of the output "
         "is an object in a line of its own, with the number of the attempt and of the first byte.",
     .arguments_min = 1, .arguments_max = 1,
     .examples = "hive logs -f -n 20 web\n    The last 20 lines, and then new ones until the task ends\n"
                 "hive logs --all -f web\n    All instances of a service, also those of later updates\n"},
    {VERB(members), .summary = "List, add, promote or remove queens, or transfer leadership",
     .synopsis = "[add ADDRESS | promote ID | remove ID | transfer [ID] | init]",
     .description =
         "Without arguments, lists the members of the Raft group. BEHIND is the number of log entries that a "
         "member has not acknowledged, SEEN the time since the leader last heard from it.\n\n'add' adds the "
         "queen at ADDRESS. It must be running and not belong to a group: start it with 'hive --queen "
         "--standby'. (A queen started with --join adds itself.) It becomes a voter once it has caught up "
         "or, with --learner, once it is promoted. 'remove' removes a member, running or not. 'transfer' "
         "makes another queen the leader: the given one, or the most up-to-date one.\n\n'init' forms a "
         "new cluster of queens that were all started with --join and each other's addresses. Unlike with "
         "--queen-list, they never form one by themselves, even if all their disks are lost. It changes "
         "nothing if the cluster exists.\n\nA member is given by "
         "its id or address, or in a local cluster its name, such as q2. Changes are made one at a time. "
         "Exit status 4 means that the answer was lost: "
         "check with 'hive members' before you repeat the change.",
     .arguments_max = 2,
     .completion = "add|init|promote|remove|transfer promote:member|remove:member|transfer:member -",
     .examples = "hive members\n    List the members\nhive members add --wait 10.0.0.4:8080\n    Add a "
                 "queen, and wait until it has a vote\nhive members remove 10.0.0.2:8080\n    Remove a "
                 "queen, running or not\nhive members transfer\n    Make another queen the leader\n"},
    {VERB(put), .known_as = "set", .text_argument = 2, .completion = "key -",
     .summary = "Write a value to a key", .synopsis = "KEY [VALUE]",
     .description =
         "Without VALUE, or if it is \"-\", the value is read from standard input. It may be any bytes, up "
         "to 1 MiB. If a script's value may begin with \"-\", pass it that way: printf %s \"$value\" | hive "
         "put KEY"
         "\n\nIf the leader dies or its answer is lost, the write is sent again until --timeout has "
         "passed, but for no longer than 30 s. Each attempt has the same idempotency key, so the write is "
         "applied only once. Exit status 4 means that the outcome is still unknown: the value may or may not "
         "have been written, or may be written later. Check with 'hive get' before you repeat the command, "
         "as that would be a new write.",
     .arguments_min = 1, .arguments_max = 2,
     .examples =
         "hive put greeting hello\n    Write a short value\nhive put logo < logo.png\n    Write a file\nhive "
         "put --if-match 12 greeting hi\n    Write only if the key has not changed since index 12\n"},
    {VERB(replica), .summary = "Run a replica of the key-value store in a simulated network",
     .synopsis = "PORT ID OTHER_ID...",
     .description =
         "For courses: the program that starts the replicas is the network between them. It listens on UDP "
         "port PORT of this machine, and carries JSON messages between replicas and clients, or loses them. "
         "IDs have four hexadecimal digits. Called by the name 3700kvstore, 'hive' is this command.\n\nA "
         "replica that keeps its log in memory must not be started again in the same group.",
     .arguments_min = 2, .arguments_max = -1,
     .examples = "hive replica 40001 0000 0001 0002 0003 0004\n    Run the first of five replicas\n"},
    {VERB(restart), .completion = "task", .summary = "Begin tasks again", .synopsis = "ID|NAME...",
     .description =
         "A running program is stopped and started again, perhaps on another drone; one that waits for its "
         "next attempt starts at once. The instances of a service are replaced one after the other. A "
         "schedule starts an extra run. A task "
         "that has ended is submitted again. Prints the id of the task that runs then; with --json, an "
         "object for each.",
     .arguments_min = 1, .arguments_max = -1,
     .examples = "hive restart web\n    Restart the service with this name, or else the newest such task\n"},
    {VERB(restore), .completion = "directory -",
     .summary = "Put the data of a backup back, and start its tasks", .synopsis = "FOLDER",
     .description =
         "First start a new cluster with 'hive --queen --restore FOLDER' or 'launcher --restore "
         "FOLDER', and let its machines join. Then this command copies the data of each service "
         "to a drone, unless one still has it, and releases the tasks. It can be repeated. FOLDER "
         "is that of 'hive backup', which means its newest backup, or one backup in it. "
         "Nothing is restored if an archive or the snapshot does not match the checksums of the backup."
         "\n\nIf a port that the tasks publish is in use on this machine, and a node of another cluster runs "
         "here, that node gets 15 s to join, regardless of --timeout. Otherwise, the tasks stay held, and "
         "the exit status is 6. Before a drill, read docs/backups.md.",
     .arguments_min = 1, .arguments_max = 1},
    {VERB(rollback), .completion = "service", .summary = "Return a service to an earlier revision",
     .synopsis = "ID|NAME",
     .description =
         "A service keeps its last ten descriptions, which 'hive tasks NAME' lists. This replaces its "
         "instances as an update does; those that still have that revision stay. The number of instances and "
         "their data do not change. If there is no such revision, the exit status is 6. Without --to, it is "
         "also 6 if the last update has failed and is already undone; nothing is changed then.\n\n"
         "Hive undoes a failed update by itself. A script must not roll back after every failure of 'hive "
         "update': if the update was refused, as for a missing file, that removes the good release.",
     .arguments_min = 1, .arguments_max = 1,
     .examples = "hive rollback web --wait\n    Undo the last update\n"},
    {VERB(run), .known_as = "exec", .completion = "command file",
     .summary = "Run a program or a container on one of the drones",
     .synopsis = "[--] PROGRAM [ARGUMENT...] | --image IMAGE [-- ARGUMENT...] | --file FILE",
     .description =
         "Runs PROGRAM without a shell on a drone that was started with --allow exec, as the user of that "
         "drone. The launcher allows it in its own clusters. With --image, runs a container with podman or "
         "docker, on a drone that was started with --allow container. The cluster's token is needed. Prints "
         "the task's id.\n\nThe program starts in an empty directory, which is removed at its end. It has "
         "no input unless you give --pipe. The task ends with the program: other "
         "processes that it leaves behind are stopped. Options after PROGRAM are passed to it.\n\nWith "
         "--wait, prints the program's output instead, and exits with its exit code; with 128 + N if "
         "signal N has ended it; and with 125 if the program was not accepted, if the result or a part of "
         "the output is lost, or if the program exited with 0 only because it was stopped. A wrong option, "
         "such as a bad --cwd, still gives 2. For a service, the exit statuses are the usual ones, such as 6 "
         "if its name is taken or it is stopped. If there is no leader meanwhile, it waits for one. Ctrl-C "
         "ends the waiting, not the task.\n\nThe output contains "
         "the program's standard error, too, so --quiet hides both. --pipe keeps the two apart.",
     .arguments_max = -1, .program_argument = 1,
     .examples =
         "hive run -- sleep 20\n    Run a program\nhive run -w -- sh -c 'hostname; uptime'\n    Run "
         "a shell command, and print its output\nhive run --name files --restart always -- python3 -m "
         "http.server 8000\n    Restart a program whenever it ends, if necessary on another "
         "drone\nhive run --name web --replicas 2 -- python3 -m http.server '$PORT_http'\n    Run a "
         "service of two instances, each on a free port\nhive run --image docker.io/library/nginx "
         "--name proxy\n    Run a container, on a drone that was started with --allow container\n"},
    {VERB(scale), .completion = "service -", .summary = "Change the number of instances of a service",
     .synopsis = "ID|NAME N",
     .description = "Services are started with 'hive run --replicas'. If there are too many instances, those "
                    "that are not ready or not reachable are stopped first. With --data, the last ones are "
                    "stopped, and their data is kept.",
     .arguments_min = 2, .arguments_max = 2, .examples = "hive scale web 5\n    Run five instances\n"},
    {VERB(services), .completion = "service -",
     .summary = "List the addresses of the ready instances of services", .synopsis = "[ID|NAME]",
     .description = "Prints a row for each port of a service. An instance is ready if it runs, has passed "
                    "its health check, and is not being stopped.\n\nTraefik and Prometheus can poll the same "
                    "list from any queen, at /services/traefik and /services/prometheus.",
     .arguments_max = 1,
     .examples = "hive services --port metrics --format prometheus\n    Targets for Prometheus\n"},
    {VERB(snapshot), .summary = "Save or verify a backup of the cluster's state",
     .synopsis = "save|verify FILE",
     .description =
         "'save' gets a snapshot from the leader, with every write that was acknowledged before. "
         "FILE appears only once it is complete and its checksums are right. If FILE is \"-\", it is "
         "written to standard output, unchecked. 'verify' loads a file into memory, as a queen would, and "
         "shows what it "
         "contains; it needs no cluster. Both also work on the data directory of a stopped queen, "
         "including all entries of its log: 'verify DIR' and 'save FILE --data-dir DIR', where FILE cannot "
         "be \"-\". They open DIR as a starting queen does, which removes an incomplete last write, and a "
         "damaged snapshot that is not needed.\n\nTo start a new cluster from a backup, use 'launcher "
         "--restore FILE' or 'hive --queen --restore FILE'. A snapshot does not contain the data of "
         "services: 'hive backup' saves everything, and 'verify FOLDER' checks all files of its newest "
         "backup. It exits with 8 if that backup has left out data or has no checksums. See docs/backups.md.",
     .arguments_min = 2, .arguments_max = 2,
     .examples = "hive snapshot save hive.snapshot\n    Save a backup\nhive snapshot verify hive.snapshot\n  "
                 "  Check it, and show what it contains\n",
     .completion = "save|verify file -"},
    {VERB(status), .known_as = "health info nodes top", .summary = "Show queens and drones", .synopsis = "",
     .description = "Queries all known queens at once. The exit status is 3 if there is no leader."},
    {VERB(stop), .known_as = "kill", .completion = "unfinished", .summary = "Stop tasks",
     .synopsis = "ID|NAME...",
     .description =
         "By default, a program gets SIGTERM, with all processes that it has started, and SIGKILL if it "
         "still "
         "runs after its grace period ('hive run --grace'). A stopped task is not restarted. Without "
         "--wait, the command returns before its end.",
     .arguments_min = 1, .arguments_max = -1,
     .examples = "hive stop web\n    Stop the service with this name, or else the newest such task\n"},
    {VERB(submit), .text_argument = 1, .summary = "Submit a text that a drone prints; 'run' is for programs",
     .synopsis = "TEXT...",
     .description =
         "A drone prints TEXT into its log. To run a program, use 'hive run'. The command prints the task's "
         "id. If the leader dies or its answer is lost, the task is sent again until --timeout has passed, "
         "but for no longer than 30 s, and created only once. With --idempotency-key you can safely repeat "
         "the command yourself.\n\nAn accepted task is never lost. Exit status 9 means that it was "
         "accepted, but its result is not known yet.",
     .arguments_min = 1, .arguments_max = -1,
     .examples = "hive submit --wait hello\n    Print hello on a drone, and wait until that is done\nhive "
                 "submit --idempotency-key report-7 \"print the report\"\n    Repeating this within ten "
                 "minutes creates no second task\n"},
    {VERB(tasks), .known_as = "describe inspect jobs ps", .completion = "release|task held",
     .summary = "List tasks, show one, or release tasks held after a restore",
     .synopsis = "[ID|NAME | release ID|NAME... | release --all]",
     .description = "Without an argument, lists the tasks. With one, shows its state, its attempts or "
                    "instances, and what it waits for.\n\n"
                    "After a restore from a backup, all unfinished tasks are 'held', because the original "
                    "cluster may still run them. 'release' lets them start.",
     .arguments_max = -1,
     .examples = "hive tasks web\n    Show the service or the newest task with this name, and what has "
                 "become of each attempt\nhive tasks --wait task-12\n    Wait until it is finished, then "
                 "show it\nhive tasks --wait\n    Follow the list; into a pipe or file, with a line for each "
                 "change\nhive tasks release --all\n    Start all tasks that are held after a restore\n"},
    {VERB(token), .completion = "rotate|new file -", .summary = "Show how other machines join the cluster",
     .synopsis = "[rotate | new DIR]",
     .description = "Prints a command for a machine that becomes a queen, and one for a drone. Their tokens "
                    "let a machine get a certificate, and are valid until 'hive token rotate' replaces them. "
                    "Machines that have joined do not need them any more.\n\n'hive token new' writes a new "
                    "token and certificate authority for the whole cluster to DIR, and changes nothing else. "
                    "After a leak, they replace the old ones: see docs/leak.md.",
     .arguments_max = 2,
     .examples = "hive token\n    Show the commands\nhive token rotate\n    Replace the tokens, if others "
                 "may have seen them\nhive token new secrets\n    Make the files that replace all secrets\n"},
    {VERB(trace), .summary = "Show the way of an entry through the queens", .synopsis = "INDEX",
     .description = "Shows when each queen has received, appended, sent, synced, confirmed, committed, "
                    "applied and answered an entry of the log, with the delay after the step before. INDEX "
                    "is what 'hive put' prints. The queens remember the last few thousand steps.",
     .arguments_min = 1, .arguments_max = 1,
     .examples = "hive trace 42\n    Show what happened to entry 42\n"},
    {VERB(txn), .completion = "if|put|del|get key -",
     .summary = "Change and read several keys in one step, if conditions hold",
     .synopsis = "[if KEY CONDITION]... [then] OPERATION... [else OPERATION...] | --file FILE",
     .description =
         "All of it is done at once, or nothing. An OPERATION is 'put KEY VALUE', 'del KEY' or "
         "'get KEY'. 'put' and 'del' print what those commands do, but a missing key is no error. 'get' "
         "prints the value from before the transaction and a line break, or an empty line if there is no "
         "such key. "
         "For values with several lines, use --json. A CONDITION is 'index N' (the key was last changed at "
         "index N), "
         "'value VALUE', 'exists' or 'absent'.\n\nIf a condition does not hold, the operations "
         "after 'else' are done instead, and the exit status is 6. Options must come before the "
         "first word. VALUE may be \"-\": standard input.",
     .arguments_max = -1, .program_argument = 1,
     .examples = "hive txn put a 1 put b 2\n    Write both keys, or none\nhive txn if stock value 7 then put "
                 "stock 6 put sold 1 else get stock\n    Sell one; if the stock has changed, print it\nhive "
                 "txn if job absent then put job $(hostname) del queue/1\n    Take a job from a queue\n"},
    {VERB(update), .completion = "service command file",
     .summary = "Replace the instances of a service, one after the other",
     .synopsis = "ID|NAME [[--] PROGRAM [ARGUMENT...]] | ID|NAME --file FILE",
     .description =
         "Changes what a service or schedule runs: its program, the options of 'hive run' that describe it, "
         "or both. "
         "What is not given stays as it is, unless --image turns a program into a container. --env and "
         "--port add to what there is. Between an option that can be repeated and PROGRAM, write '--'. To "
         "remove an option, use --unset. "
         "The instances are replaced even if nothing has changed. Of two updates at the same moment, one can "
         "undo the other, even if they change different options: 'hive lock' prevents that.\n\n"
         "With --order start-first, an instance is stopped once its replacement has run for 3 seconds. With "
         "stop-first, or without room for both, the replacement starts after its end. If a new instance "
         "fails three times, the service returns to its last good revision, and the exit status of --wait is "
         "1. If another update replaces this one, or the service is stopped meanwhile, it is 6: do not roll "
         "back then.\n\nThe name of a service cannot be changed. 'hive scale' changes the number of "
         "instances, and so does \"replicas\" in a --file. If only that part fails, the exit status is 8.",
     .arguments_min = 1, .arguments_max = -1, .program_argument = 2,
     .examples =
         "hive update web -- python3 -m http.server -d /srv '$PORT_http'\n    Run another program in all "
         "instances\nhive update web --env LEVEL=debug --memory 200\n    Run the same program with other "
         "options\n"},
    {VERB(wait), .summary = "Wait until the cluster is ready", .synopsis = "",
     .description =
         "Returns once there is a leader and, with --queens and --drones, enough of them are ready. The "
         "leader counts once a majority has answered it since the command began. A queen counts once it has "
         "answered, too, and has the entries that the leader had at that time.\n\n"
         "The cluster need not have been started yet. The exit status is 3 if --timeout has passed; with "
         "--json, the type is 'no-leader', or 'not-ready' if only queens or drones are missing. In slow "
         "motion, allow some seconds even for a healthy cluster. For the end of a task, use 'hive tasks "
         "--wait ID'.",
     .examples = "hive wait --drones 3 --timeout 30s\n    At the start of a script\n"},
    {VERB(watch), .text_argument = 1, .completion = "key -",
     .summary = "Print changes of keys as they happen, or run a program at each",
     .synopsis = "[PREFIX | --key KEY] [-- COMMAND [ARGUMENT...]]",
     .description =
         "Prints one line for each change of a key that starts with PREFIX: index, 'put' or 'delete', key "
         "and value, separated by tabs. Control characters are escaped, but backslashes are not: scripts "
         "that need exact values use --json, or COMMAND. The command ends after Ctrl-C, if the reader of its "
         "output ends, or if "
         "no queen answers for 10 s (--timeout), so a service should start it again. To continue later "
         "without a gap, pass the index of the last line to --after; if it was interrupted while it printed "
         "lines with the same index, which are the changes of a transaction, pass one less. If it was "
         "interrupted while it listed all keys, use --list.\n\nIf its queen fails or stops responding, the "
         "command continues at another one after the last index: no change is lost or repeated. If that "
         "queen no longer has all changes since then, the command reports that and lists all keys again, "
         "each as 'entry'. This happens after a long interruption, with an old --after, or after a restore "
         "from a backup. An interrupted listing starts again, also a large one that is read more slowly than "
         "1 KiB/s. Keys that were deleted before a listing are "
         "missing there, without a 'delete': if COMMAND keeps copies, it must remove those itself.\n\n"
         "With --json, each line is an object with an 'event'. Besides put, delete and entry there are: "
         "'start' (changes after this index follow; not with --after or --list), 'listed' (the listing is "
         "complete as of this index; changes follow), 'too-old' (discard all earlier data; a listing "
         "follows) and 'again' (discard the incomplete listing; a new one follows).\n\n"
         "With COMMAND, nothing is printed. It runs once for each "
         "change, one after the other, and gets the value as its standard input, the key in $HIVE_KEY, "
         "'put', 'delete' or 'entry' in $HIVE_EVENT, and the index in $HIVE_INDEX. Its exit status does not "
         "matter, except that 126 and 127 (a program could not be run) end the watch with that status. "
         "To continue later without a gap, it can store $HIVE_AFTER, unless that is empty, for the "
         "next --after. SIGTERM is passed on to all processes of COMMAND, and a second signal kills them.",
     .arguments_max = -1,
     .examples = "hive watch --key config/web -- systemctl reload web\n    Reload a service whenever its "
                 "configuration changes\nhive watch config/\n    Follow all keys that start with "
                 "config/\nhive watch --list --json | jq .\n    List all keys, then follow every change\n"},
    {0},
};
