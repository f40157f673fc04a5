/**
 * How a shard leaves its host: its work is interrupted, its finalizers run, and only then does the host release the
 * shard, for good.
 *
 * The host repeats the release until the coordinator responds, and again whenever the shard is listed under a token
 * that has ended.
 */
import type { HostedShard, HostStep, StopReason } from "./hostState.ts"
import { renewSoon } from "./renewLeases.ts"

/** The coordinator wants the shard back, or lists one that cannot run here. */
export const giveBack = (step: HostStep, shard: number, token: number): void => {
  const { spentTokens, shards } = step.state
  spentTokens[shard] = Math.max(spentTokens[shard] ?? 0, token)
  const hosted = shards.get(shard)
  if (hosted === undefined || wasLetGo(hosted)) letGo(step, shard)
  else if (hosted.phase === "running") stopWork(step, shard, hosted, "moved")
}

/** Interrupts the work; its finalizers have `handOverMillis` from now. */
export const stopWork = (step: HostStep, shard: number, hosted: HostedShard, reason: StopReason): void => {
  const { effects, nowMillis, state } = step
  hosted.phase = "stopping"
  hosted.letGoAtMillis = nowMillis + state.options.handOverMillis
  state.checkAtMillis = Math.min(state.checkAtMillis, hosted.letGoAtMillis)
  effects.push({ _tag: "Stop", shard, token: hosted.token, reason })
}

/** The work gets all of `handOverMillis`, however long the calls before it took. */
export const workInterrupted = ({ nowMillis, state }: HostStep, shard: number, token: number): void => {
  const hosted = state.shards.get(shard)
  if (hosted?.token === token && hosted.phase === "stopping")
    hosted.letGoAtMillis = nowMillis + state.options.handOverMillis
}

/** The work has ended, finalizers included. */
export const workEnded = (step: HostStep, shard: number, token: number): void => {
  const { state } = step
  const hosted = state.shards.get(shard)
  if (hosted?.token !== token || hosted.phase === "running") return
  state.shards.delete(shard)
  if (wasLetGo(hosted)) state.overdue = (state.overdue ?? 0) - 1
  else letGo(step, shard)
}

/** Releases a shard whose finalizers have run out of time. From now on, only the fencing token can stop their writes. */
export const letGoOverdue = (step: HostStep, shard: number, hosted: HostedShard): void => {
  hosted.letGoAtMillis = Number.POSITIVE_INFINITY
  step.state.overdue = (step.state.overdue ?? 0) + 1
  letGo(step, shard)
}

/** Whether the shard may run elsewhere already, though its work here has not ended. */
const wasLetGo = ({ letGoAtMillis, phase }: HostedShard): boolean =>
  phase === "ending" && letGoAtMillis === Number.POSITIVE_INFINITY

const letGo = (step: HostStep, shard: number): void => {
  const { letGo } = step.state
  // Moves the shard to the end of the map, because renewals send the oldest releases first.
  letGo.delete(shard)
  letGo.set(shard, Number.POSITIVE_INFINITY)
  renewSoon(step)
}
