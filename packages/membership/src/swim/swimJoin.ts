/** Joins: which seeds were asked, who answered, and when all have. */
import { Duration, Effect, Schedule, Semaphore } from "effect"

import { seedsMax } from "../members/core/clusterLimits.ts"
import { JoinFailed } from "../Membership.ts"
import type { SwimNews } from "./core/changes.ts"
import type { SwimState } from "./core/swimState.ts"
import type { SwimHealth } from "./Swim.ts"
import type { SwimDriver } from "./swimDriver.ts"

type LastJoin = Pick<SwimHealth, "lastJoin" | "joinFailure">

/** How one node joins and leaves. */
export interface Passages {
  /** Enters through these seeds and returns how many answered. */
  readonly join: (seeds: ReadonlyArray<string>) => Effect.Effect<number, JoinFailed>
  /**
   * Tries to enter once, and again and again while this node is a member alone; afterwards the protocol itself looks
   * for seeds that are missing.
   */
  readonly enter: (seeds: ReadonlyArray<string>) => Effect.Effect<void>
  /** What came of the last join that ended, if any. */
  readonly lastJoin: () => LastJoin
  /** Says goodbye; succeeds when it has been told. */
  readonly leave: Effect.Effect<void>
  /** Takes notice of what the core tells. */
  readonly onNews: (news: SwimNews) => void
  /** Completes the join or leave that a step has ended. */
  readonly settled: () => void
}

/** Passages through a driver that may not have been started yet. */
export const makePassages = (state: SwimState, driver: SwimDriver): Passages => {
  const joins = Semaphore.makeUnsafe(1)
  const departures = new Set<() => void>()
  let answered = 0
  let failure: string | undefined
  let last: LastJoin = { lastJoin: undefined }
  let settle: (() => void) | undefined

  const isOpen = () =>
    [...state.sync.exchanges.values()].some(({ reason }) => reason === "join") && failure === undefined

  const departed = Effect.callback<void>((resume) => {
    if (state.phase !== "leaving") return resume(Effect.void)
    const done = () => resume(Effect.void)
    departures.add(done)
    return Effect.sync(() => departures.delete(done))
  })

  const attempt = (seeds: ReadonlyArray<string>) =>
    Effect.callback<number, JoinFailed>((resume) => {
      answered = 0
      failure = undefined
      settle = () => {
        if (isOpen()) return
        settle = undefined
        const detail = failure ?? "no seed answered"
        resume(answered > 0 ? Effect.succeed(answered) : Effect.fail(new JoinFailed({ addresses: seeds, detail })))
      }
      driver.dispatch({ _tag: "Join", seeds })
      return Effect.sync(() => (settle = undefined))
    })

  /** `isWanted` is asked when this join is about to start. */
  const joinIf = (seeds: ReadonlyArray<string>, isWanted: () => boolean) =>
    Effect.flatMap(checkSeeds(seeds), (addresses) => {
      const wanted = Effect.suspend(() => (isWanted() ? attempt(addresses) : Effect.succeed(0)))
      return joins.withPermit(Effect.andThen(departed, wanted))
    })

  return {
    join: (seeds) => joinIf(seeds, () => true),
    enter: (seeds) =>
      joinIf(seeds, () => isAlone(state) || (state.phase === "member" && last.lastJoin === undefined)).pipe(
        Effect.retry({ while: () => isAlone(state), schedule: backOff(state) }),
        Effect.ignore
      ),
    lastJoin: () => last,
    leave: Effect.suspend(() => {
      driver.dispatch({ _tag: "Leave" })
      return departed
    }),
    onNews: (news) => {
      if (news._tag === "JoinSucceeded") answered += 1
      if (news._tag === "JoinFailed") failure = news.detail
      last = outcomeOf(news, state) ?? last
    },
    settled: () => {
      settle?.()
      if (state.phase === "leaving") return
      for (const done of departures) done()
      departures.clear()
    }
  }
}

const isAlone = ({ phase, table }: SwimState): boolean => phase === "member" && table.present === 1

/** The seeds, each once. */
const checkSeeds = (seeds: ReadonlyArray<string>): Effect.Effect<ReadonlyArray<string>, JoinFailed> => {
  const addresses = [...new Set(seeds)]
  if (addresses.length > 0 && addresses.length <= seedsMax) return Effect.succeed(addresses)
  const detail = `1 to ${seedsMax} addresses are needed, not ${addresses.length}`
  return Effect.fail(new JoinFailed({ addresses, detail }))
}

const backOff = ({ options }: SwimState) =>
  Schedule.min([Schedule.exponential("1 second"), Schedule.spaced(Duration.millis(options.seedIntervalMillis))])

const outcomeOf = (news: SwimNews, { joining }: SwimState): LastJoin | undefined => {
  if (news._tag === "JoinSucceeded") return { lastJoin: "answered" }
  if (news._tag !== "JoinFailed") return undefined
  const { detail, reason, refusal } = news
  return { lastJoin: reason, joinFailure: { detail, refusal, isCurable: joining.failure?.isCurable === true } }
}
