// @effect-diagnostics effectFnImplicitAny:off missingEffectContext:off
/** Each refusal of the executor, through each command and loop that hands a group over. */
import { GroupMembers, InMemoryGroups, Unavailable } from "@coterie/election"
import { makeSwimMemoryNetwork } from "@coterie/membership/testing"
import { assert, describe, it } from "@effect/vitest"
import { Context, Effect, Latch, Layer, Schema, Stdio } from "effect"
import { Command } from "effect/cli"

import { commandLine } from "../../../src/commandLine/commandLine.ts"
import { ApiServer, defineEngine, defineFeature, makeAgent, required } from "../../../src/compose.ts"
import { newSwimKey } from "../../../src/config/sections/swimKey.ts"
import { HandOverFailed } from "../../../src/engines/HandOver.ts"
import { removerOn } from "../../../src/engines/valkey/removal.ts"
import { builtInFeatures } from "../../../src/features/builtIn.ts"
import { Turns } from "../../../src/features/drain/Turns.ts"
import { runCommand } from "../../cli/localityFleet.ts"
import { groupOf, readingOf } from "../../support/engineReadings.ts"
import { stopTogether } from "../../swimFleet.ts"
import { temporaryFolder } from "../../temporaryFolder.ts"
import { coterie } from "../decommission/fleet.ts"
import { makeFleet, quickly, until } from "../replicas/fleet.ts"

const names = ["n1", "n2", "n3"]
const successors = ["n2", "n3"]

/** `raft` has a driver of groups. `ranks` chooses its successors, as Sentinel does. `cluster` has Valkey's removal. */
type Kind = "raft" | "ranks" | "cluster"

/** Only the agent knows of this move of slots: the servers show none. */
const movingPrimaries = {
  noun: "shard",
  open: () => {
    const reading = { groups: [], wanted: Effect.succeed([]) }
    return Effect.succeed({
      fresh: Effect.succeed(reading),
      latest: () => reading,
      exclusively: () => new HandOverFailed({ kind: "notNow", reason: "blocked", detail: "slots are moving" })
    })
  }
}

/** n1 leads from far away. All ports of the engine send a handover to `sent`, and then wait for `answered`. */
const makeEngine = Effect.fnUntraced(function* (
  kind: Kind,
  {
    failsTransfers = false,
    isBetweenJobs = false,
    movingSlots,
    ...fault
  }: { failsTransfers?: boolean; isBetweenJobs?: boolean; movingSlots?: string }
) {
  const options = {
    groups: { default: { leader: "n1", voters: names } },
    rtt: (...ends) => (ends.includes("n1") ? 256 : 20)
  }
  const world = Context.get(yield* Layer.build(InMemoryGroups.layer(options)), InMemoryGroups)
  const failure = { _tag: "Fails", reason: new Unavailable({ detail: "no route" }) }
  if (failsTransfers) yield* Effect.replicateEffect(world.script("default", failure), 100)
  const leader = Effect.map(world.leadership("default"), (now) => now.leader)
  const answered = Latch.makeUnsafe(true)
  const sent = []
  const send = (to) => Effect.suspend(() => (sent.push(to), Effect.andThen(answered.await, world.elect("default", to))))
  const inspect = () =>
    Effect.map(world.leadership("default"), ({ leader: now, term }) => {
      const group = { ...groupOf("default", { n1: "current", n2: "current", n3: "current" }), leader: now }
      if (kind !== "raft") Object.assign(group, { rule: "promotion", term })
      if (kind === "ranks") for (const copy of group.copies) copy.rank = { n1: 20, n2: 10, n3: 30 }[copy.member]
      return {
        ...readingOf(
          names.map((name) => ({ name, aliases: [name] })),
          group
        ),
        ...fault
      }
    })
  const members = names.map((name) => ({
    id: name,
    name,
    peerAddress: `${name}:1`,
    clientAddress: `${name}:2`,
    silentMillis: 0,
    isVoter: true,
    answers: true,
    isCaughtUp: true
  }))
  const servers = Effect.map(leader, (now) =>
    names.map((id) => {
      const others = names.filter((other) => other !== id)
      const role = id === now ? { slots: 16_384 } : { slots: 0, primaryId: now, isInSync: true }
      return Object.assign(role, { id, address: id, answers: true, knows: others, shardPeers: others })
    })
  )
  const removal = Effect.succeed({
    ...removerOn(
      { read: () => servers, send: ({ at, command }) => (command === "CLUSTER FAILOVER" ? send(at[0]) : Effect.void) },
      { inspect: inspect(), movingSlots: Effect.succeed(movingSlots) }
    ),
    resolve: () => Effect.succeed({ servers: ["n1"], isWholeShard: false, seeds: [] })
  })
  const memory = defineEngine({
    keys: { member: required(Schema.String, "The member beside this agent.") },
    address: {
      schemes: { memory: { isSecure: false, port: 1 } },
      configFor: () => ({ member: "n1" })
    },
    primaries: isBetweenJobs ? movingPrimaries : undefined,
    open: ({ member }) =>
      Effect.succeed({
        inspect,
        handOver: { choosesSuccessor: kind === "ranks", run: ({ to }) => Effect.as(send(to), to) },
        removal: kind === "cluster" ? removal : undefined,
        groups:
          kind === "ranks"
            ? undefined
            : {
                ...world.at(member),
                transferLeadership: (group, to) =>
                  Effect.flatMap(leader, (now) =>
                    now === member && !failsTransfers
                      ? Effect.as(send(to), { _tag: "Moved", leader: to, term: 2 })
                      : world.at(member).transferLeadership(group, to)
                  )
              }
      }),
    members: ({ member: self }) =>
      Layer.succeed(GroupMembers, {
        engine: "memory",
        list: Effect.succeed(kind === "raft" ? ["default"] : []),
        read: () =>
          Effect.map(leader, (now) => ({
            reading: { group: "default", self, leader: now, members, joinsAs: "learner" },
            send: (change) =>
              Effect.as(change._tag === "TransferLeadership" ? send(change.member) : Effect.void, { _tag: "Accepted" })
          }))
      })
  })
  return { answered, sent: Effect.succeed(sent), feature: defineFeature({ name: "memory", engines: { memory } }) }
})

