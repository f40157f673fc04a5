/** Keeps a process from looking for keys in the wrong shards: it joins only with the number that the cluster has stored. */
import { Election } from "@coterie/election"
import { keepRunning } from "@coterie/membership/internal/keepRunning"
import { logSeldom } from "@coterie/membership/internal/logSeldom"
import { OptionInvalid } from "@coterie/membership/internal/options"
import { Effect, Fiber, Option, Schedule } from "effect"

import type { ShardsOptions } from "../model/ShardsOptions.ts"

/** A store that is down holds up the start for this long. */
const startTimeout = "2 seconds"

/**
 * Another stored number is a defect (`OptionInvalid`). If the store responds only after the start, that is logged
 * instead, and `isConfirmed` stays false.
 */
export const guardCount = Effect.fnUntraced(function* ({ name, previousShards, shards }: ShardsOptions) {
  const { shardCounts } = yield* Election
  let isConfirmed = false
  const check = Effect.gen(function* () {
    const stored = yield* (shardCounts?.read(name) ?? Effect.undefined).pipe(
      Effect.tapError(({ message }) =>
        Effect.logWarning(waits, { name, reason: message }).pipe(logSeldom(`number of shards: ${name}`))
      ),
      Effect.retry(Schedule.spaced("200 millis")),
      Effect.orDie
    )
    if (stored === undefined || [shards, previousShards].includes(stored.shards)) return void (isConfirmed = true)
    const detail = `shards is ${shards}, but ${stored.place} remembers ${stored.shards} shards of ${name}, and keys would map to other shards. Set shards: ${stored.shards}. To change the number, stop all processes, move your data, and start them with previousShards: ${stored.shards}`
    return yield* new OptionInvalid({ of: "Shards", option: "shards", detail })
  })

  const first = yield* Effect.forkScoped(check, { startImmediately: true })
  if (Option.isNone(yield* Effect.orDie(Effect.timeoutOption(Fiber.join(first), startTimeout))))
    yield* Effect.forkScoped(Effect.catch(Fiber.join(first), keepReporting))
  return {
    isConfirmed: (): boolean => isConfirmed,
    /**
     * Run it only once a coordinator has accepted the number. Otherwise a process that the others refuse would lock
     * them out at their next start.
     */
    keep: Effect.suspend(() => shardCounts?.keep(name, shards) ?? Effect.void).pipe(keepRunning("shards"))
  }
})

const keepReporting = ({ message }: OptionInvalid) =>
  Effect.repeat(Effect.logError(message), Schedule.spaced("1 minute"))

const waits = "these shards cannot start until the store has confirmed their number"
