/** Builds `Overrides` from the replicated document and the members' labels. */
import { Election } from "@coterie/election"
import { type Member, Membership } from "@coterie/membership"
import { type Decided, Overrides as StoredOverrides, DecisionsUnavailable, LeaderOverrides } from "@coterie/rebalancer"
import { nothingDecided } from "@coterie/rebalancer/internal/core/decided"
import { Context, Duration, Effect, Layer, Option, Result, Schedule, Stream } from "effect"

import { CurrentConfig } from "../../config/CurrentConfig.ts"
import { arePeersProven } from "../../config/peerTrust.ts"
import type { RuntimeConfig } from "../../config/runtimeConfig.ts"
import { termFloor } from "../../peers/agents/core/ownList.ts"
import { isDraining } from "../../peers/memberLabels.ts"
import { PeerNetwork } from "../../peers/PeerNetwork.ts"
import { AgentElection } from "../../runtime/election/AgentElection.ts"
import type { StateDisks } from "../../runtime/election/stateDisks.ts"
import type { Overrides } from "./Overrides.ts"

/**
 * An undrain has to reach its node, and the node's new label has to come back. With gossip, each way can take several
 * heartbeats.
 */
const undrainHeartbeats = 20
const undrainWaitMax = Duration.seconds(8)

/** Takes part in the replication of the overrides until the scope closes. */
export const makeOverrides = Effect.gen(function* () {
  const { members } = yield* Membership
  const { interval } = (yield* CurrentConfig).membership
  const opened = yield* openDecisions
  const decisions = Result.getOrUndefined(opened)
  // An agent must respond also while no leader is known.
  const changes = decisions?.localChanges ?? Stream.empty
  const current: Effect.Effect<Decided> = Effect.map(
    Stream.runHead(changes),
    Option.getOrElse(() => nothingDecided)
  )
  const latest = (timeout: Duration.Input = "1 second") =>
    decisions === undefined
      ? current
      : decisions.read.pipe(
          Effect.timeout(timeout),
          Effect.catch(() => current)
        )
  const undrainWait = Schedule.upTo(Schedule.spaced("50 millis"), {
    duration: Duration.min(Duration.times(interval, undrainHeartbeats), undrainWaitMax)
  })
  const service: Overrides["Service"] = {
    current,
    latest,
    changes,
    drainingNodes: Effect.zipWith(current, members, (decided, all) =>
      drainingIn(
        decided,
        all.filter(({ state }) => state === "alive")
      )
    ),
    confirmDraining: Effect.fnUntraced(function* (blocks) {
      const decided = yield* latest()
      const draining = Effect.map(members, (all) => drainingIn(decided, all))
      if (blocks(new Set(decided.drained))) return yield* draining
      return yield* Effect.repeat(draining, { schedule: undrainWait, while: blocks })
    }),
    decisions,
    required: Effect.fromResult(opened)
  }
  return service
})

const drainingIn = ({ drained }: Decided, members: ReadonlyArray<Member>): ReadonlySet<string> =>
  new Set([...drained, ...members.filter(isDraining).map(({ id }) => id)])

const openDecisions = Effect.gen(function* () {
  const config = yield* CurrentConfig
  const { election, note, stateDisks } = yield* AgentElection
  if (election === undefined || note === undefined)
    return Result.fail("this needs election.strategy: voters or store, which can store drains, pins and pauses")
  if (!arePeersProven(config) && !isAlone(config))
    return Result.fail(
      "agents without keys do not accept commands from each other; set membership.keys_file on all nodes"
    )
  const { agents } = yield* PeerNetwork
  const decisions = LeaderOverrides.layerFrom(() => termFloor(agents.current()))
  const built = yield* Layer.build(Layer.provide(decisions, [note, Layer.succeed(Election, election)]))
  const service = Context.get(built, StoredOverrides)
  return Result.succeed(stateDisks === undefined ? service : withCauses(service, stateDisks))
}).pipe(Effect.map((opened): Result.Result<StoredOverrides["Service"], string> => opened))

/** A decision that fails names the voters that cannot write. */
const withCauses = (decisions: StoredOverrides["Service"], disks: StateDisks): StoredOverrides["Service"] => {
  const explain = ({ message }: DecisionsUnavailable) =>
    Effect.flatMap(disks.withCause(message), (detail) => new DecisionsUnavailable({ detail }))
  const decideAll = decisions.decideAll?.bind(decisions)
  return {
    ...decisions,
    decide: (decision) => Effect.catchTag(decisions.decide(decision), "DecisionsUnavailable", explain),
    ...(decideAll && {
      decideAll: (batch) => Effect.catchTag(decideAll(batch), "DecisionsUnavailable", explain)
    })
  }
}

const isAlone = ({ membership, node }: RuntimeConfig): boolean =>
  membership.mode !== "swim" && membership.peers.every(({ id }) => id === node.id)
