//! Tests that docx files keep their meaning. The files are generated without namespace prefixes.

use std::io::Cursor;
use std::process::Command;

use rustidocs_document::TextDocument;
use rustidocs_editor::comments::Locator;
use rustidocs_files::prose::{Note, Notes};
use rustidocs_markdown::PAGE_BREAK;

use super::*;

const HEADING: &str = "<pStyle val='H'/>";

/// Imports a body in which `«text»` stands for a run. `definitions` are styles, numberings and comments.
fn import(body: &str, definitions: &str) -> Notes {
    import_with_image(body, definitions, pixel().0)
}

fn import_with_image(body: &str, definitions: &str, image: Vec<u8>) -> Notes {
    let link = |kind, target| format!("<Relationship Id='{kind}' Type='x/{kind}' Target='{target}'/>");
    let related = ["styles", "numbering", "comments"].map(|it| link(it, "more.xml")).concat();
    let parts = [
        ("_rels/.rels", link("officeDocument", "d.xml")),
        ("_rels/d.xml.rels", related + &link("image", "p.png") + &link("hyperlink", "https://a.example/")),
        ("_rels/more.xml.rels", link("hyperlink", "https://a.example/")),
        ("d.xml", format!("<body>{body}</body>")),
        ("more.xml", format!("<style styleId='H'><name val='heading 1'/></style>{definitions}")),
    ];
    let parts =
        parts.map(|(path, xml)| (path, xml.replace('«', "<r><t>").replace('»', "</t></r>").into_bytes()));
    let image = [("p.png", image)];
    read_documents(&zip(parts.iter().chain(&image).map(|it| (it.0.to_owned(), &it.1[..]))).unwrap(), "a.docx")
        .unwrap()
}

#[track_caller]
fn assert_imports(body: &str, definitions: &str, markdown: &str) {
    let read = import(body, definitions);
    assert_eq!((read.notes[0].text.trim_end(), codes(&read.losses)), (markdown, json!({})));
}

#[test]
fn unknown_element_is_reported_once_and_its_text_is_kept() {
    let read = import("<p>«Pay »<dir val='rtl'>«12»</dir><dir val='rtl'>«3»</dir></p>", "");
    assert_eq!(read.notes[0].text, "Pay 123\n");
    assert_eq!(codes(&read.losses), json!({ "unrecognized": 1 }));
}

fn p(properties: &str, text: &str) -> String {
    format!("<p><pPr>{properties}</pPr>«{text}»</p>")
}

fn numbered(list: u8, level: u8) -> String {
    format!("<numPr><ilvl val='{level}'/><numId val='{list}'/></numPr>")
}

fn items(items: &[(u8, u8, &str)]) -> String {
    items.iter().map(|&(list, level, text)| p(&numbered(list, level), text)).collect()
}

/// Defines a numbering from each level's format, label and other settings.
fn list(id: u8, levels: &[(&str, &str, &str)]) -> String {
    let levels = levels.iter().enumerate().map(|(at, (format, label, more))| {
        format!(
            "<lvl ilvl='{at}'><start val='1'/><numFmt val='{format}'/><lvlText val='{label}'/>{more}</lvl>"
        )
    });
    let levels: String = levels.collect();
    format!(
        "<abstractNum abstractNumId='{id}'>{levels}</abstractNum><num numId='{id}'><abstractNumId val='{id}'/></num>"
    )
}

fn table(rows: &[[&str; 2]]) -> String {
    let rows = rows.iter().map(|[left, right]| format!("<tr><tc>{left}</tc><tc>{right}</tc></tr>"));
    format!("<tbl>{}</tbl>", rows.collect::<String>())
}

fn field(data: &str, code: &str, result: &str) -> String {
    format!(
        "<r><fldChar fldCharType='begin'><ffData>{data}</ffData></fldChar><instrText>{code}</instrText></r>{result}<r><fldChar fldCharType='end'/></r>"
    )
}

