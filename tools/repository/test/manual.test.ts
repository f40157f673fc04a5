/** The manual keeps up with the code that it describes. */
import { assert, describe, it } from "vitest"

import { read, repositoryFiles } from "../src/Sources.ts"

/** A service, or an object with a `layer` for one. */
const isService = (value) =>
  (typeof value === "function" || typeof value === "object") && (typeof value.key === "string" || "layer" in value)

describe("the manual", () => {
  it.each(["membership", "election", "locality", "rebalancer"])(
    "names every service that %s exports from its root",
    async (library) => {
      const services = Object.entries(await import(`../../../packages/${library}/src/index.ts`))
        .filter(([, value]) => isService(value))
        .map(([name]) => name)
      const page = read("docs/reference/services.md")
      assert.isAbove(services.length, 5)
      assert.deepStrictEqual(
        services.filter((name) => !new RegExp(`\`${name}[\`.]`).test(page)),
        []
      )
    }
  )
})

describe("the guide to a clustered service", () => {
  const guide = read("docs/developers/clustered-service.md")
  const files = repositoryFiles().filter((path) => path.startsWith("examples/kv/"))

  it("shows only code of the program that is tested", () => {
    const blocks = Array.from(guide.matchAll(/^```typescript\n([^]*?)^```/gm), ([, code]) => code)
    assert.isNotEmpty(blocks)
    assert.deepStrictEqual(
      blocks.filter((code) => !files.some((path) => read(path).includes(code))),
      []
    )
  })

  it("links to every file of the program", () => {
    assert.deepStrictEqual(
      files.filter((path) => !guide.includes(`(../../${path})`)),
      []
    )
  })
})
