#!/usr/bin/env bash
# A docx bookmark loses its last character in LibreOffice Writer if it contains a comment on a range of text.
#
#   version    LibreOffice 7.4.7 (Debian 12)
#   input      a bookmark around "Minutes of May", with and without a comment on "Minutes"
#   expected   the bookmark ends after "May" in both files
#   seen       with the comment, it ends after "Ma"
#
# Our docx export puts a bookmark around each heading, so a cross-reference to a heading with a comment is
# affected. Needs Debian's libreoffice-writer, python3-venv and PyPI. Ends with 1 if the version behaves
# otherwise.
set -euo pipefail
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
cd "$folder"
soffice --version | grep 'LibreOffice 7.4.7'
python3 -m venv env
env/bin/pip install --quiet --disable-pip-version-check python-docx==1.2.0

env/bin/python - <<'PYTHON'
from docx import Document
from docx.oxml import OxmlElement
from docx.oxml.ns import qn

for name in ["plain", "commented"]:
    document = Document()
    paragraph = document.add_paragraph()
    paragraph._p.append(OxmlElement("w:bookmarkStart", {qn("w:id"): "7", qn("w:name"): "title"}))
    word = paragraph.add_run("Minutes")
    paragraph.add_run(" of May")
    paragraph._p.append(OxmlElement("w:bookmarkEnd", {qn("w:id"): "7"}))
    if name == "commented":
        document.add_comment(word, text="Which day?", author="Ana")
    document.save(f"{name}.docx")
PYTHON
soffice "-env:UserInstallation=file://$folder/profile" --headless --convert-to fodt ./*.docx >/dev/null

seen=$(grep --no-filename --only-matching --perl-regexp '\w+(?=<text:bookmark-end)' plain.fodt commented.fodt | xargs)
echo "$seen"
[ "$seen" = 'May Ma' ]