/// Returns each thread's quote, suggestion, author and first comment.
fn threads(note: &Note) -> Value {
    note.threads
        .iter()
        .map(|it| {
            json!([
                note.text[it.range.clone()],
                it.suggestion,
                it.comments[0].author.name,
                it.comments[0].text
            ])
        })
        .collect()
}

fn accept_all(note: &Note) -> String {
    let mut text = note.text.clone();
    for thread in note.threads.iter().rev() {
        thread.suggestion.iter().for_each(|new| text.replace_range(thread.range.clone(), new));
    }
    text
}

/// Exports ASCII text with one suggestion.
fn export_suggestion(source: &str, old: &str, new: &str) -> rustidocs_files::prose::TextFile {
    let (mut document, at, mut text) =
        (TextDocument::new(1).unwrap(), source.find(old).unwrap(), TextExport::new("", source));
    document.splice(0, 0, source, 0).unwrap();
    let threads = json!([{
        "id": "a", "state": "open", "suggestion": new,
        "anchor": { "text": Locator::new(&document).anchor(at..at + old.len()) },
        "place": { "at": at, "length": old.len(), "changed": false },
        "comments": [{ "id": "a", "author": { "name": "Ana" }, "time": 1000, "text": "" }],
    }]);
    text.threads = serde_json::from_value(threads).unwrap();
    text.export(Format::Docx).unwrap()
}

#[test]
fn cells_keep_their_paragraphs_lists_and_tables() {
    let body = table(&[["<p>«2»</p><p>«300»</p>", &items(&[(1, 0, "Open"), (1, 0, "Type")])]]);
    assert_imports(
        &body,
        &list(1, &[("decimal", "%1.", "")]),
        "| 2<br>300 | 1. Open<br>2. Type |\n| -------- | ------------------ |",
    );
    let inner = table(&[[&p("", "Mon"), &p("", "8")], [&p("", "Tue"), &p("", "6")]]);
    let read = import(&table(&[[&p("", "Who"), &p("", "Hours")], [&p("", "Ann"), &inner]]), "");
    assert_eq!(read.notes[0].text.lines().last(), Some("| Ann | Mon \\| 8<br>Tue \\| 6 |"));
    assert_eq!(json!(read.places), json!({ "cell_blocks": ["Ann"] }));
}

#[test]
fn layout_table_is_unwrapped() {
    let skills = p(HEADING, "Skills") + &items(&[(1, 0, "Rust"), (1, 0, "Go")]);
    let body = table(&[[&skills, &(p(HEADING, "Work") + &p("", "Baker"))]]);
    assert_imports(&body, &list(1, &[("bullet", "•", "")]), "# Skills\n\n- Rust\n- Go\n\n# Work\n\nBaker");
}

#[test]
fn clauses_and_headings_keep_their_numbers() {
    let lists = list(1, &[("decimal", "%1.", ""), ("decimal", "%1.%2", ""), ("lowerLetter", "(%3)", "")])
        + &list(2, &[("upperRoman", "Article %1", ""), ("decimal", "REQ-%1.%2", "<isLgl/>")])
        + &list(3, &[("decimal", "%1.", "")]);
    let heading = |level, text| p(&(numbered(1, level) + HEADING), text);
    let section = p(&(numbered(1, 0) + "<sectPr/>"), "");
    for (body, markdown) in [
        (
            items(&[(1, 0, "A"), (1, 1, "B"), (1, 2, "C"), (1, 1, "D"), (1, 2, "E")]),
            "1. A\n\n   1.1 B\n\n   (a) C\n\n   1.2 D\n\n   (a) E",
        ),
        (items(&[(2, 0, "A"), (2, 0, "B"), (2, 1, "C")]), "Article I A\n\nArticle II B\n\nREQ-2.1 C"),
        (items(&[(1, 0, "A"), (3, 0, "B")]), "1. A\n\n<!-- -->\n\n1. B"),
        (heading(0, "Plan") + &section + &heading(1, "Data"), "# 1. Plan\n\n# 1.1 Data"),
    ] {
        assert_imports(&body, &lists, markdown);
    }
}

