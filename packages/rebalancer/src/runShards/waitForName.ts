/** A second process with one name is no member of the cluster. It waits until the first is gone, and must not lead meanwhile: no process could reach it. */
import { Membership, Swim } from "@coterie/membership"
import { Effect, Schedule } from "effect"

/** While another process has this one's name, tries to join every second, until the scope closes. */
export const waitForName = Effect.gen(function* () {
  const membership = yield* Membership
  const isSuperseded = Effect.map((yield* Swim).health, ({ phase }) => phase === "superseded")
  let isJoining = false
  const joinAgain = Effect.gen(function* () {
    if (!(yield* isSuperseded)) return
    const others = (yield* membership.members).flatMap(({ address, state }) =>
      address === undefined || state === "left" || state === "dead" ? [] : [address]
    )
    isJoining = true
    // Membership logs why a join fails.
    yield* Effect.ignore(membership.join(others))
    isJoining = false
  })
  yield* Effect.forkScoped(Effect.repeat(joinAgain, Schedule.spaced("1 second")))
  return { hasName: Effect.map(isSuperseded, (superseded) => !superseded && !isJoining) }
})
