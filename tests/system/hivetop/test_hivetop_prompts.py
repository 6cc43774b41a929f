"""The prompts of hivetop run or store exactly what was given, and their replies lead to the result."""

import pytest
from cluster import await_, hive

each_kind_of_terminal = pytest.mark.parametrize("options", [["-p"], []], ids=["marks-pastes", "does-not-mark"])


@pytest.fixture
def terminal(start_local, open_terminal):
    opened = open_terminal(start_local(queens=1, drones=1).environment)
    opened.start()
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


@each_kind_of_terminal
def test_a_value_and_the_name_of_a_file_have_one_line(terminal, tmp_path, options):
    terminal.press("b", "P", "k", "Enter")
    terminal.await_text("^with the value:")
    paste(terminal, "one\ntwo", options)
    expect_refusal(terminal, "has several lines")
    terminal.press("C-c")
    terminal.await_text("nothing was written")
    assert hive("get", "k", environment=terminal.environment).returncode != 0
    terminal.press("q", "l", "s", "C-u")
    terminal.await_text("^save to:$")
    paste(terminal, f"{tmp_path}/one\ntwo", options)
    expect_refusal(terminal, "has several lines")
    assert not list(tmp_path.glob("one*"))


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
