"""Compares imported docx files with pandoc and LibreOffice: `docx.py PATH/rustidocs-server DIRECTORY`.

pandoc is the reference for paragraphs, headings, list items, table rows, links, images and equations, with
tracked changes both rejected and accepted. LibreOffice is the reference for the numbers of clauses and
headings. Prints every difference that the import did not report, then the share of files without any.
The references' output is cached in DIRECTORY/reference.
"""
import json, re, subprocess, sys, tempfile, unicodedata
from collections import Counter, defaultdict
from pathlib import Path
from urllib.parse import unquote

sys.path.append(str(Path(__file__).parent.parent / "sheets"))
from measure import started


def plain(text):
    """Drops what a faithful conversion can change: white space, blanks, bullets, highlights, private use characters."""
    return re.sub(r"[=\s•☐☑☒|_\u00ad\u200b\ufffd\ue000-\uf8ff]", "", unicodedata.normalize("NFKC", text))


class Structure:
    """The lines, headings, items, rows and links in a pandoc syntax tree."""

    def __init__(self, tree):
        self.found, self.counts = defaultdict(list), Counter()
        text = self.text(json.loads(tree)["blocks"])
        self.found["lines"] += text.split("\n")

    def text(self, node):
        if isinstance(node, list):
            return "".join(map(self.text, node))
        if not isinstance(node, dict):
            return ""
        kind, content = node.get("t"), node.get("c")
        self.counts[kind] += kind != "Math" or bool(content[1].strip())
        if kind in ("Str", "Code", "CodeBlock"):
            return content if kind == "Str" else content[1] + "\n" * (kind == "CodeBlock")
        if kind in ("LineBreak", "SoftBreak") or content == ["html", "<br>"]:
            return "\n"
        if kind in ("BulletList", "OrderedList"):
            items = [self.text(item) for item in (content if kind == "BulletList" else content[1])]
            self.found[kind] += [item.strip().split("\n")[0] for item in items]
            if kind == "OrderedList":
                self.found["numbered"] += [f"{at}.{item}" for at, item in enumerate(items, content[0][0])]
            return "".join(items)
        if kind == "Table":
            rows = content[3][1] + [row for body in content[4] for row in body[2] + body[3]]
            rows = [[self.text(cell) for cell in row[1]] for row in rows]
            self.found["rows"] += [list(filter(None, map(plain, row))) for row in rows]
            caption = self.text(content[1])
            self.found["captions"].append(plain(caption))
            return caption + "".join(map("".join, rows))
        text = "" if kind == "Image" else self.text(content)
        if kind == "Note":
            self.found["lines"] += text.split("\n")
            return ""
        if kind == "Header":
            self.found["headings"].append((min(content[0], 6), plain(text)))
            return text + "\n"
        if kind == "Link" and plain(text):
            if content[2][0].startswith("#"):
                self.found["contents"] += [plain(text)]
            else:
                self.found["links"].append(unquote(content[2][0]))
        return text + "\n" * (kind in ("Para", "Plain"))


def contains(whole, part):
    """True if `whole` is `part` with something added, such as the numbers that pandoc omits."""
    rest = iter(whole)
    return len(whole) <= len(part) * 1.3 + 20 and all(character in rest for character in part)


