// Exports of a catalog compiled by `build.mjs`.
declare module '*.po' {
  export const translations: import('./gettext').Catalog['translations']
  export const plural: import('./gettext').Catalog['plural']
}
