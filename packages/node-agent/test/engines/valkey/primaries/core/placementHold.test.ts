import { assert, it } from "vitest"

import { placementHold } from "../../../../../src/engines/valkey/primaries/core/placementHold.ts"

const free = {
  mode: "act",
  cooldownMillis: 60_000,
  isLeader: true,
  isPaused: false,
  quietMillis: 60_000,
  timeouts: 0
} as const

it.each([
  [{}, undefined],
  [{ mode: "advise" }, "primaries.mode is advise"],
  [{ isLeader: false }, "this agent is not the elected leader"],
  [{ isPaused: true }, "operators paused the agents"],
  [{ quietMillis: 45_000 }, "the cooldown ends in 15s"],
  [{ timeouts: 2, quietMillis: 220_000 }, "the cooldown ends in 20s"],
  [{ timeouts: 50, quietMillis: 3_600_000 }, undefined]
])("placement with %o waits for: %s", (change, hold) =>
  assert.strictEqual(placementHold({ ...free, ...change }), hold)
)
