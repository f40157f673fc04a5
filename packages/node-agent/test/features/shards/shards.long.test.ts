import { Election } from "@coterie/election"
import { Membership, PeerCalls } from "@coterie/membership"
import { ShardKind, ShardLease } from "@coterie/rebalancer"
import { assert, describe, it } from "@effect/vitest"
import { Cause, Effect, Exit, Layer, Runtime, Schedule } from "effect"

import { describeCollecting, describeMissing } from "../../../src/features/shards/cli/shards.ts"
import { withAgent } from "../../api/withAgent.ts"
import { AgentServices } from "../../builtInAgent.ts"
import { runCommand } from "../../cli/localityFleet.ts"

const Rooms = ShardKind.make({ name: "rooms", shards: 4 })

/** A program that embeds its agent, and runs shards with it. */
const joinRooms = Effect.fnUntraced(function* (options: object = {}) {
  const { config, election, membership, reachability } = yield* AgentServices
  assert.isDefined(election)
  const clusterServices = Layer.mergeAll(
    Layer.succeed(Election, election),
    Layer.succeed(Membership, membership),
    Layer.succeed(PeerCalls, reachability.calls)
  )
  const layer = Rooms.layer({
    interval: config.membership.interval,
    run: () => Effect.void,
    ...options
  })
  return yield* Effect.provide(Rooms, yield* Layer.build(Layer.provide(layer, clusterServices)))
})

const startRooms = (options?: object) => Effect.flatMap(joinRooms(options), ({ ready }) => ready)

const failBadKey = () =>
  ShardLease.use((lease) => lease.answer(({ key }) => (key === "bad" ? Effect.die("broken") : Effect.succeed(null))))

const runAt =
  (url: string) =>
  (...args: ReadonlyArray<string>) =>
    runCommand([...args, "--endpoint", url])

