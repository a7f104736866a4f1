//! Colors and sizes that the GNOME theme does not provide.

use relm4::{adw, gtk};

/// The accent color in the light and dark themes, as in the web app's `base.css`.
pub(crate) const ACCENT: (&str, &str) = ("#b0420c", "#f2935c");

/// The app's style sheet.
const CSS: &str = "
.document-text, .document-text text { background-color: @view_bg_color; color: @view_fg_color; }
row .wrapping { margin: 6px 0; }
row > box.header > box.title { min-width: 90px; }
.tool-bar { border-bottom: 1px solid @borders; }
.tools { padding: 4px; }
.tools button { min-height: 30px; min-width: 20px; padding: 0 3px; font-weight: normal; }
.tools button:checked { background: alpha(@accent_color, 0.15); color: @accent_color; }
.tools popover button, .tools.modes button { padding: 0 8px; }
.tools > separator { margin: 5px 2px; }
.tool-row > undershoot.left { background: linear-gradient(to right, alpha(@window_fg_color, 0.3), transparent 12px); }
.tool-row > undershoot.right { background: linear-gradient(to left, alpha(@window_fg_color, 0.3), transparent 12px); }
.comment-tools { padding: 6px 10px; }
.comment-tools button, .comment-card button { min-height: 22px; padding: 3px 10px; }
.comment-tools:last-child { border-top: 1px solid @borders; }
.comment-list { padding: 2px 10px 10px; }
.comment-card { padding: 10px; }
.comment-byline:not(:nth-child(2)) { margin-top: 8px; }
.comment-card.current { box-shadow: 0 0 0 2px @warning_bg_color; }
.comment-card menubutton button { min-width: 18px; padding: 0 2px; }
.comment-quote, button.comment-quote { border-left: 3px solid @warning_bg_color; border-radius: 0; padding: 0 8px; font-weight: normal; }
.comment-suggestion { background-color: alpha(@success_bg_color, 0.16); border-radius: 6px; padding: 4px 8px; }
.comment-quote + button { color: @accent_color; font-weight: normal; padding: 3px 6px; }
.comment-offer { background: @popover_bg_color; color: @accent_color; box-shadow: 0 1px 4px alpha(black, 0.35); }
.suggestions { border: 1px solid @borders; border-radius: 6px; padding: 3px; }
popover.completion > contents { box-shadow: none; padding: 0; border-radius: 6px; }
.suggestions row { border-radius: 4px; padding: 5px 8px; }
.comment-field { border: 1px solid @borders; border-radius: 6px; padding: 6px 8px; min-height: 1.2em; }
.comment-field:focus-within { border-color: @accent_color; }
.comment-hint { padding: 0 9px; }
.status-bar { padding: 5px 12px; min-height: 20px; font-size: 0.92em; }
.status-bar .concern { color: @warning_color; font-weight: bold; }
.offline-banner { background-color: alpha(@warning_bg_color, 0.22); padding: 8px 14px; }
.conflicts { background-color: alpha(@warning_bg_color, 0.22); padding: 6px 12px; }
.conflicts scrollbar { background: none; }
.conflicts button { min-height: 20px; padding: 4px 10px; }
.person { min-width: 28px; min-height: 28px; border-radius: 999px; font-size: 0.8em; font-weight: bold; }
.name-prompt { padding: 4px 6px 4px 14px; background-color: alpha(@accent_bg_color, 0.15); }
.version-authors { margin: 6px; }
.version-authors button { min-height: 22px; padding: 3px 10px; }
.version-grid > row { padding: 0; }
.version-grid label { padding: 4px 6px; border: solid @borders; border-width: 0 1px 1px 0; }
.version-grid .axis { background-color: @window_bg_color; color: alpha(@window_fg_color, 0.75); }
.people-button > button { padding: 0 6px; min-height: 30px; }
.people { background: none; }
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
.hosting-card { padding: 16px; }
.sidebar-message { padding: 12px; }
.sidebar-sign-in { margin: 12px; }
.sidebar-search { margin: 6px 6px 0 6px; }
.folder-heading { margin: 4px 6px 0 14px; min-height: 34px; }
.folder-actions { margin: 0 6px 6px 6px; }
.folder-tree { padding-top: 0; }
.folder-tree > row { min-height: 30px; }
.folder-tree button { min-height: 24px; min-width: 24px; padding: 0; }
.document-icon { color: @document_color; }
.document-row { padding: 2px 0; }
.document-row .more > button { min-width: 28px; min-height: 20px; padding: 0; }
.document-row .more { opacity: 0; transition: opacity 120ms; }
.document-row:hover .more, .document-row:focus-within .more, .document-row .more:checked { opacity: 1; }
";

/// Loads the style sheet. Call once per process, after initializing GTK.
pub fn load() {
    relm4::set_global_css(CSS);
    let Some(display) = gtk::gdk::Display::default() else { return };
    let colors = gtk::CssProvider::new();
    gtk::style_context_add_provider_for_display(&display, &colors, gtk::STYLE_PROVIDER_PRIORITY_APPLICATION);
    let set_accent = move |style: &adw::StyleManager| {
        let (accent, text) = if style.is_dark() { (ACCENT.1, "#2a1204") } else { (ACCENT.0, "white") };
        let document = if style.is_dark() { "#86b6ee" } else { "#2f6fb5" };
        colors.load_from_data(&format!(
            "@define-color accent_color {accent}; @define-color accent_bg_color {accent}; \
             @define-color accent_fg_color {text}; @define-color document_color {document};"
        ));
    };
    set_accent(&adw::StyleManager::default());
    adw::StyleManager::default().connect_dark_notify(set_accent);
}
