/** The coordinator's steps and the operators' commands share this state during one term. */
import type { Membership } from "@coterie/membership"
import type { Effect, Fiber } from "effect"

import type { Round } from "../core/overview.ts"
import type { Sources } from "../core/Sources.ts"
import type { FoundingOrder } from "../list/messages.ts"
import type { StoredList } from "../list/storedList.ts"
import type { NodeCalls } from "../node/serveNode.ts"
import type { Reports } from "./collectReports.ts"
import type { RecordKeeper } from "./keepRecords.ts"
import type { Placer } from "./makePlanner.ts"

/** The last round, and the means to act on a group between rounds. */
export interface Term extends Round {
  readonly tools: GroupTools
}

export interface GroupTools {
  readonly nodes: NodeCalls
  readonly reports: Reports
  readonly records: RecordKeeper
  readonly placer: Placer
  /** Undefined unless the host can found groups. */
  readonly list: ListKeeper | undefined
  readonly token: number | undefined
  /** As of now, with the latest reports. */
  readonly sources: Effect.Effect<Sources, never, Membership>
}

export interface ListKeeper extends StoredList {
  /** Drops the last reading of a name whose group has been replaced, and starts a round. */
  readonly forget: (group: string) => Effect.Effect<unknown>
  /** Sends the order. The outcome is also kept for `show`. */
  launch(
    node: string,
    order: FoundingOrder,
    tools: GroupTools
  ): Effect.Effect<Fiber.Fiber<ReadonlyArray<string>, string>>
}
