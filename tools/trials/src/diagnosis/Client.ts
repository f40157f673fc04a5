/** The truth: a client that keeps writing and reading every part of the data, through any server that lets it. */
import { setTimeout as pause } from "node:timers/promises"

import type { Timeline } from "../harness/Timeline.ts"
import type { Round } from "./core/History.ts"
import type { Access, Servers } from "./Engine.ts"

/** Runs from when it is made until the process ends. */
export class Client {
  readonly rounds: Array<Round> = []
  readonly #timeline: Timeline

  constructor(data: ReadonlyArray<Access>, servers: Servers, timeline: Timeline) {
    this.#timeline = timeline
    void this.#run(data.map((access) => throughAny(access, servers)))
  }

  /** Whether a round that begins from now on succeeds within this time. */
  async worksWithin(millis: number): Promise<boolean> {
    const start = this.#timeline.now()
    for (; ; await pause(100)) {
      const later = this.rounds.filter(({ from }) => from >= start)
      if (later.some(({ error }) => error === undefined)) return true
      if (later.some(({ to }) => to >= start + millis)) return false
    }
  }

  async #run(parts: ReadonlyArray<(value: string) => Promise<string | undefined>>): Promise<never> {
    for (; ; await pause(400)) {
      const from = this.#timeline.now()
      const errors = await Promise.all(parts.map((part) => part(`value-${this.rounds.length}`)))
      const error = errors.find((found) => found !== undefined)
      if ((error === undefined) !== (this.rounds.at(-1)?.error === undefined))
        this.#timeline.note(error === undefined ? "the client works" : `the client fails: ${error}`)
      this.rounds.push({ from, to: this.#timeline.now(), error })
    }
  }
}

/** Uses the server that worked last. After a failure it tries all at once. Gives the error if none works. */
const throughAny = (access: Access, servers: Servers) => {
  let candidates: ReadonlyArray<Servers[number]> = servers
  const attempt = async (value: string): Promise<string | undefined> => {
    const tried = candidates
    try {
      candidates = [await Promise.any(tried.map((server) => access(server, value).then(() => server)))]
      return undefined
    } catch (failure) {
      candidates = servers
      if (tried !== servers) return attempt(value)
      return [...new Set((failure as AggregateError).errors.map(String))].join(" | ").slice(0, 400)
    }
  }
  return attempt
}
