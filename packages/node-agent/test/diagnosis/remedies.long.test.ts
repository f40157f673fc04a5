/** Every remedy can be followed: the program that prints it has the command, or says which feature is missing. */
import { globSync, readFileSync } from "node:fs"
import { join } from "node:path"

import { rule } from "@coterie/election/rules"
import { Effect, Layer, Logger, Option, References } from "effect"
import { CommandSpec } from "effect/cli"
import { assert, describe, it } from "vitest"

import { builtIns } from "../../src/cli/options.ts"
import { commandLine } from "../../src/commandLine/commandLine.ts"
import { ApiServer, defineFeature, makeAgent, Status } from "../../src/compose.ts"
import { featureOfCommand } from "../../src/core/missingCommands.ts"
import { builtInCommands } from "../../src/core/programName.ts"
import { sentenceOf } from "../../src/core/sentencesOf.ts"
import { builtInFeatures } from "../../src/features/builtIn.ts"
import { allRules } from "../../src/features/check/explain/runExplain.ts"
import { processHost } from "../../src/features/processHost/feature.ts"
import { replicas } from "../../src/features/replicas/feature.ts"
import { coterie } from "../../src/main.ts"
import { noteMissingCommands } from "../../src/runtime/status/noteMissingCommands.ts"
import { callProgram } from "../cli/callProgram.ts"
import { agentCases } from "./agentCases.ts"
import { etcdSuite } from "./engines/etcd.ts"
import { sharedCases } from "./sharedCases.ts"
import { casesOf, judge } from "./Suite.ts"
import { suites } from "./suites.ts"

const all = [...new Set([...builtInFeatures, processHost, replicas])]
const only = (...names) => all.filter(({ name }) => names.includes(name))
const whole = commandLine(all)

const programs = {
  "every feature": all,
  "no feature": [],
  "only check": only("check"),
  "a platform": only("members", "drain", "groups", "locality", "replicas", "ui"),
  "an agent for Valkey": only("check", "drain", "groups", "slots")
}

const specOf = (root, words) => Option.getOrUndefined(CommandSpec.resolve(root, ["coterie", ...words], { builtIns }))

