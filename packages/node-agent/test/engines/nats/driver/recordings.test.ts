import { assert, describe, it } from "@effect/vitest"
import { Duration, Effect, Redacted } from "effect"

import { present } from "../../../../../election/test/support/present.ts"
import { driverAt } from "./natsDrivers.ts"
import { startNatsFake } from "./natsFake.ts"
import { replay } from "./natsRecording.ts"

const system = { username: "sys", password: Redacted.make("") }

for (const version of ["2.11.17", "2.15.1"]) {
  describe(`what nats-server ${version} answers`, () => {
    const beside = Effect.gen(function* () {
      const { fake } = yield* startNatsFake({ version })
      replay(fake)
      return yield* driverAt(`nats://${fake.address}`, { system })
    })

    it.live("lists the groups, each with its leader, voters and term", () =>
      Effect.gen(function* () {
        const groups = yield* beside
        const names = yield* groups.list
        assert.deepStrictEqual(names, ["meta", "stream/S", "consumer/S/worker"])
        for (const name of names) {
          const { electing, leader, self, term, voters } = yield* groups.status(name)
          assert.deepStrictEqual([self, leader, term, electing], ["n1", "n1", 7, false], name)
          assert.deepStrictEqual(
            voters.map(({ id }) => id),
            ["n1", "n2", "n3"]
          )
        }
      }).pipe(Effect.scoped)
    )

    it.live("has the round trip of each pair of servers", () =>
      Effect.gen(function* () {
        const groups = yield* beside
        const rows = yield* present(groups.rttRows)("stream/S")
        for (const from of ["n1", "n2", "n3"]) {
          for (const to of ["n1", "n2", "n3"].filter((id) => id !== from)) {
            assert.strictEqual(Duration.toMillis(present(rows.get(from)?.get(to))), 1.5)
          }
        }
      }).pipe(Effect.scoped)
    )

    it.live("says that a group is unknown", () =>
      Effect.gen(function* () {
        const groups = yield* beside
        assert.strictEqual((yield* Effect.flip(groups.status("stream/NONE"))).reason._tag, "UnknownGroup")
      }).pipe(Effect.scoped)
    )
  })
}
