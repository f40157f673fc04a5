/** The manual keeps up with the code that it describes. */
import { assert, describe, it } from "vitest"

import { read } from "../src/Sources.ts"

/** A service, or an object with a `layer` for one. */
const isService = (value) =>
  (typeof value === "function" || typeof value === "object") && (typeof value.key === "string" || "layer" in value)

describe("the manual", () => {
  it.each(["membership", "election", "locality", "rebalancer"])(
    "names every service that %s exports from its root and has not deprecated",
    async (library) => {
      const marked = read(`packages/${library}/src/index.ts`).matchAll(/@deprecated [^]*?\*\/\n\s*(\w+)/g)
      const deprecated = new Set(Array.from(marked, ([, name]) => name))
      const services = Object.entries(await import(`../../../packages/${library}/src/index.ts`))
        .filter(([name, value]) => isService(value) && !deprecated.has(name))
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

/** Without blank lines, the opening comment and the headings of the steps. */
const codeOf = (text: string) => text.split("\n").filter((line) => !/^($|\/\*\*|\/\/ \d\.)/.test(line))

describe("the guide to a clustered service", () => {
  const example = read("examples/kv.ts")

  it("shows the whole program that is tested", () => {
    const blocks = read("docs/developers/clustered-service.md").matchAll(/^```typescript\n([^]*?)^```/gm)
    assert.deepStrictEqual(codeOf([...blocks].map(([, code]) => code).join("")), codeOf(example))
  })

  it("has a program of under 200 lines", () => {
    assert.isBelow(example.split("\n").length, 200)
  })
})
