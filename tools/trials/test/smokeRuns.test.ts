import { globSync, readFileSync } from "node:fs"
import { join } from "node:path"

import { assert, it } from "vitest"

import { smokeRuns } from "./smokeRuns.ts"

const { scripts } = JSON.parse(readFileSync(join(import.meta.dirname, "../../../package.json"), "utf8"))

it("the smoke runs are those of the trial:* scripts", () => {
  const trials = Object.keys(scripts).filter((name) => name.startsWith("trial:"))
  assert.sameMembers(Object.keys(smokeRuns), trials)
})

it.each(Object.entries(smokeRuns))("%s has a run of its own, or a nightly test", (_, { runs = [], testedIn }) => {
  if (testedIn === undefined) assert.isNotEmpty(runs)
  else assert.isNotEmpty(globSync("*[tT]rial*.nightly.*test.ts", { cwd: join(import.meta.dirname, testedIn) }))
})
