// All messages of the page, in the language of the browser.

import { en, type Messages } from './en'

export type { Unit } from './en'

// A translation is loaded only for those who read it, to keep the first visit small.
const languages: Record<string, () => Promise<Messages>> = { en: async () => en, es: async () => (await import('./es')).es }

/** The first language of the person that is here, with its region: `es-MX`. */
export const locale = navigator.languages.find(language => language.split('-')[0]! in languages) ?? 'en'

/** The messages in this language. */
export const messages: Messages = await languages[locale.split('-')[0]!]!()
