/** Agents beside NATS servers with many idle streams. */
import { LocalityOptions } from "@coterie/locality"
import { type NatsCluster, startNatsCluster } from "@coterie/tools-engines"
import { Duration, Effect, Schedule } from "effect"

import { overReplicaShare } from "../../harness/overReplicaShare.ts"
import { cpuMillisOf } from "../../harness/processCost.ts"
import type { Axis, AxisRun, Phase } from "../Axis.ts"
import {
  type Agent,
  createStreams,
  freshMillis,
  metricOf,
  startAgents,
  stepDownSeconds,
  untilAbove
} from "./natsFleet.ts"

const requestsPerSecondMax = 10

/** With fewer streams, an agent's cost at rest is mostly its fixed cost. */
const judgedStreamsMin = 300

/** The agents run with these defaults. */
const { evacuationInterval, persistence } = LocalityOptions.make({})

/** A drain may take 2.5 times as long as NATS alone needs for its handovers, or one `evacuationInterval`. */
const drainSecondsMax = (handoversSeconds: number): number =>
  Math.max(Duration.toSeconds(evacuationInterval), 2.5 * handoversSeconds)

const spreadSecondsMax = 5 * Duration.toSeconds(persistence)

/** After its first pass, an agent still measures its links, and evaluates the groups that it leads again. */
const settleTime = "20 seconds"

const whileElecting = { schedule: Schedule.spaced("1 second"), times: 30 }

const costOf = (name: string, agents: ReadonlyArray<Agent>): Effect.Effect<Phase> =>
  Effect.promise(async () => {
    const costs = await Promise.all(agents.map(({ cost }) => cost()))
    return {
      name,
      seconds: Math.max(...costs.map(({ seconds }) => seconds)),
      cpuMillis: costs.reduce((sum, { cpuMillis }) => sum + cpuMillis, 0),
      memoryBytes: Math.max(...costs.map(({ memoryBytes }) => memoryBytes)),
      stallMillis: Math.max(...costs.map(({ stallMillis }) => stallMillis))
    }
  })

const metrics = (agents: ReadonlyArray<Agent>, name: string) =>
  Effect.promise(() => Promise.all(agents.map((agent) => metricOf(agent, name))))

const rest = Effect.fnUntraced(function* (
  agents: ReadonlyArray<Agent>,
  { nodes }: NatsCluster,
  { restSeconds, size }: AxisRun
) {
  const serversCpuMillis = () => nodes.reduce((sum, { pid = 0 }) => sum + cpuMillisOf(pid), 0)
  const serversBefore = serversCpuMillis()
  const before = yield* metrics(agents, "nats_requests_total")
  yield* Effect.sleep(Duration.seconds(restSeconds))
  const after = yield* metrics(agents, "nats_requests_total")
  const phase = yield* costOf("rest", agents)
  const requests = Math.max(...after.map((count, index) => count - (before[index] ?? 0))) / phase.seconds
  const share = phase.cpuMillis / agents.length / (1000 * phase.seconds)
  return {
    ...phase,
    note: `${(100 * share).toFixed(1)} % of a core and ${requests.toFixed(1)} requests/s for each agent`,
    missed: [
      ...(requests > requestsPerSecondMax ? [`the target is ${requestsPerSecondMax} requests/s`] : []),
      ...(size < judgedStreamsMin
        ? []
        : overReplicaShare("an agent", phase.cpuMillis, serversCpuMillis() - serversBefore))
    ]
  }
})

/** How many groups a drain's report lists, unread ones included. */
const holds = (report: string): number => report.split('"kind":"group').length - 1

const path = "/v1/members/n3/drain"

/**
 * Polls how many groups n3 leads, at the pace of `coterie drain --wait`, until that is enough or the time is up.
 * Returns the last count.
 */
