import { isWithin } from "../../../../core/releases.ts"
import type { UnsyncedSnapshots } from "../../../EngineHosting.ts"

/**
 * rqlite syncs its snapshots and its checkpoints since 9.3.20. Since 9.2, a start keeps the live database instead of
 * restoring the snapshot, so the releases in between also rely on a file outside the snapshots' directory. A build from
 * the sources may know only its major version.
 */
export const unsyncedSnapshots = (version = "8"): UnsyncedSnapshots | undefined => {
  const isFixed = isWithin(version, { from: "9.4" }) || Number(/^9\.3\.(\d+)/.exec(version)?.[1]) >= 20
  if (isFixed) return undefined
  const mayKeepDatabase = version === "9" || isWithin(version, { from: "9.2" })
  return {
    directory: "rsnapshots",
    draftPrefix: "rqlite-wal-snapshot-",
    otherRisk: mayKeepDatabase ? "rqlite 9.2 to 9.3.19 starts from a database that it has not synced" : undefined
  }
}
