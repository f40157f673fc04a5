/** Node's timers on the clock of a simulated process. */
import type { Handle, Process } from "../world/Process.ts"

type Callback = (...args: ReadonlyArray<unknown>) => void

/** A timeout, an interval or an immediate. */
export class Timer implements Handle {
  readonly description: string
  readonly #process: Process
  #hasRef = true

  constructor(process: Process, description: string) {
    this.#process = process
    this.description = description
    process.handles.add(this)
  }

  isSet = (): boolean => this.#process.handles.has(this)

  clear(): boolean {
    return this.#process.handles.delete(this)
  }

  hasRef(): boolean {
    return this.#hasRef
  }

  ref(): this {
    this.#hasRef = true
    return this
  }

  unref(): this {
    this.#hasRef = false
    return this
  }
}

const clear = (timer: Timer | undefined): void => void timer?.clear()

/** `node:timers` of a process. */
export const timersOf = (process: Process) => {
  const start = (callback: () => void, millis: number, repeats: boolean): Timer => {
    const delayMillis = millis >= 1 && millis < 2 ** 31 ? Math.trunc(millis) : 1
    const timer = new Timer(process, `a timer of ${delayMillis} ms`)
    // Node counts whole milliseconds, so a timer fires up to one early or late.
    const wait = () => process.after(delayMillis + process.random.between(-0.5, 1), fire, timer.isSet)
    const fire = (): void => {
      if (!timer.isSet()) return
      if (repeats) wait()
      else timer.clear()
      callback()
    }
    wait()
    return timer
  }
  return {
    setTimeout: (callback: Callback, millis = 1, ...args: ReadonlyArray<unknown>) =>
      start(() => callback(...args), millis, false),
    setInterval: (callback: Callback, millis = 1, ...args: ReadonlyArray<unknown>) =>
      start(() => callback(...args), millis, true),
    setImmediate: (callback: Callback, ...args: ReadonlyArray<unknown>) => {
      const timer = new Timer(process, "an immediate")
      process.post(() => timer.clear() && callback(...args))
      return timer
    },
    clearTimeout: clear,
    clearInterval: clear,
    clearImmediate: clear
  }
}

/** `node:timers/promises` over these timers. */
export const timerPromisesOf = (timers: ReturnType<typeof timersOf>) => ({
  setImmediate: () => new Promise((resolve) => void timers.setImmediate(resolve)),
  setTimeout: (millis: number, value?: unknown, { signal }: { readonly signal?: AbortSignal } = {}) =>
    new Promise((resolve, reject) => {
      const abort = (): void => {
        timer.clear()
        reject(new DOMException("The operation was aborted", "AbortError"))
      }
      const timer = timers.setTimeout(() => {
        signal?.removeEventListener("abort", abort)
        resolve(value)
      }, millis)
      if (signal?.aborted === true) abort()
      else signal?.addEventListener("abort", abort, { once: true })
    })
})
