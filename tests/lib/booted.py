"""Machines on which systemd is process 1. Each has an overlay on a root file system of share/tools/in-debian.

A machine has its own pid, mount, network, cgroup, IPC and host name namespaces, and a control group that is made here. It shares
the kernel, so it gets no real devices, no right to change the clock or modules, and /sys and /proc/sys only to read.
"""

import contextlib
import os
import pathlib
import signal
import subprocess

import pytest
from cluster import PATIENCE_S, await_
from programs import remove_control_group

PATH = "PATH=/usr/sbin:/usr/bin:/sbin:/bin"
COMMAND_S = 3 * PATIENCE_S

# Runs as process 1 in the machine's directory, with the root file system and the host name as its arguments.
BOOT = f"""
hostname "$2"
mount -t overlay overlay -o "lowerdir=$1,upperdir=disk,workdir=work" root
cd root
mount -t proc proc proc
mount --bind -o ro proc/sys proc/sys
mount -t sysfs -o ro sysfs sys
mount -t cgroup2 cgroup2 sys/fs/cgroup
mount -t tmpfs -o mode=755 tmpfs dev
for device in null zero full random urandom tty; do cp -a /dev/$device dev; done
mkdir dev/pts
mount -t devpts -o newinstance,ptmxmode=666 devpts dev/pts
ln -s pts/ptmx dev/ptmx
echo "$2" >etc/hostname
pivot_root . mnt
umount --lazy /mnt
exec env -i container=hive-test {PATH} \
    setpriv --bounding-set -sys_module,-sys_time,-sys_rawio,-sys_boot,-syslog /lib/systemd/systemd
"""


def _own_control_group():
    mounts = [line.split() for line in pathlib.Path("/proc/mounts").read_text().splitlines()]
    mount = next((words[1] for words in mounts if words[2] == "cgroup2"), None)
    if not mount:
        pytest.fail("this machine has no cgroup v2")
    return pathlib.Path(mount + pathlib.Path("/proc/self/cgroup").read_text().rpartition("0::")[2].strip())


class BootedMachine:
    """`host` is one of a Network. The files that differ from `root` are kept in `directory`, also over a reboot."""

    def __init__(self, host, root, directory):
        self.host, self.root, self.directory = host, root, directory
        self.group = _own_control_group() / f"hive-boot-{os.getpid()}-{host.name}"
        self.holder = None  # the parent of systemd, which ends with it
        self.pid = None
        for name in "disk", "work", "root":
            (directory / name).mkdir(parents=True)

    def boot(self):
        """Returns once systemd has started all units."""
        self.group.mkdir()
        isolated = ["unshare", "--pid", "--mount", "--propagation=private", "--uts", "--ipc", "--fork", "--kill-child"]
        in_group = ["sh", "-ec", 'echo 0 >"$0/cgroup.procs"; exec unshare --cgroup "$@"', self.group]
        command = [*self.host.enter, *isolated, *in_group, "sh", "-ec", BOOT, "boot", self.root, self.host.name]
        self.holder = subprocess.Popen(command, cwd=self.directory, stdin=subprocess.DEVNULL, start_new_session=True)
        children = pathlib.Path(f"/proc/{self.holder.pid}/task/{self.holder.pid}/children")
        self.pid = int(await_(children.read_text, f"{self.host.name} has a process 1"))
        await_(lambda: pathlib.Path(f"/proc/{self.pid}/comm").read_text() == "systemd\n", f"systemd runs on {self.host.name}")
        await_(lambda: self.run("systemctl is-system-running").stdout.strip() in ("running", "degraded"), f"{self.host.name} has booted")

    def run(self, script):
        """Runs a shell script as root, in its home directory."""
        enter = ["nsenter", f"--target={self.pid}", "--pid", "--mount", "--net", "--cgroup", "--uts", "--ipc", "--root", "--wd"]
        return subprocess.run([*enter, "env", "-i", PATH, "HOME=/root", "DEBIAN_FRONTEND=noninteractive", "sh", "-ec", f"cd; {script}"],
                              stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=COMMAND_S, check=False)  # fmt: skip

    def do(self, script):
        """The output of a script that must succeed."""
        result = self.run(script)
        assert result.returncode == 0, (self.host.name, script, result.stdout, result.stderr)
        return result.stdout

    def path(self, name):
        """The path under which the test reaches a file of the running machine."""
        return pathlib.Path(f"/proc/{self.pid}/root{name}")

    def reboot(self):
        """Lets systemd stop all units and end, and boots again."""
        self.run("systemctl reboot")  # the command can be ended, too
        self.holder.wait(COMMAND_S)
        self.close()
        self.boot()

    def close(self):
        """Kills all processes of the machine, which also ends its mounts, and removes its control groups."""
        if self.holder and self.holder.poll() is None:
            with contextlib.suppress(ProcessLookupError):
                os.kill(self.pid or self.holder.pid, signal.SIGKILL)
            self.holder.wait()
        self.holder = self.pid = None
        for group, _, _ in os.walk(self.group, topdown=False):
            remove_control_group(group)
