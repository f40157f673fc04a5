import type { Election } from "@coterie/election"
import { Membership, monotonicMillis } from "@coterie/membership"
import { Duration, Effect, Stream } from "effect"

import { electsByStore, hasVote } from "../../config/voters.ts"
import { PeerNetwork } from "../../peers/PeerNetwork.ts"
import { AgentElection } from "./AgentElection.ts"
import { electionMillis, type NoLeader } from "./core/leaderless.ts"
import { quorumNow } from "./quorumNow.ts"

/** Follows the election until the scope closes. `leaderlessMillis` tells for how many ms this node has known no leader. */
export const timeLeaderless = Effect.fnUntraced(function* (election: Election["Service"]) {
  let sinceMillis: number | undefined
  yield* Stream.runForEach(election.changes, ({ leader }) =>
    Effect.map(monotonicMillis, (nowMillis) => {
      sinceMillis = leader === undefined ? (sinceMillis ?? nowMillis) : undefined
    })
  ).pipe(Effect.forkScoped({ startImmediately: true }))
  return {
    leaderlessMillis: Effect.map(monotonicMillis, (nowMillis) => nowMillis - (sinceMillis ?? nowMillis))
  }
})

/** Undefined while the agents have a leader, are still within the time of an election, or elect none. */
export const missingLeader = Effect.fnUntraced(function* (gone: ReadonlyArray<{ readonly id: string }>) {
  const { agents } = yield* PeerNetwork
  const config = agents.config()
  const { election, leaderlessMillis } = yield* AgentElection
  if (election === undefined) return undefined
  const { alive, needed, present } = yield* quorumNow(election)
  const timeoutMillis = electionMillis({
    leaseMillis: Duration.toMillis(config.election.lease),
    heartbeatMillis: Duration.toMillis(config.membership.interval)
  })
  // Around an election, the count of voters that were heard lately may fall although a majority is running.
  const running = (yield* (yield* Membership).members).filter(
    ({ id, state }) => state === "alive" && hasVote(config, id)
  )
  const isMajorityRunning = !electsByStore(config) && running.length >= needed
  if ((present || isMajorityRunning) && (yield* leaderlessMillis) <= timeoutMillis) return undefined
  return {
    alive,
    needed,
    electsByStore: electsByStore(config),
    missing: isMajorityRunning ? [] : gone.map(({ id }) => id).filter((id) => hasVote(config, id)),
    isRecoverable: agents.canChange
  } satisfies NoLeader
})
