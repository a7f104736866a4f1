// The storage format of cached responses. The API sends times as RFC 3339, but they are stored as numbers,
// and stored formats never change.

/** The fields that hold a time, with the length of the stored unit in milliseconds. */
const TIME_FIELDS = new Map([
  ['created', 1],
  ['modified', 1],
  ['time', 1],
  ['expires', 1_000],
])

/** Converts a response to JSON for storage. */
export const toStoredJson = (response: unknown): string =>
  JSON.stringify(response, (name, value: unknown) => {
    const unit = TIME_FIELDS.get(name)
    const time = unit !== undefined && typeof value === 'string' ? Date.parse(value) / unit : Number.NaN
    return Number.isNaN(time) ? value : time
  })

/** Reads a response that `toStoredJson` has converted. */
export const fromStoredJson = <T>(json: string): T =>
  JSON.parse(json, (name, value: unknown) => {
    const unit = TIME_FIELDS.get(name)
    return unit !== undefined && typeof value === 'number' ? new Date(value * unit).toISOString() : value
  }) as T
