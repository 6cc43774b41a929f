"""Steps of a story that begins on an earlier release, and is upgraded as docs/upgrades.md says.

The folder `installed` has the clients, and a folder of each node's name has its program, as if each had a machine of its own.
These steps have the weight 0, since they are not drawn at random: `draw` puts them in their order.
"""

import copy

from backup_steps import restore_cluster
from step import step
from user import Backup

# Each of these leaves an heir, its original and a replaced copy. In "alone,change_owner,restore", 1.4.0 restores the wrong file.
PASTS = ["alone,restore,change_owner", "shop,restore,change_owner", "shop,change_owner,restore"]
# Steps that also end right on 1.4.0. One of them follows the upgrade of each node.
MEANWHILE = ["move", "stop_and_start", "crash_drone", "crash_queen", "back_up"]
RESTORES = ["back_up", "lose_all_machines", "restore_rows_from_before_upgrade", "restore_cluster_from_before_upgrade"]
QUEENS, DRONES = ["q1", "q2", "q3"], ["d1", "d2"]


def draw(dice):
    """Returns the words of a story up to the end of its upgrade. The clients are upgraded at any time. The user then goes back to
    the earlier release, works on with that, and upgrades again."""
    past, upgrade = dice.choice(PASTS).split(","), []
    nodes = ["upgrade_queen"] * len(QUEENS) + ["upgrade_drone"] * len(DRONES)
    for word in nodes:
        upgrade += [word, dice.choice(MEANWHILE)]
    upgrade.insert(dice.randint(0, len(upgrade)), "upgrade_clients")
    way_back = ["back_up", "go_back", dice.choice(MEANWHILE), *nodes, "upgrade_clients"]
    return [*past, "back_up_before_upgrade", *upgrade, *way_back]


def launch(user, earlier_programs):
    """Installs the earlier release, and starts a cluster of it."""
    shell, nodes = user.shell, QUEENS + DRONES
    user.not_upgraded = {"clients", *nodes}
    user.known.has_first_drones = False  # with --bin, their data is not in the folder of the cluster, where lose_queen looks for it
    shell.define("new", shell.programs)
    shell.define("earlier", earlier_programs)
    shell.define("PATH", f"{shell.home}/installed:{shell.environment['PATH']}", "echo $PWD/installed:$PATH")
    shell.run("cp -r $earlier installed")
    shell.run(f"for node in {' '.join(nodes)}; do mkdir $node && ln installed/hive $node; done")
    programs = " ".join(f"--bin {node}=$PWD/{node}/hive" for node in nodes)
    shell.run(f"{user.launch_command(queens=len(QUEENS))} {programs} --drone-args '--allow exec'")


def upgrade_node(user, node):
    user.shell.run(f"cp --remove-destination $new/hive {node} && launcher restart {node}")
    user.not_upgraded.remove(node)


@step(weight=0)
def back_up_before_upgrade(user):
    user.shell.run("hive backup before")
    user.backup_before_upgrade = Backup("before/[0-9]*", copy.deepcopy(user.known))


@step(weight=0)
def upgrade_queen(user):
    """The leader is upgraded last."""
    leaders = [node["name"] for node in user.shell.peek_json("launcher status")["nodes"] if node.get("role") == "leader"]
    upgrade_node(user, min(user.not_upgraded & set(QUEENS), key=lambda queen: (queen in leaders, queen)))
    user.shell.run(f"hive wait --queens {len(QUEENS)}")


@step(weight=0)
def upgrade_drone(user):
    drone = min(user.not_upgraded & set(DRONES))
    user.shell.run(f"hive drain {drone} --wait --force")
    upgrade_node(user, drone)
    user.shell.run(f"hive drain {drone} --undo && hive wait --drones {len(DRONES)}")


@step(weight=0)
def upgrade_clients(user):
    user.shell.run("cp --remove-destination $new/hive $new/hivetop $new/launcher installed")
    user.not_upgraded.remove("clients")


@step(weight=0)
def go_back(user):
    """The clients, and then one node after the other, return to the earlier release. The rows are checked after each node."""
    user.shell.run("cp --remove-destination $earlier/hive $earlier/hivetop $earlier/launcher installed")
    for node in DRONES + QUEENS:
        user.shell.run(f"cp --remove-destination $earlier/hive {node} && launcher restart {node}")
        user.shell.run(f"hive wait --queens {len(QUEENS)} --drones {len(DRONES)}")
        user.check_services()
    user.not_upgraded = {"clients", *QUEENS, *DRONES}


@step(weight=0)
def restore_rows_from_before_upgrade(user):
    user.restore_database(user.backup_before_upgrade)


@step(weight=0)
def restore_cluster_from_before_upgrade(user):
    user.shell.run("launcher stop")
    restore_cluster(user, user.backup_before_upgrade, "before")
    user.last_backup = None
