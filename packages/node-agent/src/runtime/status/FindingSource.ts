import type { Finding, Unchecked } from "@coterie/election"
import type { Effect } from "effect"

import type { Checked } from "./core/problemChanges.ts"

/** A feature's findings. They show in `coterie status`, and problems that last also in events, logs and a metric. */
export interface FindingSource {
  /**
   * The status mutes and sorts them, and leaves out those that another one explains. If `read` throws or takes more
   * than 9 s, that is a finding.
   */
  readonly read: Effect.Effect<{
    readonly findings: ReadonlyArray<Finding>
    readonly unchecked?: ReadonlyArray<Unchecked> | undefined
    /**
     * Given the findings of all sources, returns their common causes. People see each cause in place of the findings
     * that it explains.
     */
    readonly causesOf?: ((findings: ReadonlyArray<Finding>) => ReadonlyArray<Finding>) | undefined
    /** When the facts were read, in RFC 3339, if that was earlier than now. */
    readonly asOf?: string | undefined
    /** The source cannot tell now what else holds, so none of its problems is reported as resolved. */
    readonly isUnknown?: boolean | undefined
  }>
  /** The agents' leader finds them. After a new term has begun, a problem then stays open until it could be found again. */
  readonly isFromLeader?: boolean | undefined
  /**
   * Replaces the default watch, which calls `read` every three heartbeats. It runs forever and passes each check to
   * `report`, which returns whether a new problem awaits its confirmation. Like any other loop, it fails liveness if it
   * dies. A check with `isUnknown` makes the agent call `read`, but only to follow the problems that are open.
   */
  readonly watch?: ((report: (checked: Checked) => Effect.Effect<boolean>) => Effect.Effect<never>) | undefined
}
