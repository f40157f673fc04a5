/** The clock of a run, and its story for a person who looks into a failure. */
import { appendFileSync } from "node:fs"

/** Begins when it is made. */
export class Timeline {
  readonly #start = performance.now()
  readonly #path: string

  /** `path` is the file that gets the notes. */
  constructor(path: string) {
    this.#path = path
  }

  /** Milliseconds since the run began. */
  now(): number {
    return performance.now() - this.#start
  }

  /** Adds a line, with the time of day by which servers and agents log. */
  note(text: string): void {
    const seconds = (this.now() / 1000).toFixed(1).padStart(5)
    appendFileSync(this.#path, `${new Date().toISOString()} ${seconds} s  ${text}\n`)
  }
}
