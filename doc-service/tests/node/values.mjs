// Values that applications store in documents.

const LETTERS = ['a', 'Hello', 'é', '😀', '👩‍👩‍👧', 'Grüße\n', '中文', '\u0000', '"', '\\', '<b>', ' ']

export const letters = random => Array.from({ length: 1 + random.below(4) }, () => random.pick(LETTERS)).join('')

/** Returns a random value for an array, map, embed or format. With `inJson`, it is a JSON value. */
export function value (random, inJson = false, depth = 0) {
  const leaf = [
    () => null,
    () => true,
    () => random.below(1000) - 500,
    () => random.next() * 1e6,
    () => 0.1 + 0.2,
    () => 2 ** 31 + random.below(9),
    () => Number.MAX_SAFE_INTEGER,
    () => -1e300,
    () => letters(random),
    () => '\ud83d',
    () => ''
  ]
  const beyondJson = [
    () => undefined,
    () => -0,
    () => NaN,
    () => Infinity,
    () => BigInt(random.below(1000)),
    () => 2n ** 62n + 1n,
    () => new Uint8Array([0, 1, random.below(256)])
  ]
  const nested = [
    () => Array.from({ length: random.below(4) }, () => value(random, inJson, depth + 1)),
    () => Object.fromEntries(Array.from({ length: random.below(5) }, () => [letters(random), value(random, inJson, depth + 1)]))
  ]
  const kinds = [...leaf, ...(inJson ? [] : beyondJson), ...(depth < 3 ? [...nested, ...nested] : [])]
  return random.pick(kinds)()
}

/**
 * Returns a random array element. In arrays, Yjs only allows undefined and BigInt when they are nested inside
 * other values.
 */
export function element (random) {
  const one = value(random)
  return one === undefined || typeof one === 'bigint' ? [one] : one
}

/** Returns formatting attributes like those that editors set. */
export const formats = random => ({
  [random.pick(['bold', 'link', 'color', 'comment'])]:
    random.pick([true, null, '#ff0000', 12.5, { href: 'https://example.org', target: null }, value(random, true)])
})
