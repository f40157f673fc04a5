/** Where the deadlines of a shard's entities are stored: in the `EntityStore`, in the user's tables, or in both. */
import { OptionInvalid } from "@coterie/membership/internal/options"
import { Effect, Option, Predicate } from "effect"

import { EntityStore } from "../../stored/EntityStore.ts"
import { ShardClaim } from "../../stored/ShardClaim.ts"
import type { Method } from "./methodCodecs.ts"
import type { AlarmOptions, NoSourceOfAlarm } from "./Methods.ts"
import { deadlineIn } from "./serveAlarms.ts"

type Load = AlarmOptions["alarms"]

const members = ["alarm", "alarmAt"]

const noSource: NoSourceOfAlarm = "an alarm needs stored state (EntityState.open) or the option alarms"

const refuse = (detail: string) => Effect.die(new OptionInvalid({ of: "entities", option: "alarms", detail }))

const both =
  (one: Load, other: Load): Load =>
  (until) =>
    Effect.zipWith(one(until), other(until), (first, second) => [...first, ...second])

/** Only a build shows whether its entity opens a state. So every kind that has a store looks there for deadlines. */
export const alarmSources = Effect.fnUntraced(function* (methods: ReadonlyArray<Method>, alarms: Load | undefined) {
  const taken = methods.find(({ name }) => members.includes(name))
  if (alarms !== undefined && !Predicate.isFunction(alarms)) return yield* refuse("alarms must be a function")
  if (alarms !== undefined && taken !== undefined)
    return yield* refuse(`alarms cannot be combined with a method called ${taken.name}; rename the method`)
  const store = Option.getOrUndefined(yield* Effect.serviceOption(EntityStore))
  const shard = store && (yield* ShardClaim.of(store))
  const stored = taken === undefined ? shard?.deadlines : undefined
  return {
    shard,
    load: stored !== undefined && alarms !== undefined ? both(stored, alarms) : (alarms ?? stored),
    /** Checks each entity, for programs without a compiler: their alarms would otherwise never ring. */
    alarmOf: (handlers: Readonly<Record<string, unknown>>, hasState: boolean): (() => number) | undefined => {
      const found = taken === undefined ? members.filter((name) => Predicate.isFunction(handlers[name])).length : 0
      if (found === 0 && alarms === undefined) return undefined
      if (found < members.length) throw new TypeError("an alarm needs the entity's members alarm and alarmAt")
      if (!hasState && alarms === undefined) throw new TypeError(noSource)
      return () => deadlineIn(handlers)
    }
  }
})
