//! A chart's axes, data labels and colors.
//!
//! Each setting is stored as a separate JSON property, such as `option.value_axis.title`, so concurrent
//! changes to different settings are merged.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use ts_rs::TS;
use utoipa::ToSchema;

/// The color of a series or point that takes up space but is not drawn, such as a Gantt chart's start dates.
pub const NO_FILL: &str = "none";

/// A chart's axes, data labels and colors. In a change, omitted settings are left unchanged.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, TS, ToSchema)]
#[serde(default)]
pub struct ChartOptions {
    /// The axis of the categories, or of a scatter chart's x values.
    pub category_axis: ChartAxis,
    /// The axis of the values.
    pub value_axis: ChartAxis,
    /// The second value axis of an imported chart.
    pub secondary_axis: ChartAxis,
    /// Whether each point is labeled with its value.
    pub data_labels: Option<bool>,
    /// If true, blank cells are plotted as zero. Otherwise, they leave a gap.
    #[ts(optional = nullable)]
    pub blanks_as_zero: Option<bool>,
    /// Colors by zero-based series (`"1"`) or series and point (`"0:3"`). Each is `#rrggbb`, `none` for no
    /// fill, or empty for the default.
    pub colors: BTreeMap<String, String>,
}

/// The settings of a chart axis.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, TS, ToSchema)]
#[ts(optional_fields = nullable)]
pub struct ChartAxis {
    /// The axis title.
    pub title: Option<String>,
    /// Whether the scale is logarithmic. Such a scale omits zero and negative values.
    pub logarithmic: Option<bool>,
    /// Whether the axis runs leftward or downward. By default, only a bar chart's categories do.
    pub reversed: Option<bool>,
    /// The minimum and maximum. Either can be null, which means automatic.
    pub bounds: Option<[Option<f64>; 2]>,
    /// The number format of the labels. Defaults to the format of the cells.
    pub format: Option<String>,
}

impl ChartOptions {
    /// Returns the custom color for a key of [`ChartOptions::colors`], if it is valid.
    pub fn color(&self, key: &str) -> Option<&str> {
        self.colors
            .get(key)
            .map(String::as_str)
            .filter(|it| *it == NO_FILL || crate::style::rgb(it).is_some())
    }

    /// Returns the name and value of a property for each setting that is present.
    pub(crate) fn to_properties(&self) -> Vec<(String, String)> {
        fn leaves(path: String, value: Value) -> Vec<(String, String)> {
            match value {
                Value::Null => Vec::new(),
                Value::Object(all) => {
                    all.into_iter().flat_map(|(key, it)| leaves(format!("{path}.{key}"), it)).collect()
                }
                leaf => vec![(path, leaf.to_string())],
            }
        }
        leaves("option".to_owned(), json!(self))
    }

    pub(super) fn from_properties(properties: &BTreeMap<String, std::sync::Arc<str>>) -> ChartOptions {
        let mut all = json!({});
        for (name, text) in properties {
            let Some(path) = name.strip_prefix("option.") else { continue };
            let slot = path
                .splitn(2, '.')
                .try_fold(&mut all, |it, key| Some(it.as_object_mut()?.entry(key).or_insert(json!({}))));
            if let Some(slot) = slot {
                *slot = serde_json::from_str(text).unwrap_or_default();
            }
        }
        serde_json::from_value(all).unwrap_or_default()
    }
}