def differences(markdown, reference, office_text, lost):
    parsed = subprocess.check_output(["pandoc", "-f", "gfm+footnotes+tex_math_dollars-emoji", "-t", "json"], input=markdown.encode())
    ours, theirs = Structure(parsed), Structure(reference)
    lines = set(map(plain, ours.found["lines"]))
    has = lambda candidates, text: not text or text in candidates or any(contains(it, text) for it in candidates)
    is_entry = lambda line: any(re.fullmatch(re.escape(it) + r"-?\d+-?", line) for _, it in ours.found["headings"])
    is_contents = lambda line: "[TOC]" in markdown and (line in theirs.found["contents"] or is_entry(line) or any(
        it.isdigit() and line.endswith(it) for it in theirs.found["contents"]))
    everything, flattened = plain("".join(ours.found["lines"])), "cell_blocks" in lost
    for line in map(plain, theirs.found["lines"]):
        # pandoc turns a table's alt text into a caption.
        if "descriptions" in lost and line in theirs.found["captions"]:
            continue
        if not (has(lines, line) or is_contents(line) or "hidden_text" in lost or flattened and line in everything):
            yield "paragraph", line
    for level, text in theirs.found["headings"]:
        if not has([it for own, it in ours.found["headings"] if own == level], text) and not flattened:
            yield "heading", text
    bullets = {plain(it) for it in ours.found["BulletList"] + [it for it in ours.found["lines"] if "•" in it]}
    bullets |= {text for _, text in ours.found["headings"]}
    yield from (("bullet", it) for it in map(plain, theirs.found["BulletList"]) if not has(bullets, it))
    for row in theirs.found["rows"]:
        matches = (len(row) <= len(own) and all(has(own, cell) for cell in row) for own in ours.found["rows"])
        if len(row) > 1 and not flattened and not {"hidden_text", "layout_tables"} & set(lost) and not any(matches):
            yield "row", "|".join(row)
    for link in theirs.found["links"]:
        if link and not any(it.startswith(link) for it in ours.found["links"]) and "links" not in lost:
            yield "link", link
    for kind, code in (("Image", "pictures"), ("Math", "equations"), ("Note", None)):
        if ours.counts[kind] + lost.get(code, 0) < theirs.counts[kind]:
            yield kind, f"{ours.counts[kind]} of {theirs.counts[kind]}"
    typed = plain("".join(theirs.found["lines"]))
    yield from (("stray markup", it) for it in ("*", "`", "~~", "\\") if everything.count(it) > typed.count(it))
    # Markdown displays `1)` as `1.`.
    numbered = "\n".join(["", *lines, *map(plain, ours.found["numbered"])]).replace(")", ".")
    for label, text in re.findall(r"^ *(\S*\d\S*|\(?\w+[.)]|\w+ [\dIVX.]+) (.{4,30})", office_text, re.M):
        is_automatic = plain(text) in everything and plain(label + text) not in typed
        if is_automatic and "\n" + plain(label + text).replace(")", ".") not in numbered and "numbering" not in lost:
            yield "number", f"{label} {text}"


def compare(file, markdown, suggestions, lost):
    """Returns a file's differences. `suggestions` are (start, end, replacement), in characters."""
    def reference(changes):
        cache = file.parent / "reference" / f"{file.stem}.{changes}.json"
        if not cache.exists():
            subprocess.run(["pandoc", file, f"--track-changes={changes}", "-t", "json", "-o", cache], check=True)
        return cache.read_text()

    accepted = markdown
    for start, end, replacement in sorted(suggestions, reverse=True):
        accepted = accepted[:start] + replacement + accepted[end:]
    # LibreOffice numbers deleted and inserted paragraphs together, which matches neither version.
    office_text = "" if suggestions else (file.parent / "reference" / f"{file.stem}.txt").read_text("utf-8-sig")
    found = list(differences(accepted, reference("accept"), office_text, lost))
    return found + list(differences(markdown, reference("reject"), "", lost) if suggestions else [])


def main():
    directory = Path(sys.argv[2])
    files, same, notices = sorted(directory.glob("*.docx")), 0, Counter()
    if not (directory / "reference").exists():
        with tempfile.TemporaryDirectory() as profile:
            subprocess.run(["soffice", f"-env:UserInstallation=file://{profile}", "--headless", "--convert-to",
                            "txt:Text (encoded):UTF8", "--outdir", directory / "reference", *files], check=True)
    with started() as service:
        for file in files:
            try:
                made = json.loads(service.ask("POST", "/imports?name=a.docx", file.read_bytes()))
                markdown = service.ask("GET", f"/documents/{made['id']}/content?as=text").decode()
                threads = json.loads(service.ask("GET", f"/documents/{made['id']}/comments"))["data"]
                places = [(it["place"], it["suggestion"]) for it in threads if "suggestion" in it]
                suggestions = [(it["at"], it["at"] + it["length"], text) for it, text in places]
                notices.update(list(made["not_kept"]) or ["nothing"])
                found = compare(file, markdown, suggestions, made["not_kept"])
            except (AssertionError, OSError, subprocess.CalledProcessError) as error:
                found = [("error", str(error))]
            same += not found
            for kind, text in found:
                print(file.name, kind, text[:100], sep="\t")
    print(f"{same} of {len(files)} files have no unreported difference. Reported: {dict(notices)}")


if __name__ == "__main__":
    main()
