import { assert, it } from "@effect/vitest"

import { unsyncedSnapshots } from "../../../src/engines/rqlite/hosting/core/unsyncedSnapshots.ts"

const verdictOf = (version) => {
  const unsynced = unsyncedSnapshots(version)
  if (unsynced === undefined) return "syncs"
  return unsynced.otherRisk === undefined ? "needs the attribute" : "is at risk"
}

it.each([
  ["needs the attribute", [undefined, "8", "8.43.4", "9.1.3"]],
  ["is at risk", ["9", "9.2.0", "9.3.2", "9.3.19"]],
  ["syncs", ["9.3.20", "9.4.0", "10", "10.0.1"]]
])("an rqlite that %s is known by its version", (verdict, versions) => {
  for (const version of versions) assert.strictEqual(verdictOf(version), verdict, version)
})
