/** Has the agents keep a group's leader where an operator put it, or no longer. */
import { Effect } from "effect"

import { MutationRefused } from "../../../api/problems.ts"
import { pinOf } from "../../drain/core/pins.ts"
import { decide } from "../../drain/decide.ts"
import { Overrides } from "../../drain/Overrides.ts"

/** Fails with `MutationRefused` where a leader cannot be kept. */
export const mayPinLeader = Overrides.use(({ required }) =>
  Effect.mapError(
    required,
    (detail) => new MutationRefused({ detail: `the leader cannot be pinned: ${detail}` })
  )
)

/** Keeps the group with this replica; without one, wherever it is best. */
export const pinLeader = Effect.fnUntraced(function* (group: string, replica: string | undefined) {
  const pin = pinOf(group)
  if (replica !== undefined) return void (yield* decide({ _tag: "pin", ...pin, node: replica }))
  const isKept = (yield* (yield* Overrides).current).pins.some(({ space }) => space === pin.space)
  if (isKept) yield* decide({ _tag: "unpin", ...pin })
})
