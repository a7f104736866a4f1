// Browser globals that the app's modules need at load time. Newer Node.js versions already have a navigator.

Object.assign(
  globalThis,
  { matchMedia: () => ({ matches: false }) },
  'navigator' in globalThis ? {} : { navigator: { languages: [] } },
)
