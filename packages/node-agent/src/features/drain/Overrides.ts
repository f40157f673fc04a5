import { Election } from "@coterie/election"
import { Membership } from "@coterie/membership"
import { type Decided, Decisions, LeaderDecisions } from "@coterie/rebalancer"
import { nothingDecided } from "@coterie/rebalancer/core/decided"
import { Context, type Duration, Effect, Layer, Option, Result, Stream } from "effect"

import { arePeersProven } from "../../config/peerTrust.ts"
import type { RuntimeConfig } from "../../config/runtimeConfig.ts"
import { isDraining } from "../../runtime/cluster/memberLabels.ts"
import { CurrentConfig } from "../../runtime/CurrentConfig.ts"
import { AgentElection } from "../../runtime/election/AgentElection.ts"

/** What operators overrode, for the whole cluster. */
export class Overrides extends Context.Service<
  Overrides,
  {
    /** This node's copy; asks nobody. */
    readonly current: Effect.Effect<Decided>
    /** The leader's copy, which has every confirmed change. Falls back to `current` after the timeout, by default 1 s. */
    latest(timeout?: Duration.Input): Effect.Effect<Decided>
    /** `current`, then each change. Empty where the agents keep no overrides. */
    readonly changes: Stream.Stream<Decided>
    /** Nodes that are drained, and living members that say they are draining, as they do before they stop. */
    readonly drainingNodes: Effect.Effect<ReadonlySet<string>>
    /** The replicated document, for the libraries that take one; undefined where the agents keep no overrides. */
    readonly decisions: Decisions["Service"] | undefined
    /** The same, or a failure that says why there is none and what to do. */
    readonly required: Effect.Effect<Decisions["Service"], string>
  }
>()("@coterie/node-agent/features/drain/Overrides") {}

/** Takes part in the replication of the overrides until the scope closes. */
export const makeOverrides = Effect.gen(function* () {
  const { members } = yield* Membership
  const opened = yield* openDecisions
  const decisions = Result.getOrUndefined(opened)
  const changes = decisions?.changes ?? Stream.empty
  const current: Effect.Effect<Decided> = Effect.map(
    Stream.runHead(changes),
    Option.getOrElse(() => nothingDecided)
  )
  return Overrides.of({
    current,
    latest: (timeout = "1 second") =>
      decisions === undefined
        ? current
        : decisions.read.pipe(
            Effect.timeout(timeout),
            Effect.catch(() => current)
          ),
    changes,
    drainingNodes: Effect.zipWith(current, members, ({ drained }, all) => {
      const stopping = all.filter((member) => member.state === "alive" && isDraining(member))
      return new Set([...drained, ...stopping.map(({ id }) => id)])
    }),
    decisions,
    required: Effect.fromResult(opened)
  })
})

const openDecisions = Effect.gen(function* () {
  const config = yield* CurrentConfig
  const { election, note } = yield* AgentElection
  if (election === undefined || note === undefined)
    return Result.fail("this needs election.strategy: leased, whose voters keep what operators decide")
  if (!arePeersProven(config) && !isAlone(config))
    return Result.fail(
      "agents without keys take no orders from each other; set membership.keys_file on all nodes"
    )
  const built = yield* Layer.build(
    Layer.provide(LeaderDecisions.layer, [note, Layer.succeed(Election, election)])
  )
  return Result.succeed(Context.get(built, Decisions))
}).pipe(Effect.map((opened): Result.Result<Decisions["Service"], string> => opened))

const isAlone = ({ membership, node }: RuntimeConfig): boolean =>
  membership.mode !== "swim" && membership.peers.every(({ id }) => id === node.id)
