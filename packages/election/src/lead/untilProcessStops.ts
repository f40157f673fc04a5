/** Runs shutdown hooks on SIGTERM and SIGINT. The process then stops as it would have without them. */
import { constants } from "node:os"
import process from "node:process"
import { clearTimeout, setTimeout } from "node:timers"

import { Predicate } from "effect"

import { holdRepeats, ignoreRepeat } from "./holdRepeats.ts"

const signals = ["SIGTERM", "SIGINT"] as const

/** Most time between the signal and the end, unless a hook asks for more. */
const defaultGraceMillis = 5000

/** Node runs a timer at once whose delay is above this. */
const delayMillisMax = 2 ** 31 - 1

/** A signal that arrived while there were hooks. */
interface Stopping {
  readonly signal: NodeJS.Signals
  /** Whether the program listened too. Then it decides when the process ends. */
  readonly isHandled: boolean
  readonly deadline: NodeJS.Timeout
  /** Set if the program has tried to end the process by a signal, which we held back. */
  isExitWanted?: boolean
  /** Set if `signal-exit` would have ended the process at once, had we not listened. */
  isExitSkipped?: boolean
}

/** The registered hooks, each with its grace period in ms. */
const hooks = new Map<AbortController, number>()
let stopping: Stopping | undefined
/** Lets a second signal take its usual course. */
let releaseRepeats: (() => void) | undefined

const listen = (): void => {
  releaseRepeats?.()
  // Before the program's listeners: one that was added with `once` is gone after it has run.
  for (const signal of signals) process.prependListener(signal, stop)
}

const unlisten = (): void => {
  for (const signal of signals) process.off(signal, stop)
}

const stop = (signal: NodeJS.Signals): void => {
  const graceMillis = Math.min(delayMillisMax, Math.max(...hooks.values()))
  stopping = { signal, isHandled: programListeners(signal) > 1, deadline: setTimeout(end, graceMillis) }
  releaseRepeats = holdRepeats(signals, {
    isHidden: stopping.isHandled,
    // `signal-exit` must not find itself alone, or it would end the process before the hooks have run.
    needsListener: isLeftToSignalExit,
    // A program may end by removing its listener and sending itself the signal, as NestJS does.
    onOwn: (repeat) => {
      if (programListeners(repeat) > 0) return
      if (stopping === undefined) raise(repeat)
      else stopping.isExitWanted = true
    }
  })
  unlisten()
  noteSkippedExit(stopping)
  for (const hook of hooks.keys()) abort(hook, signal)
}

/** `signal-exit` would have found itself alone if it listens last, and the listeners before it have removed themselves. */
const noteSkippedExit = (current: Stopping): void => {
  const { signal } = current
  const last = process.listeners(signal).at(-1)
  process.nextTick(() => {
    current.isExitSkipped = isLeftToSignalExit(signal) && process.listeners(signal).at(-1) === last
  })
}

const isLeftToSignalExit = (signal: NodeJS.Signals): boolean =>
  signalExitListeners() > 0 && programListeners(signal) === 0

/**
 * The listeners of the package `signal-exit` are not the program's: they end the process only when they are alone, so
 * each of us would wait for the other. Its versions 3 and 4 publish their number of listeners, to recognize each
 * other.
 */
const programListeners = (signal: NodeJS.Signals): number =>
  process.listeners(signal).filter((listener) => listener !== ignoreRepeat).length - signalExitListeners()

const signalExitListeners = (): number =>
  countOf(Reflect.get(process, "__signal_exit_emitter__")) +
  countOf(Reflect.get(globalThis, Symbol.for("signal-exit emitter")))

const countOf = (emitter: unknown): number => (Predicate.hasProperty(emitter, "count") ? Number(emitter.count) : 0)

const abort = (hook: AbortController, signal: NodeJS.Signals): void =>
  hook.abort(new Error(`the process received ${signal}`))

/** Ends the process, unless the program does so itself. */
const end = (): void => {
  unlisten()
  if (stopping === undefined) return
  const ended = stopping
  const { deadline, isExitWanted, isHandled, signal } = ended
  stopping = undefined
  clearTimeout(deadline)
  if (!isHandled || isExitWanted === true) raise(signal)
  // The program may be cleaning up, or it may rely on `signal-exit` and never exit by itself.
  else if (signalExitListeners() > 0)
    setTimeout(() => ended.isExitSkipped === true && raise(signal), defaultGraceMillis).unref()
}

/** Sends the signal again, now that nobody here listens, unless the program has listeners of its own. */
const raise = (signal: NodeJS.Signals): void => {
  releaseRepeats?.()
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

/**
 * A bundler such as that of Next.js may load this module twice. The first copy serves both, or each would take the
 * other for the program.
 */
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
