/** The feature beside an engine in memory. `e2e/reads.nightly.test.ts` has real engines and HAProxy. */
import { ConsensusError, ConsensusGroups, InMemoryGroups, Unauthorized } from "@coterie/election"
import { assert, describe, it } from "@effect/vitest"
import { Context, Effect, Layer, References } from "effect"
import { TestClock } from "effect/testing"

import { ApiServer } from "../../../src/api/ApiServer.ts"
import { neededRole } from "../../../src/api/guard/core/access.ts"
import { sentencesOf } from "../../../src/core/sentencesOf.ts"
import { drain } from "../../../src/features/drain/feature.ts"
import { groups } from "../../../src/features/groups/feature.ts"
import { reads } from "../../../src/features/reads/feature.ts"
import { readsFindings } from "../../../src/features/reads/layer.ts"
import { trackGroups } from "../../../src/features/reads/trackGroups.ts"
import { makeAgent } from "../../../src/makeAgent.ts"
import { withAgent } from "../../api/withAgent.ts"
import { eventually } from "../../swimFleet.ts"

const inMemory = InMemoryGroups.layerNode("r1").pipe(
  Layer.provide(
    InMemoryGroups.layer({
      groups: {
        orders: { leader: "r1", voters: ["r1", "r2"] },
        users: { leader: "r2", voters: ["r1", "r2"] }
      },
      rtt: () => "50 millis"
    })
  )
)

/** The engine with positions. The majority of `users` refuses the agent. */
const withPositions = Layer.effect(
  ConsensusGroups,
  Effect.map(ConsensusGroups, (engine) => ({
    ...engine,
    confirmed: (group: string) =>
      group === "users"
        ? Effect.fail(
            new ConsensusError({
              operation: "confirmed",
              group,
              reason: new Unauthorized({ detail: "no query" })
            })
          )
        : Effect.succeed(1),
    readable: () => Effect.succeed({ position: 1, run: "a", lastChange: "1", survivesRestarts: true })
  }))
).pipe(Layer.provide(inMemory))

describe("the probes", () => {
  it.live("say how to switch them on, and when the driver has no positions", () =>
    Effect.forEach(
      [[false, /set reads.enabled: true/] as const, [true, /reports no positions/] as const],
      ([enabled, detail]) =>
        withAgent(
          (send) =>
            Effect.forEach(["GET", "OPTIONS"], (method) =>
              Effect.map(send("/replica?max_staleness=2s", { method }), ({ body, status }) => {
                assert.strictEqual(status, 404)
                assert.match(JSON.stringify(body), detail)
              })
            ),
          { reads: { enabled } }
        )
    )
  )

  it.live("answer for each group, and refuse what they cannot check", () =>
    Effect.gen(function* () {
      const agent = makeAgent([drain, groups, reads])
      const config = yield* agent.configFrom({
        cluster: "test",
        api: { ops: "127.0.0.1:0" },
        membership: { mode: "static" },
        election: { strategy: "none" },
        reads: { enabled: true }
      })
      const { url } = Context.get(
        yield* Layer.build(agent.layer(config, { consensusGroups: withPositions })),
        ApiServer
      )
      for (const [path, expected] of [
        ["/replica?max_staleness=1m&group=orders", /^200 .*"stalenessMs":\d/],
        ["/replica?max_staleness=1m&group=users", /^503 .*has not caught up yet; the engine refused the credentials/],
        ["/near?rtt=20ms&group=orders", /^200 .*"rttMs":0/],
        ["/near?rtt=20ms&group=users", /^503 .*the leader is \d+ ms away/],
        ["/near?rtt=1s&group=users", /^200 .*"leader":"r2"/],
        ["/replica?max_staleness=2s", /^400 .*tracks orders and users; choose one with group=/],
        ["/replica?max_staleness=2s&group=x", /^404 .*tracks only orders and users/],
        ["/replica?group=orders", /^400 .*such as max_staleness=2s/],
        ["/replica?max_staleness=2&group=orders", /^400 .*such as max_staleness=2s/],
        ["/replica?max_staleness=0s&group=orders", /^400 .*above 0/],
        ["/replica?max_staleness=2s&lag=1", /^400 .*is not a parameter/]
      ] as const) {
        const ask = Effect.promise(() =>
          fetch(url + path).then(async (answer) => `${answer.status} ${await answer.text()}`)
        )
        assert.match(yield* eventually(ask, (text) => expected.test(text) || text.startsWith("4")), expected)
      }
    }).pipe(Effect.provideService(References.MinimumLogLevel, "None"))
  )

  it("need no more than the role probe", () => {
    for (const route of ["/replica", "/near"]) assert.strictEqual(neededRole({ method: "GET", route }), "probe")
  })
})

describe("the status", () => {
  const track = Effect.fnUntraced(function* (listed: () => ReadonlyArray<string>, chosen?: ReadonlyArray<string>) {
    const engine = Context.get(yield* Layer.build(withPositions), ConsensusGroups)
    const { reads: options } = yield* makeAgent([drain, groups, reads]).configFrom({
      cluster: "test",
      membership: { mode: "static" },
      election: { strategy: "none" },
      reads: { enabled: true, ...(chosen && { groups: chosen }) }
    })
    return yield* trackGroups({ ...engine, list: Effect.sync(listed) }, options)
  })

  it.effect("names a replica that stays unconfirmed, with the cause, and a configured group that is missing", () =>
    Effect.gen(function* () {
      const tracked = yield* track(() => ["orders", "users", "other"], ["orders", "users", "typo"])
      assert.lengthOf(sentencesOf(readsFindings(tracked, 500)).problems, 1)
      yield* TestClock.adjust("12 seconds")
      assert.deepStrictEqual([...tracked.groups.keys()], ["orders", "users"])
      assert.deepStrictEqual(sentencesOf(readsFindings(tracked, 500)).problems, [
        "the local replica of users is not confirmed to be current: the engine refused the credentials: no query",
        "reads.groups names typo, which the engine does not have; coterie groups lists the groups"
      ])
    })
  )

  it.effect("names the groups beyond the limit, which are tracked once others have gone", () =>
    Effect.gen(function* () {
      const names = Array.from({ length: 65 }, (_, index) => `g${index}`)
      const tracked = yield* track(() => names)
      assert.match(sentencesOf(readsFindings(tracked, 500)).notes[0] ?? "", /64 groups at most, so not of g64/)
      names.shift()
      yield* TestClock.adjust("5 seconds")
      assert.deepStrictEqual([...tracked.groups.keys()], names)
    })
  )
})
