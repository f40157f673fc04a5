/** Provides `ConsensusGroups` for the embedded group, so that the demo runs the same agent as a real engine does. */
import {
  ConsensusError,
  ConsensusGroups,
  type GroupStatus,
  transferLeadership,
  type ReplicaReachability,
  TimedOut,
  type TransferWish,
  Unavailable,
  UnknownGroup,
  UnknownTarget
} from "@coterie/election"
import type { CallFailed } from "@coterie/membership"
import { Duration, Effect, Layer } from "effect"

import { EmbeddedGroup } from "../EmbeddedGroup.ts"
import { inspectEmbedded } from "./inspectEmbedded.ts"

/** Name of the only group. */
export const embeddedGroupName = "demo"

const pollInterval = Duration.millis(5)
/** How long a transfer may take beyond an election, for the links. */
const outcomeSlack = Duration.seconds(2)

type Embedded = EmbeddedGroup["Service"]
type Operation = ConsensusError["operation"]
type Reason = ConsensusError["reason"]

/**
 * The embedded group as an engine with one group; `addressOf` says where a voter listens, for people. A transfer waits
 * for `mayTransfer`.
 */
export const layerEmbeddedConsensusGroups = (
  addressOf: (voter: string) => string,
  mayTransfer: Effect.Effect<void> = Effect.void
): Layer.Layer<ConsensusGroups, never, EmbeddedGroup> =>
  Layer.effect(
    ConsensusGroups,
    Effect.map(EmbeddedGroup, (embedded) => asEngine(embedded, addressOf, mayTransfer))
  )

const asEngine = (
  embedded: Embedded,
  addressOf: (voter: string) => string,
  mayTransfer: Effect.Effect<void>
): ConsensusGroups["Service"] => {
  const { election, voters } = embedded
  const status = Effect.map(election.leadership, ({ leader, term }): GroupStatus => ({
    group: embeddedGroupName,
    self: election.self,
    leader,
    term,
    voters: voters.map((id) => ({ id, address: addressOf(id) })),
    nonVoters: [],
    electing: leader === undefined
  }))

  /** Runs the operation on the only group; its reason to fail becomes the port's error. */
  const on = <A>(
    operation: Operation,
    group: string,
    effect: Effect.Effect<A, Reason>
  ): Effect.Effect<A, ConsensusError> =>
    (group === embeddedGroupName ? effect : Effect.fail(new UnknownGroup({ known: [embeddedGroupName] }))).pipe(
      Effect.mapError((reason) => new ConsensusError({ operation, group, reason }))
    )

  return ConsensusGroups.of({
    engine: "embedded",
    capabilities: { targeted: true, waits: true, ownRtt: "none", term: true },
    list: Effect.succeed([embeddedGroupName]),
    status: (group) => on("status", group, status),
    reachability: (group) => on("reachability", group, reachability(embedded)),
    probe: (group, replica) => on("probe", group, probe(embedded, replica)),
    inspect: ({ timeout }) => inspectEmbedded(embedded, embeddedGroupName, timeout),
    transferLeadership: (group, target, options) =>
      on("transfer", group, Effect.andThen(mayTransfer, transfer(embedded, status, { target, term: options?.term })))
  })
}

const probe = Effect.fn("EmbeddedConsensusGroups.probe")(function* (embedded: Embedded, replica: string) {
  if (!embedded.voters.includes(replica)) return yield* new UnknownTarget({ target: replica })
  if (replica === embedded.election.self) return Duration.zero
  return yield* embedded.ping(replica).pipe(Effect.mapError((error) => reasonOfCall(embedded, error)))
})

const reachability = Effect.fn("EmbeddedConsensusGroups.reachability")(function* (embedded: Embedded) {
  const reach = (id: string) =>
    Effect.match(probe(embedded, id), {
      onSuccess: (): ReplicaReachability => ({ reachable: true, detail: undefined }),
      onFailure: ({ message }): ReplicaReachability => ({ reachable: false, detail: message })
    })
  const entries = yield* Effect.forEach(
    embedded.voters,
    (id) => Effect.map(reach(id), (reached) => [id, reached] as const),
    { concurrency: "unbounded" }
  )
  return new Map(entries)
})

const transfer = (embedded: Embedded, status: Effect.Effect<GroupStatus>, wish: TransferWish) =>
  transferLeadership(
    {
      read: Effect.map(status, (now) => ({ status: now })),
      probe: Effect.mapError(embedded.ping(wish.target), (error) => reasonOfCall(embedded, error)),
      send: () =>
        Effect.match(embedded.election.transfer(wish.target), {
          onSuccess: () => undefined,
          onFailure: ({ message }) => ({ reason: new Unavailable({ detail: message }), isUncertain: false })
        }),
      verifyWindow: () => Duration.sum(embedded.election.failOver ?? Duration.zero, outcomeSlack),
      verifyInterval: pollInterval
    },
    wish
  ).pipe(Effect.withSpan("EmbeddedConsensusGroups.transferLeadership"))

const reasonOfCall = ({ options }: Embedded, { kind, message }: CallFailed): Reason =>
  kind === "timeout"
    ? new TimedOut({ afterMillis: Duration.toMillis(options.answerTimeout) })
    : new Unavailable({ detail: message })