/** The agents are paused, so that placement waits for `resume`. */
const startAgents = Effect.fnUntraced(function* (
  { kind = "raft", mode = "advise" }: { kind?: Kind; mode?: string },
  fault = {}
) {
  const network = yield* makeSwimMemoryNetwork
  const stateFolder = yield* temporaryFolder
  const together = yield* stopTogether
  const engine = yield* makeEngine(kind, fault)
  const program = makeAgent([...builtInFeatures, engine.feature])
  const keys = [newSwimKey()]
  const start = Effect.fnUntraced(function* (id: string) {
    const config = yield* program.configFrom({
      cluster: "test",
      node: { id, stateFolder },
      api: { ops: "127.0.0.1:0" },
      peer: { listen: "127.0.0.1:0" },
      membership: { mode: "swim", seeds: ["127.0.0.1:3"], keys },
      election: { voters: ["n3"] },
      backend: { kind: "memory", member: id },
      locality: { mode, interval: "2s", settle: "0s", persistence: "0s" },
      primaries: { mode, cooldown: "2s" },
      drain: { readinessDelay: "0s" },
      decommission: { enabled: true }
    })
    const swimTransport = network.layer(`127.0.0.1:${id.slice(1)}`)
    return yield* together(Layer.build(program.layer(config, { swimTransport })))
  })
  const n3 = yield* start("n3")
  const run = (line, agent = n3) => coterie(Context.get(agent, ApiServer).url, line)
  yield* until(run("pause"), (said) => said.startsWith("0"))
  yield* start("n2")
  const n1 = yield* start("n1")
  yield* Effect.sleep("5 seconds")
  const request = (method, path, body) =>
    Effect.promise(async () => {
      const init = { method, headers: { "content-type": "application/json" }, body: JSON.stringify(body) }
      return (await fetch(Context.get(n3, ApiServer).url + path, init)).text()
    })
  const beginTurn = Effect.andThen(
    request("POST", "/v1/restart", { runner: "r", nodes: successors }),
    request("PUT", "/v1/restart", {
      runner: "r",
      progress: { done: [], left: successors, inTurn: successors, started: { node: "n2" } }
    })
  )
  return { ...engine, beginTurn, n1, request, run, turns: Context.get(n3, Turns) }
})

