import { readFileSync } from "node:fs"
import { join } from "node:path"

import { assert, it } from "vitest"

import { locality } from "../../../src/features/locality/feature.ts"

it("reloads exactly the keys of locality that the manual lists", () => {
  const manual = readFileSync(join(import.meta.dirname, "../../../../../docs/reference/agent.md"), "utf8")
  const row = /^\| `locality`: ([^|]+)/m.exec(manual)?.[1] ?? ""
  const listed = Array.from(row.matchAll(/`(\w+)`/g), ([, key]) => `locality.${key}`)
  assert.isNotEmpty(listed)
  assert.sameMembers([...(locality.reloadable ?? [])], listed)
})
