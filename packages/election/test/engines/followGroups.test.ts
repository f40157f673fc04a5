import { assert, it } from "vitest"

import { followGroups } from "../../src/engines/followGroups.ts"

it("follows groups that come, move and go, and opens each address once", () => {
  const opened: Array<string> = []
  let local = [{ name: "a", url: "1" }]
  const groups = followGroups([{ name: "fixed", url: "0" }], { localGroups: () => local }, ({ url }) => {
    opened.push(url)
    return url
  })
  assert.deepStrictEqual(Object.fromEntries(groups()), { a: "1", fixed: "0" })
  local = [...local, { name: "b", url: "2" }]
  assert.deepStrictEqual(Object.fromEntries(groups()), { a: "1", b: "2", fixed: "0" })
  local = [{ name: "b", url: "3" }]
  assert.deepStrictEqual(Object.fromEntries(groups()), { b: "3", fixed: "0" })
  assert.deepStrictEqual(opened, ["0", "1", "2", "3"])
})
