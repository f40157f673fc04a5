/** "Unknown means no" has exactly the exceptions that docs/guarantees.md lists. */
import { globSync, readFileSync } from "node:fs"
import { join } from "node:path"

import { assert, it } from "vitest"

import { casesOf, edited, judge } from "./Suite.ts"
import { suites } from "./suites.ts"

const root = join(import.meta.dirname, "../../../..")
const [, section] = /^### What may stay unchecked$(.*?)^## /ms.exec(
  readFileSync(join(root, "docs/guarantees.md"), "utf8")
)

/** Each quoted fact, as the pieces around its "…". */
const listed = [...section.matchAll(/^\| (.+?) +\|(.*)$/gm)].flatMap(([, engines, facts]) =>
  Array.from(facts.matchAll(/"(.+?)"/g), ([, text]) => ({
    engines: engines.toLowerCase().split(", "),
    pieces: text.split("…").map((piece) => piece.trim())
  }))
)

/** A fact whose `blocks` name no member concerns no stop in this cluster. */
const letsNodesStop = ({ blocks = {}, isLimit }) =>
  isLimit !== true && blocks.stop === undefined && blocks.failover === undefined

for (const suite of suites) {
  const [engine] = suite.folders
  it(`${engine}: every unread fact that refuses no stop is listed`, async () => {
    const edits = [() => undefined, ...Object.values(suite.withoutRight ?? {})]
    const recordings = casesOf(suite).flatMap(({ recording }) => edits.map((edit) => edited(recording, edit)))
    const judged = await Promise.all(recordings.map((recording) => judge(suite, recording)))
    const unlisted = judged
      .flatMap(({ reading }) => reading.unchecked.filter(letsNodesStop))
      .map(({ what }) => what)
      .filter(
        (what) =>
          !listed.some(
            ({ engines, pieces }) => engines.includes(engine) && pieces.every((one) => what.includes(one))
          )
      )
    assert.deepStrictEqual([...new Set(unlisted)], [])
  })
}

it("every listed fact is one that a driver reports", () => {
  const sources = globSync(join(root, "packages/{election,rebalancer}/src/engines/**/core/**/*.ts"))
    .map((path) => readFileSync(path, "utf8"))
    .join()
  assert.isNotEmpty(listed)
  assert.deepStrictEqual(
    listed.flatMap(({ pieces }) => pieces).filter((piece) => !sources.includes(piece)),
    []
  )
})
