/** Lets a process that is told to stop do its last duties first, and then stop as it would have without them. */
import { constants } from "node:os"
import process from "node:process"
import { clearTimeout, setTimeout } from "node:timers"

import { Predicate } from "effect"

const signals = ["SIGTERM", "SIGINT"] as const

/** Most time between the signal and the end, unless a duty asks for more. */
const defaultGraceMillis = 5000

/** Node runs a timer at once whose delay is above this. */
const delayMillisMax = 2 ** 31 - 1

/** A signal that arrived while there were duties. */
interface Stopping {
  readonly signal: NodeJS.Signals
  /** Whether the program listened too. Then it decides when the process ends. */
  readonly isHandled: boolean
  readonly deadline: NodeJS.Timeout
}

/** What is to be done first, and how long it may take. */
const duties = new Map<AbortController, number>()
let stopping: Stopping | undefined

const listen = (): void => {
  // Before the program's listeners: one that was added with `once` is gone after it has run.
  for (const signal of signals) process.prependListener(signal, stop)
}

const unlisten = (): void => {
  for (const signal of signals) process.off(signal, stop)
}

const stop = (signal: NodeJS.Signals): void => {
  const graceMillis = Math.min(delayMillisMax, Math.max(...duties.values()))
  stopping = { signal, isHandled: programListeners(signal) > 1, deadline: setTimeout(end, graceMillis) }
  // A second signal ends the process at once. Not before the other listeners have run: some end the process if they find themselves alone.
  queueMicrotask(unlisten)
  for (const duty of duties.keys()) abort(duty, signal)
}

/**
 * The listeners of the package `signal-exit` are not the program's: they end the process only when they are alone, so each of us would wait
 * for the other. Its versions 3 and 4 publish their number of listeners, to recognize each other.
 */
const programListeners = (signal: NodeJS.Signals): number =>
  process.listenerCount(signal) -
  countOf(Reflect.get(process, "__signal_exit_emitter__")) -
  countOf(Reflect.get(globalThis, Symbol.for("signal-exit emitter")))

const countOf = (emitter: unknown): number =>
  Predicate.hasProperty(emitter, "count") ? Number(emitter.count) : 0

const abort = (duty: AbortController, signal: NodeJS.Signals): void =>
  duty.abort(new Error(`the process received ${signal}`))

/** Sends the signal again, now that nobody here listens, unless the program has listeners of its own. */
const end = (): void => {
  if (stopping === undefined) return
  const { deadline, isHandled, signal } = stopping
  stopping = undefined
  clearTimeout(deadline)
  if (isHandled || programListeners(signal) > 0) return
  // `signal-exit` runs its hooks, and then sends the signal itself.
  const hasHooks = process.emit(signal, signal)
  // The first process of a container is immune to signals for which it has no listener.
  if (process.pid === 1) process.exit(128 + constants.signals[signal])
  if (!hasHooks) process.kill(process.pid, signal)
}

/** What a process does before it stops. */
export interface Duty {
  /** Aborted by SIGTERM and SIGINT. */
  readonly signal: AbortSignal
  /** Whether the program had a listener of its own when the signal came. */
  readonly programListens: () => boolean
  /** Call it when the duty is done: the process stops after the last one. */
  readonly ended: () => void
}

/** A bundler such as that of Next.js may load this module twice. The first copy serves both, or each would take the other for the program. */
const firstCopy = Symbol.for("@coterie/election/untilProcessStops")
const shared: typeof globalThis & { [firstCopy]?: typeof addDuty } = globalThis

/** A duty that has `graceMillis` from the signal on. */
export const untilProcessStops = (graceMillis = defaultGraceMillis): Duty =>
  (shared[firstCopy] ??= addDuty)(graceMillis)

const addDuty = (graceMillis: number): Duty => {
  const duty = new AbortController()
  if (stopping !== undefined) abort(duty, stopping.signal)
  else if (duties.size === 0) listen()
  duties.set(duty, graceMillis)
  return {
    signal: duty.signal,
    programListens: () => stopping?.isHandled === true,
    ended: () => {
      duties.delete(duty)
      if (duties.size > 0) return
      unlisten()
      end()
    }
  }
}
