/** One run of the chaos trial, on servers and agents of its own. */
import { writeFileSync } from "node:fs"
import { join } from "node:path"

import type { EngineStartError } from "@coterie/tools-engines"
import { Data, Effect } from "effect"

import { drawFrom } from "../../harness/randomNumbers.ts"
import { Timeline } from "../../harness/Timeline.ts"
import type { Server } from "../Server.ts"
import { startChaosAgents } from "./Agents.ts"
import { brokenPromises } from "./core/brokenPromises.ts"
import type { History } from "./core/History.ts"
import { scriptOf } from "./core/script.ts"
import { Observer, readingInterval } from "./Observer.ts"
import { Operator } from "./Operator.ts"
import { readInfo, type Servers, startServers } from "./Servers.ts"
import { Workload } from "./Workload.ts"

/** What a run showed. */
export interface ChaosReport {
  readonly seed: number
  readonly seconds: number
  readonly history: History
  /** One sentence for each broken promise. */
  readonly broken: ReadonlyArray<string>
}

/** Ends the run's scope with a failure, so that the logs stay. */
class PromisesBroken extends Data.TaggedError("PromisesBroken")<{ readonly report: ChaosReport }> {}

/**
 * Runs the script of a seed, with the `coterie` program at `program`. When a promise is broken, the logs and the
 * timeline stay, and a line on standard error says where.
 */
export const runChaos = (program: string, server: Server, seed: number): Effect.Effect<ChaosReport, EngineStartError> =>
  run(program, server, seed).pipe(
    Effect.scoped,
    Effect.catchTag("PromisesBroken", ({ report }) => Effect.succeed(report))
  )

const run = Effect.fnUntraced(function* (program: string, server: Server, seed: number) {
  const { setup, steps } = scriptOf(seed)
  const servers = yield* startServers(server, setup)
  const timeline = new Timeline(join(servers.directory, "timeline.log"))
  timeline.note(`seed ${seed} on ${server}: ${JSON.stringify(setup)}`)
  timeline.note(servers.nodes.map(({ address, shard }) => `${address} is in shard ${shard}`).join(", "))
  const workload = yield* Effect.acquireRelease(
    Effect.promise(() => Workload.start(servers, setup, drawFrom(seed))),
    (started) => Effect.sync(() => started.close())
  )
  timeline.note("the servers are filled")
  const observer = new Observer(servers, timeline)
  const read = Effect.promise(() => observer.read())
  yield* read
  const operated = yield* Effect.gen(function* () {
    const operator = new Operator(
      {
        servers,
        observer,
        workload,
        timeline,
        agents: yield* startChaosAgents(program, servers, setup)
      },
      setup
    )
    for (const step of steps) yield* Effect.promise(() => operator.perform(step))
    return yield* Effect.promise(() => operator.finish())
  }).pipe(Effect.raceFirst(Effect.forever(Effect.delay(read, readingInterval))))
  const history: History = {
    ...operated,
    ...observer.observed,
    writes: yield* Effect.promise(() => workload.verify()),
    evictedKeys: yield* Effect.promise(() => evictedKeys(servers))
  }
  const report = { seed, seconds: timeline.now() / 1000, history, broken: brokenPromises(history) }
  if (report.broken.length === 0) return report
  writeFileSync(join(servers.directory, "report.json"), JSON.stringify(report, null, 2))
  return yield* new PromisesBroken({ report })
})

const evictedKeys = async ({ nodes }: Servers): Promise<number> => {
  const stats = await Promise.all(nodes.map((node) => readInfo(node, "stats")))
  return stats.reduce((sum, field) => sum + Number(field("evicted_keys")), 0)
}
