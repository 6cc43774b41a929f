"""A certificate authority of the user's own, made with openssl."""

import math
import os
import subprocess

KEY = ["-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes"]
SLOW_KEY = ["-newkey", "rsa:4096", "-nodes"]  # a signature takes some milliseconds


def _openssl(*arguments, environment=None):
    subprocess.run(["openssl", *arguments], check=True, capture_output=True, env={**os.environ, **(environment or {})})


class Authority:
    def __init__(self, directory, name="ca", environment=None):
        self.directory, self.name = str(directory), name
        self.path = os.path.join(self.directory, name + ".pem")
        self.key = os.path.join(self.directory, name + "-key.pem")
        _openssl("req", "-x509", *KEY, "-keyout", self.key, "-out", self.path, "-days", "100", "-subj", f"/CN={name}",
                 "-addext", "keyUsage=critical,keyCertSign", environment=environment)  # fmt: skip

    def options(self, name="node", hosts=("127.0.0.1",), unit=None, days=10, environment=None, key=KEY, extension=""):
        """The options of a node with a new certificate for these IP addresses. `environment`: see wrong_clock.py."""
        base = os.path.join(self.directory, f"{self.name}-{name}")
        names = [("DNS:" if host == "localhost" else "IP:") + host for host in hosts]
        with open(base + ".ext", "w", encoding="ascii") as extensions:
            extensions.write("subjectAltName=" + ",".join(names) + "\nauthorityKeyIdentifier=keyid\n")
            extensions.write(extension)
        subject = f"/CN={name}" + (f"/OU={unit}" if unit else "")
        _openssl("req", *key, "-keyout", base + "-key.pem", "-out", base + ".csr", "-subj", subject)
        _openssl("x509", "-req", "-in", base + ".csr", "-CA", self.path, "-CAkey", self.key, "-CAcreateserial",
                 "-out", base + ".pem", "-days", str(days), "-extfile", base + ".ext", environment=environment)  # fmt: skip
        return ["--tls-cert", base + ".pem", "--tls-key", base + "-key.pem", "--tls-ca", self.path]


def make_costly(directory):
    """A certificate and its key, whose public exponent is as long as the modulus. To use the key is quick; to check what
    it has signed is not."""
    base = os.path.join(str(directory), "costly")
    prime = ["openssl", "prime", "-generate", "-bits", "1024"]
    p, q = (int(subprocess.run(prime, check=True, capture_output=True).stdout) for _ in range(2))
    secret = next(d for d in range(65537, 66537, 2) if math.gcd(d, (p - 1) * (q - 1)) == 1)
    public = pow(secret, -1, (p - 1) * (q - 1))
    numbers = [0, p * q, public, secret, p, q, secret % (p - 1), secret % (q - 1), pow(q, -1, p)]
    with open(base + ".conf", "w", encoding="ascii") as description:
        description.write("asn1=SEQUENCE:key\n[key]\n" + "".join(f"n{i}=INTEGER:{number}\n" for i, number in enumerate(numbers)))
    _openssl("asn1parse", "-genconf", base + ".conf", "-noout", "-out", base + ".der")
    _openssl("rsa", "-inform", "DER", "-in", base + ".der", "-out", base + ".key")
    _openssl("req", "-x509", "-new", "-key", base + ".key", "-subj", "/CN=costly", "-days", "10", "-out", base + ".pem")
    return base + ".pem", base + ".key"


def make_long(directory):
    """A certificate of 60 kB and its key. To read it takes as long as thousands of usual ones."""
    base = os.path.join(str(directory), "long")
    _openssl("req", "-x509", *KEY, "-keyout", base + ".key", "-out", base + ".pem", "-days", "10", "-subj", "/OU=a" * 2500)
    return base + ".pem", base + ".key"
