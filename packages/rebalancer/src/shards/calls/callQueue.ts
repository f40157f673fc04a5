/**
 * Calls from one source, a connection or this process, wait here for their turn.
 *
 * Handlers start in small batches, at most two per turn of the event loop. However many calls arrive at once, timers
 * and sockets get their turn in between, so leases are renewed in time.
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
  /**
   * Starts a batch now, unless one was started so in this turn. For a source whose calls arrive outside any user's
   * code.
   */
  readonly startNow: () => void
  /** Goes on after `isPaused` has become false. */
  readonly resume: () => void
}

interface Queued {
  readonly attempt: Attempt
  readonly onReply: (reply: Reply) => void
  isWithdrawn: boolean
  /** Set once it has left the queue. */
  withdraw: Withdraw | undefined
}

/** A handler may cause its own call to be withdrawn before `deliver` returns. */
const isStarting: Withdraw = () => false

/** An empty queue. No handler starts while `isPaused`. */
export const makeCallQueue = (deliver: Send, isPaused: () => boolean = () => false): CallQueue => {
  const queue: Array<Queued> = []
  let isScheduled = false
  let hasStartedEarly = false

  const runBatch = (): void => {
    const endMillis = performance.now() + batchMillis
    let count = 0
    for (let calls = 0; calls < batchCalls && performance.now() <= endMillis && !isPaused(); count++) {
      const queued = queue[count]
      if (queued === undefined) break
      if (queued.isWithdrawn) continue
      calls++
      queued.withdraw = isStarting
      queued.withdraw = deliver(queued.attempt, queued.onReply)
    }
    queue.splice(0, count)
  }

  // Bound, so that no handler sees the `AsyncLocalStorage` of the caller that happened to be first.
  const runScheduled = AsyncResource.bind((): void => {
    isScheduled = hasStartedEarly = false
    runBatch()
    if (!isPaused()) resume()
  })

  const resume = (): void => {
    if (isScheduled || queue.length === 0) return
    isScheduled = true
    setImmediate(runScheduled)
  }

  return {
    send: (attempt, onReply) => {
      const queued: Queued = { attempt, onReply, isWithdrawn: false, withdraw: undefined }
      queue.push(queued)
      resume()
      return () => {
        queued.isWithdrawn = true
        return queued.withdraw?.() ?? true
      }
    },
    startNow: () => {
      if (!isScheduled || hasStartedEarly) return
      hasStartedEarly = true
      runBatch()
    },
    resume
  }
}
