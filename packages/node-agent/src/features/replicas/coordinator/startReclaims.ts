/** The coordinator has the nodes defragment their replicas. A group takes no other step meanwhile, and a restart waits. */
import { monotonicMillis } from "@coterie/membership"
import { Effect } from "effect"

import { EventLog } from "../../../runtime/events/EventLog.ts"
import { messageOf } from "../../../system/attempt.ts"
import { Turns } from "../../drain/Turns.ts"
import type { ActiveRound } from "../reconciler/GroupTools.ts"
import type { ReclaimAt } from "../reconciler/serveReclaims.ts"
import { type Reclaim, selectReclaims } from "../scheduler/core/selectReclaims.ts"

/** Clients need some seconds to find that a port is open again, and must have done so before the next one closes. */
const restMillis = 5000

/** Returns the function to call after each round. `busy` are the groups whose step is running. */
export const makeReclaimer = (reclaimAt: ReclaimAt, busy: Set<string>, wake: Effect.Effect<unknown>) => {
  const nodes = new Set<string>()
  const resting = new Set<string>()
  const run = Effect.fnUntraced(function* (reclaim: Reclaim, round: ActiveRound) {
    const { group, node } = reclaim
    const beganAt = yield* monotonicMillis
    yield* Effect.raceFirst(order(reclaim, round, reclaimAt), untilUnreachable(node, round))
    yield* round.tools.reports.refresh(node, group)
    busy.delete(group)
    nodes.delete(node)
    // A client's backoff grows with the time for which the port was closed.
    yield* Effect.andThen(wake, Effect.sleep(Math.max(restMillis, (yield* monotonicMillis) - beganAt)))
    resting.delete(group)
    yield* wake
  })
  return Effect.fnUntraced(function* (round: ActiveRound) {
    for (const reclaim of selectReclaims(round, { groups: new Set([...busy, ...resting]), nodes })) {
      for (const groups of [busy, resting]) groups.add(reclaim.group)
      nodes.add(reclaim.node)
      yield* Effect.forkScoped(run(reclaim, round))
    }
  })
}

/** The repair of a machine that dies meanwhile must not wait for the order's long timeout. */
const untilUnreachable = Effect.fnUntraced(function* (node: string, { tools }: ActiveRound) {
  while (tools.reports.contacts.get(node)?.state === "responds") yield* Effect.sleep("1 second")
})

const order = Effect.fnUntraced(function* (
  { node, ...reclaim }: Reclaim,
  { cluster, tools: { token } }: ActiveRound,
  reclaimAt: ReclaimAt
) {
  if (token === undefined) return
  const { action, group, name } = reclaim
  const done = action === "defragment" ? `defragmented ${name}` : "cleared the alarm NOSPACE"
  const call = Effect.match(reclaimAt(node, { ...reclaim, token }), {
    onSuccess: (isDone) => (isDone ? done : undefined),
    onFailure: (why) => `${name} has reclaimed no space: ${messageOf(why)}`
  })
  const nodes = cluster.groups.get(group)?.voters.flatMap((voter) => [voter.name, voter.node ?? voter.name])
  const outcome = yield* (yield* Turns)
    .guard({ nodes, what: `${group} is being defragmented` }, call)
    .pipe(Effect.orElseSucceed(() => undefined))
  if (outcome === undefined) return
  yield* Effect.logInfo("a step of a group's replicas", { event: "replicas.step", group, step: outcome })
  yield* (yield* EventLog).record({
    _tag: "notice",
    notice: "Defragmentation",
    reason: `${group}: ${outcome}`
  })
})
