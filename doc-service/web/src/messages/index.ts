// All messages of the page, in the language of the browser.

import { en, type Messages } from './en'
import { es } from './es'

export type { Unit } from './en'

const languages: Record<string, Messages> = { en, es }

/** The first language of the person that is here, with its region: `es-MX`. */
export const locale = navigator.languages.find(language => language.split('-')[0]! in languages) ?? 'en'

/** The messages in this language. */
export const messages: Messages = languages[locale.split('-')[0]!]!
