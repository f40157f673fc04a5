/** Lets a process that is told to stop do its last duties first, and then stop as it would have without them. */
import { constants } from "node:os"
import process from "node:process"
import { clearTimeout, setTimeout } from "node:timers"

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
  stopping = { signal, isHandled: process.listenerCount(signal) > 1, deadline: setTimeout(end, graceMillis) }
  // A second signal ends the process at once. Not before the other listeners have run: some end the process if they find themselves alone.
  queueMicrotask(unlisten)
  for (const duty of duties.keys()) abort(duty, signal)
}

const abort = (duty: AbortController, signal: NodeJS.Signals): void =>
  duty.abort(new Error(`the process received ${signal}`))

/** Sends the signal again, now that nobody here listens, unless the program has listeners of its own. */
const end = (): void => {
  if (stopping === undefined) return
  const { deadline, isHandled, signal } = stopping
  stopping = undefined
  clearTimeout(deadline)
  if (isHandled || process.listenerCount(signal) > 0) return
  // The first process of a container is immune to signals for which it has no listener.
  if (process.pid === 1) process.exit(128 + constants.signals[signal])
  process.kill(process.pid, signal)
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

/** A duty that has `graceMillis` from the signal on. */
export const untilProcessStops = (graceMillis = defaultGraceMillis): Duty => {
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
