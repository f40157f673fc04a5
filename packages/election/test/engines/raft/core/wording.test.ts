import { assert, it } from "@effect/vitest"

import { linkFault } from "../../../../src/engines/raft/core/wording.ts"

it.each([
  ["rq2:4002", "timedOut", true],
  ["rq2:4002", "refused", true],
  ["rq2:4002", "certificate", false],
  ["10.0.0.2:4002", "timedOut", false],
  ["[fd00::2]:4002", "timedOut", false]
])("of a link to %s that fails as %s, suspects an old address in DNS: %s", (address, cause, suspects) => {
  assert.strictEqual(linkFault({ cause, detail: "" }, address).remedy.includes("old address"), suspects)
})
