/** A second process with one name is no member of the cluster. It waits until the first is gone, and must not lead meanwhile: no process could reach it. */
import { Membership, monotonicMillis, Swim } from "@coterie/membership"
import { Duration, Effect, Schedule } from "effect"

/** While another process has this one's name, tries to join every second, until the scope closes. */
export const waitForName = Effect.fnUntraced(function* (lease: Duration.Duration) {
  const membership = yield* Membership
  const isSuperseded = Effect.map((yield* Swim).health, ({ phase }) => phase === "superseded")
  let waitsUntilMillis = -Infinity
  const joinAgain = Effect.gen(function* () {
    if (!(yield* isSuperseded)) return
    const others = (yield* membership.members).flatMap(({ address, state }) =>
      address === undefined || state === "left" || state === "dead" ? [] : [address]
    )
    waitsUntilMillis = Infinity
    // Membership logs why a join fails.
    yield* Effect.ignore(membership.join(others))
    // A join that nobody answers does not show that the first process is gone, so that one gets the first chance to lead.
    waitsUntilMillis = (yield* monotonicMillis) + Duration.toMillis(lease)
  })
  yield* Effect.forkScoped(Effect.repeat(joinAgain, Schedule.spaced("1 second")))
  return {
    hasName: Effect.zipWith(
      isSuperseded,
      monotonicMillis,
      (superseded, now) => !superseded && now >= waitsUntilMillis
    )
  }
})