/** A platform on which n1 leads, and one of the four voters is surplus. */
const startPlatform = Effect.fnUntraced(function* (_, { findings = [], unchecked = [] } = {}) {
  const { create, run, says, start, state, steps, storeIntent } = yield* makeFleet("learner", { mode: "act" })
  const others = [...successors, "n4"]
  Object.assign(state, { damaged: [], unchecked })
  create("default", ["n1", ...others])
  state.wanted.set("default", 4)
  yield* start("n1", ...others)
  yield* says("status", /1 group on 4 nodes; nothing is moving/)
  const progress = { done: [], left: others, inTurn: others, started: { node: "n2" } }
  return {
    answered: Latch.makeUnsafe(true),
    sent: Effect.sync(() => steps().filter((step) => step.includes("TransferLeadership"))),
    beginTurn: storeIntent("restart", { isRunning: false, by: "test", progress }),
    run,
    shrink: Effect.map(run("drain n1"), () => {
      if (findings.length > 0) state.damaged = others
      state.wanted.set("default", 3)
    })
  }
})

interface Entrance {
  readonly name: string
  readonly kind?: Kind
  readonly mode?: string
  readonly start?: typeof startPlatform
  readonly accepts?: ReadonlyArray<string>
  readonly begin: (agents: Effect.Success<ReturnType<typeof startAgents>>) => Effect.Effect<string>
}

const entrances: ReadonlyArray<Entrance> = [
  { name: "a transfer at the leader's agent", begin: ({ n1, run }) => run("leader default --transfer n2", n1) },
  { name: "a transfer at another agent", begin: ({ run }) => run("leader default --transfer n2") },
  {
    name: "a restart's transfer",
    begin: ({ request }) => request("POST", "/v1/groups/default/transfer", { to: "n2", isChecked: true }),
    // The command has checked the reading on which it planned.
    accepts: ["damage", "unread"]
  },
  {
    name: "a restart's handover by the session",
    begin: ({ request }) =>
      request("POST", "/v1/restart/hand-over", { title: "group default", to: "n2", dryRun: false })
  },
  { name: "placement", mode: "act", begin: ({ run }) => run("resume") },
  // The node may stop next, and the engine would then elect any voter.
  { name: "a drain", mode: "act", begin: ({ run }) => run("drain n1"), accepts: ["unread"] },
  {
    name: "a decommission",
    begin: ({ run }) => run("decommission n1 --allow-fewer --detach"),
    // No restart can begin while an operation is under way.
    accepts: ["restart"]
  },
  {
    name: "the decommission of a Valkey primary",
    kind: "cluster",
    begin: ({ run }) => run("decommission n1 --allow-fewer --detach"),
    accepts: ["restart"]
  },
  { name: "a failover by hand", kind: "ranks", begin: ({ run }) => run("leader default --transfer n2") },
  {
    name: "a primary's step-down",
    kind: "ranks",
    begin: ({ request }) => request("POST", "/v1/step-down", { node: "n1" })
  },
  { name: "the placement of primaries", kind: "ranks", mode: "act", begin: ({ run }) => run("resume") },
  {
    name: "the move of a leader's replica",
    start: startPlatform,
    begin: ({ shrink }) => shrink,
    // No operator is there to accept an unread fact. A restart waits for the whole move, as the platform's tests show.
    accepts: ["unread", "restart"]
  }
]

const faults = {
  damage: {
    findings: [{ code: "x.data", level: "problem", members: successors, summary: "it differs", impairs: "copy" }]
  },
  unread: { unchecked: [{ what: "the data", needs: "the role root", blocks: { handover: names } }] }
}

const cannotRejoin = (member) => ({
  findings: [{ code: "x.auth", level: "problem", members: [member], summary: "no password", blocksRejoin: true }]
})

