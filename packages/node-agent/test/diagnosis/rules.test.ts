/** What holds for all rules together. docs/reference/findings.md is written from them: `npm run docs`. */
import { fileURLToPath } from "node:url"

import { Effect } from "effect"
import { assert, expect, it } from "vitest"

import { diagnose } from "../../src/engines/core/diagnose.ts"
import { bundledFeatures } from "../../src/features/bundled.ts"
import { levelOf, pageOf } from "../../src/features/check/explain/core/rulePage.ts"
import { allRules } from "../../src/features/check/explain/runExplain.ts"
import { sharedRules } from "../../src/runtime/status/knownRules.ts"
import { agentCases } from "./agentCases.ts"
import { etcdSuite } from "./engines/etcd.ts"
import { sharedCases } from "./sharedCases.ts"
import { answerOf, casesOf, judge } from "./Suite.ts"
import { suites } from "./suites.ts"

const rules = await Effect.runPromise(allRules(bundledFeatures))
const codes = rules.map(({ code }) => code)
const ofAgents = (code) =>
  /^(agent|feature|discovery|reads|decommission|restart|slots|primaries|shards|rebalancer|replicas)\./.test(code)
const judged = await Promise.all([
  ...suites.flatMap((suite) => casesOf(suite).map(({ recording }) => judge(suite, recording))),
  ...sharedCases.map(({ recording }) => judge(etcdSuite, recording))
])

for (const { expected, name, recording } of sharedCases)
  it(`shared/${name}`, async () => expect(answerOf(await judge(etcdSuite, recording))).toMatchFileSnapshot(expected))

/** By code: the codes that it explains, as its rule declares and as its findings in the cases do. */
const consequences = Map.groupBy(
  [...rules, ...judged.flatMap(({ reading }) => reading.findings)].flatMap(
    ({ code, explains = [], explainsAll = [] }) => [...explains, ...explainsAll].map((effect) => ({ code, effect }))
  ),
  ({ code }) => code
)

it("gives each code one rule, with a whole page", async () => {
  for (const { kind } of suites) {
    const own = [...sharedRules, ...(await Effect.runPromise(kind.diagnosis)).rules].map(({ code }) => code)
    assert.deepStrictEqual(own, [...new Set(own)])
  }
  const unfinished = rules.filter((rule) => pageOf(rule).some(([, text]) => !/[.`]$/.test(text.trim())))
  assert.deepStrictEqual(unfinished, [])
})

it.each(agentCases)("%s fires on its facts", (code, facts, words) => {
  const [finding] = rules.find((rule) => rule.code === code).find(facts)
  assert.include(finding?.summary ?? "it does not fire", words)
})

it("has a case for each rule: a recording, or for a rule about the agents a line in agentCases.ts", () => {
  const fired = judged.flatMap(({ diagnosis, reading }) => reading.findings.concat(diagnosis.findings))
  assert.deepStrictEqual(
    codes.filter(
      (code) => !fired.some((finding) => finding.code === code) && !agentCases.some(([own]) => own === code)
    ),
    []
  )
})

it("explains only codes that exist, and never in a circle", () => {
  const follow = (path: ReadonlyArray<string>, code: string): void => {
    assert.include(codes, code, path.join(" explains "))
    assert.notInclude(path, code, path.join(" explains "))
    for (const effect of new Set(consequences.get(code)?.map((one) => one.effect))) follow([...path, code], effect)
  }
  for (const code of codes) follow([], code)
})

const answerTo = (reading) => answerOf({ reading, diagnosis: diagnose(reading) })

it("gives the same answers when the engines' findings have other sentences", () => {
  for (const { reading } of judged) {
    const findings = reading.findings.map((one) => Object.assign({}, one, { summary: "x", remedy: "y" }))
    assert.strictEqual(answerTo({ ...reading, findings }), answerTo(reading))
  }
})

const titles = {
  etcd: "etcd",
  rqlite: "rqlite",
  nats: "NATS",
  valkey: "Valkey and Redis",
  sentinel: "Sentinel"
}

const reference = (): string =>
  [
    "# Findings",
    "<!-- The rest of this page is generated: npm run docs -->",
    "`coterie explain CODE` prints the same text. Each heading is a code, and its first line has the usual level; the page says where a finding may have another. [Diagnosis](../how-it-works/diagnosis.md) explains the levels.",
    ...[
      ...Map.groupBy(rules, ({ code }) => titles[code.split(".")[0]] ?? (ofAgents(code) ? "Agents" : "Every engine"))
    ].flatMap(([title, same]) =>
      [`## ${title}`].concat(
        same.flatMap((rule) =>
          [`### ${rule.code}`, `Level: ${levelOf(rule)}.`].concat(
            pageOf(rule).map(([heading, text]) => `**${heading}.** ${text}`)
          )
        )
      )
    )
  ].join("\n\n")

it("is what the reference says", () =>
  expect(`${reference()}\n`).toMatchFileSnapshot(
    fileURLToPath(new URL("../../../../docs/reference/findings.md", import.meta.url))
  ))
