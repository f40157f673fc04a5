/** Operations whose agents die, and operations that are cancelled. */
import type { Reachability } from "@coterie/membership"
import { assert, describe, it } from "@effect/vitest"
import { Effect, Fiber } from "effect"

import { eventually } from "../../swimFleet.ts"
import { makeFleet, quietly } from "./fleet.ts"

const three = ["n1", "n2", "n3"] as const

const startAll = Effect.fnUntraced(function* (voters: Array<string>, members: Array<string>) {
  const fleet = yield* makeFleet(voters, members)
  const ids = [...new Set([...voters, ...members])]
  const agents = yield* Effect.forEach(ids, (id) => fleet.start(id), { concurrency: 5 })
  const agent = (id: string) => agents.find((one) => one.id === id) ?? assert.fail(`no agent ${id}`)
  for (const { run, until } of agents) {
    yield* eventually(run("members"), (said) => said.match(/alive/g)?.length === ids.length)
    yield* until("decommission", /^0: /)
  }
  const { leader = "" } = yield* agent("n1").election.leadership
  const followers = ids.filter((id) => id !== leader).map(agent)
  return { ...fleet, agent, leader: agent(leader), followers }
})

const openCircuit = ({ reachability }: { reachability: Reachability["Service"] }, peer: string) =>
  Effect.replicateEffect(Effect.ignore(reachability.guard(peer, Effect.fail("lost"))), 5)

// Not beside the other cases: the request waits only 10 s for an election, whose bids time out while two dozen agents share this event loop.
describe("a leader that dies", () => {
  it.live("leaves a request that it was answering to the next leader", () =>
    Effect.gen(function* () {
      const { cutOff, engine, followers, leader } = yield* startAll([...three], [...three])
      const [asked = assert.fail()] = followers
      engine.state.hangsOnce = true
      const check = yield* Effect.forkChild(asked.run(`replace ${leader.id} --with n9 --host n9 --dry-run`))
      yield* eventually(
        Effect.sync(() => engine.state.hung),
        (hung) => hung === leader.id
      )
      cutOff(leader.id)
      assert.match(yield* Fiber.join(check), /^0: [^]*promote n9/)
    }).pipe(quietly)
  )
})

describe.concurrent("an agent that dies", () => {
  it.live("counts as dead at once, though membership lists it as alive and its circuit is open", () =>
    Effect.gen(function* () {
      const { cutOff, followers, leader } = yield* startAll([...three], [])
      const [dead = assert.fail(), other = assert.fail()] = followers
      cutOff(dead.id)
      yield* openCircuit(leader, dead.id)
      assert.match(yield* leader.run(`decommission ${dead.id} --dead --dry-run`), /^0: [^]*warning: .*only 2 voters/)
      assert.match(
        yield* leader.run(`decommission ${other.id}`),
        new RegExp(`^5: .*\nblocked: .* only 1 of the agents' 3 voters would be left; start ${dead.id} [^\n]*$`)
      )

      yield* leader.until("status", new RegExp(`agent ${dead.id} is dead \\[agent.down]\n  start it`))
      assert.match(yield* other.run(`decommission ${dead.id} --dead`), /is decommissioned\n/)
      const status = yield* other.until("status", /^(?![^]*(leaving|dead))/)
      assert.notMatch(status, /start it|still a listed voter/)
      assert.deepStrictEqual(yield* leader.election.quorum, { alive: 2, needed: 2, present: true })
      assert.notInclude(yield* leader.run("why leader"), dead.id)
    }).pipe(quietly)
  )

  it.live("while it carries a step leaves the step to another one, whose circuit may be open", () =>
    Effect.gen(function* () {
      const { agent, cutOff, engine } = yield* startAll(["n1"], ["n2", "n3", "n4"])
      const n1 = agent("n1")
      for (const id of ["n2", "n3", "n4"]) yield* openCircuit(n1, id)
      assert.match(yield* n1.run("replace n4 --with n9 --host n9 --detach"), /^0: /)
      yield* n1.until("decommission", /start n9 now/)
      engine.state.hangsOnce = true
      cutOff(
        yield* eventually(
          Effect.sync(() => engine.state.hung),
          Boolean
        )
      )
      engine.setRunning("n9", true)
      // The call's own timeout is 45 s.
      yield* Effect.timeout(n1.until("decommission", /n9 has replaced n4/), "43 seconds")
      assert.strictEqual(engine.listed(), "n2 n3 n9")
    }).pipe(quietly)
  )
})

