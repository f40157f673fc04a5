/** Real agents beside the nodes of a trial, each in its node's network namespace, and what they say they did. */

import { PlacementDecision } from "@coterie/locality"
import type { WanNode } from "@coterie/tools-wan"
import { Effect, Schema, type Scope } from "effect"

import { type Agent, startAgents } from "../harness/Agent.ts"
import { onWan } from "../harness/clusterOf.ts"
import { logDirectory } from "../harness/directories.ts"
import { makeLauncher } from "../harness/Launcher.ts"
import { idOf } from "../harness/placements.ts"
import { demand } from "../harness/waiting.ts"

const collectInterval = "2 seconds"
/** More than an agent makes between two readings, also with hundreds of groups. */
const decisionsPerInterval = 300

/** The agents of a trial. Nodes are indexes into the WAN. */
export interface TrialAgents {
  /** Starts the node's agent, with its old state when it ran before, and waits until it has joined the others. */
  start(node: number): Effect.Effect<void>
  /** Ends it in an orderly way; what it said so far is kept. */
  stop(node: number): Effect.Effect<void>
  /** Asks it, through its API, to give everything away. */
  drain(node: number): Effect.Effect<void>
  /** Every decision so far that asked the engine for a handover. */
  readonly handOvers: Effect.Effect<ReadonlyArray<PlacementDecision>>
  /** The newest decision of each agent about each group. */
  readonly latest: Effect.Effect<ReadonlyArray<PlacementDecision>>
  /** Metrics of all agents as they are now, and of each one that was stopped as they were then. */
  readonly metrics: Effect.Effect<string>
}

const Decisions = Schema.fromJsonString(Schema.Struct({ decisions: Schema.Array(PlacementDecision) }))

/** Empty if the agent does not respond. */
const textOf = (agent: Agent, path: string): Effect.Effect<string> =>
  Effect.promise(() => agent.get(path, 5000).catch(() => ""))

/** Starts an agent with these settings beside each node. They end with the scope. */
export const startTrialAgents = Effect.fnUntraced(function* (
  program: string,
  nodes: ReadonlyArray<WanNode>,
  settings: Readonly<Record<string, object>>
): Effect.fn.Return<TrialAgents, never, Scope.Scope> {
  const agents = yield* startAgents(
    yield* makeLauncher(program, yield* logDirectory("trial")),
    nodes.map((node) => Object.assign(onWan(node), { settings: { drain: { readinessDelay: "0s" }, ...settings } }))
  )
  const agentAt = (node: number) => agents[node] as Agent
  /** By agent, group and time: the same decision is read many times. */
  const handOvers = new Map<string, PlacementDecision>()
  const latest = new Map<string, PlacementDecision>()
  const metricsAtStops: Array<string> = []

  /** Each agent gives the recent decisions of all. */
  const collectAt = Effect.fnUntraced(function* (agent: Agent) {
    const body = yield* textOf(agent, `/v1/decisions?limit=${decisionsPerInterval}`)
    if (body === "") return
    for (const decision of (yield* Effect.orDie(Schema.decodeEffect(Decisions)(body))).decisions) {
      const { action, at, group, self } = decision
      latest.set(`${self} ${group}`, decision)
      if (action._tag === "Transfer") handOvers.set(`${self} ${group} ${at}`, decision)
    }
  })
  const collect = Effect.forEach(agents, collectAt, { concurrency: "unbounded" })
  yield* Effect.forkScoped(Effect.forever(Effect.delay(collect, collectInterval)))
  return {
    start: (node) => agentAt(node).start(),
    stop: Effect.fnUntraced(function* (node) {
      yield* collectAt(agentAt(node))
      metricsAtStops.push(yield* textOf(agentAt(node), "/metrics"))
      yield* agentAt(node).stop
    }),
    drain: (node) =>
      Effect.promise(async () => {
        const { body, status } = await agentAt(node).ask("/health/drain", { method: "POST" })
        demand(status === 202, `${idOf(node)} does not drain: ${status} ${body}`)
      }),
    handOvers: Effect.map(collect, () => [...handOvers.values()]),
    latest: Effect.sync(() => [...latest.values()]),
    metrics: Effect.map(
      Effect.forEach(agents, (agent) => textOf(agent, "/metrics"), { concurrency: "unbounded" }),
      (texts) => [...metricsAtStops, ...texts].join("\n")
    )
  }
})
