import { assert, it } from "@effect/vitest"
import { Duration, Effect } from "effect"
import { TestClock } from "effect/testing"

import { Unavailable } from "../../../src/ConsensusGroups.ts"
import { EngineReading } from "../../../src/EngineReading.ts"
import { inspectGroups, type SurveyCluster } from "../../../src/engines/raft/inspectGroups.ts"

const single =
  (group: string, host: string, isSilent = false): SurveyCluster<EngineReading> =>
  () =>
    Effect.succeed({
      members: [{ name: "n1", host, silence: isSilent ? { cause: "refused", detail: "" } : undefined }],
      groups: [
        {
          kind: "group",
          name: group,
          rule: "quorum",
          leader: "n1",
          copies: [{ member: "n1", canLead: true, state: "current" }]
        }
      ],
      findings: [],
      unchecked: []
    })
const down: SurveyCluster<EngineReading> = () => Effect.fail(new Unavailable({ detail: "down" }))
const inspect = (clusters: Record<string, SurveyCluster<EngineReading>>, groups?: Array<string>, more = {}) =>
  inspectGroups(
    { name: "rqlite", Survey: EngineReading, judge: (_, reading) => reading },
    new Map(Object.entries(clusters)),
    { timeout: Duration.seconds(2), groups, ...more }
  )

it.effect("nodes of one name on one host are one member, which is silent if any of them is", () =>
  Effect.map(inspect({ a: single("a", "h"), b: single("b", "h", true) }), ({ members }) =>
    assert.deepStrictEqual(
      members.map(({ name, silence }) => [name, silence?.cause]),
      [["n1", "refused"]]
    )
  )
)

it.effect("a name that is used on two hosts gets its group's name", () =>
  Effect.map(inspect({ a: single("a", "h1"), b: single("b", "h2") }), ({ groups, members }) => {
    assert.deepStrictEqual(
      members.map(({ name }) => name),
      ["a/n1", "b/n1"]
    )
    assert.deepStrictEqual(
      groups.map(({ copies }) => copies[0]?.member),
      ["a/n1", "b/n1"]
    )
  })
)

it.effect("a group that cannot be read is a problem, and a failure if there is no other", () =>
  Effect.gen(function* () {
    const { findings } = yield* inspect({ a: single("a", "h"), b: down })
    assert.deepInclude(findings[0], { code: "rqlite.unreadable", level: "problem" })
    assert.match(findings[0]?.summary ?? "", /^group b: /)
    assert.strictEqual((yield* Effect.flip(inspect({ a: down, b: down }))).reason._tag, "Unavailable")
  })
)

it.effect("only the wanted groups are asked, and an unknown one is an error", () =>
  Effect.gen(function* () {
    const clusters = { a: single("a", "h"), b: () => Effect.die("b was asked") }
    assert.deepStrictEqual(yield* inspect(clusters, ["a"]), yield* inspect({ a: clusters.a }))
    const error = yield* Effect.flip(inspect(clusters, ["a", "c"]))
    assert.deepStrictEqual([error.group, error.reason._tag], ["c", "UnknownGroup"])
  })
)

const maxAge = (group) => Duration.seconds(group === "a" ? 10 : 5)

it.effect("a healthy group is asked again only when its reading is too old, and a sick one every time", () =>
  Effect.gen(function* () {
    const asked = []
    const counted = (group, isSilent) => (options) => {
      asked.push(group)
      return single(group, "h", isSilent)(options)
    }
    const clusters = { a: counted("a"), b: counted("b"), sick: counted("sick", true) }
    const first = yield* inspect(clusters)
    const askedAfter = Effect.fnUntraced(function* (seconds: number, options?: object) {
      asked.length = 0
      yield* TestClock.adjust(Duration.seconds(seconds))
      assert.deepStrictEqual(yield* inspect(clusters, undefined, options), first)
      return asked.join()
    })
    assert.strictEqual(yield* askedAfter(4, { maxAge }), "sick")
    assert.strictEqual(yield* askedAfter(1, { maxAge }), "b,sick")
    assert.strictEqual(yield* askedAfter(0, {}), "a,b,sick")
    assert.strictEqual(yield* askedAfter(0, { maxAge, readsData: true }), "a,b,sick")
    assert.strictEqual(yield* askedAfter(0, { maxAge }), "a,b,sick")
  })
)
