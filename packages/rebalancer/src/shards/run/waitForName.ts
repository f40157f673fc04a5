/**
 * A second process with one name is no member of the cluster. It waits until the first is gone, and must not lead
 * meanwhile: no process could reach it.
 */
import { Membership, monotonicMillis, Swim } from "@coterie/membership"
import { keepRunning } from "@coterie/membership/internal/keepRunning"
import { Duration, Effect, Schedule } from "effect"

/**
 * While another process has this one's name, tries to join every second, until the scope closes. `mayTake` says whether
 * it may now take the lease after this epoch.
 */
export const waitForName = Effect.fnUntraced(function* (lease: Duration.Duration) {
  const membership = yield* Membership
  const { health } = yield* Swim
  let isInDoubt = false
  let free: { readonly epoch: number; readonly sinceMillis: number } | undefined
  const isSuperseded = Effect.map(health, ({ lastJoin, phase }) => {
    isInDoubt = phase === "superseded" || (isInDoubt && lastJoin !== "answered")
    return phase === "superseded"
  })
  const joinAgain = Effect.gen(function* () {
    if (!(yield* isSuperseded)) return
    const others = (yield* membership.members).flatMap(({ address, state }) =>
      address === undefined || state === "left" || state === "dead" ? [] : [address]
    )
    // Membership logs why a join fails.
    yield* Effect.ignore(membership.join(others))
  })
  yield* joinAgain.pipe(Effect.repeat(Schedule.spaced("1 second")), keepRunning("shards"), Effect.forkScoped)
  const mayTake = Effect.fnUntraced(function* (epoch: number) {
    if (yield* isSuperseded) return false
    if (!isInDoubt) return true
    // A join that nobody answers does not show that the first process is gone, so that one has a lease's time to take the lead.
    const nowMillis = yield* monotonicMillis
    if (free?.epoch !== epoch) free = { epoch, sinceMillis: nowMillis }
    return nowMillis - free.sinceMillis >= Duration.toMillis(lease)
  })
  return { mayTake }
})
