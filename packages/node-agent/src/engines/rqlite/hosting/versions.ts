/** Which releases of rqlite may run together. Version 10 upgrades older data in place, but cannot join an older cluster. */
import { isWithin } from "../../../core/releases.ts"
import type { EngineVersions } from "../../../runtime/engines/EngineHosting.ts"

export const rqliteVersions: EngineVersions = {
  flag: "-version",
  // A build from the sources may know only its major version.
  pattern: /^rqlited v?(\d+(?:\.\d+)*)/m,
  accepts: (version, start) => {
    if (isWithin(version, { before: "10" })) return { before: "10" }
    return start === "join" ? { from: "10" } : {}
  }
}
