/**
 * Refuses an operator's transfer if the target may not lead, or if a fact that the transfer depends on could not be
 * read.
 */
import { driverIdOf, possibleSuccessors, whyMayNotLead } from "@coterie/election/rules"
import { Effect } from "effect"

import { Caller } from "../../../api/Caller.ts"
import { TargetUnfit, TransferConflict } from "../../../api/problems.ts"
import { isCalled } from "../../../engines/core/answerStop.ts"
import { handoverOf, unreadFacts } from "../../../engines/core/unreadFacts.ts"
import { EngineHealth } from "../../../engines/EngineHealth.ts"
import { Turns } from "../../drain/Turns.ts"

/**
 * Only the agent that the operator asked reads the engine. A target that is unknown, down or no voter is left to the
 * transfer, which names others.
 */
export const refuseUnfit = Effect.fnUntraced(function* (wanted: {
  readonly group: string
  readonly to: string
  readonly acceptUnchecked?: boolean
}) {
  if ((yield* Caller).via !== undefined) return
  const engines = yield* (yield* EngineHealth).about({ groups: [wanted.group], isThorough: true })
  for (const { name, reading } of engines) {
    const to = reading.members.find((member) => isCalled(member, wanted.to))?.name
    // A shard has many names, but a server is in only one shard.
    const group = reading.groups.find((one) =>
      one.rule === "promotion"
        ? one.copies.some(({ member }) => member === to)
        : [driverIdOf(one), `${name}/${driverIdOf(one)}`].includes(wanted.group)
    )
    if (to === undefined || group === undefined || group.leader === to) continue
    const unread = wanted.acceptUnchecked === true ? [] : unreadFacts(reading, handoverOf(group, to))
    if (unread.length > 0) return yield* new TransferConflict({ detail: unread.join("; "), reason: "unchecked" })
    // The feature `primaries` checks a failover itself, and waits for the servers to settle.
    if (group.rule === "promotion" || !possibleSuccessors(group).includes(to)) continue
    const detail = (yield* (yield* Turns).whyNotNow([to])) ?? whyMayNotLead(reading, group, to)
    if (detail !== undefined) return yield* new TargetUnfit({ detail, reason: "notReady" })
  }
})
