import { withoutStalls } from "@coterie/tools-engines"
import { assert, describe, it } from "@effect/vitest"
import { Effect, type Layer } from "effect"

import { Membership, type SwimTransport } from "../src/index.ts"
import { makeSwimMemoryNetwork, membershipContract } from "../src/testing/index.ts"
import { UdpTransport } from "../src/transport/udp.ts"
import { isolated } from "./support/isolated.ts"
import { eventually, startMeshed, statesOf } from "./support/swimCluster.ts"

/** Three members that see each other. */
const startThree = <E>(transport: (id: string) => Layer.Layer<SwimTransport, E>) =>
  startMeshed(["a", "b", "c"], transport)

describe("SwimMembership keeps the Membership contract", () => {
  for (const { name, run } of membershipContract) {
    it.live(`in memory: ${name}`, () =>
      isolated(
        Effect.gen(function* () {
          const network = yield* makeSwimMemoryNetwork
          const { b } = yield* startThree(network.layer)
          yield* Effect.provideService(run, Membership, b.membership)
        }).pipe(withoutStalls)
      )
    )
    it.live(`over UDP: ${name}`, () =>
      isolated(
        Effect.gen(function* () {
          const { b } = yield* startThree(() => UdpTransport.layer({ port: 0 }))
          yield* Effect.provideService(run, Membership, b.membership)
        }).pipe(withoutStalls)
      )
    )
  }
})

describe("SwimMembership over UDP", () => {
  it.live("finds a killed member dead and says who found out", () =>
    isolated(
      Effect.gen(function* () {
        const { a, b, c } = yield* startThree(() => UdpTransport.layer({ port: 0 }))
        yield* c.kill
        for (const member of [a, b]) {
          yield* eventually(Effect.map(statesOf(member), (seen) => seen["c"] === "dead"))
        }
        const explanation = yield* a.swim.explain("c")
        assert.match(explanation?.reason ?? "", /^declared dead by [ab], /)
      })
    )
  )

  it.live("is reached at its new address once it has told of it, and refuses what is none", () =>
    isolated(
      Effect.gen(function* () {
        const { a, b } = yield* startMeshed(["a", "b"], () =>
          UdpTransport.layer({ host: "0.0.0.0", port: 0, advertise: "127.0.0.1:0" })
        )
        const moved = a.address.replace("127.0.0.1", "127.0.0.2")
        yield* a.swim.setAddress(moved)
        yield* eventually(Effect.map(b.calls.addressOf("a"), (address) => address === moved))
        // Round trips are forgotten with the old address, so this one was answered at the new one.
        yield* eventually(Effect.map(b.swim.rtt("a"), (trip) => trip !== undefined))
        assert.deepStrictEqual(yield* statesOf(b), { a: "alive", b: "alive" })
        for (const address of ["nowhere", "0.0.0.0:7946"]) {
          const error = yield* Effect.flip(a.swim.setAddress(address))
          assert.include(error.message, `${address} is not an address`)
        }
      })
    )
  )
})
