/** Slots that moved, or could not, as events of the agent. */
import { Effect, Stream } from "effect"

import type { ValkeyCluster, ValkeyEvent } from "../../../engines/valkey/driver/valkey.ts"
import type { Happening } from "../../../runtime/events/AgentEvent.ts"
import type { EventLog } from "../../../runtime/events/EventLog.ts"
import { shortenSlots } from "../../rebalancer/core/shortenSlots.ts"

/** Records what happens while slots move, until it is interrupted. */
export const noteMigrations = (
  migrations: ValkeyCluster["Service"]["events"],
  events: EventLog["Service"]
): Effect.Effect<void> =>
  Stream.runForEach(migrations, (event) => {
    const notice = noticeOf(event)
    if (notice === undefined) return Effect.void
    if (event._tag !== "MigrationFailed") return events.record(notice)
    const { count, detail, from, to } = event
    const fields = { event: "migration.failed", from, to, slots: count, detail }
    return Effect.andThen(Effect.logWarning("a slot migration failed", fields), events.record(notice))
  })

/** Undefined for what is not worth an event of its own. */
const noticeOf = (event: ValkeyEvent): Happening | undefined => {
  switch (event._tag) {
    case "MigrationCompleted": {
      const { count, from, pauseMillis, slots, to, tookMillis } = event
      return notice(
        event._tag,
        `${count} ${count === 1 ? "slot" : "slots"} (${shortenSlots(slots)}) moved from ${from} to ${to} in ${Math.round(tookMillis)} ms; clients waited ${Math.round(pauseMillis)} ms at most`
      )
    }
    case "MigrationFailed":
      return notice(event._tag, `slots ${shortenSlots(event.slots)} stay on ${event.from} for now: ${event.detail}`)
    case "MigrationStarted":
    case "Waiting":
      return undefined
  }
}

const notice = (name: string, reason: string): Happening => ({ _tag: "notice", notice: name, reason })
