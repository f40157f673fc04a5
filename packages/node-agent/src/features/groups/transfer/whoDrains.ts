/** Finds out which members are draining now, because a transfer may directly follow `drain` or `undrain`. */
import { Membership } from "@coterie/membership"
import { Effect } from "effect"

import { Overrides } from "../../drain/Overrides.ts"
import type { Neighbour } from "../core/target.ts"

/**
 * The members as candidates for a transfer. Until a node has heard of its undrain it would pass leadership on, so this
 * waits for the target.
 */
export const whoDrains = Effect.fnUntraced(function* (targetDrains: (members: ReadonlyArray<Neighbour>) => boolean) {
  const members = yield* (yield* Membership).members
  const candidates = (draining: ReadonlySet<string>) =>
    members.map(({ address, id }): Neighbour => ({ id, address, isDraining: draining.has(id) }))
  return candidates(yield* (yield* Overrides).confirmDraining((draining) => targetDrains(candidates(draining))))
})
