"""Runs the saga's payment worker in a container, with a client certificate: payments_tls.py DATABASE URL...

TLS_DIRECTORY contains ca.crt, tls.crt and tls.key. The image has examples/saga/payments.py in this file's directory.
"""

import os
import signal
import ssl
import sys
from pathlib import Path
from urllib.request import HTTPSHandler, build_opener, install_opener

import payments


def main() -> None:
    directory = Path(os.environ["TLS_DIRECTORY"])
    context = ssl.create_default_context(cafile=directory / "ca.crt")
    context.load_cert_chain(directory / "tls.crt", directory / "tls.key")
    install_opener(build_opener(HTTPSHandler(context=context)))
    # A container's first process ignores signals without a handler. An interrupted job runs again.
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(0))
    payments.main()


if __name__ == "__main__":
    main()
