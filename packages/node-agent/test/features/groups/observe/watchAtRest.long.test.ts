/**
 * Twenty agents over SWIM, three of them beside an engine. They say little at rest, and still learn of each change
 * soon.
 */
import { ConsensusGroups, InMemoryGroups } from "@coterie/election"
import { SwimTransport } from "@coterie/membership"
import { makeSwimMemoryNetwork } from "@coterie/membership/testing"
import { assert, it } from "@effect/vitest"
import { Context, Effect, Exit, Fiber, Layer, Metric, Random, References, Scope } from "effect"
import { TestClock } from "effect/testing"

import type { Status } from "../../../../src/runtime/status/Status.ts"
import { configFrom } from "../../../AgentConfig.ts"
import { findProblems } from "../../../builtIn.ts"
import { AgentServices, builtInAgent } from "../../../builtInAgent.ts"
import { temporaryFolder } from "../../../temporaryFolder.ts"

const voters = ["n1", "n2", "n3"]
const ids = Array.from({ length: 20 }, (_, index) => `n${index + 1}`)
const addressOf = (id: string) => `127.0.0.1:${id.slice(1)}`

const pass = (seconds: number) =>
  Effect.replicateEffect(TestClock.adjust("100 millis"), seconds * 10, { discard: true })

/** A scope that lets time pass while it closes, as agents say goodbye for a while. */
const fleetScope = Effect.acquireRelease(Scope.make("parallel"), (scope) =>
  Effect.gen(function* () {
    const closing = yield* Effect.forkChild(Scope.close(scope, Exit.void))
    while (closing.pollUnsafe() === undefined) yield* pass(1)
  })
)

const startFleet = Effect.gen(function* () {
  const network = yield* makeSwimMemoryNetwork
  const stateFolder = yield* temporaryFolder
  const groups = InMemoryGroups.layer({ groups: { db: { leader: "n1", voters } } })
  const world = Context.get(yield* Layer.build(groups), InMemoryGroups)
  const scope = yield* fleetScope
  const sent = { packetsOfLeader: 0 }
  const agents: Array<AgentServices["Service"] & { readonly services: Context.Context<Status> }> = []
  for (const id of ids) {
    const config = yield* configFrom({
      cluster: "test",
      node: { id, stateFolder },
      api: { ops: "127.0.0.1:0" },
      peer: { listen: "127.0.0.1:0" },
      membership: { seeds: [addressOf("n1")], plaintext: true, peers: voters.map((id) => ({ id })) }
    })
    const counting = Effect.map(network.endpoint(addressOf(id)), (endpoint) =>
      SwimTransport.of({
        ...endpoint,
        send: (to, packet) => {
          if (id === "n1") sent.packetsOfLeader++
          endpoint.send(to, packet)
        }
      })
    )
    const agent = builtInAgent({
      config,
      swimTransport: Layer.effect(SwimTransport, counting),
      ...(voters.includes(id) ? { consensusGroups: Layer.succeed(ConsensusGroups, world.at(id)) } : {})
    }).pipe(Layer.provide(Layer.succeed(Metric.MetricRegistry, new Map())))
    const services = yield* Layer.buildWithScope(agent, yield* Scope.fork(scope))
    agents.push({ ...Context.get(services, AgentServices), services })
  }
  const allTold = Effect.fnUntraced(function* (text: string) {
    for (const { events, membership } of agents) {
      const recent = yield* events.recent({ limit: 100, maxAgeMillis: 10_000 })
      assert.include(JSON.stringify(recent), text, membership.self)
    }
  })
  return { agents, allTold, sent, world }
})

it.effect("agents at rest send few packets, and all tell of a fault or a new leader within 10 s", () =>
  Effect.gen(function* () {
    const { agents, allTold, sent, world } = yield* startFleet
    yield* pass(60)
    sent.packetsOfLeader = 0
    yield* pass(20)
    assert.isBelow(sent.packetsOfLeader / 20, 10, "6 a second are pings, beats of voters, and their answers")

    yield* world.kill("n3")
    const asked = yield* Effect.forkChild(
      Effect.delay(
        Effect.forEach(agents, ({ services }) => findProblems(services)),
        "1100 millis"
      )
    )
    yield* pass(10)
    for (const problems of yield* Fiber.join(asked)) assert.match(problems.join(), /n3 does not answer/)
    yield* allTold("n3 does not answer")

    // Nobody asks from here on.
    yield* world.resume("n3")
    yield* pass(10)
    yield* allTold("over: n3 does not answer")
    yield* world.elect("db", "n2")
    yield* pass(10)
    yield* allTold("n2 leads group db")
    yield* world.hang("n1")
    yield* pass(10)
    yield* allTold("n1 does not answer")
  }).pipe(Effect.scoped, Effect.provideService(References.MinimumLogLevel, "None"), Random.withSeed("rest"))
)
