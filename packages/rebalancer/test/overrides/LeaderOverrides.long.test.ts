import { mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"

import {
  Election,
  FilePromiseStore,
  HeartbeatLeaseTransport,
  LeaderNote,
  LeadershipLost,
  LeaseElection,
  LeasedQuorumElection,
  LeaseStore,
  StoreNote,
  VotersNote
} from "@coterie/election"
import { HeartbeatMembership, VersionedDocument } from "@coterie/membership"
import { skippable } from "@coterie/membership/testing"
import { makeMemoryNetwork } from "@coterie/membership/testing"
import { withVirtualTime } from "@coterie/tools-engines"
import { assert, describe, it } from "@effect/vitest"
import {
  Cause,
  Clock,
  Context,
  Effect,
  Exit,
  Fiber,
  Layer,
  Option,
  References,
  Schedule,
  Schema,
  Scope,
  Stream
} from "effect"

import { LeaderOverrides } from "../../src/overrides/LeaderOverrides.ts"
import { Overrides } from "../../src/overrides/Overrides.ts"
import { overridesContract } from "../../src/testing/index.ts"

const ids = ["a", "b", "c"] as const

/** The test's clock, with another time of day. */
const withClockAhead = (millis: number) =>
  Effect.updateService(Clock.Clock, (clock) => {
    const now = () => clock.currentTimeMillisUnsafe() + millis
    const shifted = { currentTimeMillisUnsafe: now, currentTimeMillis: Effect.sync(now) }
    return Object.assign(Object.create(clock), shifted)
  })

/** Three agents in memory, whose disks outlive them; each can be stopped and started again. */
const makeCluster = Effect.gen(function* () {
  const folder = yield* Effect.acquireRelease(
    Effect.sync(() => mkdtempSync(join(tmpdir(), "coterie-decisions-"))),
    (path) => Effect.sync(() => rmSync(path, { recursive: true, force: true }))
  )
  const network = yield* makeMemoryNetwork
  const outer = yield* Effect.scope
  const peers = ids.map((id) => ({ id, address: id }))
  const membershipOf = (self: string) =>
    HeartbeatMembership.layer({
      cluster: "test",
      self,
      peers,
      interval: "100 millis",
      deadAfter: "1 second"
    }).pipe(Layer.provide(network.layer(self)))
  const start = Effect.fnUntraced(function* (self: string, aheadMillis: number = 0) {
    const scope = yield* Scope.fork(outer)
    const election = LeasedQuorumElection.layer({ lease: "2 seconds", defer: "50 millis" }).pipe(
      Layer.provide([HeartbeatLeaseTransport.layer, FilePromiseStore.layer(join(folder, self, "promise.json"))])
    )
    const services = yield* LeaderOverrides.layer.pipe(
      Layer.provide(VotersNote.layer({ file: join(folder, self, "decisions.json") })),
      Layer.provideMerge(election),
      Layer.provide(membershipOf(self)),
      Layer.buildWithScope(scope),
      withClockAhead(aheadMillis)
    )
    return {
      decisions: Context.get(services, Overrides),
      election: Context.get(services, Election),
      pause: (millis: number) =>
        Effect.flatMap(Clock.currentTimeMillis, (now) =>
          Context.get(services, Overrides).decide({ _tag: "pause", untilMillis: now + millis })
        ).pipe(withClockAhead(aheadMillis)),
      stop: Scope.close(scope, Exit.void)
    }
  })
  return { membershipOf, start, startAll: Effect.forEach(ids, (id) => start(id)) }
})

type Agent = Effect.Success<ReturnType<Effect.Success<typeof makeCluster>["start"]>>

const leaderOf = (agents: ReadonlyArray<Agent>) =>
  Effect.filter(agents, ({ election }) => election.isLeader).pipe(
    Effect.repeat({ until: ([leader]) => leader !== undefined, schedule: Schedule.spaced("10 millis") }),
    Effect.map(([leader]) => leader ?? assert.fail("no leader"))
  )

const firstTold = ({ decisions }: Agent) => Effect.map(Stream.runHead(decisions.changes), Option.getOrThrow)

const quietly = Effect.provideService(References.MinimumLogLevel, "None")

/** An agent on its own beside a store. */
const besideLease = Effect.flatMap(makeMemoryNetwork, (network) =>
  LeaderOverrides.layer.pipe(
    Layer.provide(StoreNote.layer()),
    Layer.provide(LeaseElection.layer({ self: "a" })),
    Layer.provide(LeaseStore.layerMemory),
    Layer.provide(HeartbeatMembership.layer({ cluster: "test", self: "a", peers: [] })),
    Layer.provide(network.layer("a")),
    Layer.build
  )
)

const places = {
  "in memory": Layer.build(Overrides.layerMemory),
  "beside a lease": besideLease,
  "on the voters' disks": makeCluster.pipe(
    Effect.flatMap(({ startAll }) => startAll),
    Effect.flatMap(leaderOf),
    Effect.map(({ decisions }) => Context.make(Overrides, decisions))
  )
}

for (const [place, made] of Object.entries(places)) {
  describe(`Overrides ${place}`, () => {
    for (const { name, run } of overridesContract) {
      it.effect(name, ({ skip }) =>
        quietly(Effect.flatMap(made, (context) => Effect.provideContext(skippable(run, skip), context))).pipe(
          withVirtualTime
        )
      )
    }
  })
}

describe("decisions on the voters' disks", () => {
  it.effect("reach every node whole, in the document that 2.0 reads too", () =>
    Effect.gen(function* () {
      const { membershipOf, start } = yield* makeCluster
      const agents = [yield* start("a"), yield* start("b")]
      // The first election needs c too.
      const third = yield* start("c")
      yield* leaderOf([...agents, third])
      yield* third.stop
      const document = yield* VersionedDocument.make({
        name: "decisions-full",
        schema: Schema.Json,
        initial: { value: null, version: 0 }
      }).pipe(Effect.provideContext(yield* Layer.build(membershipOf("c"))))
      const { decisions } = yield* leaderOf(agents)
      yield* decisions.decide({ _tag: "drain", node: "c", servers: ["s1"], by: "ann" })
      const decided = yield* decisions.decide({ _tag: "drainServers", node: "c", servers: ["s1", "s2"] })

      const { value } = yield* Effect.repeat(document.current, {
        until: ({ version }) => version === decided.version,
        schedule: Schedule.spaced("10 millis")
      })
      assert.deepStrictEqual(value, decided)
      for (const agent of agents)
        yield* Stream.runHead(
          Stream.filter(agent.decisions.changes, ({ drainedServers }) => drainedServers?.[0]?.servers.length === 2)
        )
    }).pipe(quietly, withVirtualTime)
  )

  it.effect("are made at any node, known at all, and hold under the next leader and after a restart of all", () =>
    Effect.gen(function* () {
      const { startAll } = yield* makeCluster
      const agents = yield* startAll
      const leader = yield* leaderOf(agents)
      const followers = agents.filter((agent) => agent !== leader)
      const [asked] = followers
      yield* (asked ?? leader).decisions.decide({ _tag: "drain", node: "x" })
      assert.deepStrictEqual((yield* leader.decisions.read).drained, ["x"])
      for (const { decisions } of agents)
        yield* Stream.runHead(Stream.filter(decisions.changes, ({ drained }) => drained.includes("x")))
      yield* leader.stop
      const next = yield* leaderOf(followers)
      assert.deepStrictEqual((yield* next.decisions.read).drained, ["x"])
      yield* next.decisions.decide({ _tag: "drain", node: "y" })
      for (const agent of followers) yield* agent.stop
      const [again] = yield* startAll
      assert.deepStrictEqual((yield* again.decisions.read).drained, ["x", "y"])
    }).pipe(quietly, withVirtualTime)
  )

  it.effect("are not told as empty after a restart", () =>
    Effect.gen(function* () {
      const { start, startAll } = yield* makeCluster
      const agents = yield* startAll
      for (const agent of agents) assert.deepStrictEqual((yield* firstTold(agent)).drained, [])
      yield* (yield* leaderOf(agents)).decisions.decide({ _tag: "drain", node: "x" })
      for (const agent of agents) yield* agent.stop
      const alone = yield* start("c")
      assert.isTrue(Option.isNone(yield* Effect.timeoutOption(firstTold(alone), "10 seconds")))
      for (const agent of [yield* start("a"), yield* start("b"), alone])
        assert.deepStrictEqual((yield* firstTold(agent)).drained, ["x"])
    }).pipe(quietly, withVirtualTime)
  )

  it.effect("are not to be had from an election without fencing tokens", () =>
    Effect.gen(function* () {
      const layer = LeaderOverrides.layer.pipe(
        Layer.provide([Layer.mock(Election, { self: "a", termsFence: false }), StoreNote.layer()]),
        Layer.provide(LeaseStore.layerMemory),
        Layer.provide(
          HeartbeatMembership.layer({ cluster: "test", self: "a", peers: [] }).pipe(
            Layer.provide((yield* makeMemoryNetwork).layer("a"))
          )
        )
      )
      const exit = yield* Effect.exit(Layer.build(layer))
      assert.include(Exit.isFailure(exit) ? Cause.pretty(exit.cause) : "", "needs an election with fencing tokens")
    }).pipe(quietly, withVirtualTime)
  )
})

describe("a batch", () => {
  const decisions = [
    { _tag: "drain", node: "x" },
    { _tag: "pin", space: "rooms", shard: 1, node: "y" }
  ] as const

  it.effect("whose write was not confirmed is recognized when it is sent again, and stored once", () =>
    Effect.gen(function* () {
      let confirms = false
      const unconfirming = Layer.effect(
        LeaderNote,
        LeaderNote.useSync(({ open }) => ({
          open: Effect.map(open, (note) => ({
            texts: note.texts,
            change: (next) =>
              Effect.tap(note.change(next), (text) => {
                if (confirms || text === "") return Effect.void
                confirms = true
                return new LeadershipLost({ node: "a", term: 1, leader: undefined })
              })
          }))
        }))
      )
      const services = yield* LeaderOverrides.layer.pipe(
        Layer.provide(Layer.provide(unconfirming, LeaderNote.layerMemory)),
        Layer.provide(LeaseElection.layer({ self: "a" })),
        Layer.provide(LeaseStore.layerMemory),
        Layer.provide(HeartbeatMembership.layer({ cluster: "test", self: "a", peers: [] })),
        Layer.provide((yield* makeMemoryNetwork).layer("a")),
        Layer.build
      )
      const decided = yield* Context.get(services, Overrides).decideAll({ decisions, expectedVersion: 0 })
      assert.deepStrictEqual([confirms, decided.version, decided.drained], [true, 2, ["x"]])
    }).pipe(quietly, withVirtualTime)
  )

  it.effect("that does not fit into the note is refused whole", () =>
    Effect.gen(function* () {
      const service = Context.get(yield* besideLease, Overrides)
      yield* service.read
      const many = Array.from({ length: 300 }, (_, index) => ({
        _tag: "drain",
        node: `${index}`.padEnd(128, "x")
      }))
      const refused = yield* Effect.flip(service.decideAll({ decisions: many, expectedVersion: 0 }))
      assert.strictEqual(refused._tag, "DecisionRefused")
      assert.strictEqual((yield* service.read).version, 0)
    }).pipe(quietly, withVirtualTime)
  )
})

const hasVersion = ({ decisions }: Agent, least: number) =>
  Effect.map(Stream.runHead(Stream.filter(decisions.changes, ({ version }) => version >= least)), Option.getOrThrow)
const unpaused = ({ decisions }: Agent, least: number) =>
  Stream.runHead(Stream.filter(decisions.changes, ({ paused, version }) => version >= least && paused === null))

const firstAt = ({ decisions }: Agent) =>
  Effect.forkChild(Effect.map(Stream.runHead(decisions.decisionsMade ?? Stream.empty), Option.getOrThrow))

describe("where the clocks are minutes apart", () => {
  const startApart = Effect.flatMap(makeCluster, ({ start }) =>
    Effect.map(Effect.all([start("a"), start("b", -300_000), start("c", 300_000)]), (agents) => ({
      agents,
      start
    }))
  )

  it.effect("a pause holds at every node, and ends after its time, whichever node was asked", () =>
    Effect.gen(function* () {
      const { agents } = yield* startApart
      for (const asked of agents) {
        const long = yield* asked.pause(120_000)
        for (const agent of agents) {
          assert.isNotNull((yield* hasVersion(agent, long.version)).paused)
          assert.isNotNull((yield* agent.decisions.read).paused)
        }
        const begun = yield* Clock.currentTimeMillis
        const { version } = yield* asked.pause(300)
        for (const agent of agents) yield* unpaused(agent, version)
        assert.isAtLeast((yield* Clock.currentTimeMillis) - begun, 300)
      }
    }).pipe(quietly, withVirtualTime)
  )

  it.effect("the next leader ends a pause, and not early", () =>
    Effect.gen(function* () {
      const { agents } = yield* startApart
      const leader = yield* leaderOf(agents)
      const begun = yield* Clock.currentTimeMillis
      const { version } = yield* leader.pause(3000)
      yield* leader.stop
      for (const agent of agents) if (agent !== leader) yield* unpaused(agent, version)
      assert.isAtLeast((yield* Clock.currentTimeMillis) - begun, 3000)
    }).pipe(quietly, withVirtualTime)
  )

  it.effect("a node reports the decisions made since its start, and no earlier ones", () =>
    Effect.gen(function* () {
      const { agents, start } = yield* startApart
      const leader = yield* leaderOf(agents)
      const follower = agents.find((agent) => agent !== leader) ?? assert.fail()
      const early = yield* Effect.forEach(agents, firstAt)
      yield* leader.decisions.decide({ _tag: "drain", node: "x" })
      for (const first of early) assert.deepStrictEqual(yield* Fiber.join(first), { _tag: "drain", node: "x" })
      yield* follower.stop
      const restarted = yield* start(follower.election.self, -600_000)
      const late = yield* firstAt(restarted)
      yield* hasVersion(restarted, 1)
      yield* leader.decisions.decide({ _tag: "drain", node: "y" })
      assert.deepStrictEqual(yield* Fiber.join(late), { _tag: "drain", node: "y" })
    }).pipe(quietly, withVirtualTime)
  )
})
