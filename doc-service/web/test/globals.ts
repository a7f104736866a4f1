// What modules of the page ask of the browser when they are loaded. Newer versions of Node.js have a navigator.

Object.assign(
  globalThis,
  { matchMedia: () => ({ matches: false }) },
  'navigator' in globalThis ? {} : { navigator: { languages: [] } },
)
