import { expect, it } from "vitest"

import { importCircles, importsOf } from "../src/importCircles.ts"
import { read, repositoryFiles } from "../src/Sources.ts"

it("the repository has no import circle", () => {
  const modules = repositoryFiles().filter((path) => /\.tsx?$/.test(path))
  expect(importCircles(new Map(modules.map((path) => [path, importsOf(path, read(path))])))).toEqual([])
})

it.for([
  'import { a } from "../a.ts"',
  'import type { A } from "../a.ts"',
  'export { a } from "../a.ts"',
  'import "../a.ts"',
  'await import(\n  "../a.ts"\n)'
])("finds a circle that closes with %j", (text) => {
  const modules = new Map([
    ["a.ts", ["in/b.ts"]],
    ["in/b.ts", importsOf("in/b.ts", text)]
  ])
  expect(importCircles(modules)).toEqual(["a.ts -> in/b.ts -> a.ts"])
})
