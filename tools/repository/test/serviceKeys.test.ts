/**
 * A service's key is a promise: it joins a user's layer to our code, also across two installed versions. So a key stays
 * when its file moves. After adding a service: `npx vitest run tools/repository/test/serviceKeys.test.ts -u`.
 */
import { assert, expect, it } from "vitest"

import { services } from "../src/Exports.ts"
import { read, repositoryFiles } from "../src/Sources.ts"

const all = repositoryFiles().flatMap((path) => {
  const [, owner] = /^packages\/([^/]+)\/src\/.*\.ts$/.exec(path) ?? []
  return owner === undefined ? [] : services(read(path)).map(({ key, name }) => ({ key, name, owner }))
})

it("every service has the key that testdata/serviceKeys.txt lists", async () => {
  const lines = all.map(({ key, name }) => `${key} ${name}\n`).toSorted()
  await expect(lines.join("")).toMatchFileSnapshot("testdata/serviceKeys.txt")
})

it("a key begins with the name of its package, and belongs to one service", () => {
  assert.deepStrictEqual(
    all.filter(({ key, owner }) => !key.startsWith(`@coterie/${owner}/`)),
    []
  )
  assert.strictEqual(new Set(all.map(({ key }) => key)).size, all.length)
})
