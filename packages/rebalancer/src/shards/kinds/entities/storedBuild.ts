/** Builds an entity that may open a stored state, and keeps its stored deadline the same as its `alarmAt`. */
import { Effect, Scope } from "effect"

import { StateSlot } from "../../stored/EntityState.ts"
import type { ShardClaim } from "../../stored/ShardClaim.ts"

/**
 * An update during the build cannot ask `alarmAt` yet. It stores this deadline, which is due, and the end of the build
 * corrects it. After a crash in between, the next owner wakes the entity.
 */
const undecided = 0

/** The range of a `Date`. */
const millisMax = 8.64e15

const storable = (millis: number): number | undefined => {
  if (millis === Infinity) return undefined
  const whole = Math.max(-millisMax, Math.min(Math.ceil(millis), millisMax))
  return whole === undecided ? undecided + 1 : whole
}

interface StoredBuild<Handlers> {
  readonly key: string
  readonly shard: ShardClaim
  readonly build: Effect.Effect<Handlers, unknown, Scope.Scope>
  /** Checks the handlers, and returns how to read their deadline, if they have an alarm. */
  readonly alarmOf: (handlers: Handlers, hasState: boolean) => (() => number) | undefined
  /** These two are not called before the build has ended. */
  readonly onChange: () => void
  readonly onBroken: () => void
}

export const storedBuild = Effect.fnUntraced(function* <Handlers>(entity: StoredBuild<Handlers>) {
  const scope = yield* Scope.Scope
  let stage: "building" | "storing" | "built" = "building"
  let isReserved = false
  let state: Parameters<StateSlot["fill"]>[0] | undefined
  let alarmAt: (() => number) | undefined
  let loaded: number | undefined

  const deadline = (stored: number | undefined): number | undefined => {
    if (stage !== "building" && alarmAt !== undefined) return storable(alarmAt())
    if (stored !== undecided) loaded = stored
    // Without an alarm, the deadline may be that of a newer release.
    return stage === "building" ? undecided : loaded
  }
  const slot: StateSlot = {
    reserve: () => {
      if (isReserved || stage !== "building") throw new Error("call EntityState.open once, in the build of an entity")
      isReserved = true
      return {
        key: entity.key,
        shard: entity.shard,
        scope,
        deadline,
        onChange: () => (stage === "built" ? entity.onChange() : undefined),
        onBroken: () => (stage === "built" ? entity.onBroken() : undefined)
      }
    },
    fill: (opened) => {
      state = opened
      isReserved = opened !== undefined
    }
  }

  const handlers = yield* Effect.provideService(entity.build, StateSlot, slot)
  alarmAt = entity.alarmOf(handlers, state !== undefined)
  stage = "storing"
  if (state !== undefined) yield* state.storeDeadline
  stage = "built"
  return handlers
})
