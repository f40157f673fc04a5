/** What the rebalancer does when the membership changes. */
import { type Member, Membership } from "@coterie/membership"
import { keepRunning } from "@coterie/membership/internal/keepRunning"
import { Effect, Layer, Stream } from "effect"

import { Rebalancer } from "../Rebalancer.ts"
import { shouldKick } from "./core/liveness.ts"

/**
 * Kicks the rebalancer when a member joins, returns, dies or leaves, until the scope closes. A suspicion causes no
 * kick. It also kicks at the start if a member is already dead or has left, as a former leader may be.
 */
export const layerKickOnMembershipChange: Layer.Layer<never, never, Membership | Rebalancer> = Layer.effectDiscard(
  Effect.gen(function* () {
    const membership = yield* Membership
    const rebalancer = yield* Rebalancer
    /** A configured member that was never heard is `suspect`, yet not known: its first sign of life is news. */
    const known = new Set((yield* membership.members).filter(isAlive).map(({ id }) => id))
    yield* membership.changes.pipe(
      Stream.filter(({ member, previous }) => {
        const before = known.has(member.id) ? previous : undefined
        if (isAlive(member)) known.add(member.id)
        return shouldKick(before, member.state)
      }),
      Stream.runForEach(() => rebalancer.kick),
      keepRunning("rebalancer"),
      Effect.forkScoped({ startImmediately: true })
    )
    if ((yield* membership.members).some(({ state }) => state === "dead" || state === "left")) yield* rebalancer.kick
  })
)

const isAlive = ({ state }: Member): boolean => state === "alive"
