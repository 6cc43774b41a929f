"""The libcurl that is loaded decides which options Hive uses, whichever headers Hive was built with.

A preloaded library imitates the options of each version. `make test-platforms` also loads a real newer libcurl."""

import os
import re

import pytest
from cluster import SLOWNESS, free_port, hive
from preload import build_library

pytestmark = pytest.mark.skipif(SLOWNESS > 1, reason="a sanitizer wants to be the first library")

SOURCE = r"""
#define _GNU_SOURCE
#include <dlfcn.h>
#include <stdarg.h>
#include <stdio.h>

/* Defines curl_KIND_setopt, which rejects the options after `last` with the code `unknown`, and prints the others. */
#define IMITATE(kind, last, unknown)                                          \
    int curl_##kind##_setopt(void *handle, int option, ...)                   \
    {                                                                         \
        int (*real)(void *, int, ...) = dlsym(RTLD_NEXT, __func__);           \
        va_list arguments;                                                    \
        va_start(arguments, option);                                          \
        void *value = va_arg(arguments, void *);                              \
        va_end(arguments);                                                    \
        if (option % 10000 > last)                                            \
            return unknown;                                                   \
        if (value)                                                            \
            fprintf(stderr, "set " #kind " %d\n", option);                    \
        return real(handle, option, value);                                   \
    }

IMITATE(easy, LAST_EASY, 48)
IMITATE(multi, LAST_MULTI, 6)
"""
PROTOCOLS, PROTOCOLS_STR, QUICK_EXIT, MULTI_QUICK_EXIT = "easy 181", "easy 10318", "easy 322", "multi 21"


@pytest.mark.parametrize("last_easy, last_multi, wanted", [
    (315, 16, {PROTOCOLS}),
    (319, 16, {PROTOCOLS_STR}),
    (322, 16, {PROTOCOLS_STR, QUICK_EXIT}),
    (999, 21, {PROTOCOLS_STR, QUICK_EXIT, MULTI_QUICK_EXIT}),
], ids=["7.81", "7.85", "7.87", "8.20"])  # fmt: skip
def test_each_version_gets_the_options_that_it_knows(tmp_path, last_easy, last_multi, wanted):
    library = build_library(tmp_path, "options", SOURCE, f"-DLAST_EASY={last_easy}", f"-DLAST_MULTI={last_multi}")
    ended = hive("get", "a", "--timeout", "1s", "--connect", f"127.0.0.1:{free_port()}",
                 environment={**os.environ, "LD_PRELOAD": library})
    assert wanted <= set(re.findall("^set (.*)$", ended.stderr.decode(), re.MULTILINE))
