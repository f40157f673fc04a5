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
import type { CoordinatorStep } from "./coordinatorState.ts"
import { forgetHost } from "./freeShards.ts"
import { noteDeath } from "./holdBack.ts"
import { removeOwner, shardsOf, type KindState, type KindHost } from "./kindState.ts"
import { noteHosts } from "./whenToPlan.ts"

export const takeEndedRuns = (step: CoordinatorStep, ended: EndedRuns): void => {
  const { nowMillis, state } = step
  const { record } = state
  const deaths = new Map(ended.deaths.map((death) => [death.proof, death]))
  const stopped = new Set(ended.stopped)
  const hasEnded = (run: string, death: ProvenDeath | undefined): boolean => {
    if (death === undefined && !stopped.has(run)) return false
    state.ended.set(run, nowMillis + state.timing.leaseMillis)
    return true
  }
  for (const kind of state.kinds.values()) {
    for (const host of kind.hosts.values()) {
      const death = host.proof === undefined ? undefined : deaths.get(host.proof)
      if (hasEnded(host.run, death)) removeHost(step, kind, host, death)
    }
    noteHosts(step, kind)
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

const removeHost = (step: CoordinatorStep, kind: KindState, host: KindHost, death: ProvenDeath | undefined): void => {
  const { nowMillis, state } = step
  const shards = shardsOf(kind, host)
  if (death !== undefined) {
    const diedAtMillis = death.isBeforeStart ? host.seenAtMillis : nowMillis
    const untilMillis = host.listedAtMillis + state.timing.waitMillis
    for (const shard of death.wasSettled ? [] : shards)
      if (nowMillis - kind.sinceMillis[shard]! < probationMillis)
        kind.quarantined.set(shard, { diedAtMillis, untilMillis })
    noteDeath(step, kind, shards, { diedAtMillis })
  }
  for (const shard of shards) removeOwner(kind, shard, { cause: death ? "dead" : "orphaned", nowMillis })
  forgetHost(kind, host)
  // Their calls and streams are waiting for the next owners.
  if (shards.length > 0) for (const { node } of kind.hosts.values()) want(step, node)
}

/** Forgets the runs and quarantines whose time is over. */
export const expireEndedRuns = ({ nowMillis, state }: CoordinatorStep): void => {
  for (const [run, untilMillis] of state.ended) if (nowMillis >= untilMillis) state.ended.delete(run)
  for (const { quarantined } of state.kinds.values())
    for (const [shard, { untilMillis }] of quarantined) if (nowMillis >= untilMillis) quarantined.delete(shard)
}
