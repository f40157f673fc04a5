/** Refuses an operator's transfer that depends on an unread fact. */
import { Effect } from "effect"

import { Caller } from "../../../api/Caller.ts"
import { TransferConflict } from "../../../api/problems.ts"
import { isCalled } from "../../../runtime/engines/core/answerStop.ts"
import { driverIdOf } from "../../../runtime/engines/core/leadership.ts"
import { handoverOf, unreadFacts } from "../../../runtime/engines/core/unreadFacts.ts"
import { EngineHealth } from "../../../runtime/engines/EngineHealth.ts"

/** Only the agent that the operator asked reads the engine. A wrong name is left to the transfer itself. */
export const refuseUnread = Effect.fnUntraced(function* (wanted: {
  readonly group: string
  readonly to: string
}) {
  if ((yield* Caller).via !== undefined) return
  const reasons = (yield* (yield* EngineHealth).thorough).flatMap(({ name, reading }) => {
    const to = reading.members.find((member) => isCalled(member, wanted.to))?.name
    // A shard has many names, but a server is in only one shard.
    const group = reading.groups.find((one) =>
      one.rule === "promotion"
        ? one.copies.some(({ member }) => member === to)
        : [driverIdOf(one), `${name}/${driverIdOf(one)}`].includes(wanted.group)
    )
    return to === undefined || group === undefined || group.leader === to
      ? []
      : unreadFacts(reading, handoverOf(group, to))
  })
  if (reasons.length > 0)
    return yield* new TransferConflict({ detail: reasons.join("; "), reason: "unchecked" })
})
