/** Real agents beside the nodes of a trial, each in its node's network namespace, and what they say they did. */

import { PlacementDecision } from "@coterie/locality"
import { httpAnswer } from "@coterie/tools-engines"
import type { WanNode } from "@coterie/tools-wan"
import { Effect, Schema, type Scope } from "effect"

import { agentSources } from "../harness/bundleAgent.ts"
import { type AgentAddresses, clusterOf } from "../harness/clusterOf.ts"
import { logDirectory } from "../harness/directories.ts"
import { type Launcher, makeLauncher } from "../harness/Launcher.ts"
import type { Program } from "../harness/Program.ts"

const opsPort = 7480
const peerPort = 7481
/** Bound for a busy machine; an idle one takes a few seconds. */
const startMillis = 300_000
const collectInterval = "2 seconds"
/** More than an agent makes between two readings, also with hundreds of groups. */
const decisionsPerInterval = 300

/** The agents of a trial. Nodes are indexes into the WAN. */
export interface TrialAgents {
  /** Starts the node's agent, with its old state when it ran before, and waits until it has joined the others. */
  start(node: number): Effect.Effect<void>
  /** Ends it in an orderly way, after 10 s by SIGKILL; what it said so far is kept. */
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

/**
 * Starts one agent per node, all of one cluster, with what differs between trials in `settings`; they end with the
 * scope. One after the other, as that many programs that start at once would starve the engines of a small machine. One
 * that does not start is a defect.
 */
export const startAgents = (
  nodes: ReadonlyArray<WanNode>,
  settings: Readonly<Record<string, object>>
): Effect.Effect<TrialAgents, never, Scope.Scope> =>
  Effect.gen(function* () {
    const launcher = yield* makeLauncher(agentSources, yield* logDirectory("trial"))
    const fleet = new Fleet(nodes, launcher, settings)
    const all = nodes.map(({ index }) => index)
    yield* Effect.forEach(all, (node) => Effect.promise(() => fleet.start(node)))
    const collect = Effect.promise(() => Promise.all(all.map((node) => fleet.collect(node))))
    yield* Effect.forkScoped(Effect.forever(Effect.delay(collect, collectInterval)))
    return {
      start: (node) => Effect.promise(() => fleet.start(node)),
      stop: (node) => Effect.promise(() => fleet.stop(node)),
      drain: (node) => Effect.promise(() => fleet.drain(node)),
      handOvers: Effect.map(collect, () => [...fleet.handOvers.values()]),
      latest: Effect.sync(() => [...fleet.latest.values()]),
      metrics: Effect.promise(async () =>
        [...fleet.kept, ...(await Promise.all(all.map((node) => fleet.metrics(node))))].join("\n")
      )
    }
  })

const Decisions = Schema.fromJsonString(Schema.Struct({ decisions: Schema.Array(PlacementDecision) }))

class Fleet {
  /** By agent, group and time: the same decision is read many times. */
  readonly handOvers = new Map<string, PlacementDecision>()
  readonly latest = new Map<string, PlacementDecision>()
  /** Metrics of agents at their stop. */
  readonly kept: Array<string> = []
  readonly #nodes: ReadonlyArray<WanNode>
  readonly #launcher: Launcher
  readonly #settings: Readonly<Record<string, object>>
  readonly #configOf: ReturnType<typeof clusterOf>
  readonly #running = new Map<number, Program>()

  constructor(nodes: ReadonlyArray<WanNode>, launcher: Launcher, settings: Readonly<Record<string, object>>) {
    this.#nodes = nodes
    this.#launcher = launcher
    this.#settings = settings
    this.#configOf = clusterOf(nodes.map(addressesOf))
  }

  async start(node: number): Promise<void> {
    const place = this.#place(node)
    const config = this.#configOf(addressesOf(place), {
      // The trial reads the API, and drains, from outside the namespace.
      api: { allowPlaintext: true, allowRemoteChanges: true },
      drain: { readinessDelay: "0s" },
      ...this.#settings
    })
    const agent = this.#launcher.agent(idOf(node), config, { namespace: place.namespace })
    this.#running.set(node, agent)
    await agent.started(async () => (await this.#ask(node, "/health/startup")) !== "", startMillis)
  }

  async stop(node: number): Promise<void> {
    const agent = this.#running.get(node)
    if (agent === undefined) return
    await this.collect(node)
    this.kept.push(await this.metrics(node))
    this.#running.delete(node)
    await agent.stop(10_000)
  }

  async drain(node: number): Promise<void> {
    const { body, status } = await httpAnswer(`${this.#url(node)}/health/drain`, { method: "POST" })
    if (status !== 202) throw new Error(`${idOf(node)} does not drain: ${status} ${body}`)
  }

  /** Each agent gives the recent decisions of all. One that does not answer is asked again soon. */
  async collect(node: number): Promise<void> {
    const body = await this.#ask(node, `/v1/decisions?limit=${decisionsPerInterval}`)
    if (body === "") return
    for (const decision of Schema.decodeSync(Decisions)(body).decisions) {
      const { action, at, group, self } = decision
      this.latest.set(`${self} ${group}`, decision)
      if (action._tag === "Transfer") this.handOvers.set(`${self} ${group} ${at}`, decision)
    }
  }

  metrics(node: number): Promise<string> {
    return this.#ask(node, "/metrics")
  }

  async #ask(node: number, path: string): Promise<string> {
    if (!this.#running.has(node)) return ""
    try {
      const { body, status } = await httpAnswer(`${this.#url(node)}${path}`, { timeoutMillis: 5000 })
      return status === 200 ? body : ""
    } catch {
      return ""
    }
  }

  #place(node: number): WanNode {
    const place = this.#nodes[node]
    if (place === undefined) throw new RangeError(`no node ${node}`)
    return place
  }

  #url(node: number): string {
    return `http://${this.#place(node).underlayAddress}:${opsPort}`
  }
}

/** A node's name, for people. */
export const idOf = (node: number): string => `n${node + 1}`

const addressesOf = ({ address, index, underlayAddress }: WanNode): AgentAddresses => ({
  id: idOf(index),
  ops: `${underlayAddress}:${opsPort}`,
  peer: `${address}:${peerPort}`
})
