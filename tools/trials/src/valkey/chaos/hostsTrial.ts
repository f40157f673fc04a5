/**
 * Three hosts with two servers each: a host fails and returns, then another one fails. One cluster has agents, and one
 * has none.
 */
import { join } from "node:path"
import { setTimeout as pause } from "node:timers/promises"

import type { EngineStartError } from "@coterie/tools-engines"
import { Effect } from "effect"

import { bundleAgent } from "../../harness/bundleAgent.ts"
import { drawFrom } from "../../harness/randomNumbers.ts"
import { Timeline } from "../../harness/Timeline.ts"
import type { Results } from "../Results.ts"
import type { Server } from "../Server.ts"
import { startAgents } from "./Agents.ts"
import { ringOf, type Setup } from "./core/script.ts"
import { awaitSpread, loseHost, returnHost } from "./Hosts.ts"
import { Observer, readingInterval } from "./Observer.ts"
import { startServers } from "./Servers.ts"
import { Workload } from "./Workload.ts"

const data = { fill: 0.1, valueBytes: [1000] } as const

const setup: Setup = {
  policy: "noeviction",
  allowsReplicaMigration: true,
  hasSlotStats: true,
  shards: [data, data, data],
  hotShard: 0,
  servers: ringOf(3),
  zones: ["a", "b", "c"]
}

/** Long enough for the writers to meet what has just happened. */
const aftermathMillis = 1000

/** Runs both clusters side by side. */
export const hostsTrial = (server: Server): Effect.Effect<Results, EngineStartError> =>
  Effect.gen(function* () {
    const program = yield* bundleAgent
    const reports = yield* Effect.all([run(server, undefined), run(server, program)], { concurrency: 2 })
    const [without, withAgents] = reports
    const row = (title: string, cell: (report: typeof without) => string) => [title, ...reports.map(cell)]
    return {
      header: ["", "without Coterie", "with Coterie"],
      rows: [
        row("the first host fails: longest wait of a client", ({ first }) => describe(first)),
        row("it returns: primaries by host", ({ primariesByHost }) => primariesByHost.join(", ")),
        row("Coterie's failover: longest wait of a client", ({ placing }) =>
          placing === undefined ? "-" : describe(placing)
        ),
        row("the second host fails: longest wait of a client", ({ second }) => describe(second)),
        row("acknowledged writes lost", ({ lost }) => (lost === undefined ? "-" : String(lost)))
      ],
      reports,
      broken: [
        without.second.goesOn && "the run proves too little: the cluster without agents went on",
        withAgents.placing?.goesOn !== true && "the agents did not spread the primaries",
        !withAgents.second.goesOn && "the cluster with agents stopped",
        (withAgents.lost ?? 0) > 0 && `${withAgents.lost} acknowledged writes were lost`
      ].filter((sentence) => sentence !== false)
    }
  }).pipe(Effect.scoped)

/** What clients saw of one event. */
interface Phase {
  readonly goesOn: boolean
  readonly longestWaitMillis: number
}

const describe = ({ goesOn, longestWaitMillis: millis }: Phase): string => {
  const wait = millis < 1000 ? `${millis.toFixed(0)} ms` : `${(millis / 1000).toFixed(1)} s`
  return goesOn ? wait : `the cluster stops (given up after ${wait})`
}

/** Without a program, the cluster has no agents. */
const run = Effect.fnUntraced(function* (server: Server, program: string | undefined) {
  const servers = yield* startServers(server, setup)
  const timeline = new Timeline(join(servers.directory, "timeline.log"))
  const agents = program === undefined ? undefined : yield* startAgents(program, servers, { setup, movesSlots: false })
  const workload = yield* Effect.acquireRelease(
    Effect.promise(() => Workload.start(servers, setup, drawFrom(1))),
    (started) => Effect.sync(() => started.close())
  )
  const observer = new Observer(servers, timeline)
  const stage = { servers, agents, observer, workload, timeline }
  const phase = async (event: Promise<boolean>): Promise<Phase> => {
    workload.takeLongestWait()
    const goesOn = await event
    await pause(aftermathMillis)
    return { goesOn, longestWaitMillis: workload.takeLongestWait() }
  }
  const read = Effect.promise(() => observer.read())
  yield* read
  return yield* Effect.promise(async () => {
    const first = await phase(loseHost(stage, 0))
    // The pause keeps the return of the host and the agents' failover apart, so that each wait has one cause.
    await agents?.order("POST", "/v1/pause", { forMs: 3_600_000 })
    await returnHost(stage, 0)
    const placing = agents && (await phase(agents.order("DELETE", "/v1/pause").then(() => awaitSpread(stage))))
    const primariesByHost = setup.zones.map((_, host) => observer.primaries.filter((node) => node.host === host).length)
    const second = await phase(loseHost(stage, 1))
    const lost = second.goesOn ? (await workload.verify()).lost : undefined
    return { hasAgents: agents !== undefined, first, placing, primariesByHost, second, lost }
  }).pipe(Effect.raceFirst(Effect.forever(Effect.delay(read, readingInterval))))
}, Effect.scoped)
