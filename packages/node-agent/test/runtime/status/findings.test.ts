import { withVirtualTime } from "@coterie/tools-engines"
import { assert, it } from "@effect/vitest"
import { Context, Effect, Layer, References } from "effect"

import { ApiServer, defineFeature, EventLog, makeAgent, type ProblemSource, Status } from "../../../src/compose.ts"
import { builtInFeatures } from "../../../src/features/builtIn.ts"
import { allRules } from "../../../src/features/check/explain/runExplain.ts"
import { eventually } from "../../swimFleet.ts"
import { temporaryFolder } from "../../temporaryFolder.ts"

/** Its peer never starts, so the two voters have no majority. */
const startAlone = Effect.fnUntraced(
  function* (source: ProblemSource, ignore = []) {
    const layer = () => Layer.effectDiscard(Status.use((status) => status.reportProblems("backups", source)))
    const agent = makeAgent([defineFeature({ name: "backups", layer })])
    const config = yield* agent.configFrom({
      cluster: "test",
      node: { id: "n1", stateFolder: yield* temporaryFolder },
      api: { ops: "127.0.0.1:0" },
      peer: { listen: "127.0.0.1:0" },
      membership: { interval: "100ms", peers: [{ id: "n2", address: "http://127.0.0.1:1" }] },
      diagnosis: { ignore }
    })
    const services = yield* Layer.build(agent.layer(config))
    const { url } = Context.get(services, ApiServer)
    const events = Effect.map(Context.get(services, EventLog).recent({ limit: 100 }), (all) =>
      all
        .filter(({ notice, reason }) => notice?.startsWith("Trouble") && reason.includes("backup"))
        .map(({ reason }) => reason)
    )
    return { events, status: Effect.promise(async () => (await fetch(`${url}/v1/status`)).json()) }
  },
  Effect.provideService(References.MinimumLogLevel, "None")
)

const failing = { read: Effect.succeed({ problems: ["the backup failed"] }) }
const codes = ["agent.noLeader", "agent.down", "feature.problem"]

it.effect("every problem of the status has a code that explain knows", () =>
  Effect.gen(function* () {
    const { status } = yield* startAlone(failing)
    const { findings, problems } = yield* eventually(status, (now) => now.problems.length === 3)
    assert.deepStrictEqual(
      findings.map(({ code }) => code),
      codes
    )
    assert.strictEqual(problems[2], "the backup failed")
    assert.includeMembers(
      (yield* allRules(builtInFeatures)).map(({ code }) => code),
      codes
    )
  }).pipe(withVirtualTime)
)

it.effect("muted problems leave the status ok, are counted, and cause no event", () =>
  Effect.gen(function* () {
    const { events, status } = yield* startAlone(failing, codes)
    const muted = yield* eventually(
      status,
      (now) => now.notes[0]?.startsWith("3 findings are muted") === true && now.status !== "starting"
    )
    assert.deepInclude(muted, { status: "ok", problems: [], findings: [] })
    yield* Effect.sleep("2 seconds")
    assert.deepStrictEqual(yield* events, [])
  }).pipe(withVirtualTime)
)

it.effect.each([
  ["feature.problem:backups", []],
  ["feature.problem:exports", ["the backup failed"]]
])("muting %s concerns only the sentences of that feature", ([code, shown]) =>
  Effect.gen(function* () {
    const { status } = yield* startAlone(failing, ["agent.noLeader", "agent.down", code])
    assert.deepStrictEqual((yield* status).problems, shown)
  }).pipe(withVirtualTime)
)

const diagnosisOf = (sentence) => ({
  problems: sentence === undefined ? [] : [{ sentence, faults: ["backup"] }],
  faults: new Set(sentence === undefined ? [] : ["backup"])
})

it.effect("a custom watch keeps a problem open while its fault lasts, whatever its sentence", () =>
  Effect.gen(function* () {
    const sentences = ["backup 1 failed", "backup 1 failed", "backup 2 failed", "backup 2 failed", undefined]
    const watch: ProblemSource["watch"] = (report) =>
      Effect.andThen(Effect.forEach(sentences.map(diagnosisOf), report), Effect.never)
    const { events } = yield* startAlone({ ...failing, watch })
    assert.deepStrictEqual(yield* eventually(events, (all) => all.length >= 4), [
      "backup 1 failed",
      "backup 2 failed",
      "over: backup 1 failed",
      "over: backup 2 failed"
    ])
  }).pipe(withVirtualTime)
)
