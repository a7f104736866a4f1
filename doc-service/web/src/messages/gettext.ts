// Looks up messages in the gettext catalogs in `po/`, which `build.mjs` compiles into modules.
//
// `cargo xtask po` extracts the string literals that are passed to `tr` and `trn` in this directory.

/** The translations for one language. */
export interface Catalog {
  /** Maps each English message to its translation, with one entry for each plural form. */
  translations: Record<string, string[]>
  /** Returns the index of the plural form for a count. */
  plural: (count: number) => number
}

const ENGLISH: Catalog = { translations: {}, plural: count => Number(count !== 1) }

// Catalogs load on demand to keep the initial download small.
const LANGUAGES: Record<string, { thousands: string; load: () => Promise<Catalog> }> = {
  en: { thousands: ',', load: async () => ENGLISH },
  es: { thousands: '.', load: () => import('../../../../po/es.po') },
}

/** The user's first supported language, with its region: `es-MX`. */
export const locale = navigator.languages.find(language => language.split('-')[0]! in LANGUAGES) ?? 'en'

const { thousands, load } = LANGUAGES[locale.split('-')[0]!]!
const { translations, plural } = await load()

type Values = Record<string, string | number>

/** Translates a message and fills in its placeholders, such as `{name}`. */
export const tr = (message: string, values: Values = {}): string => interpolate(translations[message]?.[0] ?? message, values)

/** Translates a message with plural forms and fills in `{count}`. */
export const trn = (one: string, many: string, count: number): string =>
  interpolate(translations[one]?.[plural(count)] ?? (count === 1 ? one : many), { count: grouped(count) })

/** Formats an integer with thousands separators. `Intl` would delay every page load by a tenth of a second. */
export const grouped = (count: number): string => String(count).replace(/\B(?=(\d{3})+$)/g, thousands)

const interpolate = (text: string, values: Values): string =>
  text.replace(/\{(\w+)\}/g, (placeholder, name: string) => String(values[name] ?? placeholder))
