import type { Membership, MembershipChange, MemberState } from "@coterie/membership"
import { assert, describe, it } from "@effect/vitest"
import { Effect, Stream } from "effect"
import { TestClock } from "effect/testing"

import { drainingLabel, versionLabel } from "../../../src/peers/memberLabels.ts"
import { watchMembers } from "../../../src/runtime/cluster/recordMemberEvents.ts"
import { makeEventLog } from "../../../src/runtime/events/EventLog.ts"
import { eventLine } from "../../builtIn.ts"

const serving = { [versionLabel]: "1.0.0" }
const draining = { ...serving, [drainingLabel]: "yes" }

type Step = readonly [MembershipChange["kind"], MemberState, Record<string, string>, string]

/** The events, without time and kind, after n2 went through these changes. */
const eventsAfter = Effect.fnUntraced(function* (...steps: ReadonlyArray<Step>) {
  const changes = steps.map(([kind, state, metadata, reason], index) => ({
    kind,
    reason,
    previous: steps[index - 1]?.[1] ?? "suspect",
    member: { id: "n2", address: undefined, state, sinceMillis: 0, metadata }
  }))
  const membership = { members: Effect.succeed([]), changes: Stream.fromIterable(changes) }
  const log = yield* makeEventLog
  yield* watchMembers(log, { membership: membership as unknown as Membership["Service"], swim: undefined })
  yield* TestClock.adjust(1)
  return (yield* log.recent({ limit: 100 })).map((event) => eventLine(event).split(/ {2,}/).at(-1))
})

describe("events of members", () => {
  it.effect("tell of a return that also ends a drain, and not of first labels", () =>
    Effect.gen(function* () {
      const told = yield* eventsAfter(
        ["recovered", "alive", {}, "first heartbeat"],
        ["updated", "alive", serving, "new metadata"],
        ["updated", "alive", draining, "new metadata"],
        ["left", "left", draining, "said goodbye"],
        ["joined", "alive", serving, "restarted after being left"]
      )
      assert.deepStrictEqual(told, [
        "suspect -> alive: first heartbeat",
        "n2 is draining",
        "alive -> left: said goodbye",
        "left -> alive: restarted after being left",
        "n2 is no longer draining"
      ])
    })
  )

  it.effect("tell of a new process that ends a drain, and of other labels", () =>
    Effect.gen(function* () {
      const told = yield* eventsAfter(
        ["recovered", "alive", draining, "first heartbeat"],
        ["updated", "alive", serving, "restarted"],
        ["updated", "alive", { ...serving, rack: "7" }, "new metadata"]
      )
      assert.deepStrictEqual(told.slice(2), ["updated: restarted", "n2 is no longer draining", "updated: new metadata"])
    })
  )
})
