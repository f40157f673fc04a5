/** A discard, and a recovery by hand, are links in the group's chain. The nodes store them with their replicas. */
import { Effect } from "effect"

import { refuse } from "../model/errors.ts"
import type { GroupIdentity } from "../model/records.ts"
import { type GroupTools, snapshotOf } from "../reconciler/GroupTools.ts"

/** Succeeds only once a node has the decision on disk. */
export const storeIdentity = Effect.fnUntraced(function* (group: string, identity: GroupIdentity, tools: GroupTools) {
  const snapshot = snapshotOf(group, tools)
  yield* tools.records.remember(group, identity)
  yield* tools.records.store(snapshot)
  const isStored = (yield* snapshot).status.records.some(
    (record) => record.identity?.id === identity.id && record.identity.epoch >= identity.epoch
  )
  if (!isStored)
    return yield* refuse("no node has stored the decision yet, so a change of coordinator would undo it; try again")
})
