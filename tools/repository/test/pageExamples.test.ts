import { assert, describe, it } from "vitest"

import { editorExamples, examplesOf, pages } from "../src/pageExamples.ts"
import { read, repositoryFiles } from "../src/Sources.ts"

const examples = pages().flatMap(examplesOf)

describe("the pages' programs", () => {
  it("are shown by every package", () => {
    const shown = new Set(examples.map(({ name }) => name))
    for (const name of ["membership", "election", "locality", "rebalancer", "node-agent"])
      assert.isTrue(shown.has(`packages/${name}/README.md 1`), name)
  })

  it("and the examples number no parameter of SQLite, which Node 22.19 and 24.6 cannot bind by position", () => {
    const files = repositoryFiles().filter((path) => path.startsWith("examples/"))
    for (const { name, source } of [...examples, ...files.map((name) => ({ name, source: read(name) }))])
      assert.notMatch(source, /[ (]\?\d/, name)
  })
})

it("each main entry point shows an example in the editor", () => {
  const shown = editorExamples()
    .map(({ source }) => source)
    .join("")
  const names =
    "lead openJobs joinCluster runShards openReads makeAgent defineFeature LeaderLocality.layer Rebalancer.layerPlacement"
  for (const name of names.split(" ")) assert.match(shown, new RegExp(`\\b${name}[(<]`))
})
