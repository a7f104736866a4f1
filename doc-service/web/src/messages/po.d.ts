// The exports of a catalog that `build.mjs` has compiled.
declare module '*.po' {
  export const translations: import('./gettext').Catalog['translations']
  export const plural: import('./gettext').Catalog['plural']
}
