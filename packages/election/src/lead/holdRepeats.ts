/**
 * One stop can arrive twice: a terminal or systemd signals the whole process group, and `npm start` passes its own
 * signal on.
 */
import { constants } from "node:os"
import process from "node:process"
import { clearTimeout, setTimeout } from "node:timers"

/** For this long, a second signal counts as the same stop. */
const repeatMillis = 500

interface Hold {
  /** Whether the program listens too, and so may look for other listeners. */
  readonly isHidden: boolean
  /** Whether a hidden hold must show a listener for this signal at the moment. */
  readonly needsListener: (signal: NodeJS.Signals) => boolean
  /** Called when the program sends a signal to itself, which is a common way to exit after a cleanup. */
  readonly onOwn: (signal: NodeJS.Signals) => void
}

/**
 * Keeps these signals from ending the process for a moment, or until the result is called. Call it while they still
 * have a listener.
 */
export const holdRepeats = (
  signals: ReadonlyArray<NodeJS.Signals>,
  { isHidden, needsListener, onOwn }: Hold
): (() => void) => {
  const undo = [
    ...(isHidden ? [catchUnseen(signals)] : []),
    listenWhile(signals, (signal) => !isHidden || needsListener(signal)),
    watchOwn(signals, onOwn)
  ].toReversed()
  const release = (): void => {
    clearTimeout(timer)
    for (const step of undo.splice(0)) step()
  }
  const timer = setTimeout(release, repeatMillis).unref()
  return release
}

/** The listener that catches a repeat. */
export const ignoreRepeat = (): void => {}

const listenWhile = (signals: ReadonlyArray<NodeJS.Signals>, isNeeded: Hold["needsListener"]) => {
  let isOver = false
  const update = (): void => {
    for (const signal of signals)
      if (isOver || !isNeeded(signal)) process.off(signal, ignoreRepeat)
      else if (!process.listeners(signal).includes(ignoreRepeat)) process.prependListener(signal, ignoreRepeat)
  }
  const onRemoved = (): void => {
    update()
    // `signal-exit` corrects its count only after it has removed its listeners.
    queueMicrotask(update)
  }
  update()
  process.on("removeListener", onRemoved)
  return (): void => {
    isOver = true
    process.off("removeListener", onRemoved)
    update()
  }
}

const isListener = (value: unknown): value is (...event: Array<unknown>) => void => typeof value === "function"

/**
 * Many exit hooks end the process only if no other listener is left, so they would wait for ours forever. Node catches
 * a signal until the event `removeListener` tells it that the last listener is gone. This delays that event, and so
 * needs no listener.
 */
const catchUnseen = (signals: ReadonlyArray<string | symbol>) => {
  const emitter: NodeJS.EventEmitter = process
  const watchers = emitter.listeners("removeListener").filter(isListener)
  const delayed: Array<ReadonlyArray<unknown>> = []
  const forward = (name: string | symbol, listener: unknown): void => {
    if (signals.includes(name)) delayed.push([name, listener])
    else for (const watcher of watchers) watcher.call(emitter, name, listener)
  }
  emitter.removeAllListeners("removeListener").on("removeListener", forward)
  return (): void => {
    emitter.off("removeListener", forward)
    for (const watcher of watchers) emitter.on("removeListener", watcher)
    for (const event of delayed) emitter.emit("removeListener", ...event)
  }
}

/**
 * No public API names a signal's sender, so this watches the private `process._kill`. Wrapping `process.kill` would
 * miss a program that has kept a reference to it, and that program would never end.
 */
const watchOwn = (signals: ReadonlyArray<NodeJS.Signals>, onOwn: (signal: NodeJS.Signals) => void) => {
  const kill: unknown = Reflect.get(process, "_kill")
  const watchedKill = (pid: number, number: number): unknown => {
    const result: unknown = typeof kill === "function" && Reflect.apply(kill, process, [pid, number])
    const signal = signals.find((name) => constants.signals[name] === number)
    if (signal !== undefined && [0, process.pid].includes(Math.abs(pid))) onOwn(signal)
    return result
  }
  Reflect.set(process, "_kill", watchedKill)
  return (): void => {
    if (Reflect.get(process, "_kill") === watchedKill) Reflect.set(process, "_kill", kill)
  }
}
