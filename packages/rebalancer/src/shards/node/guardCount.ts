/** Keeps a process from looking for keys in the wrong shards: it joins only with the number that the cluster has stored. */
import { Election } from "@coterie/election"
import { keepRunning } from "@coterie/membership/internal/keepRunning"
import { logSeldom } from "@coterie/membership/internal/logSeldom"
import { OptionInvalid } from "@coterie/membership/internal/options"
import { Effect, Fiber, Schedule } from "effect"

import type { ShardsOptions } from "../model/ShardsOptions.ts"

/** A store that is down holds up the start for this long. */
const startTimeout = "2 seconds"

/**
 * Another stored number is a defect (`OptionInvalid`). If the store shows it only after the start, that is logged
 * instead, and `isConfirmed` is false from then on.
 */
export const guardCount = Effect.fnUntraced(function* ({ interval, name, previousShards, shards }: ShardsOptions) {
  const { shardCounts } = yield* Election
  let isConfirmed = false
  const read = shardCounts?.read(name) ?? Effect.undefined
  const compare = Effect.fnUntraced(function* (stored: Effect.Success<typeof read>) {
    isConfirmed = stored === undefined || [shards, previousShards].includes(stored.shards)
    if (stored === undefined || isConfirmed) return
    const detail = `shards is ${shards}, but ${stored.place} remembers ${stored.shards} shards of ${name}, and keys would map to other shards. Set shards: ${stored.shards}. To change the number, stop all processes, move your data, and start them with previousShards: ${stored.shards}`
    return yield* new OptionInvalid({ of: "Shards", option: "shards", detail })
  })
  const check = read.pipe(
    Effect.tapError(({ message }) =>
      Effect.logWarning(waits, { name, reason: message }).pipe(logSeldom(`number of shards: ${name}`))
    ),
    Effect.retry(Schedule.min([Schedule.exponential("200 millis"), Schedule.spaced("1 second")])),
    Effect.orDie,
    Effect.flatMap(compare)
  )
  // Until this process is accepted, another may store its number first. This one must not take over when that one stops.
  const recheck = read.pipe(
    Effect.matchEffect({ onFailure: () => Effect.void, onSuccess: compare }),
    Effect.delay(interval),
    Effect.forever
  )

  const first = yield* Effect.forkScoped(check, { startImmediately: true })
  yield* Effect.orDie(Effect.timeoutOption(Fiber.join(first), startTimeout))
  const watching = yield* Fiber.join(first).pipe(
    Effect.andThen(recheck),
    Effect.catch(keepReporting),
    Effect.forkScoped
  )
  return {
    isConfirmed: (): boolean => isConfirmed,
    /**
     * Run it only once a coordinator has accepted the number. Otherwise a process that the others refuse would lock
     * them out at their next start.
     */
    keep: Effect.suspend(() =>
      isConfirmed
        ? Effect.andThen(Fiber.interrupt(watching), shardCounts?.keep(name, shards) ?? Effect.void)
        : Effect.void
    ).pipe(keepRunning("shards"))
  }
})

const keepReporting = ({ message }: OptionInvalid) =>
  Effect.repeat(Effect.logError(message), Schedule.spaced("1 minute"))

const waits = "these shards cannot start until the store has confirmed their number"
