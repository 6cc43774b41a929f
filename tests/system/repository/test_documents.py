"""The documents are correct: they name existing files, links, functions, tests and seeded bugs."""

import fnmatch
import glob
import os
import re
import subprocess
import sys

import pytest
from cluster import HIVE

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__)))))
sys.path.insert(0, os.path.join(ROOT, "tests", "mutants"))
from mutants import MUTANTS  # noqa: E402

PAGES = [os.path.relpath(path, ROOT)
         for path in glob.glob(f"{ROOT}/*.md") + glob.glob(f"{ROOT}/docs/**/*.md", recursive=True)]
RULES = "docs/internals/raft-rules.md"
SOURCE = re.compile(r"`([\w./-]+\.(?:c|h|py|txt|lesson))(?::|`)")
# Names of files in a page are relative to one of these.
FOLDERS = ("", "hive", "hive/common", "hivetop", "launcher", "include", "tests", "tests/unit", "tests/system")


def text_of(path):
    with open(os.path.join(ROOT, path), encoding="utf-8") as file:
        return file.read()


def found(name):
    """The path of the file to which a page refers as `name`, or None."""
    return next((path for path in (os.path.join(folder, name) for folder in FOLDERS)
                 if os.path.isfile(os.path.join(ROOT, path))), None)


def anchors(path):
    """The anchors of a page: its headings, as Markdown viewers name them."""
    headings = re.findall(r"^#+ (.*)$", text_of(path), re.MULTILINE)
    return {re.sub(r"[^\w -]", "", heading.lower()).replace(" ", "-") for heading in headings}


@pytest.mark.parametrize("page", PAGES)
def test_links_lead_somewhere(page):
    wrong = []
    for link in re.findall(r"\]\(([^)]+)\)", text_of(page)):
        if link.startswith("http"):
            continue
        name, _, anchor = link.partition("#")
        target = os.path.normpath(os.path.join(os.path.dirname(page), name)) if name else page
        if not os.path.exists(os.path.join(ROOT, target)) or (anchor and anchor not in anchors(target)):
            wrong.append(link)
    assert not wrong, f"{page}: {', '.join(wrong)}"


def test_the_contents_list_every_page():
    contents = "docs/README.md"
    assert f"]({contents})" in text_of("README.md")
    assert not [page for page in PAGES if page not in ("README.md", contents)
                and f"]({os.path.relpath(page, 'docs')})" not in text_of(contents)]


def test_pages_that_sources_name_exist():
    sources = [path for folder in ("hive", "hivetop", "launcher", "include")
               for path in glob.glob(f"{ROOT}/{folder}/**/*.[ch]", recursive=True)]
    named = {name for path in sources for name in re.findall(r"docs/[\w/-]+\.md", text_of(path))}
    assert named and not named - set(PAGES)


def test_the_reference_has_the_exit_statuses_and_variables():
    page = text_of("docs/reference.md")
    usage = subprocess.run([HIVE, "--help-all"], capture_output=True, text=True, check=True).stdout
    statuses = re.findall(r"^  (\d)  (.*)", usage, re.MULTILINE)
    assert statuses and statuses == re.findall(r"^\| (\d) \| (.*) \|", page, re.MULTILINE)
    names = {name for program in ("hive", "hivetop", "launcher")
             for path in glob.glob(f"{ROOT}/{program}/**/*.c", recursive=True)
             for name in re.findall(r'[gs]etenv\("((?:HIVE|XDG)_\w+)', text_of(path))}
    assert "HIVE_TOKEN" in names and not {name for name in names if f"`{name}`" not in page}


def test_the_api_page_has_all_types_of_errors():
    pattern = re.compile(r'_reply_problem\(\s*request,\s*\w+,\s*"([a-z-]+)"')
    types = {name for path in glob.glob(f"{ROOT}/hive/**/*.c", recursive=True) for name in pattern.findall(text_of(path))}
    table = text_of("docs/api.md").partition("## Errors")[2]
    assert "not-found" in types and not {name for name in types if f"`{name}`" not in table}


@pytest.mark.parametrize("page", [page for page in PAGES if page != "CHANGELOG.md"])
def test_files_that_are_named_exist(page):
    wrong = sorted({name for name in SOURCE.findall(text_of(page)) if not found(name)})
    assert not wrong, f"{page}: {', '.join(wrong)}"


def rules():
    """The rows of the table: number, code, tests, seeded bugs."""
    for line in text_of(RULES).splitlines():
        cells = [cell.strip() for cell in line.strip("|").split("|")]
        if cells[0].isdigit():
            yield int(cells[0]), *(re.findall(r"`([^`]+)`", cell) for cell in cells[2:])


def functions(path):
    """The functions and tests that a file defines. The name is in the line before the opening brace, or some lines
    earlier."""
    return re.findall(r"^(?:[a-z][^;{}=#]*?\b(?=\w+\()|TEST\()(\w+)(?:\([^;{}]*)?\)\n\{", text_of(path), re.MULTILINE)


def test_each_rule_has_code_a_test_and_a_seeded_bug():
    bugs, wrong, numbers = {mutant.name for mutant in MUTANTS}, [], []
    for number, code, tests, seeded in rules():
        numbers.append(number)
        assert code and tests and seeded, f"rule {number} lacks its code, a test or a seeded bug"
        for place in code + tests:
            name, _, pattern = place.partition(": ")
            if not found(name) or pattern and not fnmatch.filter(functions(found(name)), pattern):
                wrong.append(place)
        wrong += [bug for bug in seeded if bug not in bugs]
    assert numbers == list(range(1, 16))
    assert not wrong, f"{RULES} names what is not there: {', '.join(wrong)}"


def test_each_seeded_bug_has_its_place():
    """The text that each mutant replaces occurs exactly once in the sources."""
    wrong = [mutant.name for mutant in MUTANTS for find, _ in [(mutant.find, mutant.put), *mutant.also]
             if text_of(mutant.file).count(find) != 1]
    assert not wrong, f"tests/mutants/mutants.py: {', '.join(wrong)}"


def test_files_that_comments_name_exist():
    folders = ("hive", "hivetop", "launcher", "include", "tests", "share")
    sources = [path for folder in folders for path in glob.glob(f"{ROOT}/{folder}/**/*.[ch]", recursive=True)]
    names, wrong = {os.path.basename(path) for path in sources}, []
    for path in sources:
        for comment in re.findall(r"/\*.*?\*/", text_of(path), re.DOTALL):
            wrong += [f"{os.path.relpath(path, ROOT)}: {name}" for name in re.findall(r"(?<![<\w.*])([\w/-]+\.[ch])\b", comment)
                      if os.path.basename(name) not in names | {"cmocka.h", "uv.h"}]
    assert not wrong, "\n".join(wrong)
