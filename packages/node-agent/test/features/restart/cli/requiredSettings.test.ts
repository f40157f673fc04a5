import { withVirtualTime } from "@coterie/tools-engines"
import { assert, describe, it } from "@effect/vitest"
import { Duration, Effect, Schema } from "effect"

import { RestartProgress } from "../../../../src/features/drain/intents/Turn.ts"
import { howToGoOn } from "../../../../src/features/restart/cli/engineAccess.ts"
import { takeSteps } from "../../../../src/features/restart/cli/takeSteps.ts"
import { parseRequired } from "../../../../src/features/restart/core/changedSettings.ts"
import { nodesOf } from "../../../../src/features/restart/core/nodesOf.ts"
import { progressFor, progressOfCommand } from "../../../../src/features/restart/core/progress.ts"
import { requestOf } from "../../../../src/features/restart/core/requestOf.ts"
import { plainTerms } from "../core/simulatedEngine.ts"

const names = ["n1", "n2", "n3"]

/** Each server has an AOF, and comes back with what `file` says. */
const makeCluster = () => {
  const cluster = { aof: { n1: "yes", n2: "yes", n3: "yes" }, file: "no", restarted: [] }
  const view = () => {
    const members = names.map((name) => ({
      name,
      runId: `${cluster.restarted.lastIndexOf(name)}`,
      settings: { appendonly: cluster.aof[name] },
      protection: { appendonly: Number(cluster.aof[name] === "yes") }
    }))
    const reading = { members, groups: [], findings: [], unchecked: [] }
    return { reading, nodes: nodesOf(reading), draining: [], chooserOf: () => undefined }
  }
  const run = (access, progress, terms) =>
    takeSteps({
      access: { read: () => Effect.sync(view), ...access },
      restartByHost: ([{ name }]) =>
        Effect.sync(() => {
          cluster.restarted.push(name)
          cluster.aof[name] = cluster.file
        }),
      limit: Duration.seconds(60),
      request: requestOf({ ...plainTerms, ...terms }, progress, view()),
      view: view(),
      progress
    }).pipe(Effect.match({ onSuccess: () => "done", onFailure: ({ code, detail }) => `${code}: ${detail}` }))
  return { cluster, run }
}

/** Each run knows only what the one before has stored. */
const withAgents = (run) => {
  let stored
  const save = (progress) => Effect.sync(() => (stored = Schema.decodeSync(RestartProgress)(progress)))
  return (terms = {}, nodes = names, command = "same") =>
    run({ save, howToGoOn: () => "go on" }, progressOfCommand(progressFor(nodes, stored), command), terms)
}

/** Each run knows only the command that the one before has printed. */
const withEngine = (run) => {
  let words = names
  const access = { howToGoOn: howToGoOn({ url: "valkey://seed:6379" }, { addresses: [] }, ["true"]) }
  return Effect.fnUntraced(function* (terms = {}) {
    const requiredSettings = words.filter((_, at) => words[at - 1] === "--require-setting").map(parseRequired)
    const left = words.filter((word) => names.includes(word))
    const said = yield* run(access, { done: [], left }, { requiredSettings, ...terms })
    words = /coterie restart (.*)/.exec(said)?.[1].replaceAll("'", "").split(" ") ?? words
    return said
  })
}

type Restart = (terms?, nodes?, command?) => Effect.Effect<string>

const stoppedAfterOne = Effect.fnUntraced(function* (entrance: (run) => Restart) {
  const { cluster, run } = makeCluster()
  const restart = entrance(run)
  assert.match(yield* restart(), /^1: appendonly on n1 was "yes"/)
  return { cluster, restart }
})

describe.each([
  ["with agents", withAgents],
  ["with --engine", withEngine]
])("a restart %s that has stopped at a lost setting", (_, entrance) => {
  it.effect("refuses to go on until the setting is restored", () =>
    Effect.gen(function* () {
      const { cluster, restart } = yield* stoppedAfterOne(entrance)
      assert.match(yield* restart(), /^5: appendonly on n1 was "yes".*\nrestore .*\n.*--accept-unsafe-settings/)
      cluster.aof.n1 = undefined
      assert.match(yield* restart(), /^5: appendonly on n1 must be "yes", and cannot be read/)
      assert.deepStrictEqual(cluster.restarted, ["n1"])
      cluster.aof.n1 = cluster.file = "yes"
      assert.strictEqual(yield* restart(), "done")
      assert.deepStrictEqual(cluster.restarted, names)
    }).pipe(withVirtualTime)
  )

  it.effect("goes on once the change is accepted", () =>
    Effect.gen(function* () {
      const { cluster, restart } = yield* stoppedAfterOne(entrance)
      assert.strictEqual(yield* restart({ acceptsUnsafeSettings: true }), "done")
      assert.deepStrictEqual(cluster.restarted, names)
    }).pipe(withVirtualTime)
  )
})

it.effect("the agents refuse other nodes and commands too, but let that server read a corrected file", () =>
  Effect.gen(function* () {
    const { cluster, restart } = yield* stoppedAfterOne(withAgents)
    assert.match(yield* restart({}, ["n2"], "another"), /^5: appendonly on n1/)
    cluster.file = "yes"
    assert.strictEqual(yield* restart({}, ["n1"]), "done")
    assert.deepStrictEqual(cluster.restarted, ["n1", "n1"])
  }).pipe(withVirtualTime)
)

it.each([
  ["[::1]:6379/dir=/var/a=b", { node: "[::1]:6379", setting: "dir", value: "/var/a=b" }],
  ["n1/save=", { node: "n1", setting: "save", value: "" }],
  ["appendonly=yes", undefined]
])("reads --require-setting %s", (text, expected) => assert.deepStrictEqual(parseRequired(text), expected))
