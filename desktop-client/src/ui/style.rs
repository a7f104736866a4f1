//! Colors and sizes that the GNOME theme does not provide.

/// The app's style sheet.
const CSS: &str = "
.document-text, .document-text text { background-color: @view_bg_color; }
.text-tools { padding: 3px 4px; background-color: @view_bg_color; border-bottom: 1px solid @borders; }
.text-tools button { min-height: 28px; min-width: 26px; padding: 0; }
row .wrapping { margin: 6px 0; }
row > box.header > box.title { min-width: 90px; }
.tool-row > undershoot.left { background: linear-gradient(to right, alpha(@window_fg_color, 0.3), transparent 12px); }
.tool-row > undershoot.right { background: linear-gradient(to left, alpha(@window_fg_color, 0.3), transparent 12px); }
.comment-tools { padding: 10px; }
.comment-tools button, .comment-card button { min-height: 22px; padding: 3px 10px; }
.comment-list { padding: 2px 10px 10px; }
.comment-card { padding: 10px; }
.comment-card.current { box-shadow: 0 0 0 2px @warning_bg_color; }
.comment-card menubutton button { min-width: 18px; padding: 0 2px; }
.comment-quote, button.comment-quote { border-left: 3px solid @warning_bg_color; border-radius: 0; padding: 0 8px; font-weight: normal; }
.comment-suggestion { background-color: alpha(@success_bg_color, 0.16); border-radius: 6px; padding: 4px 8px; }
.comment-composer { padding: 10px; border-top: 1px solid @borders; }
.comment-field { border: 1px solid @borders; border-radius: 6px; }
.comment-field:focus-within { border-color: @accent_color; }
.comment-field textview { padding: 6px; }
.status-bar { padding: 5px 12px; min-height: 20px; font-size: 0.92em; }
.status-bar .concern { color: @warning_color; font-weight: bold; }
.offline-banner { background-color: alpha(@warning_bg_color, 0.22); padding: 8px 14px; }
.conflicts { background-color: alpha(@warning_bg_color, 0.22); padding: 6px 12px; }
.conflicts scrollbar { background: none; }
.conflicts button { min-height: 20px; padding: 4px 10px; }
.person { min-width: 26px; min-height: 26px; border-radius: 999px; font-size: 0.8em; font-weight: bold;
          border: 2px solid @headerbar_bg_color; margin-left: -6px; }
.person:first-child { margin-left: 0; }
.people-button > button { padding: 0 6px; min-height: 30px; }
.people { background: none; }
.people .person { border: none; margin-left: 0; }
.sheet-tools { padding: 3px 6px 0 6px; }
.sheet-tools button { min-height: 26px; min-width: 26px; padding: 2px 3px; }
.sheet-tools separator { margin: 5px 4px; }
popover.long-menu modelbutton { min-height: 26px; }
popover .chosen { font-weight: bold; }
.formula-bar entry { min-height: 28px; }
.cell-editor { background-color: @view_bg_color; outline: 2px solid @accent_bg_color; outline-offset: -2px; }
.cell-editor entry { min-height: 0; padding: 0 4px; background: none; color: @view_fg_color; outline: none; }
.function-help { background-color: @popover_bg_color; color: @popover_fg_color; border-radius: 9px; padding: 5px;
                 border: 1px solid alpha(@popover_fg_color, 0.15); box-shadow: 0 2px 8px alpha(black, 0.25); }
.function-help label { padding: 3px 8px; border-radius: 6px; }
.function-help .chosen { background-color: alpha(@popover_fg_color, 0.1); }
.replace-bar { background-color: @headerbar_bg_color; }
.sheet-tabs { padding: 4px 6px; }
.sheet-tabs button { min-height: 24px; padding: 2px 12px; }
.sidebar-words { padding: 12px; }
.sidebar-sign-in { margin: 12px; }
.sidebar-search { margin: 6px 6px 0 6px; }
.document-row { padding: 3px 0; }
.document-row .more { opacity: 0; transition: opacity 120ms; }
.document-row:hover .more, .document-row:focus-within .more, .document-row .more:checked { opacity: 1; }
";

/// Loads the style sheet. Call once per process, after initializing GTK.
pub fn load() {
    relm4::set_global_css(CSS);
}
