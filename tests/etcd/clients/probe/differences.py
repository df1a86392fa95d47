"""Compares two outputs of `probe`, except for the documented differences.

    differences.py ETCD QUORATE PAGE

The page has a table whose first column is headed `question` and has entries like `leases: grant 1`.
A listed entry that doesn't differ is an error, too.
"""
import pathlib
import re
import sys


def answers(text):
    """Returns the responses, keyed by `case: question`. Repeated requests are numbered."""
    found, case = {}, None
    for line in text.splitlines():
        if not line.startswith("  "):
            case = line
            continue
        question, _, answer = line.strip().partition(": ")
        name, again = f"{case}: {question}", 2
        while name in found:
            name, again = f"{case}: {question} ({again})", again + 1
        found[name] = answer
    return found


def meant(page):
    """Returns the entries of the table's first column."""
    table = re.search(r"^\| question .*\n\|-.*\n((?:\|.*\n)*)", page, re.MULTILINE)
    return set(re.findall(r"^\| `([^`]*)`", table[1], re.MULTILINE)) if table else set()


def main(etcd, quorate, page):
    etcd, quorate = answers(etcd), answers(quorate)
    different = {name for name in etcd.keys() | quorate.keys() if etcd.get(name) != quorate.get(name)}
    for name in sorted(different - meant(page)):
        print(f"{name}\n  etcd:    {etcd.get(name)}\n  quorate: {quorate.get(name)}")
    for name in sorted(meant(page) - different):
        print(f"{name}\n  doesn't differ, though the page says so")
    return different != meant(page)


if __name__ == "__main__":
    sys.exit(main(*(pathlib.Path(name).read_text(encoding="utf-8") for name in sys.argv[1:])))