const awaitLeaders = Effect.fnUntraced(function* (
  agent: Agent,
  isEnough: (leaders: number) => boolean,
  seconds: number
) {
  const endMillis = performance.now() + 1000 * seconds
  for (;;) {
    const [took, report] = yield* Effect.timed(Effect.tryPromise(() => agent.get(path)))
    const leaders = holds(report)
    if (isEnough(leaders) || performance.now() > endMillis) return leaders
    yield* Effect.sleep(Math.min(5000, Math.max(500, 4 * Duration.toMillis(took))))
  }
})

const drain = Effect.fnUntraced(function* (agents: ReadonlyArray<Agent>, first: Agent, directSeconds: number) {
  const leaders = holds(
    yield* Effect.retry(
      Effect.tryPromise(() => first.post(path)),
      whileElecting
    )
  )
  const secondsMax = drainSecondsMax(leaders * directSeconds)
  const left = yield* awaitLeaders(first, (count) => count === 0, 2 * secondsMax)
  const phase = yield* costOf("drain", agents)
  return {
    ...phase,
    work: leaders - left,
    note: `${leaders - left} of ${leaders} leaders; NATS alone moves one in ${directSeconds.toFixed(2)} s`,
    missed: phase.seconds > secondsMax ? [`the target is ${secondsMax.toFixed(0)} s`] : []
  }
})

/** Undrains the node, and waits until it leads nine tenths of its share. */
const spread = Effect.fnUntraced(function* (agents: ReadonlyArray<Agent>, first: Agent, size: number) {
  yield* Effect.tryPromise(() => first.delete(path))
  const hasShare = (count: number) => count >= (0.9 * size) / agents.length
  const leaders = yield* awaitLeaders(first, hasShare, spreadSecondsMax)
  return {
    ...(yield* costOf("spread", agents)),
    note: `${leaders} leaders`,
    missed: hasShare(leaders) ? [] : [`the target is ${spreadSecondsMax} s`]
  }
})

/** Ends once every agent has evaluated every group, and has settled. */
const start = Effect.fnUntraced(function* (size: number, locality: object) {
  const cluster = yield* startNatsCluster()
  yield* createStreams(cluster, size)
  const directSeconds = yield* stepDownSeconds(cluster)
  const agents = yield* startAgents(cluster, locality)
  const first = yield* Effect.fromNullishOr(agents[0])
  // Loading the sources costs the same at every size.
  yield* costOf("load", agents)
  for (const agent of agents) yield* untilAbove(agent, "locality_decisions_total", size)
  yield* Effect.sleep(settleTime)
  return { cluster, agents, first, directSeconds, phase: yield* costOf("start", agents) }
})

const runsOn =
  "three real NATS servers with the system account, and their agents; streams have three replicas in memory"

export const natsSpread: Axis = {
  unit: "streams",
  sizes: [300],
  runsOn,
  run: Effect.fnUntraced(function* ({ size }) {
    const { agents, directSeconds, first } = yield* start(size, { mode: "act", maxDetour: "50ms" })
    return [yield* drain(agents, first, directSeconds), yield* spread(agents, first, size)]
  })
}

export const nats: Axis = {
  unit: "streams",
  sizes: [30, 300, 1000],
  runsOn,
  run: Effect.fnUntraced(function* (run) {
    const { agents, cluster, directSeconds, first, phase } = yield* start(run.size, { mode: "act" })
    const phases = [phase, yield* rest(agents, cluster, run)]
    yield* Effect.tryPromise(() => first.get("/v1/status"))
    phases.push(yield* costOf("status", agents))
    // Otherwise the small sizes would reuse the reading of `status`, and the large ones would not.
    yield* Effect.andThen(Effect.sleep(freshMillis), costOf("pause", agents))
    yield* Effect.tryPromise(() => first.get("/v1/groups"))
    phases.push(yield* costOf("groups", agents), yield* drain(agents, first, directSeconds))
    agents[2]?.kill()
    yield* cluster.nodes[2]?.kill ?? Effect.void
    yield* untilAbove(first, "store_groups_at_risk", run.size)
    return [...phases, yield* costOf("crash", agents.slice(0, 2))]
  })
}
