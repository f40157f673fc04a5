/** What has failed lately at the keys of one shard. A key's failures outlive its entity, which most of them close. */

/** What fails. A call's method is named beside it. */
type Activity = "build" | "alarm" | "call"

export interface Failure {
  readonly activity: Activity
  readonly method: string | undefined
  /** How often in a row; 0 after a success. */
  count: number
  /** Whether it was interrupted because it did not end. */
  readonly hasHung: boolean
  readonly error: string
  readonly atMillis: number
}

/** A key that nothing has tried for this long no longer counts as failing. */
const keptMillis = 300_000

/** When a database is down, a million keys may fail. Those that failed last are kept. */
const keysMax = 1000

export class Failures {
  /** Both the keys and their failures are in the order of the latest failure. */
  readonly #byKey = new Map<string, Array<Failure>>()

  /** `count` is the least that it is counted as. */
  add(key: string, failure: Failure): void {
    const known = this.of(key, failure.atMillis)
    const before = known.find(({ activity, method }) => activity === failure.activity && method === failure.method)
    const count = Math.max(failure.count, (before?.count ?? 0) + 1)
    this.#byKey.delete(key)
    this.#byKey.set(key, [...known.filter((one) => one !== before), { ...failure, count }])
    if (this.#byKey.size <= keysMax) return
    const [oldest = key] = this.#byKey.keys()
    this.#byKey.delete(oldest)
  }

  /** Notes a success. A single failure of a call may have been an accident, so the success of any method ends it. */
  heal(key: string, activity: Activity, method?: string): void {
    if (this.#byKey.size === 0) return
    for (const failure of this.#byKey.get(key) ?? [])
      if (failure.activity === activity && (method === undefined || failure.method === method || failure.count === 1))
        failure.count = 0
  }

  /** The latest last. */
  of(key: string, nowMillis: number): ReadonlyArray<Failure> {
    return this.#byKey.get(key)?.filter(({ atMillis }) => nowMillis - atMillis < keptMillis) ?? []
  }

  keys(nowMillis: number): Iterable<string> {
    for (const key of this.#byKey.keys()) {
      if (this.of(key, nowMillis).length > 0) break
      this.#byKey.delete(key)
    }
    return this.#byKey.keys()
  }
}
