# A report with charts, conditional formats and lists.
#   python3 report.py write FILE   writes it with XlsxWriter
#   python3 report.py read FILE    prints what openpyxl finds of these parts

import sys

import openpyxl
import xlsxwriter

command, file = sys.argv[1:]

if command == "write":
    book = xlsxwriter.Workbook(file)
    sheet = book.add_worksheet("Sales")
    for row, cells in enumerate([["Month", "North", "South"], ["May", 5, 7], ["June", 9, "=B3*2"]]):
        sheet.write_row(row, 0, cells)
    red = book.add_format({"bg_color": "#FFC7CE"})

    def chart(at, columns, **kind):
        made = book.add_chart(kind)
        made.set_title({"name": "Sales & more"})
        for column in columns:
            cells = {"name": [0, column], "categories": [1, 0, 2, 0], "values": [1, column, 2, column]}
            made.add_series({part: ["Sales", *area] for part, area in cells.items()})
        sheet.insert_chart(at, made)

    chart("F2", [1, 2], type="bar")
    sheet.conditional_format("B2:C3", {"type": "cell", "criteria": ">=", "value": 9, "format": red})
    sheet.data_validation("D2:D3", {"validate": "list", "source": ["open", "paid"], "input_message": "Choose"})
    chart("F20", [1, 2], type="column", subtype="stacked")
    chart("F40", [2], type="line")
    sheet.conditional_format("A2:A3", {"type": "cell", "criteria": "==", "value": "$D$1", "format": red})
    # RustiDocs spreadsheets do not support this validation rule.
    sheet.data_validation("E2:E3", {"validate": "list", "source": "=A2:B2"})
    book.close()
else:
    sheet = openpyxl.load_workbook(file).active
    for chart in sheet._charts:
        print(getattr(chart, "type", "line"), chart.grouping, chart.title.tx.rich.p[0].r[0].t, *(one.val.numRef.f for one in chart.series))
        print("numbers from", chart.y_axis.scaling.orientation)
    for group in sorted(sheet.conditional_formatting, key=lambda group: str(group.sqref)):
        for rule in group.rules:
            print(group.sqref, rule.operator, *rule.formula, rule.dxf.fill.bgColor.rgb)
    for rule in sheet.data_validations.dataValidation:
        print(rule.sqref, rule.formula1)
