/** Agents whose engine marks a fact as unread. */
import { withVirtualTime } from "@coterie/tools-engines"
import { assert, it } from "@effect/vitest"
import { Cause, Effect, Exit } from "effect"

import { startFleet } from "../../../cli/localityFleet.ts"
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
