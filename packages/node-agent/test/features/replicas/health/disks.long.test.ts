/** What the agents do about a disk that hangs, or could lose writes. `test/features/processHost` has the real disks. */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"

import { makeFleet, quickly, three, until } from "../fleet.ts"
import { forwarderOf } from "../memoryServices.ts"

const soon = (holds) => until(Effect.sync(holds), Boolean)

const late = { diskFaults: async () => ({ isHung: false, waitMillis: 3000, timesFull: 0 }) }

const platform = Effect.gen(function* () {
  const fleet = yield* makeFleet("learner")
  const forwarders = Object.fromEntries(three.map((node) => [node, forwarderOf(node, fleet)]))
  Object.assign(fleet.state, { profiles: {}, suspended: [], forwarders })
  yield* fleet.start(...three)
  yield* fleet.says("status", /on 3 nodes/)
  yield* fleet.run("group create acme")
  const open = () => three.filter((node) => forwarders[node].ports.some((port: { isOpen: boolean }) => port.isOpen))
  yield* soon(() => open().length === 3)
  // The founder keeps leading.
  const isLeader = (replica) => replica === fleet.replicas[0]
  return {
    ...fleet,
    open,
    leader: fleet.replicas.find(isLeader),
    follower: fleet.replicas.find((one) => !isLeader(one))
  }
})

it.effect("a leader whose disk hangs is suspended once, and its port is closed until the disk is back", () =>
  Effect.gen(function* () {
    const { leader, open, state } = yield* platform
    state.faults = { [leader.node]: late }
    yield* Effect.sleep("4 seconds")
    assert.deepStrictEqual(state.suspended, [leader.name])
    assert.notInclude(open(), leader.node)
    yield* Effect.sleep("20 seconds")
    assert.lengthOf(state.suspended, 1)
    state.faults = {}
    yield* soon(() => open().length === 3)
  }).pipe(quickly)
)

it.effect("no replica is suspended while it follows, still commits, or has no sound majority beside it", () =>
  Effect.gen(function* () {
    const { follower, leader, state } = yield* platform
    const staysRunning = Effect.fnUntraced(function* (why: string, faults: object, eachStep = () => {}) {
      state.faults = faults
      yield* Effect.repeat(Effect.delay(Effect.sync(eachStep), "500 millis"), { times: 20 })
      assert.isEmpty(state.suspended, why)
    })
    yield* staysRunning("it follows", { [follower.node]: late })
    yield* staysRunning("another disk hangs too", { [leader.node]: late, [follower.node]: late })
    state.applied = 0
    const commit = () => void (state.applied += 1)
    // The commits resume before the other disk does. Otherwise the leader would be hung in between.
    yield* staysRunning("another disk still hangs", state.faults, commit)
    yield* staysRunning("it commits", { [leader.node]: late }, commit)
    follower.timesOut = true
    yield* staysRunning("another voter does not respond", { [leader.node]: late })
    follower.timesOut = false
    yield* soon(() => state.suspended.length === 1)
  }).pipe(quickly)
)

it.effect("no group is created while a node could lose its writes in a power cut", () =>
  Effect.gen(function* () {
    const { run, says, start, state } = yield* makeFleet("learner")
    const program = { profile: "default", version: "8.43", joins: {}, powerCutRisk: "chattr is not installed" }
    Object.assign(state, { profiles: {}, faults: { n2: { programs: async () => [program] } } })
    yield* start(...three)
    yield* says("status", /on 3 nodes/)
    assert.match(yield* run("group create acme"), /lose acknowledged writes on n2, because chattr.*acceptPowerCutLoss/)
    state.faults = {}
    yield* says("group create acme", /^0/)
  }).pipe(quickly)
)
