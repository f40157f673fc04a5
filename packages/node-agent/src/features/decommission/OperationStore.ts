/** The stored operations, as the agent that leads reads and changes them. */
import { Effect } from "effect"

import type { Intents, StoreFailure } from "../drain/intents/Intents.ts"
import { isUnderWay, type Operation } from "../drain/intents/Operation.ts"

/** All fail with `LeaderUnavailable` unless this agent leads. */
export interface OperationStore extends Pick<Intents, "agents" | "restart"> {
  /** Oldest first; at most one is in progress, and each node has at most one. */
  readonly read: Effect.Effect<ReadonlyArray<Operation>, StoreFailure>
  /** Replaces the node's operation; without one, forgets it. */
  write(node: string, operation?: Operation): Effect.Effect<void, StoreFailure>
}

/** The overrides share 32 KiB. A node that is forgotten here keeps its drain, if it has one. */
const finishedMax = 16

/** Keeps the operations in the operators' overrides. */
export const makeOperationStore = ({ agents, operations, restart }: Intents): OperationStore => ({
  agents,
  restart,
  read: Effect.map(operations.read, (all) => all ?? []),
  write: (node, operation) =>
    Effect.asVoid(
      operations.change((all) => {
        const others = (all ?? []).filter((other) => other.node !== node)
        const kept = others.filter((other, index) => isUnderWay(other) || index >= others.length - finishedMax)
        return operation === undefined ? kept : [...kept, operation]
      })
    )
})
