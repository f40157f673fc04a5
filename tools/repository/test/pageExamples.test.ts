import { assert, describe, it } from "vitest"

import { editorExamples, examplesOf, pages } from "../src/pageExamples.ts"

const examples = pages().flatMap(examplesOf)

describe("the pages' programs", () => {
  it("are shown by every package", () => {
    const shown = new Set(examples.map(({ name }) => name))
    for (const name of ["membership", "election", "locality", "rebalancer", "node-agent"])
      assert.isTrue(shown.has(`packages/${name}/README.md 1`), name)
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
