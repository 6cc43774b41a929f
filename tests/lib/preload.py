"""Libraries for LD_PRELOAD, with which tests change how the system treats a program."""

import os
import subprocess


def build_library(directory, name, source, *options):
    """Compiles C source into `directory`, and returns the path. A library that is there may be in use, and stays."""
    library = os.path.join(directory, f"{name}.so")
    if not os.path.exists(library):
        subprocess.run(["cc", "-shared", "-fPIC", *options, "-o", library, "-x", "c", "-", "-ldl"],
                       input=source, text=True, check=True)
    return library
