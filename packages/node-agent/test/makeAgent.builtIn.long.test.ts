import { InMemoryGroups } from "@coterie/election"
import { makeSwimMemoryNetwork } from "@coterie/membership/testing"
import { HttpTransport } from "@coterie/membership/transport/http"
import { assert, describe, it } from "@effect/vitest"
import { Context, Effect, Exit, Layer, References, Schedule, Scope } from "effect"

import { newSwimKey } from "../src/config/sections/swimKey.ts"
import { configFrom } from "./AgentConfig.ts"
import { type AgentParts, AgentServices, builtInAgent } from "./builtInAgent.ts"
import { freePorts } from "./e2e/AgentProcess.ts"
import { temporaryFolder } from "./temporaryFolder.ts"

const swimKey = newSwimKey()

type Configuration = Parameters<typeof configFrom>[0]

/** The services of an agent with this configuration, for the time of the test. */
const servicesOf = (configuration: Partial<Configuration>, parts: Omit<AgentParts, "config"> = {}) =>
  Effect.gen(function* () {
    const config = yield* Effect.orDie(
      configFrom({
        cluster: "test",
        node: { id: "n1", stateFolder: yield* temporaryFolder },
        api: { ops: "127.0.0.1:0" },
        peer: { listen: "127.0.0.1:0" },
        ...configuration
      })
    )
    return Context.get(yield* Layer.build(builtInAgent({ config, ...parts })), AgentServices)
  }).pipe(Effect.provideService(References.MinimumLogLevel, "None"))

const failureOf = (...args: Parameters<typeof servicesOf>) => Effect.flip(servicesOf(...args))

const engine = InMemoryGroups.layerNode("r1").pipe(
  Layer.provide(InMemoryGroups.layer({ groups: { g: { leader: "r1", voters: ["r1", "r2"] } } }))
)

describe("an agent has", () => {
  it.live("membership and an election, and no more, unless there is an engine", () =>
    Effect.gen(function* () {
      const { consensusGroups, election, locality, membership } = yield* servicesOf({})
      assert.strictEqual(membership.self, "n1")
      assert.isDefined(election)
      assert.deepStrictEqual([consensusGroups, locality], [undefined, undefined])
    })
  )
  it.live("leader locality beside an engine, unless it is off", () =>
    Effect.gen(function* () {
      const on = yield* servicesOf({ locality: { interval: "3m" } }, { consensusGroups: engine })
      assert.strictEqual(on.locality?.options.mode, "advise")
      assert.strictEqual(on.consensusGroups?.engine, "memory")
      const off = yield* servicesOf({ locality: { enabled: false } }, { consensusGroups: engine })
      assert.isUndefined(off.locality)
    })
  )
  it.live("no election when that is off", () =>
    Effect.map(servicesOf({ election: { strategy: "none" } }), ({ election }) => assert.isUndefined(election))
  )
  it.live("listed members that are never contacted when membership is static", () =>
    Effect.gen(function* () {
      const { membership } = yield* servicesOf({
        membership: { mode: "static", peers: [{ id: "n2", address: "http://127.0.0.1:1" }] },
        election: { strategy: "none" }
      })
      const members = yield* membership.members
      assert.deepStrictEqual(
        members.map(({ id, state }) => [id, state]),
        [
          ["n1", "alive"],
          ["n2", "alive"]
        ]
      )
    })
  )
  it.live("SWIM with its keys when that is the mode, over a network that code gives", () =>
    Effect.gen(function* () {
      const network = yield* makeSwimMemoryNetwork
      const folder = yield* temporaryFolder
      const start = (id: string) =>
        servicesOf(
          {
            node: { id, stateFolder: folder },
            membership: { keys: [swimKey], peers: [{ id: "n1", address: "127.0.0.1:1" }] }
          },
          { swimTransport: network.layer(`127.0.0.1:${id.slice(1)}`) }
        )
      const { keyring } = yield* start("n1")
      const { election, membership, swim } = yield* start("n2")
      assert.deepInclude(yield* eventually(swim?.health ?? Effect.die("no SWIM"), ({ phase }) => phase === "member"), {
        isolated: false
      })
      yield* eventually(membership.members, ({ length }) => length === 2)
      yield* eventually(election?.leadership ?? Effect.die("no election"), ({ leader }) => leader === "n1")
      assert.isFalse(yield* election?.isLeader ?? Effect.succeed(true), "a node without a vote does not lead")
      assert.lengthOf(yield* keyring?.list ?? Effect.succeed([]), 2)
    })
  )
})

