/**
 * How long the calls that wait for one key will take.
 *
 * Suppose that a key handles three calls a second and gets ten, each with a timeout of 2 s. If all of them queued, each
 * would reach its turn just before its timeout. The key would work all the time, and no caller would get an answer.
 */

/** A method's time is the median of its last turns, so one slow turn causes no refusal. */
const turnsKept = 5
const turnsNeeded = 3

const staleMillis = 5000

interface MethodBacklog {
  waiting: number
  turnsMillis: ReadonlyArray<number>
  millis: number
  recordedAtMillis: number
}

export class Backlog<Method> {
  readonly #methods = new Map<Method, MethodBacklog>()

  /** Notes that a call has begun or ceased to wait. */
  count(method: Method, change: 1 | -1): void {
    this.#of(method).waiting += change
  }

  /** Notes how long a call has held the key. */
  record(method: Method, startMillis: number, nowMillis: number): void {
    const own = this.#of(method)
    own.recordedAtMillis = nowMillis
    own.turnsMillis = [...own.turnsMillis, nowMillis - startMillis].slice(-turnsKept)
    const sorted = own.turnsMillis.toSorted((one, other) => one - other)
    if (sorted.length >= turnsNeeded) own.millis = sorted[(sorted.length - 1) >> 1] ?? 0
  }

  /**
   * Notes a refusal. A method that is always refused is never measured again, so after a while its times are forgotten.
   * They may come from a hiccup of the database.
   */
  refuse(method: Method, nowMillis: number): void {
    const own = this.#of(method)
    if (nowMillis - own.recordedAtMillis > Math.max(staleMillis, 2 * own.millis))
      Object.assign(own, { turnsMillis: [], millis: 0 })
  }

  /** How long one call takes; 0 while that is unknown. */
  millisOf(method: Method): number {
    return this.#methods.get(method)?.millis ?? 0
  }

  /** How long the waiting calls and one more take together. */
  millisUntilEndOf(method: Method): number {
    let total = this.millisOf(method)
    for (const { millis, waiting } of this.#methods.values()) total += waiting * millis
    return total
  }

  #of(method: Method): MethodBacklog {
    const own = this.#methods.get(method) ?? { waiting: 0, turnsMillis: [], millis: 0, recordedAtMillis: 0 }
    this.#methods.set(method, own)
    return own
  }
}
