/** Small HTTP requests through a front to a server in another process: `forward` beside `http-proxy`. */
import { once } from "node:events"
import { Agent, get, type IncomingMessage } from "node:http"

import { freePorts } from "@coterie/tools-engines"
import { percentile } from "@coterie/tools-trials/harness/latencies"
import { Effect } from "effect"

import { forkProgram } from "../harness/forkProgram.ts"
import type { HttpSettings } from "./httpProcess.ts"
import { now, rooms } from "./StreamSystem.ts"

/** The medians of one system's rounds. */
export interface HttpRow {
  readonly system: HttpSettings["system"]
  readonly perSecond: number
  readonly p99Millis: number
}

/** Each sends its next request when it has the response. */
export const httpClients = 32
const requestsPerRound = 10_000

const measureRound = async (port: number) => {
  const agent = new Agent({ keepAlive: true })
  const latencies: Array<number> = []
  let sent = 0
  const ask = async () => {
    while (sent < requestsPerRound) {
      const askedAt = now()
      const path = `/${rooms[sent++ % rooms.length]}`
      const [response] = (await once(get({ host: "127.0.0.1", port, path, agent }), "response")) as [IncomingMessage]
      if (response.statusCode !== 200) throw new Error(`a request got the status ${response.statusCode}`)
      await once(response.resume(), "end")
      latencies.push(now() - askedAt)
    }
  }
  const began = now()
  await Promise.all(Array.from({ length: httpClients }, ask))
  const perSecond = (1000 * requestsPerRound) / (now() - began)
  agent.destroy()
  return { perSecond, p99Millis: percentile(latencies, 0.99) }
}

const startSystem = Effect.fnUntraced(function* (system: HttpSettings["system"], folder: string) {
  const [front = 0, server = 0] = yield* Effect.promise(() => freePorts(2))
  for (const role of ["server", "front"] as const)
    yield* forkProgram(new URL("httpProcess.ts", import.meta.url), {
      system,
      role,
      folder,
      ports: { front, server }
    } satisfies HttpSettings)
  return { system, port: front }
})

/** The systems take turns within each round, and the first round warms up. */
export const measureHttp = Effect.fnUntraced(function* (folder: string, rounds: number) {
  const started = yield* Effect.forEach(["Coterie's forward, sealed", "http-proxy"] as const, (system) =>
    startSystem(system, folder)
  )
  const [, ...all] = yield* Effect.replicateEffect(
    Effect.forEach(started, ({ port }) => Effect.promise(() => measureRound(port))),
    rounds + 1
  )
  return started.map(({ system }, index): HttpRow => {
    const median = (figure: "perSecond" | "p99Millis") =>
      percentile(
        all.flatMap((results) => results[index]?.[figure] ?? []),
        0.5
      )
    return { system, perSecond: median("perSecond"), p99Millis: median("p99Millis") }
  })
}, Effect.scoped)