describe.concurrent("a replacement", () => {
  const replace = "replace n2 --with n9 --host n9"

  it.live("can be cancelled before each of its steps: a learner goes, a voter stays, and the drain ends", () =>
    Effect.gen(function* () {
      const { engine, start } = yield* makeFleet(["n1"], ["n2", "n3", "n4"])
      const n1 = yield* start("n1")
      const n2 = yield* start("n2")
      const before = { ...engine.state }
      for (const [putsOff, waitsFor, left] of [
        ["Admit", /"add n9 as a learner"/, "n2 n3 n4"],
        ["", /start n9 now/, "n2 n3 n4"],
        ["Promote n9", /"promote n9"/, "n2 n3 n4"],
        ["TransferLeadership n9", /"hand leadership to n9"/, "n2 n3 n4 n9"],
        ["Remove n2", /"remove n2"/, "n2 n3 n4 n9"]
      ] as const) {
        Object.assign(engine.state, before, { putsOff })
        yield* n1.until(`${replace} --detach`, /^0: [^]*replacing n2/)
        if (putsOff.includes(" ")) {
          yield* n1.until("decommission", /start n9 now/)
          engine.setRunning("n9", true)
        }
        yield* n1.until("decommission", waitsFor)
        assert.include(yield* n1.run("drain"), "drained: n2")
        const said = yield* n2.run("replace n2 --cancel")
        assert.match(said, /^0: [^]*replacing n2 with n9 is cancelled/)
        assert.notInclude(said, "start n9 now")
        assert.strictEqual(engine.listed(), left, putsOff)
        assert.notInclude(yield* n1.run("drain"), "drained: n2")
      }
    }).pipe(quietly)
  )

  it.live("leaves the old node drained only while its agent runs", () =>
    Effect.gen(function* () {
      const { agent, cutOff, engine, reconnect } = yield* startAll(["n1"], ["n2", "n3", "n4"])
      const n1 = agent("n1")
      yield* n1.until(`${replace} --detach`, /^0: /)
      yield* n1.until("decommission", /start n9 now/)
      engine.setRunning("n9", true)
      yield* n1.until("decommission", /n9 has replaced n2/)
      assert.include(yield* n1.run("drain"), "drained: n2")
      cutOff("n2")
      yield* n1.until("drain", /no node is drained/)
      assert.notMatch(yield* n1.run("status"), /drained/)
      reconnect()
      yield* n1.until("drain", /drained: n2/)
    }).pipe(quietly)
  )

  it.live("of a member by its own name asks first to point the agent beside it elsewhere", () =>
    Effect.gen(function* () {
      const { engine, start } = yield* makeFleet(["n1"], ["n2", "n3", "n4"])
      const n1 = yield* start("n1", { member: "n2" })
      yield* n1.until(
        `${replace} --dry-run`,
        /1\. point backend.url of the agent n1 at a member that stays.*\n +2\. stop/
      )

      engine.state.hasQuorum = false
      assert.match(
        yield* n1.run("decommission n1 --dead"),
        /^5: .*\nblocked: the cluster cannot be read .*if it has lost its quorum(?![^]*leave --dead out)/
      )
    }).pipe(quietly)
  )

  it.live("of an agent is refused while it reaches no member, and a member has no agent", () =>
    Effect.gen(function* () {
      const { engine, start } = yield* makeFleet(["n1"], ["n1", "m2"])
      const n1 = yield* start("n1")
      yield* start("n2", { member: "m2" })
      Object.assign(engine.state.members[1] ?? {}, { id: "m3", name: "m3" })
      yield* n1.until("decommission n2 --dry-run", /^5: .*n2 reaches no member of the cluster, and may belong to m3/)
    }).pipe(quietly)
  )

  it.live("whose old member dies says that the start command has changed; a cancel then leaves it out", () =>
    Effect.gen(function* () {
      const { engine, start } = yield* makeFleet(["n1"], ["n1", "n2", "n3"])
      const n1 = yield* start("n1")
      yield* n1.until("replace n2 --with n9 --dry-run", /^5: .*add --host HOST\n.*cannot be planned yet$/)
      yield* n1.run(`${replace} --detach`)
      yield* n1.until("decommission", /start n9 now/)
      const printed: Array<string> = []
      const untilPrinted = (pattern: RegExp) =>
        eventually(
          Effect.sync(() => printed.join("\n")),
          (text) => pattern.test(text)
        )
      const watching = yield* Effect.forkChild(n1.run(replace, printed))
      yield* untilPrinted(/engine n1 n2 n3 n9/)
      engine.setRunning("n2", false)
      yield* n1.run(`${replace} --dead --detach`)
      yield* untilPrinted(/earlier start command is out of date\nstart n9 now:\n +engine n1 n3 n9/)
      yield* Fiber.interrupt(watching)
      yield* untilPrinted(/the operation goes on/)

      assert.match(yield* n1.run("replace n2 --cancel"), /^0: [^]*n2 is decommissioned\n/)
      assert.strictEqual(engine.listed(), "n1 n3")
      assert.include(yield* n1.run("decommission"), "1. stop the old member n2")
    }).pipe(quietly)
  )
})
