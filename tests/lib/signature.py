"""Signed requests and answers (include/hive/signature.h), for tests that act as a node or as an attacker."""

import hashlib
import hmac
import secrets

SIGNED_HEADERS = ("Idempotency-Key", "If-Match", "If-None-Match", "Last-Event-ID")


def _mac(key, *lines):
    return hmac.new(key.encode(), "".join(f"{line}\n" for line in lines).encode(), hashlib.sha256).hexdigest()


def drone_key(token, name):
    return f"drone:{name}:{_mac(token, 'drone', name)[:32]}"


def drone_pass(token, address):
    return _mac(token, "pass", address)


def sign(key, time, method, address, target, body=b"", headers=None, nonce=None):
    """The value of the header Authorization. `time` begins like the server's header Hive-Time."""
    nonce = nonce or secrets.token_hex(16)
    headers = headers or {}
    instance, milliseconds = time.split(" ")[:2]
    digest = hashlib.sha256(body).hexdigest()
    signed = [f"={headers[name]}" if name in headers else "" for name in SIGNED_HEADERS]
    mac = _mac(key, "request", method, address, target, instance, int(milliseconds), nonce, digest, *signed)
    drone = key.split(":")[1] if key.startswith("drone:") else "-"
    return f"Hive-HMAC {drone} {instance} {milliseconds} {nonce} {digest} {mac}"


def is_signed(key, authorization, method, address, target, body=b"", headers=None):
    """True if this header Authorization was made with the key."""
    words = (authorization or "").split(" ")
    if len(words) != 7:
        return False
    return authorization == sign(key, " ".join(words[2:4]), method, address, target, body, headers, words[4])


def sign_answer(key, authorization, status, body=b"", location="", etag=""):
    """The value of the header Hive-Proof of an answer to a signed request."""
    return _mac(key, "answer", authorization.split(" ")[-1], status, location, etag, hashlib.sha256(body).hexdigest())
