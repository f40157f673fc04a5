/** Agents whose engine marks a fact as unread, or a replica as faulty. */
import { withVirtualTime } from "@coterie/tools-engines"
import { assert, it } from "@effect/vitest"
import { Cause, Effect, Exit } from "effect"

import { eager, startFleet } from "../../../cli/localityFleet.ts"
import { groupOf, readingOf } from "../../../support/engineReadings.ts"

const names = ["far", "n1", "n2"]

const reading = {
  ...readingOf(
    names.map((name) => ({ name })),
    groupOf("db", { far: "current", n1: "current", n2: "current" })
  ),
  unchecked: [{ what: "the fuse", needs: "a lamp", blocks: { stop: names, handover: names } }]
}

it.effect("ok-to-stop and leader --transfer refuse through an agent, until --accept-unchecked is given", () =>
  Effect.gen(function* () {
    const { looks, run, world } = yield* startFleet({
      engine: () => ({ inspect: () => Effect.succeed(reading) })
    })
    yield* looks(2)
    const outcomeOf = (line: string) =>
      Effect.map(run(line.split(" ")), ({ exit, out }) => {
        const { code = 0, detail = "" } = Exit.isFailure(exit) ? Cause.squash(exit.cause) : {}
        return `${code} ${out} ${detail}`
      })
    assert.match(yield* outcomeOf("ok-to-stop n1"), /^4 .*could not check the fuse/s)
    assert.match(yield* outcomeOf("ok-to-stop n1 --accept-unchecked"), /^0 ok to stop n1/)
    assert.match(yield* outcomeOf("leader db --transfer n1"), /^5 .*could not check the fuse/s)
    assert.strictEqual((yield* world.leadership("db")).leader, "far")
    assert.match(yield* outcomeOf("leader db --transfer n1 --accept-unchecked"), /^0 .*leader +n1/s)
  }).pipe(withVirtualTime)
)

it.effect("neither an operator nor placement gives a group to a replica whose data differs", () =>
  Effect.gen(function* () {
    const findings = [{ code: "x.data", level: "problem", members: ["n1"], summary: "it differs", impairs: "copy" }]
    const { looks, run, world } = yield* startFleet({
      locality: eager,
      engine: () => ({ inspect: () => Effect.succeed({ ...reading, findings, unchecked: [] }) })
    })
    yield* looks(1)
    const { exit } = yield* run(["leader", "db", "--transfer", "n1", "--accept-unchecked"])
    assert.include(Cause.squash(exit.cause).detail, "n1 cannot stand in: it differs")
    const leaders = yield* Effect.replicateEffect(Effect.andThen(looks(2), world.leadership("db")), 6)
    assert.notInclude(
      leaders.map(({ leader }) => leader),
      "n1"
    )
    assert.strictEqual(leaders.at(-1).leader, "n2")
  }).pipe(withVirtualTime)
)
