/**
 * Frees the shards of a run that a witness reports as ended: its process is proven dead, or it has stopped in order.
 *
 * A crash must not spread faster because of that. Suppose that a key kills its owner a. If its shard went to b and then
 * to c at once, all three would be down before a had restarted. So a shard that the dead run had held for less than
 * `probationMillis` waits for its lease as usual, unless a process that has started since the death takes it.
 */
import { probationMillis } from "@coterie/election/internal/core/proofName"

import type { EndedRuns, ProvenDeath } from "../../core/messages.ts"
import { want } from "./askToRenew.ts"
import type { CoordinatorTurn } from "./coordinatorState.ts"
import { forgetHost } from "./freeShards.ts"
import { noteDeath } from "./holdBack.ts"
import { removeOwner, shardsOf, type Space, type SpaceHost } from "./space.ts"
import { noteHosts } from "./whenToPlan.ts"

export const takeEndedRuns = (turn: CoordinatorTurn, ended: EndedRuns): void => {
  const { nowMillis, state } = turn
  const { record } = state
  const deaths = new Map(ended.deaths.map((death) => [death.proof, death]))
  const stopped = new Set(ended.stopped)
  const hasEnded = (run: string, death: ProvenDeath | undefined): boolean => {
    if (death === undefined && !stopped.has(run)) return false
    state.ended.set(run, nowMillis + state.timing.leaseMillis)
    return true
  }
  for (const space of state.spaces.values()) {
    for (const host of space.hosts.values()) {
      const death = host.proof === undefined ? undefined : deaths.get(host.proof)
      if (hasEnded(host.run, death)) removeHost(turn, space, host, death)
    }
    noteHosts(turn, space)
  }
  for (const [run, proof] of record.awaited ?? []) {
    const death = deaths.get(proof)
    if (!hasEnded(run, death)) continue
    record.awaited?.delete(run)
    if (death === undefined || stopped.has(run)) continue
    record.wasRunning = true
    record.loss = { wasSettled: death.wasSettled && record.loss?.wasSettled !== false }
  }
}

const removeHost = (turn: CoordinatorTurn, space: Space, host: SpaceHost, death: ProvenDeath | undefined): void => {
  const { nowMillis, state } = turn
  const shards = shardsOf(space, host)
  if (death !== undefined) {
    const diedAtMillis = death.isBeforeStart ? host.seenAtMillis : nowMillis
    const untilMillis = host.listedAtMillis + state.timing.waitMillis
    for (const shard of death.wasSettled ? [] : shards)
      if (nowMillis - space.sinceMillis[shard]! < probationMillis)
        space.quarantined.set(shard, { diedAtMillis, untilMillis })
    noteDeath(turn, space, shards, { diedAtMillis })
  }
  for (const shard of shards) removeOwner(space, shard, { cause: death ? "dead" : "orphaned", nowMillis })
  forgetHost(space, host)
  // Their calls and streams are waiting for the next owners.
  if (shards.length > 0) for (const { node } of space.hosts.values()) want(turn, node)
}

/** Forgets the runs and quarantines whose time is over. */
export const expireEndedRuns = ({ nowMillis, state }: CoordinatorTurn): void => {
  for (const [run, untilMillis] of state.ended) if (nowMillis >= untilMillis) state.ended.delete(run)
  for (const { quarantined } of state.spaces.values())
    for (const [shard, { untilMillis }] of quarantined) if (nowMillis >= untilMillis) quarantined.delete(shard)
}
