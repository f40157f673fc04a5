/** Judges a run: by the simulator's checkers, and by what a healthy store and a crash may do to the work. */
import { checkJobs } from "@coterie/tools-simulator/promises/jobs"
import { checkLeaders } from "@coterie/tools-simulator/promises/leader"
import { checkHistory } from "@coterie/tools-simulator/promises/shards/checkHistory"

import { leaseMillis, lockedJob, type Plan, shardCount, timetable } from "./planSeed.ts"
import type { Event } from "./protocol.ts"

/** What a run has recorded. Times are on the clock of the events. */
export interface Recording {
  readonly events: ReadonlyArray<Event>
  readonly firstTickAt: number
  readonly deathAt: number
  readonly victim: string
}

/** What "about one lease" allows beyond the lease: its drift, a poll, a few round trips, and a busy machine. */
const slackMillis = 5000

/** What the manual says of shards after their coordinator has crashed. Their lease is shorter, and they wait for three. */
const shardsMillis = 12_000

const numbered = (count: number, name: (index: number) => string) =>
  Array.from({ length: count }, (_, index) => name(index))

/**
 * How long after the death each piece of work did a write in a survivor; Infinity if it has not. A job counts from its
 * next tick.
 */
export const resumptions = ({ jobs }: Plan, { deathAt, events, firstTickAt, victim }: Recording) => {
  const worked = Map.groupBy(
    events.flatMap((event) => (event.of === "worked" && event.process !== victim && event.at > deathAt ? event : [])),
    ({ work }) => work
  )
  const since = (at: number, works: ReadonlyArray<string>) =>
    works.map((work) => ({ work, millis: (worked.get(work)?.[0]?.at ?? Infinity) - at }))
  return {
    leader: since(deathAt, ["the leader"]),
    shards: since(
      deathAt,
      numbered(shardCount, (shard) => `shard ${shard}`)
    ),
    jobs: since(
      firstTickAt + timetable.periodMillis,
      numbered(jobs, (job) => `tick 1 of job-${job}`)
    )
  }
}

/** The time after which work that has not resumed is late. */
export const deadlineOf = ({ firstTickAt }: Recording): number =>
  firstTickAt + timetable.periodMillis + leaseMillis + slackMillis

/** One line for each demand that is broken. `stored` has the calls whose writes the database holds. */
export const brokenDemands = (plan: Plan, recording: Recording, stored: ReadonlySet<string>): ReadonlyArray<string> => {
  const { deathAt, events, firstTickAt, victim } = recording
  const interrupted = events.flatMap((event) =>
    event.of === "interrupted" && event.at > firstTickAt ? event.work : []
  )
  const locked = plan.store === "postgres" ? `tick 0 of ${lockedJob}` : undefined
  const began = new Set(
    events.flatMap((event) =>
      event.of === "job" && event.report._tag === "Began" && event.at < deathAt ? event.report.job : []
    )
  )
  const notBegun = numbered(plan.jobs, (job) => `job-${job}`).filter((job) => !began.has(job))
  const late = Object.entries(resumptions(plan, recording)).flatMap(([kind, works]) =>
    works.filter(({ millis }) => millis > (kind === "shards" ? shardsMillis : leaseMillis) + slackMillis)
  )
  const hasOpenTransaction = events.some(
    ({ at, of, process }) => of === "openTransaction" && process === victim && at < deathAt
  )
  return [
    ...listed(
      "interrupted on a healthy store",
      interrupted.filter((work) => work !== locked)
    ),
    ...listed("not started before the machine died", notBegun),
    ...listed(
      "not resumed within about one lease",
      late.map(({ work }) => work)
    ),
    ...(plan.store === "postgres" && !hasOpenTransaction ? ["the machine did not die inside a transaction"] : []),
    ...[...Map.groupBy(violations(recording, stored), ({ rule }) => rule)].flatMap(([rule, found]) =>
      listed(
        rule,
        found.map(({ detail }) => detail)
      )
    )
  ]
}

const listed = (what: string, items: ReadonlyArray<string>): ReadonlyArray<string> =>
  items.length === 0 ? [] : [`${what} (${items.length}): ${items.slice(0, 3).join("; ")}`]

const origin = ({ at, process }: Event) => ({ at, process, awakeMillis: at, troubleUntilMillis: 0 })

const violations = ({ events, victim }: Recording, stored: ReadonlySet<string>) => {
  const jobs = events.flatMap((event) => (event.of === "job" ? { ...event.report, ...origin(event) } : []))
  const leaders = events.flatMap((event) => (event.of === "leader" ? { ...event.report, ...origin(event) } : []))
  const shards = events.flatMap((event) => (event.of === "shards" ? { ...event.report, ...origin(event) } : []))
  return [
    ...checkJobs(jobs, new Set([victim])),
    ...checkLeaders(leaders, leaseMillis),
    ...checkHistory({ shards: shardCount, hasState: false, events: shards, stored })
  ]
}
