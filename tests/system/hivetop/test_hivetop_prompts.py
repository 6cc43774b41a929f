"""The prompts of hivetop run or store exactly what was given, and their replies lead to the result."""

import random
import re

import pytest
from cluster import await_, hive
from releases import V1_7
from terminal import HIVETOP

each_kind_of_terminal = pytest.mark.parametrize("options", [["-p"], []], ids=["marks-pastes", "does-not-mark"])
also_on_1_7 = pytest.mark.parametrize("terminal", [V1_7, None], ids=["1.7.0", "present"], indirect=True)


@pytest.fixture
def terminal(start_local, open_terminal, request):
    release = getattr(request, "param", None)
    opened = open_terminal(start_local(queens=1, drones=1).environment)
    opened.start(program=release.program("hivetop") if release else HIVETOP)
    opened.await_text("^ WELL")
    return opened


def paste(terminal, text, options):
    terminal.tmux("set-buffer", text)
    terminal.tmux("paste-buffer", *options)


def expect_refusal(terminal, reason):
    """Presses Enter, which must leave the prompt open, and erases the text."""
    terminal.await_text(f"refused: the text {reason}")
    terminal.press("Enter", "C-u")
    terminal.type("still open")
    terminal.await_text(": still open$")
    terminal.press("C-u")


@each_kind_of_terminal
def test_a_pasted_command_runs_unchanged_or_not_at_all(terminal, tmp_path, options):
    keep = tmp_path / "keep"
    keep.write_text("kept\n")
    terminal.press("S")
    terminal.await_text("^run on a drone:")
    paste(terminal, f"rm -f {tmp_path}/old\ncat {keep}\n", options)
    expect_refusal(terminal, "has several lines")
    paste(terminal, f"rm {keep} #".ljust(6000, "x"), options)
    expect_refusal(terminal, "is too long")
    paste(terminal, f"echo 'a\tb' >>{keep} # the end", options)
    terminal.await_text("the end$")
    terminal.press("Enter")
    await_(lambda: keep.read_text() == "kept\na\tb\n", "only the last command has run")


@pytest.mark.parametrize("terminal", [V1_7], ids=str, indirect=True)
def test_the_older_release_runs_two_pasted_lines_as_one_command(terminal, tmp_path):
    keep = tmp_path / "keep"
    keep.touch()
    terminal.press("S")
    terminal.await_text("^run on a drone:")
    paste(terminal, f"rm -f {tmp_path}/old\ncat {keep}\n", ["-p"])
    terminal.await_text("keep$")
    terminal.press("Enter")
    await_(lambda: not keep.exists(), "the file that was only to be read is deleted")


@each_kind_of_terminal
def test_a_value_has_one_line(terminal, options):
    terminal.press("b", "P", "k", "Enter")
    terminal.await_text("^with the value:")
    paste(terminal, "one\ntwo", options)
    expect_refusal(terminal, "has several lines")
    terminal.press("C-c")
    terminal.await_text("nothing was written")
    assert hive("get", "k", environment=terminal.environment).returncode != 0


def test_the_name_of_a_file_has_one_line(terminal, tmp_path):
    terminal.press("l", "s", "C-u")
    terminal.await_text("^save to:$")
    paste(terminal, f"{tmp_path}/one\ntwo", ["-p"])
    expect_refusal(terminal, "has several lines")
    assert not list(tmp_path.glob("one*"))


@each_kind_of_terminal
def test_two_pasted_lines_are_not_joined(terminal, options):
    terminal.press("S")
    paste(terminal, "echo one\n", options)
    terminal.await_text("^run on a drone: echo one$")
    paste(terminal, "echo two\n", options)
    expect_refusal(terminal, "has several lines")


@pytest.mark.parametrize("keys, name", [(["c"], "bc"), (["c", "BSpace", "d"], "bd")], ids=["typed", "corrected"])
def test_a_command_can_be_edited_after_an_early_enter(terminal, tmp_path, keys, name):
    terminal.press("S", f"touch {tmp_path}/b", "Enter")
    terminal.await_text("press the last one again")
    terminal.press(*keys)
    terminal.await_text(f"/{name}$")
    terminal.press("Enter")
    await_((tmp_path / name).exists, "the command has run")


@also_on_1_7
@pytest.mark.parametrize("keys", [
    "\033[200~    touch {}/done\r    \033[201~",
    "touch \033[200~{}/do\r\033[201~ne",
    "touch {}/do\xff\x7fne",
], ids=["indentation-after-the-line", "fast-keys-after-a-paste", "erased-invalid-byte"])  # fmt: skip
def test_an_ordinary_paste_is_accepted(terminal, tmp_path, keys):
    terminal.press("S")
    terminal.await_text("^run on a drone:")
    terminal.send_bytes(keys.format(tmp_path).encode("latin-1"))
    terminal.await_text("/done$")
    terminal.press("Enter")
    await_((tmp_path / "done").exists, "the command has run")


