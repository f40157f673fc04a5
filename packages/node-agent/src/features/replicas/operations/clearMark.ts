/** An operator declares that a replica's data is right, in spite of a mark or a finding. */
import { Effect } from "effect"

import { EngineHealth } from "../../../engines/EngineHealth.ts"
import { runIdOf } from "../health/Inspector.ts"
import type { ClearRequest } from "../model/coordinatorCalls.ts"
import { markKinds, markOf } from "../model/core/marks.ts"
import { noSuchGroup, refuse } from "../model/errors.ts"
import type { Mark } from "../model/Mark.ts"
import { type ActiveRound, snapshotOf } from "../reconciler/GroupTools.ts"
import { announce } from "../reconciler/recordStep.ts"
import { nodeOfMember } from "../state/core/ClusterState.ts"
import { idOf } from "./preconditions.ts"

const consequenceOf = ({ kind, name, reason = "its disk was full" }: Mark): string =>
  kind === "damaged"
    ? `${name} gets clients and backups again, although ${reason}`
    : `${name} counts as right, and new replicas may be copied from it, although ${reason}`

export const clearMark = Effect.fnUntraced(function* (request: ClearRequest, { tools }: ActiveRound) {
  const { by, dryRun, group, node } = request
  const { marks } = tools.nodes
  const { cluster, status } = yield* snapshotOf(group, tools)
  if (status.wanted === undefined) return yield* noSuchGroup(group)
  const open = (status.identity?.members ?? [])
    .filter((name) => name === node || nodeOfMember(name, cluster.nodes) === node)
    .flatMap((name) => markKinds.toReversed().flatMap((kind) => markOf(marks.current(), { group, name }, kind) ?? []))
  const [mark] = open
  if (mark === undefined)
    return yield* refuse(`no member of group ${group} on ${node} is marked as damaged, or differs from the others`)
  const { name } = mark
  if (status.identity?.discarded.includes(name) === true)
    return yield* refuse(`${name} is being replaced already; its data stays for replicas.host.keepRemoved`)
  const sentences = [consequenceOf(mark)]
  const change = { group, id: idOf(status), replica: name, isDone: dryRun !== true, sentences }
  if (dryRun === true) return change
  // The replica may have restarted since it was marked.
  const [engine] = yield* (yield* EngineHealth).inspect({ groups: [group] })
  const runId = runIdOf(mark, engine?.reading) ?? mark.runId
  // Otherwise the difference that a cleared mark has explained would become a finding at once.
  for (const kind of markKinds)
    if (kind === "differs" || markOf(marks.current(), mark, kind))
      yield* marks.change({ group, name, kind, isSet: false, runId, reason: mark.reason })
  yield* announce(`${group}: ${by} cleared the mark of ${name}`)
  return (yield* marks.share)
    ? change
    : yield* refuse("no agent could store the change, so the mark may return; check their disks")
})
