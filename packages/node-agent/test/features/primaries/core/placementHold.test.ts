import { assert, it } from "vitest"

import { afterFailure, noFailures, placementHold } from "../../../../src/features/primaries/core/placementHold.ts"

const free = {
  mode: "act",
  cooldownMillis: 60_000,
  isLeader: true,
  isPaused: false,
  quietMillis: 60_000,
  backoffs: 0
} as const

it.each([
  [{}, undefined],
  [{ mode: "advise" }, "primaries.mode is advise"],
  [{ isLeader: false }, "this agent is not the elected leader"],
  [{ isPaused: true }, "operators paused the agents"],
  [{ quietMillis: 45_000 }, "the cooldown ends in 15s"],
  [{ backoffs: 2, quietMillis: 220_000 }, "the last attempt failed, and the next one is in 20s"],
  [{ backoffs: 50, quietMillis: 3_600_000 }, undefined]
])("placement with %o waits for: %s", (change, hold) => assert.strictEqual(placementHold({ ...free, ...change }), hold))

it("backs off after a failover that paused writes, and after any attempt where placement is only a preference", () => {
  const failures = {
    blocked: { kind: "notNow", reason: "blocked" },
    notNow: { kind: "notNow" },
    denied: { kind: "refused" },
    timedOut: { kind: "unknown", reason: "timedOut" },
    unknown: { kind: "unknown" }
  }
  const backingOff = (isPreference) =>
    Object.keys(failures).filter((name) => afterFailure(noFailures, failures[name], isPreference).backoffs > 0)
  assert.deepStrictEqual(backingOff(false), ["timedOut", "unknown"])
  assert.deepStrictEqual(backingOff(true), ["notNow", "denied", "timedOut", "unknown"])
})
