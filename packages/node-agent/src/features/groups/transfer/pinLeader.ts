/** Pins or unpins a group's leader. */
import { Effect } from "effect"

import { MutationRefused } from "../../../api/problems.ts"
import { pinOf } from "../../drain/core/pins.ts"
import { decide } from "../../drain/decide.ts"
import { Overrides } from "../../drain/Overrides.ts"

/** Fails with `MutationRefused` if the agents cannot store a pin. */
export const mayPinLeader = Overrides.use(({ required }) =>
  Effect.mapError(required, (detail) => new MutationRefused({ detail: `the leader cannot be pinned: ${detail}` }))
)

/** Pins the group to this replica; without a replica, unpins it. */
export const pinLeader = Effect.fnUntraced(function* (group: string, replica: string | undefined) {
  const pin = pinOf(group)
  if (replica !== undefined) return void (yield* decide({ _tag: "pin", ...pin, node: replica }))
  const isKept = (yield* (yield* Overrides).current).pins.some(({ space }) => space === pin.space)
  if (isKept) yield* decide({ _tag: "unpin", ...pin })
})
