"""Follows a sheet, and prints each cell that changes. It needs nothing but Python.

    python3 follow_sheet.py http://127.0.0.1:8080 shop [TOKEN]
"""
import json
import sys
import time
from http.client import HTTPException
from urllib.error import HTTPError
from urllib.parse import quote
from urllib.request import Request, urlopen


def events(server, document, token=None):
    """Yields the events of a document. After a lost connection, it goes on where it has stopped."""
    address = f"{server}/api/v1/documents/{quote(document, safe='')}/events"
    headers = {"Authorization": f"Bearer {token}"} if token else {}
    while True:
        try:
            # The service sends a comment every 15 seconds, so a longer silence means a lost connection.
            for line in urlopen(Request(address, headers=headers), timeout=60):
                # A line without a newline was truncated.
                if line.startswith(b"data: ") and line.endswith(b"\n"):
                    event = json.loads(line[6:])
                    if event["type"] in ("content", "change"):
                        headers["Last-Event-ID"] = event["revision"]
                        yield event
        except HTTPError as refusal:
            if refusal.code < 500:
                sys.exit(json.load(refusal)["detail"])
        except (OSError, HTTPException):
            pass
        time.sleep(1)


known = {}
for event in events(*sys.argv[1:]):
    if "cells" not in event:
        sys.exit("this document is not a spreadsheet")
    cells = {f"{sheet}!{at}": value for sheet, some in event["cells"].items() for at, value in some.items()}
    if event["type"] == "content":
        # The content replaces all previous state.
        cells = dict.fromkeys(known) | cells
    by = (event["author"] or {}).get("name")
    for at, value in cells.items():
        if value != known.get(at):
            print(f"{at} = {json.dumps(value, ensure_ascii=False)}" + (f" ({by})" if by else ""), flush=True)
    known |= cells
