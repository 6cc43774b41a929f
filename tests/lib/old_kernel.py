"""Imitates an older kernel, or the filter of a container: runs a command for which some system calls fail.

    python3 tests/lib/old_kernel.py ENOSYS|EPERM COMMAND…
"""

import ctypes
import errno
import os
import platform
import struct
import sys

# Calls that were added since Linux 5.1 have the same number on all architectures.
NEWER = {"pidfd_send_signal": 424, "pidfd_open": 434, "close_range": 436}
NUMBERS = NEWER | {"kill": 62 if platform.machine() == "x86_64" else 129}

LOAD_NUMBER, JUMP_IF_EQUAL, RETURN = 0x20, 0x15, 0x06
FAIL, ALLOW = 0x00050000, 0x7FFF0000
PR_SET_SECCOMP, PR_SET_NO_NEW_PRIVS, SECCOMP_MODE_FILTER = 22, 38, 2


def refuse(error, calls=NEWER):
    """From now on the calls fail with this error, such as "ENOSYS", for this process and all that it starts."""
    program = [(LOAD_NUMBER, 0, 0, 0)]
    for call in calls:
        program += [(JUMP_IF_EQUAL, 0, 1, NUMBERS[call]), (RETURN, 0, 0, FAIL | getattr(errno, error))]
    program.append((RETURN, 0, 0, ALLOW))
    code = ctypes.create_string_buffer(b"".join(struct.pack("HBBI", *step) for step in program))
    header = struct.pack("HP", len(program), ctypes.addressof(code))
    prctl = ctypes.CDLL(None, use_errno=True).prctl
    if prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) or prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, header, 0, 0):
        raise OSError(ctypes.get_errno(), "cannot install a seccomp filter")


def prefix(error):
    """The words to put before a command."""
    return [sys.executable, os.path.abspath(__file__), error]


if __name__ == "__main__":
    refuse(sys.argv[1])
    os.execvp(sys.argv[2], sys.argv[2:])
