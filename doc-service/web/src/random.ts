// Random ids. `crypto.randomUUID` is missing where people reach the service by plain http.

/** Returns a number of 64 bits that nobody can guess, in decimal digits. */
export const randomId = (): string => String(crypto.getRandomValues(new BigUint64Array(1))[0])
