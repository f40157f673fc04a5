/** Commands tell how the store is now, also between two passes of locality. */
import { assert, describe, it } from "@effect/vitest"
import { Context, Effect, Fiber, Stream } from "effect"
import { TestClock } from "effect/testing"

import { sentencesOf } from "../../../src/core/sentencesOf.ts"
import { EngineHealth } from "../../../src/engines/EngineHealth.ts"
import { Groups } from "../../../src/features/groups/Groups.ts"
import { groupProblems } from "../../../src/features/groups/problems.ts"
import { AgentElection } from "../../../src/runtime/election/AgentElection.ts"
import { timeLeaderless } from "../../../src/runtime/election/missingLeader.ts"
import { statusReport } from "../../../src/runtime/status/handlers.ts"
import { findProblems } from "../../builtIn.ts"
import { runCommand, startFleet } from "../../cli/localityFleet.ts"

const measured = Effect.tap(startFleet({ options: { minRounds: 1 } }), ({ looks }) => looks(2))

/** Long enough for kept answers to expire, too short for a pass of locality. */
const moment = TestClock.adjust("3 seconds")

describe("right after a fault", () => {
  it.effect("plan, groups and why group name the lost quorum", () =>
    Effect.gen(function* () {
      const { run, world } = yield* measured
      yield* world.kill("n2")
      yield* moment
      assert.include((yield* run(["locality", "plan"])).out, "losing far or n1 too would lose the quorum")
      yield* Effect.all([world.kill("n1"), world.elect("db", undefined)])
      yield* moment
      const problem = "\n! group db has no quorum: n1 and n2 are unreachable"
      const plan = (yield* run(["locality", "plan"])).out
      assert.match(plan, /^db +no quorum +no quorum +none +waits for voters\n!/m)
      assert.include(plan, problem)
      const groups = (yield* run(["groups"])).out
      assert.match(groups, /^db +none .* no quorum$/m)
      assert.include(groups, problem)
      assert.include((yield* run(["why", "group", "db"])).out, "no leader: no quorum, n1 and n2 do not answer")
    })
  )

  it.effect("groups and plan do not speak of the leader before", () =>
    Effect.gen(function* () {
      const { run, world } = yield* measured
      yield* world.elect("db", "n1")
      assert.match((yield* run(["groups"], "n1")).out, /^db +n1 \* .* stay: leadership just changed/m)
      yield* moment
      assert.notInclude((yield* run(["locality", "plan"])).out, "far at")
    })
  )

  it.effect("status names the hung engine, though a cached poll says that all is well", () =>
    Effect.gen(function* () {
      const { services, world } = yield* measured
      yield* Context.getUnsafe(services("far"), EngineHealth).poll()
      yield* world.hang("far")
      const asking = yield* statusReport.pipe(Effect.provideContext(services("far")), Effect.forkChild)
      yield* TestClock.adjust("9 seconds")
      assert.match((yield* Fiber.join(asking)).problems.join(), /far does not answer/)
    })
  )
})

describe("agents that have a majority and no leader", () => {
  it.effect("are a trouble once an election has had its time", () =>
    Effect.gen(function* () {
      const fleet = yield* startFleet({ election: { strategy: "voters", lease: "40s" } })
      const election = fleet.agentAt("far").election ?? assert.fail("no election")
      // The votes go to real files, and the clock does not wait for those.
      yield* Effect.repeat(Effect.andThen(fleet.looks(1), election.leadership), {
        until: ({ leader }) => leader !== undefined
      })
      const stuck = { ...election, changes: Stream.succeed({ leader: undefined, term: 0 }) }
      const services = fleet.services("far")
      const leaderless = { ...Context.get(services, AgentElection), ...(yield* timeLeaderless(stuck)) }
      const source = yield* groupProblems([]).pipe(
        Effect.provideService(AgentElection, leaderless),
        Effect.provideService(Groups, Context.getUnsafe(services, Groups)),
        Effect.provideContext(services)
      )
      const problems = Effect.map(source.read, ({ findings }) => sentencesOf(findings).problems)
      yield* moment
      assert.deepStrictEqual(yield* problems, [])
      yield* fleet.looks(3)
      assert.deepStrictEqual(yield* problems, [
        "the agents have no leader, though enough of them answer; run coterie why leader, which shows what each voter is waiting for"
      ])
      assert.deepStrictEqual(yield* findProblems(services), [])
    })
  )
})

describe("the command line shows", () => {
  it.effect("a node that drains in store", () =>
    Effect.gen(function* () {
      const { looks, run, url } = yield* startFleet({})
      yield* Effect.promise(() => fetch(`${url("n2")}/health/drain`, { method: "POST" }))
      yield* looks(1)
      const { out } = yield* run(["engine"])
      assert.match(out, /ANSWERS +POSITION +LAG/)
      assert.match(out, / n1 +voter +yes/)
      assert.match(out, / n2 +voter, draining +yes/)
    })
  )

  it.effect("how long a pause lasts by default", () =>
    Effect.map(runCommand(["pause", "--help"]), ({ out }) => assert.include(out, "(default 2h)"))
  )
})
