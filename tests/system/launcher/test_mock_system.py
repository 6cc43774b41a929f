"""A new system needs one folder and one registration: tests/mock_system is linked with the unchanged programs."""

import json
import os
import pathlib
import re

from cluster import PATIENCE_S, free_ports
from terminal import HIVETOP

FOLDER = pathlib.Path(__file__).parents[2] / "mock_system"
PROGRAMS = pathlib.Path(HIVETOP).parents[1] / "mock"


def test_a_new_system_starts_and_is_shown(state):
    def run(program, *arguments, status=0):
        path = f"PATH={FOLDER}:{os.environ['PATH']}"
        result = state.run(path, str(PROGRAMS / program), *arguments, program="env")
        assert result.returncode == status, result.stdout + result.stderr
        return result.stdout + result.stderr

    assert "--drones does not apply to Mock" in run("launcher", "--system=mock", "--drones=1", status=2)
    run("launcher", "--system=mock", "--detach", "--queens=3", f"--port-queens={free_ports(3)}")
    try:
        patience = ["--require-well", f"--timeout={PATIENCE_S / 2}"]
        screen = run("hivetop", *patience)
        assert re.search("(?s)peers 3/3 +leader p1, term 7.*all peers are up.*p3 follower", screen)
        assert not re.search("(?i)queen|drone|task", screen)
        address = json.loads(run("hivetop", "--json", *patience))["leader"]
        for arguments in [address], [address, "--user=a:b"]:
            assert json.loads(run("hivetop", "--json", *patience, *arguments))["system"] == "mock"
        assert "its members are fixed" in run("launcher", "add", "member", status=6)
        run("launcher", "kill", "p3")
        assert "p3 is down" in run("hivetop", "--once")
    finally:
        run("launcher", "stop")
