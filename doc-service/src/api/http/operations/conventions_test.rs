//! Checks the OpenAPI description against `docs/building/api-conventions.md`.

use serde_json::{Map, Value, json};

use super::openapi::description;

/// The reads that return arrays of objects without being lists. Each describes one thing.
const REPORTS: [&str; 3] = ["/sharing", "/cluster", "/changes"];

/// The names of fields that hold a time, in addition to those that end in `_at` or `_time`.
const TIME_FIELDS: [&str; 7] = ["created", "deleted", "expires", "last_backup", "modified", "since", "time"];

/// Replaces a reference with its target.
fn resolve<'a>(api: &'a Value, schema: &'a Value) -> &'a Value {
    match schema["$ref"].as_str() {
        Some(reference) => api.pointer(reference.trim_start_matches('#')).unwrap(),
        None => schema,
    }
}

/// Returns the properties of an object, including those of its `allOf` parts.
fn properties(api: &Value, schema: &Value) -> Map<String, Value> {
    let schema = resolve(api, schema);
    let mut all = schema["properties"].as_object().cloned().unwrap_or_default();
    for part in ["allOf", "oneOf"].into_iter().filter_map(|keyword| schema[keyword].as_array()).flatten() {
        all.extend(properties(api, part));
    }
    all
}

/// Returns true if a schema, or one of its alternatives, has this keyword with this value.
fn allows(api: &Value, schema: &Value, keyword: &str, value: &str) -> bool {
    let schema = resolve(api, schema);
    let mut alternatives = schema["oneOf"].as_array().into_iter().flatten();
    schema[keyword] == value
        || schema[keyword].as_array().is_some_and(|values| values.contains(&json!(value)))
        || alternatives.any(|alternative| allows(api, alternative, keyword, value))
}

/// Collects the name and schema of every property and parameter.
fn collect_fields<'a>(json: &'a Value, fields: &mut Vec<(&'a str, &'a Value)>) {
    for (name, schema) in json["properties"].as_object().into_iter().flatten() {
        fields.push((name, schema));
    }
    if let (Some(name), Some(_)) = (json["name"].as_str(), json["in"].as_str()) {
        fields.push((name, &json["schema"]));
    }
    let members = json.as_object().into_iter().flat_map(Map::values);
    for child in members.chain(json.as_array().into_iter().flatten()) {
        collect_fields(child, fields);
    }
}

#[test]
fn every_list_is_a_page() {
    let api = json!(description());
    let mut lists = 0;
    for (path, item) in api["paths"].as_object().unwrap() {
        let body = &item["get"]["responses"]["200"]["content"]["application/json"]["schema"];
        assert!(!allows(&api, body, "type", "array"), "{path} should not return a bare array");

        let members = properties(&api, body);
        let holds_objects = |member: &Value| !properties(&api, &member["items"]).is_empty();
        let is_report = REPORTS.iter().any(|end| path.ends_with(end));
        let is_list = !is_report && members.values().any(holds_objects);
        let parameters = item["get"]["parameters"].as_array().cloned().unwrap_or_default();
        let has_parameter = |name: &str| parameters.iter().any(|parameter| parameter["name"] == name);

        for name in ["limit", "cursor"] {
            assert_eq!(has_parameter(name), is_list, "the parameter `{name}` of {path}");
        }
        for name in ["offset", "before", "after", "page"] {
            assert!(!has_parameter(name), "{path} should page with a cursor instead of `{name}`");
        }
        if is_list {
            lists += 1;
            assert!(members.get("data").is_some_and(holds_objects), "{path} should return `data`");
            assert!(members.contains_key("next_cursor"), "{path} should return `next_cursor`");
        }
    }
    assert!(lists >= 17, "only {lists} lists were checked");
}

#[test]
fn every_time_is_rfc_3339() {
    let api = json!(description());
    let mut fields = Vec::new();
    collect_fields(&api, &mut fields);

    let mut times = 0;
    for (name, schema) in fields {
        let has_time_name = TIME_FIELDS.contains(&name) || name.ends_with("_at") || name.ends_with("_time");
        // A conflict's `deleted` says what was deleted, not when.
        if has_time_name && !allows(&api, schema, "enum", "row") {
            times += 1;
            assert!(allows(&api, schema, "format", "date-time"), "`{name}` should be a time: {schema}");
        }
    }
    assert!(times >= 15, "only {times} times were checked");
    assert!(!api.to_string().contains("Unix"), "no field should be described as a Unix time");
}

#[test]
fn every_state_of_a_document_is_called_a_revision() {
    let api = json!(description());
    let mut fields = Vec::new();
    collect_fields(&api, &mut fields);

    for (name, schema) in fields {
        assert!(!name.contains("version") && !name.contains("event_id"), "`{name}` should have another name");
        if name.contains("revision") {
            assert!(allows(&api, schema, "type", "string"), "`{name}` should be an opaque string");
        }
    }
}
