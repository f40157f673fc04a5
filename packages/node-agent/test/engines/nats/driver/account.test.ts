import { assert, it } from "@effect/vitest"
import { Effect, Redacted } from "effect"

import { driverAt } from "./natsDrivers.ts"
import { clusterOf, startNatsFake } from "./natsFake.ts"

const system = { username: "sys", password: Redacted.make("") }

/** A server whose account `APP` has the stream `S` in term 7; the system account has no group of that name. */
const beside = Effect.fnUntraced(function* (version: string) {
  const { fake } = yield* startNatsFake({ version })
  fake.replies.set("$JS.API.STREAM.INFO.S", { cluster: clusterOf("n1", { n2: {}, n3: {} }) })
  fake.replies.set("$SYS.REQ.SERVER.IDn1.RAFTZ", (payload) =>
    (JSON.parse(payload) as { readonly account?: string }).account === "APP"
      ? { data: { APP: { "S-R3F-x": { id: "p1", leader: "p1", term: 7 } } } }
      : { data: {} }
  )
  return { fake, groups: yield* driverAt(`nats://${fake.address}`, { system }) }
})

it.live("a server before 2.12 does not tell the account: it is asked once, and the stream has its term", () =>
  Effect.gen(function* () {
    const { fake, groups } = yield* beside("2.11.17")
    for (const _ of [1, 2, 3]) assert.strictEqual((yield* groups.status("stream/S")).term, 7)
    assert.strictEqual(fake.asked("$SYS.REQ.USER.INFO"), 1)
  }).pipe(Effect.scoped)
)

it.live("a stream of an account that nobody tells has no term, and is read all the same", () =>
  Effect.gen(function* () {
    const { fake, groups } = yield* beside("2.11.17")
    fake.replies.set("$SYS.REQ.USER.INFO", { server: {}, error: { code: 400 } })
    const { electing, leader, term } = yield* groups.status("stream/S")
    assert.deepStrictEqual([leader, term, electing], ["n1", undefined, false])
  }).pipe(Effect.scoped)
)
