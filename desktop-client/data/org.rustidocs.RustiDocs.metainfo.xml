<?xml version="1.0" encoding="UTF-8"?>
<component type="desktop-application">
  <id>org.rustidocs.RustiDocs</id>
  <name>RustiDocs</name>
  <summary>Edit documents and spreadsheets together</summary>
  <developer_name>The RustiDocs developers</developer_name>
  <metadata_license>MIT</metadata_license>
  <project_license>MIT OR Apache-2.0</project_license>
  <description>
    <p>
      RustiDocs is a self-hosted, real-time collaborative editor for documents and spreadsheets.
      Your files stay on your team’s own server. Just open a link from a colleague and start
      editing.
    </p>
    <ul>
      <li>See everyone’s edits, cursors, and selections in real time</li>
      <li>Keep working offline and sync your changes when you reconnect</li>
      <li>Restore earlier versions and recover deleted documents</li>
      <li>Import spreadsheets from XLSX, ODS, and CSV files</li>
    </ul>
  </description>
  <url type="homepage">https://rustidocs.example</url>
  <launchable type="desktop-id">org.rustidocs.RustiDocs.desktop</launchable>
  <provides>
    <binary>rustidocs</binary>
  </provides>
  <branding>
    <color type="primary">#c2410c</color>
  </branding>
  <content_rating type="oars-1.1"/>
  <releases>
    <release version="0.1.0" date="2026-12-26" type="development"/>
  </releases>
</component>