@pytest.mark.parametrize("term", ["tmux-256color", "screen", "xterm-256color", "vt100"])
def test_the_enter_of_the_keypad_acts_as_enter(start_local, open_terminal, tmp_path, term):
    terminal = open_terminal(start_local(queens=1, drones=1).environment)
    terminal.start(environment=f"TERM={term}")
    terminal.await_text("^ WELL")
    terminal.press("S")
    terminal.await_text("^run on a drone:")
    terminal.type(f"touch {tmp_path}/done")
    terminal.await_text("/done$")
    terminal.press("KPEnter")
    await_((tmp_path / "done").exists, "the command has run")


@pytest.mark.parametrize("term", ["tmux-256color", "xterm", "vt100"])
def test_the_keypad_stays_in_numeric_mode_also_after_a_suspension(open_terminal, dead_address, term):
    terminal = open_terminal()
    terminal.start("--connect", dead_address, environment=f"TERM={term}")
    labels = "0123456789.+-*/"
    for _ in range(2):
        terminal.await_text("^ hivetop +queens 0")
        terminal.press("s", "C-u")
        terminal.await_text("save the last hour as:$")
        assert terminal.tmux("display-message", "-p", "#{keypad_flag}").strip() == "0"
        terminal.press(*(f"KP{label}" for label in labels), "Left", "DC", "x")
        terminal.await_text(f"save the last hour as: {re.escape(labels[:-1])}x$")
        terminal.press("Escape")
        terminal.await_text("nothing was saved")
        terminal.press("C-z")
        terminal.await_text("Stopped")
        terminal.type("clear; fg")
        terminal.press("Enter")


@pytest.mark.parametrize("term", ["xterm", "xterm-256color", "screen", "linux"])
def test_home_and_end_of_putty_edit_a_line(open_terminal, dead_address, term):
    generator = random.Random(term)
    terminal = open_terminal()
    terminal.start("--connect", dead_address, environment=f"TERM={term}")
    terminal.await_text("UNKNOWN")
    terminal.press("s", "C-u")
    text = ""
    for label in "0123456789":
        move, text = generator.choice([("\033[1~", label + text), ("\033[4~", text + label)])
        terminal.send_bytes(f"{move}{label}".encode())
    terminal.await_text(f"save the last hour as: {re.escape(text)}$")
    terminal.send_bytes(b"\033[200~a\033Opb\033[201~")
    terminal.await_text("refused: the text")


@pytest.mark.parametrize("keys", [["[11~", "[12~", "[13~", "[14~"], ["OP", "OQ", "OR", "OS"]], ids=["putty", "xterm"])
def test_f1_to_f4_work_with_the_terminfo_of_xterm(start_local, open_terminal, keys):
    terminal = open_terminal(start_local(queens=1, drones=0).environment)
    terminal.start(environment="TERM=xterm")
    terminal.await_text("^ WELL")
    for key, text in zip(keys, ["hivetop: keys", "Kill: kill the node", "^find", "not well"]):
        terminal.send_bytes(f"\033{key}".encode())
        terminal.await_text(text)
        terminal.press("Escape")
        await_(lambda: not re.search(text, terminal.text(), re.MULTILINE), "it is closed")


def test_a_key_of_terminfo_keeps_its_meaning(open_terminal, dead_address):
    terminal = open_terminal()
    terminal.start("--connect", dead_address, environment="TERM=vt100")
    terminal.await_text("UNKNOWN")
    terminal.send_bytes(b"\033Ox")  # This is F10 in the terminfo of vt100.
    terminal.await_prompt()


def confirm_put(terminal, key, value):
    terminal.await_text(rf"Put the key {key}\?")
    terminal.press("y")
    terminal.await_text(f"the key {key} written")
    assert hive("get", key, environment=terminal.environment).stdout.decode() == value


@also_on_1_7
def test_fast_keys_put_a_key(terminal):
    terminal.press("b", "P", "C-u", "k2", "Enter", "v2", "Enter")
    confirm_put(terminal, "k2", "v2")
    terminal.press("P", "C-u", "empty", "Enter", "Enter")
    confirm_put(terminal, "empty", "")


@also_on_1_7
def test_fast_keys_save_the_log(terminal, tmp_path):
    terminal.press("l", "s", "C-u", f"{tmp_path}/log2", "Enter", "q")
    await_((tmp_path / "log2").exists, "the log is saved")


@also_on_1_7
def test_a_pasted_key_loses_the_blanks_around_it(terminal):
    terminal.press("b", "P", "user/")
    paste(terminal, " k3 ", ["-p"])
    terminal.press("Enter", "v3")
    terminal.await_text("value: v3$")
    terminal.press("Enter")
    confirm_put(terminal, "user/k3", "v3")


def test_t_and_o_show_the_output_of_the_last_command(terminal):
    for command, output in (("expr 1000 + 1", "1001$"), ("expr 2000 + 2", "2002$"), ("", r"has run for \d+ s")):
        terminal.press("S")
        terminal.type(command)
        await_(lambda command=command: f"run on a drone: {command}" in terminal.text(), "the command shows")
        terminal.press("Enter")
        terminal.await_text("t and o show its output")
        terminal.press("t", "o")  # hivetop has no time to list the tasks between these keys
        terminal.await_text(output)
        terminal.press("q", "4", "q")  # the filter for failed tasks would hide the next command
        terminal.await_text("QUEENS")
