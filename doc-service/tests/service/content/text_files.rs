//! Tests importing and exporting text documents, including images and permissions on embedded content. The
//! file formats themselves are tested in `shared/files`.

use serde_json::{Value, json};

use crate::support::team::start_fixture;

/// A one-pixel PNG as a data URL.
const PIXEL: &str = "data:image/png;base64,\
                     iVBORw0KGgoAAAANSUhEUgAAAAEAAAABCAIAAACQd1PeAAAADElEQVR4nGP4z8AAAAMBAQDJ/pLvAAAAAElFTkSuQmCC";

#[test]
fn import_keeps_images_and_export_omits_inaccessible_ranges() {
    let (_stage, root) = start_fixture(&[]);
    // The JSON quotes around these bodies just become part of the page text.
    let page = json!(format!("<h1>Plan</h1><img src={PIXEL}><video></video>"));
    let asked = root.try_request("POST /imports?name=Plan.html&id=plan&lossless=1", page.clone());
    let notice = json!({ "not_kept": { "objects": 1 }, "not_kept_near": { "objects": ["Plan"] } });
    assert_eq!((asked.status, asked.json()), (200, notice));
    assert_eq!(root.try_request("GET /documents/plan", Value::Null).status, 404);
    let made = root.request("POST /imports?name=Plan.html&id=plan", page.clone());
    assert_eq!([&made["kind"], &made["title"]], ["text", "Plan"]);

    root.request("POST /documents", json!({ "kind": "sheet", "id": "pay" }));
    root.request(
        "PUT /documents/pay/values/A1",
        json!({ "values": [["who", "pay"], ["Ana", "=6*7"], [null, true]] }),
    );
    root.append("plan", "\n![](/documents/pay/values/A1:B3)\n");
    let guest = root.create_link("plan", json!({ "role": "read" }));
    for (user, may_see) in [(&root, true), (&guest, false)] {
        let file = user.try_request("GET /documents/plan/content?as=html", Value::Null);
        assert!(file.body.contains(PIXEL) && file.body.contains(">Plan</h1>"), "{file:?}");
        assert_eq!(file.body.contains(">42</td>"), may_see, "{file:?}");
        assert_eq!(file.head.contains(r#"x-not-kept: {"ranges":1}"#), !may_see, "{file:?}");
    }
    assert_eq!(root.try_request("GET /documents/pay/content?as=docx", Value::Null).status, 406);

    assert_eq!(guest.try_request("POST /documents/plan/pastes", page.clone()).status, 403);
    let other = root.create_text("Other", "words\n\n");
    let pasted = root.request(&format!("POST /documents/{other}/pastes"), page);
    root.append(&other, pasted["markdown"].as_str().unwrap());
    assert!(root.get(&format!("/documents/{other}/content?as=html")).as_str().unwrap().contains(PIXEL));
}
