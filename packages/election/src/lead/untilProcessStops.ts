/** Runs shutdown hooks on SIGTERM and SIGINT. The process then stops as it would have without them. */
import { constants } from "node:os"
import process from "node:process"
import { clearTimeout, setTimeout } from "node:timers"

import { Predicate } from "effect"

const signals = ["SIGTERM", "SIGINT"] as const

/** Most time between the signal and the end, unless a hook asks for more. */
const defaultGraceMillis = 5000

/** One stop can arrive twice: a terminal or systemd signals the whole process group, and `npm start` passes its own signal on. */
const repeatMillis = 500

/** Node runs a timer at once whose delay is above this. */
const delayMillisMax = 2 ** 31 - 1

/** A signal that arrived while there were hooks. */
interface Stopping {
  readonly signal: NodeJS.Signals
  /** Whether the program listened too. Then it decides when the process ends. */
  readonly isHandled: boolean
  readonly deadline: NodeJS.Timeout
  /** Ends the time in which a second signal counts as the same stop. */
  readonly repeats: NodeJS.Timeout
  /** Whether the program still listened after the signal, which it does not if it used `once`. */
  hasListenedOn?: boolean
  /** Set if a second signal would have ended the process but for our listener. */
  wasRepeatHeld?: boolean
}

/** The registered hooks, each with its grace period in ms. */
const hooks = new Map<AbortController, number>()
let stopping: Stopping | undefined

const listen = (): void => {
  // Before the program's listeners: one that was added with `once` is gone after it has run.
  for (const signal of signals) process.prependListener(signal, stop)
}

const unlisten = (): void => {
  for (const signal of signals) process.off(signal, stop)
}

const stop = (signal: NodeJS.Signals): void => {
  if (stopping !== undefined) {
    stopping.wasRepeatHeld ||= programListeners(signal) === 1
    return
  }
  const graceMillis = Math.min(delayMillisMax, Math.max(...hooks.values()))
  const current: Stopping = (stopping = {
    signal,
    isHandled: programListeners(signal) > 1,
    deadline: setTimeout(end, graceMillis),
    // A later signal ends the process at once.
    repeats: setTimeout(unlisten, repeatMillis).unref()
  })
  queueMicrotask(() => (current.hasListenedOn = programListeners(signal) > 1))
  for (const hook of hooks.keys()) abort(hook, signal)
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

const abort = (hook: AbortController, signal: NodeJS.Signals): void =>
  hook.abort(new Error(`the process received ${signal}`))

/** Ends the process, unless the program does so itself. */
const end = (): void => {
  unlisten()
  if (stopping === undefined) return
  const { deadline, hasListenedOn, isHandled, repeats, signal, wasRepeatHeld } = stopping
  stopping = undefined
  clearTimeout(deadline)
  clearTimeout(repeats)
  if (!isHandled) return raise(signal)
  if (wasRepeatHeld !== true) return
  // A program may end by removing its listener and sending itself the signal, as NestJS does.
  if (hasListenedOn === true) return raise(signal)
  // After `once`, the second signal may as well have come from npm, and the program may still be cleaning up.
  setTimeout(raise, defaultGraceMillis, signal).unref()
}

/** Sends the signal again, now that nobody here listens, unless the program has listeners of its own. */
const raise = (signal: NodeJS.Signals): void => {
  if (programListeners(signal) > 0) return
  // `signal-exit` runs its hooks, and then sends the signal itself.
  const hasListeners = process.emit(signal, signal)
  // The first process of a container is immune to signals for which it has no listener.
  if (process.pid === 1) process.exit(128 + constants.signals[signal])
  if (!hasListeners) process.kill(process.pid, signal)
}

/** What a process does before it stops. */
export interface ShutdownHook {
  /** Aborted by SIGTERM and SIGINT. */
  readonly signal: AbortSignal
  /** Whether the program had a listener of its own when the signal came. */
  readonly programListens: () => boolean
  /** Call it when the hook is done: the process stops after the last one. */
  readonly ended: () => void
}

/** @deprecated Renamed to `ShutdownHook`. */
export type Duty = ShutdownHook

/** A bundler such as that of Next.js may load this module twice. The first copy serves both, or each would take the other for the program. */
const firstCopy = Symbol.for("@coterie/election/untilProcessStops")
const shared: typeof globalThis & { [firstCopy]?: typeof addHook } = globalThis

/** Registers a shutdown hook, which has `graceMillis` after the signal to finish. */
export const untilProcessStops = (graceMillis = defaultGraceMillis): ShutdownHook =>
  (shared[firstCopy] ??= addHook)(graceMillis)

const addHook = (graceMillis: number): ShutdownHook => {
  const hook = new AbortController()
  if (stopping !== undefined) abort(hook, stopping.signal)
  else if (hooks.size === 0) listen()
  hooks.set(hook, graceMillis)
  return {
    signal: hook.signal,
    programListens: () => stopping?.isHandled === true,
    ended: () => {
      hooks.delete(hook)
      if (hooks.size === 0) end()
    }
  }
}
