"""Makes Python's JSON reader refuse an object that has a key twice. Python would keep the last value, and so hide a fault
at which other readers fail."""

import collections
import functools
import json


def unique_object(pairs):
    """Returns the dictionary of the pairs. The error is no ValueError, which tests catch to wait for a whole document."""
    result = dict(pairs)
    if len(result) < len(pairs):
        counts = collections.Counter(key for key, _ in pairs)
        raise AssertionError(f"a JSON object has these keys twice: {[key for key in counts if counts[key] > 1]}")
    return result


def install():
    """Makes json.loads strict in this process, and with it json.load and new decoders."""
    lenient_loads = json.loads

    def loads(text, **options):
        return lenient_loads(text, **{**options, "object_pairs_hook": unique_object})

    json.loads = loads
    json.JSONDecoder = functools.partial(json.JSONDecoder, object_pairs_hook=unique_object)
