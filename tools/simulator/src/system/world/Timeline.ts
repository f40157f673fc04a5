/** Virtual time: runs tasks in the order of their times, and lets the promises of each task settle before the next. */

interface Entry {
  readonly atMillis: number
  readonly order: number
  readonly task: () => void
}

/**
 * Node runs all microtasks between two immediates, so a batch of immediates takes many steps in one turn of the real
 * event loop.
 */
const stepsPerTurn = 256

const isBefore = (one: Entry, other: Entry): boolean =>
  one.atMillis === other.atMillis ? one.order < other.order : one.atMillis < other.atMillis

/** The one true clock of a world. */
export class Timeline {
  /** Milliseconds since the world began. */
  now = 0
  /** How many tasks have run. */
  steps = 0
  readonly #heap: Array<Entry> = []
  #added = 0
  #followUps: Array<() => void> = []

  /** Runs the task after this many ms. Tasks with the same time run in the order in which they were added. */
  after(millis: number, task: () => void): void {
    const entry = { atMillis: this.now + Math.max(0, millis), order: this.#added++, task }
    let index = this.#heap.length
    for (;;) {
      const parent = index === 0 ? undefined : this.#heap[(index - 1) >> 1]
      if (parent === undefined || isBefore(parent, entry)) break
      this.#heap[index] = parent
      index = (index - 1) >> 1
    }
    this.#heap[index] = entry
  }

  /** Runs the task when the promises of the current task have settled, before any other. */
  next(task: () => void): void {
    this.#followUps.push(task)
  }

  /** Resolves after this many ms. */
  sleep(millis: number): Promise<void> {
    return new Promise((resolve) => this.after(millis, resolve))
  }

  /** Lets time pass until `isDone`, which is asked between any two tasks. Rejects with what a task throws. */
  runUntil(isDone: () => boolean): Promise<void> {
    return new Promise((resolve, reject) => {
      let hasEnded = false
      const step = (isLast: boolean): void => {
        if (hasEnded) return
        try {
          hasEnded = this.#followUps.length === 0 && isDone()
          if (hasEnded) return resolve()
          this.#step()
          if (isLast) turn()
        } catch (cause) {
          hasEnded = true
          reject(cause)
        }
      }
      const turn = (): void => {
        for (let left = stepsPerTurn; left > 0; left--) setImmediate(step, left === 1)
      }
      turn()
    })
  }

  #step(): void {
    const followUp = this.#followUps.shift()
    if (followUp !== undefined) return followUp()
    const first = this.#pop()
    if (first === undefined) return
    this.now = first.atMillis
    this.steps++
    first.task()
  }

  #pop(): Entry | undefined {
    const heap = this.#heap
    const [first] = heap
    const last = heap.pop()
    if (last === undefined || last === first) return first
    let index = 0
    for (;;) {
      const left = heap[2 * index + 1]
      const right = heap[2 * index + 2]
      const child = left !== undefined && right !== undefined && isBefore(right, left) ? right : left
      if (child === undefined || isBefore(last, child)) break
      heap[index] = child
      index = 2 * index + (child === left ? 1 : 2)
    }
    heap[index] = last
    return first
  }
}
