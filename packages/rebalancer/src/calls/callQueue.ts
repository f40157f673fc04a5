/**
 * Calls from one source, a connection or this process, wait here for their turn.
 *
 * Handlers start in small batches, one per turn of the event loop. However many calls arrive at once, timers and sockets get their turn in between,
 * so leases are renewed in time.
 */
import { AsyncResource } from "node:async_hooks"
import { performance } from "node:perf_hooks"
import { setImmediate } from "node:timers"

import type { Attempt, Reply, Send, Withdraw } from "./Attempt.ts"

/** A batch ends after this time. */
const batchMillis = 10

/** It also ends after this many calls, because what handlers compute after an `await` comes after the batch. */
const batchCalls = 64

/** A queue in front of the shards of a process. */
export interface CallQueue {
  readonly send: Send
  /** Goes on after `isPaused` has become false. */
  readonly resume: () => void
}

interface Queued {
  readonly attempt: Attempt
  readonly onReply: (reply: Reply) => void
  withdraw: Withdraw | undefined
}

/** An empty queue. No handler starts while `isPaused`. */
export const makeCallQueue = (deliver: Send, isPaused: () => boolean = () => false): CallQueue => {
  const queue = new Set<Queued>()
  let isScheduled = false

  // Bound, so that no handler sees the `AsyncLocalStorage` of the caller that happened to be first.
  const runBatch = AsyncResource.bind((): void => {
    isScheduled = false
    const endMillis = performance.now() + batchMillis
    let count = 0
    for (const queued of queue) {
      if (isPaused()) return
      if (count++ === batchCalls || performance.now() > endMillis) return resume()
      queue.delete(queued)
      queued.withdraw = deliver(queued.attempt, queued.onReply)
    }
  })

  const resume = (): void => {
    if (isScheduled || queue.size === 0) return
    isScheduled = true
    setImmediate(runBatch)
  }

  return {
    send: (attempt, onReply) => {
      const queued: Queued = { attempt, onReply, withdraw: undefined }
      queue.add(queued)
      resume()
      return () => queue.delete(queued) || (queued.withdraw?.() ?? false)
    },
    resume
  }
}
