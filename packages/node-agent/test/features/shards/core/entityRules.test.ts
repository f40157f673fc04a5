import { expect, it } from "vitest"

import { isAmongUnread } from "../../../../src/features/shards/core/entityRules.ts"

const stuck = { code: "entities.stuck", subject: "carts" }

it.for([
  ["a stuck key whose owner does not respond", stuck, ["carts"], true],
  ["a stuck key while no owner responds", stuck, [""], true],
  ["no key of another kind", stuck, ["rooms"], false],
  ["no key once all owners have responded", stuck, [], false],
  ["no problem that the coordinator reports", { ...stuck, code: "shards.failing" }, ["carts"], false]
])("keeps open %s", ([, finding, kinds, staysOpen]) => {
  expect(isAmongUnread(kinds.map((space) => ({ space, reason: "timeout" })))(finding)).toBe(staysOpen)
})