/** The commands that a text names, each with its subcommand if it has one, and with the flags that follow. */
const commandsIn = (text: string) =>
  Array.from(text.matchAll(/(?<![\w/.-])coterie\s+([a-z][\w-]*)([^`;:,()\n]*)/g), ([, first, rest]) => {
    const words = [first, rest.trim().split(" ")[0]]
    const flags = rest.split(" -- ")[0].match(/(?<= --)[a-z-]+/g) ?? []
    return { words: specOf(whole, words) === undefined ? [first] : words, flags }
  })

/** What the text names in vain: the program lacks the command, and the text names no feature for it. */
const deadEnds = (root, text: string) =>
  commandsIn(text)
    .filter(({ words }) => specOf(root, words) === undefined)
    .filter(({ words }) => ![words[0], words.join(" ")].some((name) => text.includes(`\`${name}\` needs the feature`)))
    .map(({ words }) => `${words.join(" ")}, in: ${text}`)

const rules = await Effect.runPromise(allRules(all))
const judged = await Promise.all([
  ...suites.flatMap((suite) => casesOf(suite).map(({ recording }) => judge(suite, recording))),
  ...sharedCases.map(({ recording }) => judge(etcdSuite, recording))
])
/** rules.test.ts shows that these cases make every rule fire. */
const findings = [
  ...judged.flatMap(({ diagnosis, reading }) => reading.findings.concat(diagnosis.findings)),
  ...agentCases.flatMap(([code, facts]) => rules.find((one) => one.code === code).find(facts))
]

const isUnknown = ({ flags, words }) => {
  const spec = specOf(coterie, words)
  return spec === undefined || flags.some((flag) => !spec.flags.some(({ name }) => name === flag))
}

const texts = [...findings.map(sentenceOf), ...rules.flatMap(({ page }) => Object.values(page))]

it("findings and their pages name only commands and flags that exist", () => {
  const named = texts.flatMap(commandsIn)
  assert.isAbove(named.length, 50)
  assert.deepStrictEqual(named.filter(isUnknown), [])
})

const repository = join(import.meta.dirname, "../../../..")

/**
 * The code that holds messages, without its comments. A value in a template becomes X, and a list of words becomes a
 * line.
 */
const sources = globSync(
  ["packages/{election,node-agent,rebalancer}/{src,page}/**/*.{ts,tsx}", "deploy/prometheus/alerts.yml"],
  { cwd: repository }
).map((path) =>
  readFileSync(join(repository, path), "utf8")
    .replace(/^\s*(\/\*\*|\*|\/\/).*/gm, "")
    .replace(/\$\{[^{}]*\}/g, "X")
    .replace(/\["coterie",[^\]]*\]/g, (list) => list.replace(/[[\]",]/g, ""))
)

it("errors, hints and alerts name only commands and flags that exist", () => {
  const named = sources.flatMap(commandsIn)
  // Here "coterie" is a word of a sentence, or part of a key.
  const noCommands = new Set(["as", "runShards", "script", "shows"])
  assert.isAbove(named.length, 300)
  assert.deepStrictEqual(
    named.filter((command) => !noCommands.has(command.words[0]) && isUnknown(command)),
    []
  )
})

it("knows which feature adds each command", () => {
  const added = (feature) => [
    ...[...(feature.commands ?? []), ...(feature.commandsFor?.(all) ?? [])].map(({ name }) => name),
    ...Object.entries<Array<{ name: string }>>(feature.subcommands ?? {}).flatMap(([parent, children]) =>
      children.map(({ name }) => `${parent} ${name}`)
    )
  ]
  const optional = all.flatMap(added).filter((name) => specOf(commandLine([]), name.split(" ")) === undefined)
  assert.sameMembers([...featureOfCommand.keys()], [...new Set(optional)])
  for (const [command, feature] of featureOfCommand) assert.include(only(feature).flatMap(added), command)
})

it("knows every command before which a custom agent puts its own name", () => {
  const names = commandLine(all).subcommands.flatMap(({ commands }) => commands.map(({ name }) => name))
  assert.includeMembers(
    [...builtInCommands],
    names.filter((name) => name !== "dev")
  )
})

describe.each(Object.entries(programs))("a program with %s", (_, features) => {
  const root = commandLine(features)

  it("has the command that a finding names, or says which feature is missing", () => {
    const sentences = new Set(findings.map(noteMissingCommands(features)).map(sentenceOf))
    assert.deepStrictEqual(
      [...sentences].flatMap((sentence) => deadEnds(root, sentence)),
      []
    )
  })
})

it.each([[only("check")], [only("check", "drain", "groups", "replicas")]])(
  "the pages of explain name missing features too",
  async (features) => {
    const root = commandLine(features)
    const { err, out } = await callProgram("explain --json", root)
    const pages = JSON.parse(out).rules.flatMap(Object.values)
    assert.deepStrictEqual(
      pages.flatMap((text) => deadEnds(root, `${text}\n${err}`)),
      []
    )
  }
)

it("the status of a running agent names the missing feature, once", async () => {
  const lost = rule({
    code: "mine.lost",
    level: "problem",
    detect: () => [{ members: [] }],
    summary: () => "n2 is lost",
    remedy: "see coterie members, and then take it out",
    command: () => "coterie decommission n2",
    page: { meaning: "", seen: "", remedy: "" }
  })
  const read = Effect.succeed({ findings: lost.find(undefined) })
  const mine = defineFeature({
    name: "mine",
    layer: () => Layer.effectDiscard(Status.use((status) => status.reportFindings("mine", { read })))
  })
  const features = [...only("members"), mine]
  const agent = makeAgent(features)
  const config = agent.configFrom({
    cluster: "test",
    api: { ops: "127.0.0.1:0" },
    membership: { mode: "static" },
    election: { strategy: "none" }
  })
  const { err, out } = await ApiServer.use(({ url }) =>
    Effect.promise(() => callProgram(`status --endpoint ${url}`, commandLine(features)))
  ).pipe(
    Effect.provide(Layer.unwrap(Effect.map(config, (valid) => agent.layer(valid)))),
    Effect.provideService(References.MinimumLogLevel, "None"),
    Effect.runPromise
  )
  assert.include(out, "take it out (`decommission` needs the feature decommission, which this program lacks):")
  assert.strictEqual(err, "")
})

/** Starts a lone agent with these features, and stops it again. */
const startAndStop = (features, more = {}) => {
  const agent = makeAgent(features)
  const config = agent.configFrom({
    cluster: "test",
    api: { ops: "127.0.0.1:0" },
    membership: { mode: "static" },
    election: { strategy: "none" },
    ...more
  })
  return Effect.scoped(Effect.flatMap(config, (valid) => Layer.build(agent.layer(valid))))
}

it.each([
  [["decommission"], "decommission needs the feature drain; list that before decommission"],
  [["drain", "locality"], "locality needs the feature groups; list that before locality"]
])("an agent with only %s names the feature that it lacks", async (names, detail) => {
  const { message } = await startAndStop(only(...names)).pipe(
    Effect.flip,
    Effect.provideService(References.MinimumLogLevel, "None"),
    Effect.runPromise
  )
  assert.strictEqual(message, `features: ${detail}`)
})

it("the log of an agent names the missing feature", async () => {
  const lines = []
  await startAndStop([], { diagnosis: { ignore: ["no.such"] } }).pipe(
    Effect.provide(Logger.layer([Logger.make(({ message }) => void lines.push(String(message)))])),
    Effect.runPromise
  )
  assert.include(lines.join("\n"), "coterie explain lists all (`explain` needs the feature check,")
})

it("a command that the program lacks names its feature", async () => {
  const { err } = await callProgram("why group t1", commandLine([], { name: "keeper" }))
  assert.include(err, 'keeper why has no command "group"; it needs the feature locality')
})
