// Random ids. `crypto.randomUUID` is unavailable over plain HTTP.

/** Returns an unguessable 64-bit number as a decimal string. */
export const randomId = (): string => String(crypto.getRandomValues(new BigUint64Array(1))[0])
