/** A platform's agent: the feature `replicas`, on the hosts and the engine of the simulator. */
import {
  type ChangeOutcome,
  ConsensusError,
  ConsensusGroups,
  GroupMembers,
  type GroupStatus,
  type MemberChange,
  type MembersReading,
  MembersUnreadable,
  Unavailable,
  Unsupported
} from "@coterie/election"
import { PeerCalls } from "@coterie/membership"
import { AgentElection, defineEngine, defineFeature, makeAgent } from "@coterie/node-agent/compose"
import { drain } from "@coterie/node-agent/features/drain"
import { Overrides } from "@coterie/node-agent/features/drain/Overrides"
import { groups } from "@coterie/node-agent/features/groups"
import { lease } from "@coterie/node-agent/features/lease"
import { replicas } from "@coterie/node-agent/features/replicas"
import { type Decision, ReplicaHost } from "@coterie/rebalancer"
import { Effect, Layer, type Schema } from "effect"

export { liveFibers } from "./liveFibers.ts"

/** The engine, through the replicas on one machine. */
export interface LocalEngine {
  readonly list: () => ReadonlyArray<string>
  readonly status: (group: string) => Promise<GroupStatus>
  readonly read: (group: string) => Promise<{
    readonly reading: MembersReading
    readonly send: (change: MemberChange) => Promise<ChangeOutcome>
  }>
}

/** An agent that has started. */
export interface Agent {
  /** The fencing token while it leads. */
  readonly token: () => number | undefined
  /** Resolves with whether the operator's decision was confirmed. */
  readonly decide: (decision: Decision) => Promise<boolean>
}

/** What an agent finds on its machine. */
export interface Surroundings {
  readonly host: ReplicaHost["Service"]
  readonly engine: LocalEngine
  /** Takes each call of the feature that arrives from another agent. `deliver` passes it to the feature. */
  readonly onCall: (
    name: string,
    request: Schema.Json,
    deliver: () => Promise<Schema.Json>
  ) => Promise<Schema.Json>
  readonly onStart: (agent: Agent) => void
}

/** Runs the command line of the process. */
export const main = ({ engine, host, onCall, onStart }: Surroundings): void => {
  const simulated = defineEngine({
    keys: {},
    groups: () => Layer.succeed(ConsensusGroups, groupsOf(engine)),
    members: () => Layer.succeed(GroupMembers, membersOf(engine))
  })
  const platform = defineFeature({
    name: "platform",
    engines: { simulated },
    layer: () => Layer.merge(Layer.succeed(ReplicaHost, host), tappedCalls(onCall))
  })
  const watch = defineFeature({ name: "watch", layer: () => Layer.effectDiscard(Effect.map(agent, onStart)) })
  makeAgent([drain, groups, lease, platform, replicas, watch]).main()
}

const agent = Effect.gen(function* () {
  const { election } = yield* AgentElection
  const { required } = yield* Overrides
  const run = Effect.runPromiseWith(yield* Effect.context())
  return {
    token: () =>
      election !== undefined && Effect.runSync(election.isLeader)
        ? Effect.runSync(election.leadership).term
        : undefined,
    decide: (decision) =>
      run(Effect.isSuccess(Effect.flatMap(required, (decisions) => decisions.decide(decision))))
  } satisfies Agent
})

const tappedCalls = (onCall: Surroundings["onCall"]) =>
  Layer.effect(
    PeerCalls,
    Effect.gen(function* () {
      const calls = yield* PeerCalls
      const run = Effect.runPromiseWith(yield* Effect.context())
      return PeerCalls.of({
        ...calls,
        answer: (name, handler) =>
          calls.answer(name, (from, request) =>
            Effect.tryPromise(() => onCall(name, request, () => run(handler(from, request)))).pipe(
              // The agent is stopping.
              Effect.catch(() => Effect.interrupt)
            )
          )
      })
    })
  )

const unavailable = (cause: unknown) => new Unavailable({ detail: String(cause) })

const unsupported = (operation: ConsensusError["operation"]) => (group: string) =>
  Effect.fail(new ConsensusError({ group, operation, reason: new Unsupported({ detail: "not simulated" }) }))

const groupsOf = ({ list, status }: LocalEngine): ConsensusGroups["Service"] => ({
  engine: "simulated",
  capabilities: { targeted: true, waits: true, ownRtt: "none", term: true },
  list: Effect.sync(list),
  status: (group) =>
    Effect.tryPromise({
      try: () => status(group),
      catch: (cause) => new ConsensusError({ group, operation: "status", reason: unavailable(cause) })
    }),
  reachability: unsupported("reachability"),
  probe: unsupported("probe"),
  transferLeadership: unsupported("transfer")
})

const membersOf = ({ list, read }: LocalEngine): GroupMembers["Service"] => ({
  engine: "simulated",
  list: Effect.sync(list),
  read: (group) =>
    Effect.tryPromise({
      try: () => read(group),
      catch: (cause) => new MembersUnreadable({ group, reason: unavailable(cause) })
    }).pipe(
      Effect.map(({ reading, send }) => ({
        reading,
        send: (change) => Effect.promise(() => send(change)),
        startCommand: () => ({ command: ["engine"], notes: [] })
      }))
    )
})