describe("an agent whose shards fail", () => {
  const membership = { interval: "500ms", deadAfter: "3s" }

  it.live("says so in its status, and is not ready, until they recover", () =>
    withAgent(
      (send) =>
        Effect.gen(function* () {
          const probe = Effect.map(send("/health/ready"), ({ status }) => status)
          const status = Effect.map(send("/v1/status"), ({ body }) => JSON.stringify(body))
          const schedule = Schedule.spaced("100 millis")
          assert.strictEqual(yield* probe, 200)
          let isBroken = true
          yield* joinRooms({ expect: 1, run: () => (isBroken ? Effect.fail("no database") : failBadKey()) })
          const failing = /4 of the 4 shards of rooms keep failing; shard 0 on n1: [^"]*no database/
          yield* Effect.repeat(status, { until: (text) => failing.test(text), schedule })
          assert.strictEqual(yield* probe, 503)
          isBroken = false
          yield* Effect.repeat(probe, { until: (code) => code === 200, schedule })
          yield* Effect.repeat(status, { until: (text) => !text.includes("shards.failing"), schedule })
        }).pipe(Effect.scoped),
      { membership }
    )
  )
})

describe("coterie shards and coterie shard", () => {
  it.live("tell who runs which shard and why, at an agent that coordinates them", () =>
    withAgent(
      (_, url) =>
        Effect.gen(function* () {
          const run = runAt(url)
          assert.include((yield* run("shards")).err, "no process runs shards")
          yield* startRooms()
          // Shards can be ready before their first loads are reported.
          const { out } = yield* Effect.repeat(run("shards"), {
            until: (ran) => ran.out.includes("CPU"),
            schedule: Schedule.spaced("50 millis")
          })
          assert.match(
            out.replace(/[\d.]+m?s /, "1s "),
            new RegExp(
              [
                "^rooms: 4 shards, all have an owner",
                "PROCESS +STATE +SHARDS +CALLS +CPU",
                "n1 +active +4 +0 +0",
                "",
                "SINCE +OWNER +SHARDS +WHY",
                "1s +n1 +0,1,2,3 +no process had the shard when this coordinator began$"
              ].join("\n")
            )
          )
          assert.match((yield* run("shards", "rooms")).out, /^SHARD +OWNER[^]+\n3 +n1 [^\n]+$/)
          assert.match((yield* run("shard", "room-17")).out, /^rooms \d: n1 for [^]+\nn1 owns shard/)
          const json: unknown = JSON.parse((yield* run("shard", "2", "--number", "--json")).out)
          assert.deepInclude(json, { schema: "shard/v1", space: "rooms", shard: 2, owner: "n1" })
          const { exit } = yield* run("shards", "jobs")
          const error = Exit.isFailure(exit) ? Cause.squash(exit.cause) : undefined
          assert.strictEqual(Runtime.getErrorExitCode(error), 5)
          assert.include(String(error), "no process runs shards called jobs; there are rooms")
        }).pipe(Effect.scoped),
      // A busy machine holds a process up for more than the usual 20 ms of tests.
      { membership: { interval: "500ms", deadAfter: "3s" } }
    )
  )

  it.live("show the copies of shards that have state, and what is missing", () =>
    withAgent(
      (_, url) =>
        Effect.gen(function* () {
          const run = runAt(url)
          const state = { open: () => Effect.void, catchUp: () => Effect.succeed(0) }
          yield* startRooms({ state, standbys: 1, zone: "eu-1a" })
          const { out } = yield* run("shards")
          assert.include(out, "rooms: 4 shards, all have an owner, 4 without a warm standby")
          assert.match(out, /ZONE +COPIES +OLDEST\nn1 +active +4 .* eu-1a +4 warm/)
          assert.match((yield* run("shards", "rooms")).out, /^SHARD +OWNER +SINCE +NEXT +COPIES/)
          assert.match(
            (yield* run("shard", "room-17")).out,
            /it has 0 of 1 standbys: no other process can take one[^]+COPY +ZONE +ROLE +STATE +AGE\nn1 +eu-1a +owner +warm/
          )
        }).pipe(Effect.scoped),
      { membership: { interval: "500ms", deadAfter: "3s" } }
    )
  )

  it.live("show a process as failing when no shard runs there", () =>
    withAgent(
      (_, url) =>
        Effect.gen(function* () {
          yield* joinRooms({ expect: 1, run: () => Effect.fail("broken") })
          yield* Effect.repeat(runAt(url)("shards"), {
            until: ({ out }) => /\nn1 +failing +4/.test(out),
            schedule: Schedule.spaced("100 millis")
          })
        }).pipe(Effect.scoped),
      { membership: { interval: "500ms", deadAfter: "3s" } }
    )
  )

  it.live("show the share of calls that a process's handlers fail", () =>
    withAgent(
      (_, url) =>
        Effect.gen(function* () {
          const rooms = yield* joinRooms({ expect: 1, run: failBadKey })
          yield* rooms.ready
          for (const key of ["bad", "good", "good"]) yield* Effect.exit(rooms.call(key, null))
          yield* Effect.repeat(runAt(url)("shards"), {
            until: ({ out }) => /FAILED CALLS\nn1 +active +4 .* 34% of 3/.test(out),
            schedule: Schedule.spaced("100 millis")
          })
        }).pipe(Effect.scoped),
      { membership: { interval: "500ms", deadAfter: "3s" } }
    )
  )

  it("say that the view of a new coordinator may be incomplete", () => {
    assert.isEmpty(describeCollecting({}))
    assert.match(describeCollecting({ collectingMs: 4200 }).join(), /is new .* up to 4\.2s more; .* missing/)
  })

  it("say when shards may not run: without an owner, or at one that is unreachable", () => {
    const processes = [
      { condition: "active", shards: 4 },
      { condition: "suspect", shards: 3 }
    ] as const
    assert.isUndefined(describeMissing(0, processes.slice(0, 1)))
    assert.strictEqual(describeMissing(0, processes), "3 are held for unreachable processes")
    assert.strictEqual(describeMissing(2, processes), "2 have no owner, 3 are held for unreachable processes")
  })
})
