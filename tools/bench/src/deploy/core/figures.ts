/** What the clients' requests show about a scenario. */

/** One call or read. Times are milliseconds on the machine's monotonic clock. */
export interface Request {
  readonly shard: number
  readonly startMillis: number
  readonly endMillis: number
  /** Why it failed; undefined when it was answered. */
  readonly error?: string | undefined
}

/** The requests of one kind that began during a scenario. */
export interface Figures {
  readonly count: number
  readonly failed: number
  readonly firstError: string | undefined
  /** The slowest answer. A failed request waits until its shard next answers any request, and for ever if it does not. */
  readonly longestWaitMillis: number
}

/** When a scenario ran. */
export interface Window {
  readonly fromMillis: number
  readonly toMillis: number
}

/** Sums up the requests that began in the window. Later requests only show when a shard answered again. */
export const figuresOf = (requests: ReadonlyArray<Request>, { fromMillis, toMillis }: Window): Figures => {
  const answers = Map.groupBy(
    requests.filter(({ error }) => error === undefined).toSorted((left, right) => left.endMillis - right.endMillis),
    ({ shard }) => shard
  )
  const answeredAt = ({ endMillis, error, shard }: Request): number =>
    error === undefined
      ? endMillis
      : (answers.get(shard)?.find((answer) => answer.endMillis >= endMillis)?.endMillis ?? Infinity)
  const began = requests.filter(({ startMillis }) => startMillis >= fromMillis && startMillis < toMillis)
  const failed = began.filter(({ error }) => error !== undefined)
  return {
    count: began.length,
    failed: failed.length,
    firstError: failed[0]?.error,
    longestWaitMillis: began.reduce((longest, one) => Math.max(longest, answeredAt(one) - one.startMillis), 0)
  }
}
