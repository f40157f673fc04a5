/** A platform's agent: the feature `replicas`, on the hosts and the engine of the simulator. */
import { Finding } from "@coterie/election"
import { PeerCalls } from "@coterie/membership"
import { AgentElection, defineFeature, makeAgent, Status } from "@coterie/node-agent/compose"
import { decommission } from "@coterie/node-agent/features/decommission"
import { drain } from "@coterie/node-agent/features/drain"
import { Overrides } from "@coterie/node-agent/features/drain/Overrides"
import { groups } from "@coterie/node-agent/features/groups"
import { lease } from "@coterie/node-agent/features/lease"
import { replicas, Replicas } from "@coterie/node-agent/features/replicas"
import { type Decision, ReplicaHost } from "@coterie/rebalancer"
import { Effect, Layer, Schema } from "effect"

import { type LocalEngine, modelEngine } from "./modelEngine.ts"

export { liveFibers } from "./liveFibers.ts"

/**
 * What an operator learns about a group: its leader, unless it is unavailable, and the sentences of `status` and `why
 * replicas`.
 */
export interface Shown {
  readonly leader: string | undefined
  readonly sentences: ReadonlyArray<string>
}

/** An agent that has started. */
export interface Agent {
  /** The fencing token while it leads. */
  readonly token: () => number | undefined
  /** Resolves with whether the operator's decision was confirmed. */
  readonly decide: (decision: Decision) => Promise<boolean>
  /** Rejects unless this agent coordinates. */
  readonly show: (group: string) => Promise<Shown>
  /** `coterie group recover` or `discard`. Resolves with why it was refused, or undefined. */
  readonly settle: (verb: "recover" | "discard", group: string, replica: string) => Promise<string | undefined>
  /** `coterie group create`, `set` or `delete`. Resolves as `settle` does. */
  readonly change: (verb: "create" | "set" | "delete", group: string, replicas: number) => Promise<string | undefined>
  /** Makes a call to the coordinator, for a command that has no service. Resolves as `settle` does. */
  readonly order: (call: string, request: Schema.Json) => Promise<string | undefined>
  /** The findings of `coterie status`. */
  readonly status: () => Promise<ReadonlyArray<Finding>>
  /** The addresses for a group's clients; none if the agent refuses. */
  readonly endpoints: (group: string) => Promise<ReadonlyArray<string>>
}

/** What an agent finds on its machine. */
export interface Surroundings {
  readonly host: ReplicaHost["Service"]
  readonly engine: LocalEngine
  /** Takes each call of the feature that arrives from another agent. `deliver` passes it to the feature. */
  readonly onCall: (name: string, request: Schema.Json, deliver: () => Promise<Schema.Json>) => Promise<Schema.Json>
  readonly onStart: (agent: Agent) => void
}

/** Runs the command line of the process. */
export const main = ({ engine, host, onCall, onStart }: Surroundings): void => {
  const handlers: Handlers = new Map()
  const platform = defineFeature({
    name: "platform",
    engines: { simulated: modelEngine(engine) },
    layer: () => Layer.merge(Layer.succeed(ReplicaHost, host), tappedCalls(onCall, handlers))
  })
  const watch = defineFeature({
    name: "watch",
    layer: () => Layer.effectDiscard(Effect.map(agent(handlers), onStart))
  })
  makeAgent([drain, groups, lease, decommission, platform, replicas, watch]).main()
}

type Handlers = Map<string, Parameters<PeerCalls["Service"]["answer"]>[1]>

const agent = Effect.fnUntraced(function* (handlers: Handlers) {
  const { election } = yield* AgentElection
  const { required } = yield* Overrides
  const service = yield* Replicas
  const calls = yield* PeerCalls
  const { sources } = yield* Status
  const run = Effect.runPromiseWith(yield* Effect.context())
  const refusalOf = <A, E extends Error>(change: Effect.Effect<A, E>) =>
    run(Effect.match(change, { onSuccess: () => undefined, onFailure: ({ message }) => message }))
  return {
    token: () =>
      election !== undefined && Effect.runSync(election.isLeader)
        ? Effect.runSync(election.leadership).term
        : undefined,
    decide: (decision) => run(Effect.isSuccess(Effect.flatMap(required, (decisions) => decisions.decide(decision)))),
    show: (group) => run(show(group, handlers)),
    settle: (verb, group, node) =>
      refusalOf(verb === "recover" ? service.recover(group, { from: node }) : service.discard(group, { node })),
    change: (verb, group, replicas) => refusalOf(service[verb](group, { replicas })),
    order: async (name, payload) => {
      const leader = election && Effect.runSync(election.leadership).leader
      if (leader === undefined || leader === election?.self) return "no other agent coordinates"
      const reply = JSON.stringify(await run(calls.call(leader, { name, payload, timeout: "30 seconds" })))
      return reply.includes('"_tag":"Success"') ? undefined : reply
    },
    status: async () => {
      const reports = await Promise.all(Effect.runSync(sources).map(({ read }) => run(read)))
      return reports.flatMap(({ findings }) => findings)
    },
    endpoints: (group) =>
      run(
        Effect.match(service.endpoints(group), {
          onSuccess: ({ endpoints }) => endpoints.map(({ url }) => url),
          onFailure: () => []
        })
      )
  } satisfies Agent
})

const Overview = Schema.Struct({
  groups: Schema.Array(
    Schema.Struct({ group: Schema.String, state: Schema.String, leader: Schema.optional(Schema.String) })
  )
})

/** Asks the coordinator as another agent would. */
const show = Effect.fnUntraced(function* (group: string, handlers: Handlers) {
  const ask = <A>(call: string, request: Schema.Json, success: Schema.Codec<A, unknown>) =>
    (handlers.get(call)?.("operator", request) ?? Effect.undefined).pipe(
      Effect.flatMap(Schema.decodeUnknownEffect(Schema.toCodecJson(Schema.Struct({ success })))),
      Effect.map((reply) => reply.success)
    )
  const { groups } = yield* ask("replicas.overview", null, Overview)
  const { findings } = yield* ask("replicas.status", null, Schema.Struct({ findings: Schema.Array(Finding) }))
  const why = yield* ask("replicas.why", group, Schema.Array(Schema.String))
  return {
    leader: groups.find((one) => one.group === group && one.state !== "unavailable")?.leader,
    sentences: [...findings.map(({ remedy = "", summary }) => `${summary}; ${remedy}`), ...why]
  } satisfies Shown
})

const tappedCalls = (onCall: Surroundings["onCall"], handlers: Handlers) =>
  Layer.effect(
    PeerCalls,
    Effect.gen(function* () {
      const calls = yield* PeerCalls
      const run = Effect.runPromiseWith(yield* Effect.context())
      return PeerCalls.of({
        ...calls,
        answer: (name, handler) => {
          handlers.set(name, handler)
          return calls.answer(name, (from, request) =>
            Effect.tryPromise(() => onCall(name, request, () => run(handler(from, request)))).pipe(
              // The agent is stopping.
              Effect.catch(() => Effect.interrupt)
            )
          )
        }
      })
    })
  )
