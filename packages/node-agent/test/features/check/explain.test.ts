import { assert, it } from "vitest"

import {
  levelOf,
  matchRules,
  similarCodes,
  summaryOf,
  wrapped
} from "../../../src/features/check/explain/core/rulePage.ts"
import { sharedRules } from "../../../src/runtime/status/knownRules.ts"

const found = (text) => matchRules(sharedRules, text).map(({ code }) => code)

it("finds a rule by its code in any case, by its prefix, or by a part", () => {
  assert.deepStrictEqual(found("GROUP.noquorum "), ["group.noQuorum"])
  assert.deepStrictEqual(found("copy"), ["copy.cutOff", "copy.behind"])
  assert.deepStrictEqual(found("badLayout"), ["host.badLayout", "zone.badLayout"])
  assert.isEmpty(found("(.*"))
})

it.each([
  ["group.noQourum", ["group.noQuorum"]],
  ["etcd.noQuorum", ["group.noQuorum"]],
  ["badLayuot", ["host.badLayout", "zone.badLayout"]],
  ["grup", ["group"]],
  ["xyzzy", []]
])("for %s, suggests %j", (text, codes) => assert.deepStrictEqual(similarCodes(sharedRules, text), codes))

it("summarizes a rule by the first sentence of its page", () => {
  const page = { meaning: "It is [1.5 s](x.md) late. More follows.", seen: "", remedy: "" }
  assert.strictEqual(summaryOf({ code: "a.b", level: "note", page }), "It is 1.5 s late.")
})

it("says after how long a note becomes a problem", () =>
  assert.strictEqual(levelOf(matchRules(sharedRules, "copy.behind")[0]), "note, problem after 30 s"))

it("wraps a page, but never within a command", () => {
  const command = `\`${"etcdctl ".repeat(8)}defrag\``
  assert.deepStrictEqual(wrapped(`Read [the log](x.md) first, then run ${command}.\n\n- one`), [
    "  Read the log first, then run",
    `  ${command}.`,
    "",
    "  - one"
  ])
})
