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

/** The package that first had a service. Valkey's driver has moved to the agent. */
const firstOwnerOf = ({ key, owner }) => (key.includes("/rebalancer/engine/valkey/") ? "rebalancer" : owner)

it("a key begins with the name of its first package, and belongs to one service", () => {
  assert.deepStrictEqual(
    all.filter((service) => !service.key.startsWith(`@coterie/${firstOwnerOf(service)}/`)),
    []
  )
  assert.strictEqual(new Set(all.map(({ key }) => key)).size, all.length)
})
