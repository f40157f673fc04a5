/** "Unknown means no" has exactly the exceptions that docs/how-it-works/diagnosis.md lists. */
import { globSync, readFileSync } from "node:fs"
import { join } from "node:path"

import { assert, it } from "vitest"

import { casesOf, edited, judge } from "./Suite.ts"
import { suites } from "./suites.ts"

const root = join(import.meta.dirname, "../../../..")
const [, section] = /^## What may stay unchecked$(.*?)^## /ms.exec(
  readFileSync(join(root, "docs/how-it-works/diagnosis.md"), "utf8")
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

const isListed = (what, among = listed) => among.some(({ pieces }) => pieces.every((one) => what.includes(one)))

/** What the recordings of an engine leave unchecked, also with each permission withheld. */
const uncheckedIn = async (suite) => {
  const edits = [() => undefined, ...Object.values(suite.withoutRight ?? {})]
  const recordings = casesOf(suite).flatMap(({ recording }) => edits.map((edit) => edited(recording, edit)))
  const judged = await Promise.all(recordings.map((recording) => judge(suite, recording)))
  return { engine: suite.folders[0], unchecked: judged.flatMap(({ reading }) => reading.unchecked) }
}
const recorded = await Promise.all(suites.map(uncheckedIn))

for (const { engine, unchecked } of recorded)
  it(`${engine}: every unread fact that refuses no stop is listed`, () => {
    const own = listed.filter(({ engines }) => engines.includes(engine))
    const unlisted = unchecked.filter((one) => letsNodesStop(one) && !isListed(one.what, own))
    assert.deepStrictEqual([...new Set(unlisted.map(({ what }) => what))], [])
  })

const sources = globSync(join(root, "packages/{election/src/engines,node-agent/src/engines/*/driver}/**/core/**/*.ts"))
  .filter((path) => !path.includes("/members/"))
  .map((path) => readFileSync(path, "utf8"))
  .join()

it("a fact that no recording shows refuses a stop, is a limit, or is listed", () => {
  // An object ends at the first brace that is less indented than its fields.
  const facts = [...sources.matchAll(/^( *) {2}what: ["`]([^"`$]+).*?^\1\}/gms)]
  const shown = recorded.flatMap(({ unchecked }) => unchecked.map(({ what }) => what))
  const unlisted = facts.filter(
    ([fact, , start]) =>
      !/\bblock(s|ing)\b|isLimit: true/.test(fact) && !isListed(fact) && !shown.some((what) => what.startsWith(start))
  )
  assert.isAbove(facts.length, 30)
  assert.deepStrictEqual(
    unlisted.map(([fact]) => fact),
    []
  )
})

it("every listed fact is one that a driver reports", () => {
  assert.isNotEmpty(listed)
  assert.deepStrictEqual(
    listed.flatMap(({ pieces }) => pieces).filter((piece) => !sources.includes(piece)),
    []
  )
})
