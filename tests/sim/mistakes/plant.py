#!/usr/bin/env python3
"""Copies one source file, and plants into the copy every mistake that the patches have for it.

A function that patches change gets one body for each of them, and keeps its own; IsPlanted chooses when it runs.
So one program holds all mistakes (Untch, Offutt and Harrold, "Mutation analysis using mutant schemata", 1993).
A patch may change only the bodies of functions.
"""

import argparse
import pathlib
import re
import subprocess
import sys

# A function as clang-format lays it out, in a namespace or in a class.
FUNCTION = re.compile(r"""
    ^(?P<head> (?P<indent>(?:[ ]{2})?) (?!namespace) [\w\[].* (?: (?<![{;}]) \n (?P=indent) [ ].* )* \{\n )
    (?P<body> (?: (?P=indent) [ ].*\n | \#.*\n | \n )* )
    (?= (?P=indent) \}\n )""", re.MULTILINE | re.VERBOSE)


def section_of(patch_text, file):
    """The part of a unified diff that is about one file."""
    parts = re.split(r"(?m)^(?=--- a/)", patch_text)
    return "".join(part for part in parts if part.startswith(f"--- a/{file}\n"))


def patched(patch, root, file, patch_program):
    """The file's text with this one mistake."""
    section = section_of(patch.read_text(), file)
    done = subprocess.run(
        [patch_program, "--quiet", "--fuzz=2", "--forward", "--reject-file=-", "--output=-", root / file],
        input=section, text=True, capture_output=True)
    if done.returncode != 0 or not section:
        sys.exit(f"error: {patch} no longer applies to {file}: the code has changed "
                 f"(plant the same mistake into the new code)\n{done.stderr}")
    return done.stdout


def without_bodies(text):
    return FUNCTION.sub(r"\g<head>", text)


def with_all(original, mistakes, file):
    """`mistakes` has a text for each name, which differs from the original only in bodies."""
    bodies = {name: FUNCTION.finditer(text) for name, text in mistakes.items()}

    def line(offset):
        number = original.count("\n", 0, offset) + 1
        return f'#line {number} "{file}"\n'

    def choice(function):
        head, own = function["head"], function["body"]
        begin = line(function.start("body"))
        others = "".join(f'if (::ringfort::IsPlanted("{name}")) {{\n{begin}{body}}} else '
                         for name, each in bodies.items() if (body := next(each)["body"]) != own)
        return f"{head}{others}{{\n{begin}{own}}}\n{line(function.end())}" if others else function[0]

    return f'#include "tests/sim/mistakes/planted.h"\n{line(0)}{FUNCTION.sub(choice, original)}'


def main():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    for name in ("root", "out"):
        parser.add_argument(f"--{name}", required=True, type=pathlib.Path)
    parser.add_argument("--file", required=True, help="from the root")
    parser.add_argument("--patch_program", default="patch")
    parser.add_argument("patches", nargs="+", type=pathlib.Path)
    args = parser.parse_args()

    original = (args.root / args.file).read_text()
    mistakes = {}
    for patch in args.patches:
        mistakes[patch.stem] = text = patched(patch, args.root, args.file, args.patch_program)
        if without_bodies(text) != without_bodies(original):
            sys.exit(f"error: {patch} changes {args.file} outside the body of a function "
                     "(plant the same mistake into one of several lines)")
    args.out.parent.mkdir(parents=True, exist_ok=True)
    args.out.write_text(with_all(original, mistakes, args.root / args.file))


if __name__ == "__main__":
    main()