describe("an agent that stops without a drain", () => {
  it.live("hands leadership over first, long before its lease would have run out", () =>
    Effect.gen(function* () {
      const ids = ["n1", "n2", "n3"]
      const ports = yield* Effect.promise(() => freePorts(ids.length))
      const peers = ids.map((id, index) => ({ id, address: `http://127.0.0.1:${ports[index]}` }))
      // The agents write there until they have stopped, so it must outlast them.
      const stateFolder = yield* temporaryFolder
      const start = (index: number) =>
        Effect.gen(function* () {
          const scope = yield* Effect.acquireRelease(Scope.make(), (made) => Scope.close(made, Exit.void))
          const services = yield* Effect.provideService(
            servicesOf({
              node: { id: ids[index], stateFolder },
              peer: { listen: `127.0.0.1:${ports[index]}` },
              membership: { interval: "100ms", deadAfter: "20s", peers },
              // Without a handover, nobody would lead before the test's timeout.
              election: { lease: "10m" }
            }),
            Scope.Scope,
            scope
          )
          return { services, scope }
        })
      const nodes = [yield* start(0), yield* start(1), yield* start(2)]
      const whoLeads = Effect.map(
        Effect.suspend(() => Effect.forEach(nodes, ({ services }) => services.election.isLeader)),
        (leads) => nodes.find((_, index) => leads[index] === true)
      )
      const old = yield* eventually(whoLeads, (node) => node !== undefined)
      if (old === undefined) return assert.fail("nobody leads")
      for (const { services } of nodes)
        yield* eventually(services.election.leadership, ({ leader }) => leader !== undefined)
      yield* Scope.close(old.scope, Exit.void)
      assert.notStrictEqual(yield* eventually(whoLeads, (node) => node !== undefined), old)
    })
  )
})

/** Polls until the value satisfies the condition; the test's own timeout ends it otherwise. */
const eventually = <A>(poll: Effect.Effect<A>, satisfies: (value: A) => boolean) =>
  Effect.repeat(poll, { schedule: Schedule.spaced("10 millis"), until: satisfies })

describe("an agent that cannot start names the key to change:", () => {
  it.live("a rebalancer without a placement", () =>
    Effect.map(failureOf({ rebalancer: { enabled: true } }), ({ key }) => assert.strictEqual(key, "rebalancer.enabled"))
  )
  it.live("a password file, which only loadConfig reads", () =>
    Effect.map(
      failureOf({
        backend: { kind: "rqlite", url: "http://127.0.0.1:4001", username: "u", password_file: "p" }
      }),
      ({ key }) => assert.strictEqual(key, "backend.password_file")
    )
  )
  it.live("the key of echoes in a file, which only loadConfig reads", () =>
    Effect.map(
      failureOf(
        { locality: { probe: "udp", probeKey_file: "k" }, peer: { listen: "127.0.0.1:1" } },
        { consensusGroups: engine, heartbeatTransport: HttpTransport.layer() }
      ),
      ({ key }) => assert.strictEqual(key, "locality.probeKey_file")
    )
  )
  it.live("the file of keys, which only loadConfig reads", () =>
    Effect.map(failureOf({ membership: { keys_file: "k", peers: [{ id: "n1" }] } }), ({ key }) =>
      assert.strictEqual(key, "membership.keys_file")
    )
  )
  it.live("a certificate that is not there", () =>
    Effect.map(
      failureOf({ backend: { kind: "rqlite", url: "https://127.0.0.1:4001", tls: { ca: "gone.pem" } } }),
      ({ message }) => assert.strictEqual(message, "backend.tls.ca: gone.pem cannot be read: there is no such file")
    )
  )
})
