"""Formats the CLI's help as a page of the site."""
import html
import re

INTRODUCTION = """\
# Commands and options

This page is generated from `rowq --help`. [The CLI](cli.md) explains the commands, their output and
the configuration file. Every command also takes the options of `rowq` itself.
"""


def prose(text):
    escaped = re.sub(r"[\\`*_\[\]|]", r"\\\g<0>", html.escape(text, quote=False))
    return re.sub(r"--[a-z][a-z-]*", r"`\g<0>`", escaped)


def section(command):
    level = "###" if len(command.path) > 2 else "##"
    blocks = [f"{level} {command.name}", prose(command.summary) + ".",
              f"```text\n{command.usage}\n```"]
    if command.arguments:
        rows = [f"| `{each.synopsis}` | {prose(each.description)} |" for each in command.arguments]
        blocks.append("\n".join(["| argument | meaning |", "|---|---|", *rows]))
    if command.notes:
        blocks.append(prose(command.notes))
    if command.examples:
        blocks.append("\n".join(["```sh", *command.examples, "```"]))
    return "\n\n".join(blocks) + "\n"


def markdown(root):
    return "\n".join([INTRODUCTION, *map(section, root.walk())])
