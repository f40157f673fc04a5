/** What `openJobs` promises. Ticks are numbered by the schedule, so they are the same in every process. */
import type { Violation } from "./Violation.ts"

/** What a process reports about one tick of one job. `Returned` has the result of `runOnce`. */
export type JobReport = { readonly job: string; readonly tick: number } & (
  | { readonly _tag: "Saw" | "Warned" | "Ended" }
  | { readonly _tag: "Began" | "Holds"; readonly token: number }
  | { readonly _tag: "Returned"; readonly result: string }
)

/** A report, with who made it at which true time. */
export type JobEvent = JobReport & { readonly process: string; readonly at: number }

/** Judges a run that is over. `killed` has the processes that ended without a chance to warn. */
export const checkJobs = (events: ReadonlyArray<JobEvent>, killed: ReadonlySet<string>): ReadonlyArray<Violation> => [
  ...[...Map.groupBy(events, ({ job, tick }) => `tick ${tick} of ${job}`)].flatMap(([name, own]) =>
    checkTick(name, own, killed)
  ),
  ...[...Map.groupBy(events, ({ job }) => job).values()].flatMap(checkOverlap)
]

const checkTick = (
  name: string,
  events: ReadonlyArray<JobEvent>,
  killed: ReadonlySet<string>
): ReadonlyArray<Violation> => {
  const all = (tag: JobEvent["_tag"]) => events.filter(({ _tag }) => _tag === tag)
  const has = (tag: JobEvent["_tag"], { process }: JobEvent) => all(tag).some((one) => one.process === process)
  const violations: Array<Violation> = []
  const violate = (rule: string, { at }: JobEvent, detail: string) => violations.push({ rule, at, detail })

  const [first, second] = all("Began")
  if (first !== undefined && second !== undefined)
    violate("ranTwice", second, `${name} ran in ${first.process} and in ${second.process}`)

  // A process that was killed before it returned may have recorded the tick. That run counts as interrupted.
  const mayBeInterrupted = all("Saw").some((saw) => killed.has(saw.process) && !has("Returned", saw))
  const witness = all("Saw").find(({ process }) => !killed.has(process))
  if (witness !== undefined && first === undefined && all("Warned").length === 0 && !mayBeInterrupted)
    violate("skippedSilently", witness, `${witness.process} saw ${name}, which neither ran nor was warned of`)

  for (const event of events) {
    if (event._tag !== "Returned") continue
    const { process, result } = event
    if ((result === "here") !== has("Began", event) || (result === "skipped") !== has("Warned", event))
      violate("wrongResult", event, `${name} returned ${result} in ${process}`)
  }
  return violations
}

/** Once a run has begun, no earlier run may pass `check()`, or still be going in the same process. */
const checkOverlap = (events: ReadonlyArray<JobEvent>): ReadonlyArray<Violation> => {
  const violations: Array<Violation> = []
  const running = new Set<string>()
  let token = 0
  for (const event of events) {
    const { at, job, process } = event
    if (event._tag === "Ended") running.delete(process)
    if (event._tag === "Holds" && event.token < token)
      violations.push({
        rule: "overlap",
        at,
        detail: `${job} passes check() in ${process} after a later run has begun`
      })
    if (event._tag !== "Began") continue
    if (running.has(process) || event.token <= token)
      violations.push({
        rule: "overlap",
        at,
        detail: `${job} began in ${process} with ${event.token}, beside or behind another run`
      })
    running.add(process)
    token = event.token
  }
  return violations
}
