/** Waiting for a condition of the real world, on the machine's clock (also under a test clock). */
import { setTimeout as pause } from "node:timers/promises"

/** Nothing left to wait for, or the reason why not yet. */
export type NotYet = string | undefined

/** Bounds of a wait. */
export interface PollOptions {
  /** Milliseconds after which waiting gives up. */
  readonly timeoutMillis: number
  /** Milliseconds between two looks. By default 50 at first, and up to 250 as the wait grows long. */
  readonly intervalMillis?: number
  /** Ends the wait early with a rejection. */
  readonly signal?: AbortSignal
}

/** The condition did not come true in time; `reason` is what was missing at the last look. */
export class PollTimeout extends Error {
  readonly reason: string
  constructor(reason: string, timeoutMillis: number) {
    super(`not within ${timeoutMillis} ms: ${reason}`)
    this.reason = reason
  }
}

/**
 * Looks until `look` answers `undefined`. A look that throws counts as "not yet". Rejects with `PollTimeout` after
 * `timeoutMillis`, or with the signal's reason.
 */
export const pollUntil = async (look: () => Promise<NotYet> | NotYet, options: PollOptions): Promise<void> => {
  const begunMillis = performance.now()
  for (;;) {
    const reason = await lookOnce(look)
    if (reason === undefined) return
    options.signal?.throwIfAborted()
    const waitedMillis = performance.now() - begunMillis
    if (waitedMillis >= options.timeoutMillis) throw new PollTimeout(reason, options.timeoutMillis)
    await pause(options.intervalMillis ?? Math.min(50 + waitedMillis / 10, 250), undefined, {
      signal: options.signal
    })
  }
}

const lookOnce = async (look: () => Promise<NotYet> | NotYet): Promise<NotYet> => {
  try {
    return await look()
  } catch (cause) {
    return cause instanceof Error ? cause.message : String(cause)
  }
}
