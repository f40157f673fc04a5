/** What is promised to the users of `lead` and `joinElection`. */
import { calmAtMillis } from "./ending.ts"
import type { Violation } from "./Violation.ts"

/** What a process reports of one of its leaderships. */
export type LeaderReport = { readonly token: number } & (
  | { readonly _tag: "Began" | "Aborted" | "Ended" }
  /** `check()` has passed, or the handle has said that it leads. */
  | { readonly _tag: "Leads" }
  /** `check()` has failed, and the signal is not aborted. */
  | { readonly _tag: "Unaware" }
  /** No other process may lead before this true time, unless the process crashes or a fault strikes. */
  | { readonly _tag: "Reserved"; readonly untilMillis: number; readonly why: string }
)

/** A report with its origin. */
export type LeaderEvent = LeaderReport & {
  readonly process: string
  readonly at: number
  readonly awakeMillis: number
  /** When the last fault ends, as of this event. */
  readonly troubleUntilMillis: number
}

type Rule = (events: ReadonlyArray<LeaderEvent>) => Iterable<Omit<Violation, "rule">>

/** Once a process has led with a token, no other process leads with that token, and none with a lower one. */
const twoLeaders: Rule = function* (events) {
  let newest: LeaderEvent | undefined
  for (const event of events) {
    if (event._tag !== "Leads") continue
    const { at, process, token } = event
    if (newest === undefined || token > newest.token) newest = event
    else if (token < newest.token || process !== newest.process)
      yield {
        at,
        detail: `${process} leads with token ${token}, after ${newest.process} with ${newest.token}`
      }
  }
}

/** `work` begins anew only when it has ended, and with a new token. */
const workOverlaps: Rule = function* (events) {
  const last = new Map<string, LeaderEvent>()
  for (const event of events) {
    const { _tag, at, process, token } = event
    const before = last.get(process)
    if (_tag === "Began" && before !== undefined && (before._tag === "Began" || before.token >= token))
      yield {
        at,
        detail: `work began in ${process} with token ${token} beside or after token ${before.token}`
      }
    if (_tag === "Began" || _tag === "Ended") last.set(process, event)
  }
}

/** The signal is aborted when leadership is lost. After a suspension, timers are late by up to a lease. */
const notAborted =
  (leaseMillis: number): Rule =>
  (events) =>
    [...Map.groupBy(eventsOf(events, "Unaware"), ({ token }) => token).values()].flatMap((unaware) => {
      const late = unaware.find(({ awakeMillis }) => awakeMillis > (unaware[0]?.awakeMillis ?? 0) + leaseMillis)
      return late === undefined
        ? []
        : {
            at: late.at,
            detail: `${late.process} has lost token ${late.token}, but its signal is not aborted`
          }
    })

/** In an orderly handover, the next leader waits for the earlier one's work, up to `handOver`. */
const earlySuccessor: Rule = function* (events) {
  let reserved: ReadonlyArray<Extract<LeaderEvent, { readonly _tag: "Reserved" }>> = []
  for (const event of events) {
    const { _tag, at, process, token, troubleUntilMillis } = event
    if (_tag === "Reserved") reserved = [...reserved.filter(({ untilMillis }) => untilMillis > at), event]
    if (_tag === "Ended") reserved = reserved.filter((one) => one.token !== token)
    if (_tag !== "Leads") continue
    const broken = reserved.find(
      (one) => one.token < token && at < one.untilMillis && calmAtMillis(troubleUntilMillis) < one.at
    )
    if (broken !== undefined) yield { at, detail: `${process} leads, although ${broken.process} ${broken.why}` }
  }
}

const eventsOf = (events: ReadonlyArray<LeaderEvent>, tag: LeaderEvent["_tag"]) =>
  events.filter(({ _tag }) => _tag === tag)

/** All violations in the events, which are in the order of their time. */
export const checkLeaders = (events: ReadonlyArray<LeaderEvent>, leaseMillis: number): ReadonlyArray<Violation> =>
  Object.entries({ twoLeaders, workOverlaps, notAborted: notAborted(leaseMillis), earlySuccessor }).flatMap(
    ([rule, find]) => Array.from(find(events), ({ at, detail }) => ({ rule, at, detail }))
  )

/** Liveness: some process has led and worked for a whole lease since this time. */
export const missingLeader = (
  events: ReadonlyArray<LeaderEvent>,
  sinceMillis: number,
  leaseMillis: number
): string | undefined => {
  const working = eventsOf(events, "Leads").filter(({ at }) => at >= sinceMillis)
  const last = working.at(-1)
  const first = working.find(({ token }) => token === last?.token)
  if (first === undefined || last === undefined) return "no process leads and works"
  return last.at - first.at >= leaseMillis ? undefined : "no process leads and works for a whole lease"
}
