/** Runs the calls of each key one after another, in the order in which they arrive. */
import { setImmediate } from "node:timers"

import { monotonicMillisOf } from "@coterie/membership"
import { makeAlarm } from "@coterie/membership/internal/alarm"

import { type NoAnswer, notMine } from "./Attempt.ts"
import { switchAccount } from "./computeTime.ts"
import type { Abort, Handler, HandlerRun } from "./handlers.ts"

const busy: NoAnswer = { _tag: "Retry", code: "overloaded", detail: "earlier calls of its key had not ended" }

/** For each key that is held, the calls that wait for it. A shard keeps one when its handler is replaced. */
export type KeyQueues = Map<string, Set<Queued>>

interface Queued {
  readonly takeTurn: () => void
  readonly giveUp: (reply: NoAnswer) => void
}

/** Ends the calls that wait for a key, without running them. */
export const refuseQueued = (queues: KeyQueues, key: string, reply: NoAnswer): void => {
  for (const { giveUp } of queues.get(key) ?? []) giveUp(reply)
}

/** A key stays held until its handler has ended, also when the caller has given up. */
export const oneAtATime = (handler: Handler, queues: KeyQueues): Handler => {
  const passOn = (key: string): void => {
    const [next] = queues.get(key) ?? []
    if (next === undefined) queues.delete(key)
    else next.takeTurn()
  }

  const release = (key: string): void => {
    if (queues.get(key)?.size === 0) queues.delete(key)
    // In a later turn, so that a long queue does not hold up the process.
    else setImmediate(passOn, key)
  }

  return (asked, run) => {
    const { key } = asked
    const start = (own: HandlerRun) =>
      holdKey(
        own,
        () => release(key),
        (held) => handler(asked, held)
      )
    const queue = queues.get(key)
    if (queue !== undefined) return waitIn(queue, run, { start, skip: () => release(key) })
    queues.set(key, new Set())
    return start(run)
  }
}

const holdKey = (run: HandlerRun, release: () => void, handle: (run: HandlerRun) => Abort): Abort => {
  const held = { name: run.attempt.name, key: run.attempt.key, isHeld: true }
  const releasing =
    <A>(finish: (value: A) => void) =>
    (value: A): void => {
      held.isHeld = false
      release()
      finish(value)
    }
  const { answer, end, fail } = run
  return handle({
    ...run,
    held,
    answer: releasing(answer),
    fail: releasing(fail),
    end: releasing(end)
  })
}

/** Returns how to abort the call, whether it still waits or has started. */
const waitIn = (
  queue: Set<Queued>,
  run: HandlerRun,
  { skip, start }: { readonly start: (run: HandlerRun) => Abort; readonly skip: () => void }
): Abort => {
  const giveUp = (reply: NoAnswer): void => {
    alarm.clear()
    if (queue.delete(queued)) run.end(reply)
  }
  let abort: Abort = () => giveUp(notMine)
  const takeTurn = (): void => {
    if (!run.isMine()) {
      giveUp(notMine)
      return skip()
    }
    alarm.clear()
    queue.delete(queued)
    // A handler that waits too, as an entity's does, has only the rest of the time.
    const waitMillis = Math.max(0, dueMillis - monotonicMillisOf(run.clock))
    const previous = switchAccount(run.account)
    abort = start({ ...run, attempt: { ...run.attempt, waitMillis } })
    switchAccount(previous)
  }
  const queued = { takeTurn, giveUp }
  const dueMillis = monotonicMillisOf(run.clock) + run.attempt.waitMillis
  const alarm = makeAlarm(run.clock, () => giveUp(busy))
  alarm.set(dueMillis)
  queue.add(queued)
  run.onLeaving(() => giveUp(notMine))
  return (why) => abort(why)
}
