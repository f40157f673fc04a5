/** What is wrong around this agent: one sentence for each trouble, with what to do. `coterie status`, events and logs tell the same. */
import type { Election } from "@coterie/election"
import { monotonicMillis } from "@coterie/membership"
import { Duration, Effect, Stream } from "effect"

import type { AgentBlocks } from "../../AgentBlocks.ts"
import { hasVote } from "../../config/voters.ts"
import { quorumNow } from "../../runtime/election/quorumNow.ts"
import type { Verdict } from "../../runtime/status/core/problemChanges.ts"
import { type ClusterHealth, clusterHealth } from "../slots/clusterHealth.ts"
import { judge, type NoLeader, type Situation } from "./core/diagnosis.ts"
import { electionMillis } from "./core/watchPace.ts"

type Blocks = AgentBlocks["Service"]

/** The troubles, the worst first; empty when all is well. */
export const findTroubles = Effect.fn("findTroubles")(function* (blocks: Blocks) {
  const { troubles } = yield* verdictOn(blocks, yield* situationOf(blocks), yield* clusterHealth(blocks))
  return troubles.map(({ sentence }) => sentence)
})

/** What the agents see of the store. */
export const situationOf = ({ store }: Pick<Blocks, "store">): Effect.Effect<Situation> =>
  store?.situation ?? Effect.succeed({ sights: [], groups: [], gone: [] })

/** The verdict, if the store is in this situation and the Valkey Cluster in this health. */
export const verdictOn = Effect.fnUntraced(function* (
  blocks: Blocks,
  situation: Situation,
  valkey: ClusterHealth | undefined
) {
  // That no slots move during an outage would only repeat it.
  const slots = valkey?.hasOutage === true ? undefined : yield* blocks.balance?.trouble ?? Effect.undefined
  const { faults, troubles } = judge(situation, yield* noLeader(blocks, situation))
  const ofSlots = [...(valkey?.problems ?? []), ...(slots === undefined ? [] : [slots])].map((sentence) => ({
    sentence: `valkey: ${sentence}`,
    faults: []
  }))
  return { faults, troubles: [...troubles, ...ofSlots] } satisfies Verdict
})

/** Follows the election until the scope closes. `leaderlessMillis` tells for how many ms this node has known no leader. */
export const timeLeaderless = Effect.fnUntraced(function* (election: Election["Service"] | undefined) {
  let sinceMillis: number | undefined
  yield* Stream.runForEach(election?.changes ?? Stream.empty, ({ leader }) =>
    Effect.map(monotonicMillis, (nowMillis) => {
      sinceMillis = leader === undefined ? (sinceMillis ?? nowMillis) : undefined
    })
  ).pipe(Effect.forkScoped({ startImmediately: true }))
  return {
    leaderlessMillis: Effect.map(monotonicMillis, (nowMillis) => nowMillis - (sinceMillis ?? nowMillis))
  }
})

const isElectionOverdue = ({ config, leaderlessMillis = Effect.succeed(0) }: Blocks) =>
  Effect.map(
    leaderlessMillis,
    (millis) =>
      millis >
      electionMillis({
        leaseMillis: Duration.toMillis(config.election.lease),
        heartbeatMillis: Duration.toMillis(config.membership.interval)
      })
  )

const noLeader = Effect.fnUntraced(function* (blocks: Blocks, { gone, sights }: Situation) {
  const { config, election, membership } = blocks
  // Who is not let in, or votes under another name, has no majority for that reason.
  const isOutside = sights.some(({ outsiders = [] }) =>
    outsiders.some(({ id, instead }) => id === membership.self || instead === membership.self)
  )
  if (election === undefined || isOutside) return undefined
  const quorum = yield* quorumNow(election, blocks)
  if (quorum.present && !(yield* isElectionOverdue(blocks))) return undefined
  const missing = gone.map(({ id }) => id).filter((id) => hasVote(config, id))
  return { alive: quorum.alive, needed: quorum.needed, missing } satisfies NoLeader
})
