import { Election } from "@coterie/election"
import { Membership, PeerCalls } from "@coterie/membership"
import { ShardKind } from "@coterie/rebalancer"
import { assert, describe, it } from "@effect/vitest"
import { Effect, Layer, Schedule } from "effect"

import type { NodeDrainReport, OverridesReport } from "../../../src/features/drain/responses.ts"
import { withAgent } from "../../api/withAgent.ts"
import { AgentServices } from "../../builtInAgent.ts"

const json = (method: string, body?: unknown): RequestInit => ({
  method,
  headers: { "content-type": "application/json", "coterie-user": "ann", "coterie-reason": "new disk" },
  ...(body === undefined ? {} : { body: JSON.stringify(body) })
})

describe("steering the cluster", () => {
  it.live("names who decided what and why, and what would leave a node", () =>
    withAgent((send) =>
      Effect.gen(function* () {
        const before = (yield* send("/v1/members/n1/drain")).body as NodeDrainReport
        assert.deepInclude(before, { member: "n1", decided: false, draining: false })
        assert.deepInclude(before.holds, { kind: "leadership", name: "agents" })
        assert.strictEqual((yield* send("/v1/members/n1/drain", json("POST"))).status, 202)
        const { status } = yield* send("/v1/pause", json("POST", { forMs: 60_000 }))
        assert.strictEqual(status, 200)
        const { drained, pausedUntil, record } = (yield* send("/v1/steering")).body as OverridesReport
        assert.deepStrictEqual(drained, ["n1"])
        assert.isString(pausedUntil)
        assert.strictEqual(record[0]?.decision, "127.0.0.1 (claims to be ann) drained n1: new disk")
        assert.match(
          record[1]?.decision ?? "",
          /^127\.0\.0\.1 \(claims to be ann\) paused automatic moves until \d{4}-.*Z/
        )
        const undrain = Effect.map(
          send("/v1/members/n1/drain", json("DELETE")),
          ({ body }) => (body as NodeDrainReport).undrained
        )
        assert.deepStrictEqual(yield* undrain, ["n1"])
        // The node's own drain ends a moment after the decision.
        yield* Effect.repeat(undrain, { until: (names) => names.length === 0 })
      })
    )
  )

  it.live("counts the shards of a program that embeds the agent, and drains their last node only if forced", () =>
    withAgent((send) =>
      Effect.gen(function* () {
        const { election, membership, reachability } = yield* AgentServices
        if (election === undefined) return assert.fail("no election")
        yield* ShardKind.make({ name: "rooms", shards: 4 })
          .layer({ run: () => Effect.never })
          .pipe(
            Layer.provide([
              Layer.succeed(Election, election),
              Layer.succeed(Membership, membership),
              Layer.succeed(PeerCalls, reachability.calls)
            ]),
            Layer.build
          )
        yield* send("/v1/members/n1/drain").pipe(
          Effect.map(({ body }) => (body as NodeDrainReport).holds.find(({ kind }) => kind === "shards")),
          Effect.repeat({
            until: (held) => held?.name === "4 of rooms",
            schedule: Schedule.spaced("50 millis")
          })
        )
        const why = "n1 is the last node that can take the shards of rooms"
        assert.include((yield* send("/v1/members/n1/drain")).body, { needsForce: why })
        const batch = (force) => json("POST", { changes: [{ action: "drain", node: "n1", force }] })
        for (const { body, status } of [
          yield* send("/v1/members/n1/drain", json("POST")),
          yield* send("/v1/members/n1/drain?force=false", json("POST")),
          yield* send("/v1/steering/batch", batch(false))
        ])
          assert.match(`${status} ${body.detail}`, new RegExp(`^409 ${why}; undrain or start another node`))
        assert.isEmpty((yield* send("/v1/steering")).body.drained)

        assert.strictEqual((yield* send("/v1/steering/batch", batch(true))).status, 200)
        assert.strictEqual((yield* send("/v1/members/n1/drain", json("POST"))).status, 202)
      }).pipe(Effect.scoped)
    )
  )

  it.live("says what is wrong with a request, and changes nothing", () =>
    withAgent((send) =>
      Effect.gen(function* () {
        const stranger = yield* send("/v1/members/n9/drain", json("POST"))
        assert.strictEqual(stranger.status, 404)
        assert.include(JSON.stringify(stranger.body), "n9 is not a member; the members are n1")
        for (const forMs of [0, -1, 1.5, "2h", 9e12])
          assert.strictEqual((yield* send("/v1/pause", json("POST", { forMs }))).status, 400, String(forMs))
        assert.deepInclude((yield* send("/v1/steering")).body, { drained: [], record: [] })
      })
    )
  )

  it.live("without an election drains only the own node, and says what the rest needs", () =>
    withAgent(
      (send) =>
        Effect.gen(function* () {
          const { body, status } = yield* send("/v1/members/n1/drain", json("POST"))
          assert.strictEqual(status, 202)
          assert.deepInclude(body, { decided: false, draining: true })
          assert.strictEqual((yield* send("/health/ready")).status, 503)
          assert.deepInclude((yield* send("/v1/members/n1/drain", json("DELETE"))).body, { draining: false })
          const refused = yield* send("/v1/pause", json("POST", { forMs: 60_000 }))
          assert.strictEqual(refused.status, 403)
          assert.include(JSON.stringify(refused.body), "election.strategy: voters")
        }),
      { election: { strategy: "none" } }
    )
  )
})