#[test]
fn reads_lists_as_python_docx_and_pandoc_write_them() {
    let style = |id: u8| {
        list(id, &[("bullet", "•", &format!("<pPr><ind left='{}'/></pPr>", 360 * u32::from(id)))])
            + &format!("<style styleId='L{id}'><pPr><numPr><numId val='{id}'/></numPr></pPr></style>")
    };
    let lists = style(1) + &style(2) + &list(3, &[("bullet", " ", "")]) + &list(4, &[("bullet", "☒", "")]);
    assert_imports(&(p("<pStyle val='L1'/>", "a") + &p("<pStyle val='L2'/>", "b")), &lists, "- a\n  - b");
    assert_imports(
        &items(&[(1, 0, "☒ a"), (4, 0, "b"), (3, 0, "more")]),
        &lists,
        "- [x] a\n- [x] b\n\n  more",
    );
}

#[test]
fn runs_fields_and_equations_keep_their_meaning() {
    let checkbox =
        |state| field(&format!("<checkBox><default val='0'/>{state}</checkBox>"), "FORMCHECKBOX", "");
    for (content, markdown) in [
        (&*format!("{}« Yes »{}« No»", checkbox(""), checkbox("<checked/>")), "☐ Yes ☒ No"),
        ("<r><rPr><rFonts ascii='Courier'/><strike/></rPr><t>void</t></r>", "~~`void`~~"),
        ("«a»<r><pict><txbxContent><p>«box»</p></txbxContent></pict></r>", "a\n\nbox"),
        ("«5 »<r><rPr><rFonts ascii='Symbol'/></rPr><t>m</t></r>«g»", "5 µg"),
        (
            "<r><sym font='Symbol' char='F06D'/><sym font='Symbol' char='F0F2'/><sym font='Wingdings' char='F0FE'/></r>",
            "µ∫☑",
        ),
        ("«10»<r><rPr><position val='8'/></rPr><t>3</t></r>", "10<sup>3</sup>"),
        ("«Smith»<r><footnoteReference id='1'/></r>«(2020)»", "Smith[^1]\\(2020)"),
        ("«Go!»<hyperlink id='hyperlink'>«a»</hyperlink>", "Go\\![a](https://a.example/)"),
        (&format!("<pPr>{HEADING}</pPr>«Lot 2»<r><br/></r>«300 units»"), "# Lot 2<br>300 units"),
        ("<pPr><framePr dropCap='drop'/></pPr>«O»</p><p>«nce»", "Once"),
        ("«2»<r><tab/></r>«300»", "2\u{2003}300"),
        (
            "<oMath><borderBox><borderBoxPr><strikeH/></borderBoxPr><e>«x»</e></borderBox></oMath>«2»",
            "$\\cancel{x}$<!-- -->2",
        ),
        ("«GW»<r><rPr><vertAlign val='subscript'/><sz val='9'/></rPr><t>AC</t></r>", "GW<sub>AC</sub>"),
        (
            "<r><rPr><u val='single'/><highlight val='yellow'/></rPr><t>a</t></r>« %%b%% c==d»",
            "<u>==a==</u> %\\%b%\\% c=\\=d",
        ),
        (
            "<oMath><f><num>«a»</num><den>«b»</den></f>«+»<rad><deg/><e><sSup><e>«x»</e><sup>«2»</sup></sSup></e></rad></oMath>",
            "$\\frac{a}{b}+\\sqrt{x^2}$",
        ),
        (
            "<oMathPara><oMath><nary><sub>«0»</sub><e><d><e>«5%»</e></d></e></nary></oMath></oMathPara>",
            "$$\\int_0 \\left(5\\%\\right)$$",
        ),
        (&field("", r#"HYPERLINK "https://a.example/" \l "b""#, "«a»"), "[a](https://a.example/#b)"),
        ("<hyperlink id='hyperlink' anchor='b'>«a»</hyperlink>", "[a](https://a.example/#b)"),
        (
            &format!(
                "<hyperlink anchor='_x'>«a»</hyperlink></p><p><pPr>{HEADING}</pPr><bookmarkStart name='_x'/>«B c»"
            ),
            "[a](#b-c)\n\n# B c",
        ),
        ("«a»<r><br type='page'/></r>«b»", &format!("a\n\n{PAGE_BREAK}\n\nb")),
        (
            "<r><drawing><extent cx='762000'/><blip embed='image'/></drawing></r>",
            &format!("![|80]({})", pixel().1),
        ),
    ] {
        assert_imports(&format!("<p>{content}</p>"), "", markdown);
    }
}

#[test]
fn cropped_image_keeps_only_the_visible_part() {
    // The visible part is white, and the rest is black.
    let is_visible = |x, y| (16..32).contains(&x) && y < 8;
    let whole = image::GrayImage::from_fn(64, 32, |x, y| [255 * u8::from(is_visible(x, y))].into());
    for (format, drawing) in [
        (
            image::ImageFormat::Png,
            "<blipFill><blip embed='image'/><srcRect l='25000' t='-9' r='50%' b='75000'/></blipFill>",
        ),
        (
            image::ImageFormat::Jpeg,
            "<imagedata id='image' cropleft='16384f' cropright='.5' cropbottom='.75'/>",
        ),
    ] {
        let mut file = Cursor::new(Vec::new());
        whole.write_to(&mut file, format).unwrap();
        let body = format!("<p><r><drawing><extent cx='762000'/>{drawing}</drawing></r></p>");
        let read = import_with_image(&body, "", file.into_inner());
        assert_eq!((read.pictures.len(), codes(&read.losses)), (1, json!({})));
        assert!(read.notes[0].text.starts_with("![|80]("));
        let part = image::load_from_memory(read.pictures.values().next().unwrap()).unwrap().into_luma8();
        assert_eq!(part.dimensions(), (16, 8));
        assert!(part.iter().all(|it| *it > 250));
    }
}

#[test]
fn image_is_flipped_and_then_rotated() {
    let mut file = Cursor::new(Vec::new());
    image::GrayImage::from_vec(3, 2, vec![1, 2, 3, 4, 5, 6])
        .unwrap()
        .write_to(&mut file, image::ImageFormat::Png)
        .unwrap();
    let body = "<p><r><drawing><extent cx='1143000' cy='762000'/><blip embed='image'/><xfrm rot='5400000' flipH='1'/></drawing></r></p>";
    let read = import_with_image(body, "", file.into_inner());
    assert!(read.notes[0].text.starts_with("![|80]("));
    let turned = image::load_from_memory(read.pictures.values().next().unwrap()).unwrap();
    assert_eq!(turned.as_bytes(), [6, 3, 5, 2, 4, 1]);
}

#[test]
fn outline_level_of_the_default_style_makes_no_headings() {
    let style = "<style styleId='N' default='1'><pPr><outlineLvl val='0'/></pPr></style>";
    assert_imports(&(p("<pStyle val='N'/>", "a") + &p("<outlineLvl val='1'/>", "b")), style, "a\n\n## b");
}

#[test]
fn only_a_generated_table_of_contents_is_replaced() {
    let (style, entry) = ("<style styleId='T'><name val='toc 1'/></style>", "«Risks»<r><tab/></r>«4»");
    let titled = format!("«Contents»{}", field("", "TOC", entry));
    for (content, markdown) in
        [(entry, "Risks 4"), (&titled, "Contents\n\n[TOC]"), (&field("", "TOC", entry), "[TOC]")]
    {
        assert_imports(&format!("<p><pPr><pStyle val='T'/></pPr>{content}</p>"), style, markdown);
    }
}

#[test]
fn check_marks_and_crosses_survive_as_bullets() {
    let lists = list(1, &[("bullet", "✓", "")]) + &list(2, &[("bullet", "✗", "")]);
    assert_imports(&items(&[(1, 0, "Pets"), (2, 0, "Smoking")]), &lists, "- ✓ Pets\n- ✗ Smoking");
}

#[test]
fn numbered_tasks_keep_their_numbers() {
    let source = "1. [x] a\n2. [ ] b\n3. c\n";
    for written in [source.to_owned(), source.replace('\n', "\n\n")] {
        let file = TextExport::new("", written).export(Format::Docx).unwrap();
        assert_eq!(read_documents(&file.bytes, "a.docx").unwrap().notes[0].text, source);
    }
}

#[test]
fn concealed_text_and_renumbered_notes_are_reported() {
    for (run, markdown, code) in [
        ("<rPr><highlight val='black'/></rPr><t>b</t>", "a\n", "hidden_text"),
        ("<rPr><highlight val='red'/></rPr><t>b</t>", "a ==b==\n", "text_colors"),
        ("<rPr><color val='FFFFFF'/></rPr><t>b</t>", "a b\n", "text_colors"),
        ("<rPr><shd fill='C6EFCE'/></rPr><t>b</t>", "a ==b==\n", "text_colors"),
        ("<rPr><color val='000000'/><shd fill='000000'/></rPr><t>b</t>", "a\n", "hidden_text"),
        ("<rPr><vanish/></rPr><pict><txbxContent><p>«b»</p></txbxContent></pict>", "a\n", "hidden_text"),
        ("<rPr><caps/></rPr><t>b</t>", "a b\n", "capitals"),
        ("<rPr><bdr val='single'/></rPr><t>b</t>", "a b\n", "markings"),
        ("<endnoteReference id='1'/><footnoteReference id='1'/>", "a [^1][^2]\n", "numbering"),
    ] {
        let read = import(&format!("<p>«a »<r>{run}</r></p>"), "");
        assert_eq!((&*read.notes[0].text, codes(&read.losses)), (markdown, json!({ code: 1 })));
    }
}

#[test]
fn content_without_a_markdown_equivalent_is_reported_where_it_was() {
    let (a, cell) = ("<p>«Cost»</p>", |fill| format!("<tcPr><shd fill='{fill}'/></tcPr><p>«b»</p>"));
    let described =
        |text| table(&[[a, a]]).replace("<tbl>", &format!("<tbl><tblPr><tblCaption val='{text}'/></tblPr>"));
    let (red, green) = (&cell("FFC7CE"), &cell("C6EFCE"));
    for (body, code) in [
        (described("Prices in May"), "descriptions"),
        (described("Cost"), ""),
        (table(&[[a, a], [a, red], [a, a]]), "text_colors"),
        (table(&[[a, &red.replace('«', "<r><rPr><color val='FFC7CE'/></rPr><t>")]]), "hidden_text"),
        (table(&[[red, red], [green, green], [a, a]]), ""),
        (a.to_owned() + &table(&[[a, a], [&(p(HEADING, "b") + a), a]]), "layout_tables"),
        (table(&[[a, a], [&p(HEADING, "Cost"), a]]), "cell_blocks"),
        (
            table(&[[&p(HEADING, "Cost"), a]])
                .replace("<tbl>", "<tbl><tblPr><insideV val='single'/></tblPr>"),
            "cell_blocks",
        ),
        (format!("<sdt><sdtPr><showingPlcHdr/></sdtPr>{a}</sdt>"), "placeholders"),
        (format!("<p>«Cost»{}</p>", field("", "DATE", "")), "fields"),
        ("<p>«Cost»<fldSimple instr='SEQ Table'/></p>".into(), "numbering"),
        (format!("{a}<sectPr><lnNumType countBy='1'/></sectPr>"), "numbering"),
        (format!("<p>«Cost»{}</p>", field("", "=", &field("", "REF a", "«3»"))), "fields"),
        ("<p>«Cost»<subDoc id='x'/></p>".into(), "objects"),
    ] {
        let places = if code.is_empty() { json!({}) } else { json!({ code: ["Cost"] }) };
        assert_eq!(json!(import(&body, "").places), places, "{body}");
    }
}

#[test]
fn blanks_gaps_and_fields_read_as_they_do_in_word() {
    let greeting = field("", "MERGEFIELD g", "«F»") + "<r><fldChar fldCharType='separate'/></r>«Ms»";
    for (content, markdown) in [
        ("«Pay»<r><rPr><u val='single'/></rPr><tab/></r>«EUR»", r"Pay \_\_\_\_ EUR"),
        ("<pPr><tabs><tab leader='underscore'/></tabs></pPr>«Name»<r><tab/></r>", r"Name \_\_\_\_"),
        ("<pPr><pBdr><bottom val='single'/></pBdr></pPr>", "---"),
        (&format!("<pPr>{HEADING}</pPr>«Ann»<r><br/></r>«Lee»"), "# Ann<br>Lee"),
        ("«2   300»", "2\u{2003}300"),
        ("<oMath>«x=2»<r><br/></r>«3y»</oMath>", r"$x=2\qquad 3y$"),
        ("«http://a.example ==x==»", r"http://a.example =\=x=\="),
        (&field("", "IF", &greeting), "Ms"),
        (&(field("", "SET x 5", "«5»") + "«a»"), "a"),
        (&"«Net»«   »«cost»".replace('«', "<r><rPr><u val='single'/></rPr><t>"), "<u>Net cost</u>"),
        ("«git log ^3f9a1c»", r"git log \^3f9a1c"),
        (
            "<pPr><shd fill='000000'/></pPr><r><rPr><color val='000000'/><shd fill='FFFFFF'/></rPr><t>a</t></r>",
            "a",
        ),
        (&field("", "TOC", ""), "[TOC]"),
        (&field("", r"REF b \h", "«above»"), "[above](#plan)"),
    ] {
        let body = format!("<p><pPr>{HEADING}</pPr><bookmarkStart name='b'/>«Plan»</p><p>{content}</p>");
        assert_imports(&body, "", &format!("# Plan\n\n{markdown}"));
    }
}

#[test]
fn comments_keep_their_symbols_and_links() {
    let comment = "<comment id='1'><p>«2»<r><noBreakHyphen/></r>«3 »<r><rPr><rFonts ascii='Symbol'/><strike/></rPr>\
        <t>W</t></r><hyperlink id='hyperlink'>« here»</hyperlink></p></comment>";
    let read = import("<p>«a»</p>", comment);
    assert_eq!(read.notes[0].threads[0].comments[0].text, "2\u{2011}3 Ω here (https://a.example/)");
    assert_eq!(codes(&read.losses), json!({ "comment_details": 1 }));
}

#[test]
fn cropped_photo_is_turned_upright() {
    use image::ImageEncoder;
    // Exif orientation 6 means that the image is displayed after a clockwise quarter turn.
    let exif = b"MM\0*\0\0\0\x08\0\x01\x01\x12\0\x03\0\0\0\x01\0\x06\0\0\0\0\0\0";
    let mut file = Vec::new();
    let mut encoder = image::codecs::jpeg::JpegEncoder::new(&mut file);
    encoder.set_exif_metadata(exif.to_vec()).unwrap();
    encoder.write_image(&[0; 64 * 16], 64, 16, image::ExtendedColorType::L8).unwrap();
    let body = "<p><r><pict><imagedata id='image' cropleft='.5' croptop='.5'/></pict></r></p>";
    let read = import_with_image(body, "", file);
    let upright = image::load_from_memory(read.pictures.values().next().unwrap()).unwrap();
    assert_eq!((upright.width(), upright.height()), (8, 32));
}

#[test]
fn tracked_header_row_is_accepted_without_breaking_the_table() {
    let rest = table(&[["<p>«c»</p>", "<p>«d»</p>"], ["<p>«e»</p>", "<p>«f»</p>"]]);
    let (short, long) = ("| c | d |\n| - | - |\n| e | f |\n", "| a | b |\n| - | - |\n| c | d |\n| e | f |\n");
    for (change, versions) in [("del", [long, short]), ("ins", [short, long])] {
        let row = "<tbl><tr><trPr><X id='1'/></trPr><tc><p><X id='2'>«a»</X></p></tc><tc><p><X id='3'>«b»</X></p></tc></tr>";
        let note = import(&rest.replace("<tbl>", &row.replace('X', change)), "").notes.remove(0);
        assert_eq!([&note.text, &accept_all(&note)].map(|it| it.replace("---", "-")), versions);
        assert_eq!(note.threads.len(), 1, "{}", threads(&note));
    }
}

#[test]
fn notice_says_what_was_lost_and_where() {
    let body = "<p>«Sales»</p><p><r><drawing><chart id='c'/></drawing></r></p>\
        <p><r><rPr><color val='FF0000'/></rPr><t>Late</t></r><r><rPr><vanish/></rPr><t>x</t></r></p>\
        <p>«Map»<r><drawing><blipFill><blip embed='image'/><srcRect l='50000'/></blipFill></drawing></r></p>";
    let places =
        json!({ "charts": ["Sales"], "text_colors": ["Late"], "hidden_text": ["Late"], "cropping": ["Map"] });
    assert_eq!(json!(import(body, "").places), places);
}

#[test]
fn comments_and_tracked_changes_become_threads() {
    let body = "<p>«Pay »<del id='1' author='Ana'><r><delText>100</delText></r></del><ins id='2' author='Ana'>«900»</ins>\
        « by noon»<ins id='3' author='Cy'>« sharp»</ins></p><p><commentRangeStart id='1'/>«1. Sign»<commentRangeEnd id='1'/></p>";
    let read = import(body, "<comment id='1' author='Ben'><p>«Who?»</p></comment>");
    assert_eq!((&*read.notes[0].text, codes(&read.losses)), ("Pay 100 by noon\n\n1\\. Sign\n", json!({})));
    assert_eq!(
        threads(&read.notes[0]),
        json!([
            ["100", "900", "Ana", ""],
            ["noon", "noon sharp", "Cy", ""],
            ["1\\. Sign", null, "Ben", "Who?"]
        ])
    );
    let read = import("<p><ins>«All new»</ins></p>", "");
    assert_eq!((&*read.notes[0].text, codes(&read.losses)), ("All new\n", json!({ "tracked_changes": 1 })));
}

#[test]
fn each_imported_suggestion_can_be_accepted_alone() {
    let row = "<tbl><tr><tc><p>«a»</p></tc><tc><p>«b»</p></tc></tr>\
        <tr><trPr><del id='1'/></trPr><tc><p><del id='2'>«c»</del></p></tc><tc><p><del id='3'>«d»</del></p></tc></tr>\
        <tr><tc><p>«e»</p></tc><tc><p>«f»</p></tc></tr></tbl>";
    // Some writers give every change the same id.
    let joined = "<p><pPr><rPr><del id='1'/></rPr></pPr>«Pay »</p><p>«every month.»</p>\
        <p><pPr><rPr><ins id='1'/></rPr></pPr><ins id='1'>«New»</ins></p><p>«End»</p>";
    for (body, results) in [
        (row, &["| a | b |\n| - | - |\n| e | f |\n"][..]),
        (joined, &["Pay every month.\n\nEnd\n", "Pay\n\nevery month.\n\nNew\n\nEnd\n"]),
    ] {
        let Note { text, threads, .. } = import(body, "").notes.remove(0);
        let accepted = threads.into_iter().map(|it| {
            [&text[..it.range.start], &it.suggestion.unwrap(), &text[it.range.end..]]
                .concat()
                .replace("---", "-")
        });
        assert_eq!(accepted.collect::<Vec<_>>(), results);
    }
}

#[test]
fn suggestions_round_trip_as_tracked_changes() {
    let source = "# Plan\n\nPay **100** in `hard cash`.[^1]\n\nThen rest.\n\n- one\n- two\n\n| a | b |\n| --- | --- |\n| c | d |\n\n```\nx y\n```\n\n[^1]: Soon.\n";
    for (old, new) in [
        ("Plan", "Big Plan"),
        ("100", "900"),
        ("cash", "gold"),
        ("rest", "*rest*"),
        ("Then rest.\n\n", ""),
        ("rest.", "rest.\n\nSleep."),
        ("one", "one\n- more"),
        ("| c | d |\n", ""),
        ("d |\n", "d |\n| e | f |\n"),
        ("x y", "x\nz y"),
        ("Soon", "Later"),
    ] {
        let note =
            read_documents(&export_suggestion(source, old, new).bytes, "a.docx").unwrap().notes.remove(0);
        let unpadded = |text: &str| text.replace("---", "-");
        assert_eq!(
            [&note.text, &accept_all(&note)].map(|it| unpadded(it)),
            [source, &source.replace(old, new)].map(unpadded),
            "{new}"
        );
    }
}

#[test]
fn suggestion_that_word_cannot_track_becomes_a_comment_or_is_reported() {
    let read =
        read_documents(&export_suggestion("[a](https://b.example)\n", "b.", "c.").bytes, "a.docx").unwrap();
    assert_eq!(threads(&read.notes[0]), json!([["a", null, "Ana", "Suggestion: replace “b.” with “c.”"]]));
    assert_eq!(
        codes(&export_suggestion("# a %%secret%%\n", "# a %%secret%%", "## a").losses),
        json!({ "comments": 1 })
    );
}

#[test]
fn comment_in_a_footnote_is_exported_on_its_reference() {
    let file = export_suggestion("a[^1]\n\n[^1]: [a](https://b.example)\n", "b.", "c.");
    assert_eq!(threads(&read_documents(&file.bytes, "a.docx").unwrap().notes[0])[0][0], "[^1]");
}

#[test]
fn suggestion_cannot_forge_untracked_text() {
    let file = export_suggestion("old\n", "old", "old forged\u{100000}\u{100002}");
    assert_eq!(read_documents(&file.bytes, "a.docx").unwrap().notes[0].text, "old\n");
}

#[test]
fn export_has_page_numbers_and_fits_wide_tables() {
    let head: String = (1..=12).map(|it| format!("| Heading{it} ")).collect();
    let source = format!("[TOC]\n\n# Data\n\n{head}|\n{}|\n\n# End\n", "|-".repeat(12));
    let file = TextExport::new("", source).export(Format::Docx).unwrap().bytes;
    let xml = std::io::read_to_string(
        ::zip::ZipArchive::new(Cursor::new(&file)).unwrap().by_name("word/document.xml").unwrap(),
    )
    .unwrap();
    assert_eq!(["PAGEREF", "footerReference", "landscape"].map(|it| xml.matches(it).count()), [2, 3, 1]);
    if rustidocs_runtime::testing::cases(false, true) {
        let folder = TestDir::new("pages");
        fs::write(folder.path().join("a.docx"), file).unwrap();
        office::convert("pdf", &[&folder.path().join("a.docx")], folder.path());
        let text = Command::new("pdftotext")
            .args(["-layout", "a.pdf", "-"])
            .current_dir(folder.path())
            .output()
            .unwrap()
            .stdout;
        let words = String::from_utf8(text)
            .unwrap()
            .replace('.', " ")
            .split_whitespace()
            .collect::<Vec<_>>()
            .join(" ");
        assert_eq!(words, format!("Data 2 End 3 1 Data {}2 End 3", head.replace("| ", "")));
    }
}