describe.each(entrances)("$name", (entrance) => {
  const { accepts = [], begin, start = startAgents } = entrance
  const sentAfter = (agents: Parameters<Entrance["begin"]>[0]) =>
    Effect.andThen(begin(agents), Effect.delay(agents.sent, "15 seconds"))

  it.effect("hands over, names its cause in the history, and keeps a restart of the successor waiting", () =>
    Effect.gen(function* () {
      const agents = yield* start(entrance)
      yield* agents.answered.close
      // A failover cannot be interrupted, so the agents could not stop after a failed assertion.
      yield* Effect.addFinalizer(() => agents.answered.open)
      yield* Effect.forkChild(begin(agents))
      yield* until(agents.sent, ({ length }) => length > 0)
      if (!accepts.includes("restart")) {
        yield* agents.beginTurn
        assert.match(yield* agents.turns.obstacle, /is (moving|failing over) to n[23]$/)
      }
      yield* agents.answered.open
      yield* until(agents.run("history --json"), (said) => /"group": ?"default"[^}]*"cause"/.test(said))
    }).pipe(quickly)
  )

  for (const [name, fault] of Object.entries(faults))
    it.effect(`${accepts.includes(name) ? "accepts" : "refuses"} a reading with the fault "${name}"`, () =>
      Effect.gen(function* () {
        const sent = yield* sentAfter(yield* start(entrance, fault))
        assert.lengthOf(sent, accepts.includes(name) ? 1 : 0)
      }).pipe(quickly)
    )

  it.effect("gives nothing to a node that is being restarted", () =>
    Effect.gen(function* () {
      const agents = yield* start(entrance)
      yield* agents.beginTurn
      assert.isEmpty(yield* sentAfter(agents))
    }).pipe(quickly)
  )
})

it.effect.each([
  { what: "while slots move", sends: 0, fault: { movingSlots: "slot 7 is moving" } },
  { what: "between two jobs of a move of slots", sends: 0, fault: { isBetweenJobs: true } },
  { what: "if another replica could not follow", sends: 0, fault: cannotRejoin("n3") },
  { what: "if only that primary could not follow", sends: 1, fault: cannotRejoin("n1") }
])("the decommission of a Valkey primary sends $sends failovers $what", ({ fault, sends }) =>
  Effect.gen(function* () {
    const { run, sent } = yield* startAgents({ kind: "cluster" }, fault)
    yield* run("decommission n1 --allow-fewer --detach")
    assert.lengthOf(yield* Effect.delay(sent, "15 seconds"), sends)
  }).pipe(quickly)
)

/** Without agents, there are no turns and no history. The restart ends at its command, which fails. */
describe.each([
  { kind: "raft", line: "leader default --transfer n2 --engine memory://127.0.0.1" },
  { kind: "ranks", line: "leader default --transfer n2 --engine memory://127.0.0.1" },
  { kind: "raft", line: "restart n1 --wait 10s --engine memory://127.0.0.1 -- false" },
  { kind: "ranks", line: "restart n1 --wait 10s --engine memory://127.0.0.1 -- false" }
])("coterie $line, on $kind", ({ kind, line }) => {
  for (const [name, fault] of Object.entries({ none: {}, ...faults }))
    it.effect(name === "none" ? "hands over" : `refuses a reading with the fault "${name}"`, () =>
      Effect.gen(function* () {
        const { feature, sent } = yield* makeEngine(kind, fault)
        const words = line.split(" ")
        const args = Stdio.layerTest({ args: Effect.succeed(words) })
        const { err, exit } = yield* runCommand(
          words,
          [],
          Command.provide(commandLine([...builtInFeatures, feature]), args)
        )
        assert.lengthOf(yield* sent, name === "none" ? 1 : 0, `${err} ${String(exit)}`)
      }).pipe(quickly)
    )
})

it.effect.each([
  { what: "handovers keep failing", fault: { failsTransfers: true }, cause: /the last transfer failed: .*no route/ },
  { what: "successors are all damaged", fault: faults.damage, cause: /cannot stand in: it differs/ }
])("the wait for a drain whose $what ends with the cause", ({ cause, fault }) =>
  Effect.gen(function* () {
    const { n1, run } = yield* startAgents({ mode: "act" }, fault)
    const said = yield* Effect.timeout(run("drain n1 --wait", n1), "2 minutes")
    assert.match(said, cause)
    assert.notMatch(said, /^0/)
    if (fault.failsTransfers) assert.match(yield* run("status", n1), /n1 is draining, and cannot hand over/)
  }).pipe(quickly)
)
