//! Tests texts as files: their pictures, and the rights to what stands in them. `shared/files` tests the
//! formats.

use serde_json::{Value, json};

use crate::support::team::stage;

/// A PNG of one pixel, as an address.
const PIXEL: &str = "data:image/png;base64,\
                     iVBORw0KGgoAAAANSUhEUgAAAAEAAAABCAIAAACQd1PeAAAADElEQVR4nGP4z8AAAAMBAQDJ/pLvAAAAAElFTkSuQmCC";

#[test]
fn a_file_brings_its_pictures_and_takes_only_the_ranges_that_its_reader_may_see() {
    let (_stage, root) = stage(&[]);
    // The quotes of JSON around these bodies are only words of the page.
    let page = json!(format!("<h1>Plan</h1><img src={PIXEL}><video></video>"));
    let asked = root.tries("POST /files?name=Plan.html&id=plan&lossless=1", page.clone());
    assert_eq!((asked.status, asked.json()), (200, json!({ "not_kept": { "objects": 1 } })));
    assert_eq!(root.tries("GET /documents/plan", Value::Null).status, 404);
    let made = root.does("POST /files?name=Plan.html&id=plan", page.clone());
    assert_eq!([&made["kind"], &made["title"]], ["text", "Plan"]);

    root.does("POST /documents", json!({ "kind": "sheet", "id": "pay" }));
    root.does(
        "PUT /documents/pay/values/A1",
        json!({ "values": [["who", "pay"], ["Ana", "=6*7"], [null, true]] }),
    );
    root.appends("plan", "\n![](/documents/pay/values/A1:B3)\n");
    let guest = root.links("plan", json!({ "role": "read" }));
    for (user, may_see) in [(&root, true), (&guest, false)] {
        let file = user.tries("GET /documents/plan?format=html", Value::Null);
        assert!(file.body.contains(PIXEL) && file.body.contains(">Plan</h1>"), "{file:?}");
        assert_eq!(file.body.contains(">42</td>"), may_see, "{file:?}");
        assert_eq!(file.head.contains(r#"x-not-kept: {"ranges":1}"#), !may_see, "{file:?}");
    }
    assert_eq!(root.tries("GET /documents/pay?format=docx", Value::Null).status, 400);

    assert_eq!(guest.tries("POST /pastes/plan", page.clone()).status, 403);
    let other = root.writes("Other", "words\n\n");
    let pasted = root.does(&format!("POST /pastes/{other}"), page);
    root.appends(&other, pasted["markdown"].as_str().unwrap());
    assert!(root.gets(&format!("/documents/{other}?format=html")).as_str().unwrap().contains(PIXEL));
}
