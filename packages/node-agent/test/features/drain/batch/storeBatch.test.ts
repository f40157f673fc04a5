import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"

import { type NodeDrainReport, reasonsIn } from "../../../../src/features/drain/responses.ts"
import { withAgent } from "../../../api/withAgent.ts"

type Send = Parameters<Parameters<typeof withAgent>[0]>[0]

const post = (send: Send, changes: ReadonlyArray<object>, more: object = {}) =>
  send("/v1/steering/batch", {
    method: "POST",
    headers: { "content-type": "application/json" },
    body: JSON.stringify({ changes, ...more })
  })

const drain = { action: "drain", node: "n1" }
const undrain = { action: "undrain", node: "n1" }
const pause = { action: "pause", forMs: 60_000 }
const pin = (node: string) => ({ action: "pin", group: "orders", node })

describe("a batch of changes", () => {
  it.live("is stored whole with one audit line, at the version that it expects", () => {
    const lines: Array<string> = []
    return withAgent(
      (send) =>
        Effect.gen(function* () {
          assert.deepInclude((yield* post(send, [drain, pin("r2"), pause], { expectedVersion: 0 })).body, {
            version: 3
          })
          assert.lengthOf(
            lines.filter((line) => line.includes('"audit"')),
            1
          )
          const late = yield* post(send, [undrain], { expectedVersion: 0 })
          assert.deepInclude(late.body, { status: 409, reason: "versionChanged" })
          const kept = yield* post(send, [
            { ...pin("r3"), ifNotExists: true },
            { ...pause, ifNotExists: true }
          ])
          assert.deepInclude(kept.body, {
            notes: ["skipped: group orders is already pinned to r2", "skipped: automatic moves are already paused"]
          })
          assert.deepInclude((yield* send("/v1/steering")).body, {
            version: 3,
            drained: ["n1"],
            pins: [{ space: "leader:orders", shard: 0, node: "r2" }]
          })
        }),
      {},
      true,
      lines
    )
  })

  it.live("has the warnings of the command about work that cannot leave", () =>
    withAgent((send) =>
      Effect.gen(function* () {
        const { body } = yield* post(send, [drain])
        const reasons = reasonsIn(
          ((yield* send("/v1/members/n1/drain", { method: "POST" })).body as NodeDrainReport).holds
        )
        assert.match(reasons.join(), /does not transfer leaders/)
        assert.deepInclude(body, { notes: reasons })
      })
    )
  )

  it.live("is checked as a whole, in any order", () =>
    withAgent((send) =>
      Effect.gen(function* () {
        // The replica r1 is beside n1, and leads.
        for (const node of ["n1", "r1"]) {
          assert.deepInclude((yield* post(send, [pin(node), drain])).body, {
            status: 409,
            reason: "unfit",
            change: 0
          })
          assert.deepInclude((yield* post(send, [drain, pause, pin(node)])).body, {
            reason: "unfit",
            change: 2
          })
        }
        assert.deepInclude((yield* post(send, [pause, { ...drain, node: "n9" }])).body, {
          reason: "notFound",
          change: 1
        })
        assert.deepInclude((yield* send("/v1/steering")).body, { version: 0 })
        yield* post(send, [undrain, drain])
        assert.deepInclude((yield* send("/v1/steering")).body, { drained: ["n1"] })
        assert.strictEqual((yield* post(send, [pin("n1"), drain, undrain])).status, 200)
        assert.deepInclude((yield* send("/v1/steering")).body, {
          drained: [],
          pins: [{ space: "leader:orders", shard: 0, node: "r1" }]
        })
      })
    )
  )

  it.live("is refused when it is empty, too long or has an unknown field, and is not lost among others", () =>
    withAgent((send) =>
      Effect.gen(function* () {
        const wrong = [
          post(send, []),
          post(
            send,
            Array.from({ length: 101 }, () => pause)
          ),
          post(send, [pause], { expectedversion: 7 }),
          post(send, [{ ...pin("r2"), slot: 1 }])
        ]
        for (const request of wrong) assert.strictEqual((yield* request).status, 400)
        const together = ["orders", "users"].map((group) =>
          post(send, [
            { ...pin("r2"), group },
            { ...pin("r3"), group }
          ])
        )
        assert.deepStrictEqual(
          (yield* Effect.all(together, { concurrency: 2 })).map(({ status }) => status),
          [200, 200]
        )
        assert.deepInclude((yield* send("/v1/steering")).body, { version: 4 })
      })
    )
  )
})
