# Writes the same workbook with openpyxl, pandas or XlsxWriter: `python3 files.py WRITER FILE`. With "arrays"
# as the writer, it writes fixed-size array formulas without values.

import datetime
import sys

writer, file = sys.argv[1:]
day = datetime.date(2026, 2, 14)

if writer == "openpyxl":
    import openpyxl
    from openpyxl.styles import Font

    book = openpyxl.Workbook()
    first = book.active
    first.title = "Prices & more"
    first.append(["Größe", 1234.5, "=B1*2"])
    first.append([day, True, "007"])
    first["A3"] = "=SUM(Other!B2,B1)"
    first["A1"].font = Font(bold=True)
    first.column_dimensions["A"].width = 30
    first.merge_cells("D1:E2")
    book.create_sheet("Other")["B2"] = 0.5
    book.save(file)
elif writer == "arrays":
    import openpyxl

    book = openpyxl.Workbook()
    sheet = book.active
    sheet.title = "Rows & columns"
    for row in (3, 4, 5):
        sheet.cell(row, 1, row)
    for area, formula in [("C3:C5", "=A3:A5*2"), ("D3:D5", "=SUM(A3:A5)"), ("E3:F5", "=A3:A5+1"), ("G3:H60", "=A3")]:
        sheet[area[:2]] = formula
        sheet.formula_attributes[area[:2]] = {"t": "array", "ref": area}
    sheet["A6"] = "=SUM(C3:F5)"
    book.save(file)
elif writer == "pandas":
    import pandas

    first = [["Größe", 1234.5, "=B1*2"], [day, True, "007"], ["=SUM(Other!B2,B1)", None, None]]
    with pandas.ExcelWriter(file) as book:
        for name, rows in [("Prices & more", first), ("Other", [[None, None], [None, 0.5]])]:
            pandas.DataFrame(rows).to_excel(book, sheet_name=name, header=False, index=False)
else:
    import xlsxwriter

    # Uses the 1904 date system, in which noon is still stored as 0.5.
    book = xlsxwriter.Workbook(file, {"date_1904": True})
    first = book.add_worksheet("Prices & more")
    first.merge_range("D1:E2", "")
    first.write_row("A1", ["Größe", 1234.5, "=B1*2"])
    first.write("A1", "Größe", book.add_format({"bold": True}))
    first.write_datetime("A2", day, book.add_format({"num_format": "yyyy-mm-dd"}))
    first.write_row("B2", [True, "007"])
    first.write("A3", "=SUM(Other!B2,B1)")
    first.set_column("A:A", 30)
    book.add_worksheet("Other").write("B2", "=Times!A1", book.add_format({"num_format": "0.0"}))
    book.add_worksheet("Times").write("A1", datetime.time(12), book.add_format({"num_format": "hh:mm"}))
    book.close()
