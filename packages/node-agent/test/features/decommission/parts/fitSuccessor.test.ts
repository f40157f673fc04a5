import { assert, it } from "@effect/vitest"
import { Effect } from "effect"

import { successorBlockers, withFitSuccessor } from "../../../../src/features/decommission/parts/fitSuccessor.ts"
import { groupOf, membersOn, readingOf } from "../../../support/engineReadings.ts"

const members = ["n1", "n2", "n3"].map((name) => ({
  id: `id-${name}`,
  name,
  answers: true,
  isCaughtUp: true,
  isVoter: true
}))

const intent = { group: "db", old: members[0] }

const withFaulty = (...faulty) => {
  const reading = {
    ...readingOf(membersOn("a", "b", "c"), groupOf("db", { n1: "current", n2: "current", n3: "current" })),
    findings: [{ members: faulty, summary: "its data differs", impairs: "copy" }]
  }
  return Effect.succeed({ reading, group: reading.groups[0] })
}

/** The step that takes the leader `n1` out, which would hand over to `n2`. */
const stepWithFaulty = (...faulty) =>
  withFitSuccessor(
    { _tag: "Change", change: { _tag: "TransferLeadership", member: "id-n2" } },
    { members },
    intent,
    withFaulty(...faulty)
  )

it.effect("a leader that leaves hands over to a member that may lead, or stays", () =>
  Effect.gen(function* () {
    assert.strictEqual((yield* stepWithFaulty()).change.member, "id-n2")
    assert.strictEqual((yield* stepWithFaulty("n2")).change.member, "id-n3")
    assert.include((yield* stepWithFaulty("n2", "n3")).blockers[0].problem, "n2 cannot stand in")
  })
)

it.effect("a dry run foresees that no voter may take over, unless a replacement will join first", () =>
  Effect.gen(function* () {
    const reading = { members, leader: "id-n1" }
    const unfit = withFaulty("n2", "n3")
    assert.lengthOf(yield* successorBlockers(reading, intent, unfit), 2)
    assert.isEmpty(yield* successorBlockers(reading, intent, withFaulty("n2")))
    assert.isEmpty(yield* successorBlockers({ members, leader: "id-n2" }, intent, unfit))
    assert.isEmpty(yield* successorBlockers(reading, { ...intent, replacement: { name: "n4" } }, unfit))
  })
)
