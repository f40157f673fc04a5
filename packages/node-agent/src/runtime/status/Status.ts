/** Where features report how they are doing. */
import type { Finding, Unchecked } from "@coterie/election"
import { Cause, Context, Duration, Effect, type Schema } from "effect"

import type { Diagnosis } from "./core/problemChanges.ts"
import type { StatusField } from "./StatusField.ts"

/** What a feature reports for the status. */
export interface Findings {
  /** What is wrong and what to do, one sentence each; the worst first. */
  readonly problems: ReadonlyArray<string>
  /** What is worth knowing though nothing is wrong. */
  readonly notes?: ReadonlyArray<string>
  /** The same problems and notes as data, where they are about an engine. */
  readonly findings?: ReadonlyArray<Finding>
  /** What could not be checked. */
  readonly unchecked?: ReadonlyArray<Unchecked>
  /** When the facts were read, in RFC 3339, if that was earlier than now. */
  readonly asOf?: string
}

/** A source of problems. They show in `coterie status`, and those that last also in events, logs and a metric. */
export interface ProblemSource {
  /** If it throws or takes more than 9 s, that is reported as its problem. */
  readonly read: Effect.Effect<Findings>
  /**
   * Replaces the default watch, which calls `read` every three heartbeats. It runs forever and passes each diagnosis to `report`, which returns
   * whether a new problem awaits its confirmation. Like any other loop, it fails liveness if it dies.
   */
  watch?(report: (diagnosis: Diagnosis) => Effect.Effect<boolean>): Effect.Effect<never>
}

/** The values of the fields, and a problem for each field that could not be read. */
interface Fields {
  readonly values: Readonly<Record<string, unknown>>
  readonly problems: ReadonlyArray<string>
}

/** Features register here while the agent starts. A later registration replaces an earlier one of the same name. */
export class Status extends Context.Service<
  Status,
  {
    /** Gives a field its value; undefined leaves the field out. If `read` throws or takes more than 9 s, a problem takes its place. */
    show<S extends Schema.Codec<unknown, unknown>>(
      field: StatusField<S>,
      read: Effect.Effect<S["Type"] | undefined>
    ): Effect.Effect<void>
    reportProblems(name: string, source: ProblemSource): Effect.Effect<void>
    /** Adds fields to the daemon's log line `agent.started`. */
    logAtStart(fields: Readonly<Record<string, string>>): Effect.Effect<void>
    /** Names the members that have left for good, so that no source asks the operator to start them. */
    retireMembers(read: Effect.Effect<ReadonlyArray<string>>): Effect.Effect<void>
    readonly retiredMembers: Effect.Effect<ReadonlyArray<string>>
    readonly fields: Effect.Effect<Fields>
    readonly sources: Effect.Effect<ReadonlyArray<ProblemSource>>
    readonly startFields: Effect.Effect<Readonly<Record<string, string>>>
  }
>()("@coterie/node-agent/runtime/status/Status") {}

/** Longer than the built-in sources wait for a hung engine or agent, twice in a row; shorter than a command waits. */
const readTimeout = Duration.seconds(9)

/** Turns a defect or a hang into a problem, so that one feature cannot take the whole status with it. */
const orProblem = <A>(subject: string, read: Effect.Effect<A>, asProblem: (sentence: string) => A) =>
  read.pipe(
    Effect.catchCause((cause) =>
      Effect.succeed(asProblem(`${subject} cannot be read: ${String(Cause.squash(cause))}`))
    ),
    Effect.timeoutOrElse({
      duration: readTimeout,
      orElse: () =>
        Effect.succeed(
          asProblem(`${subject} cannot be read: no answer within ${Duration.format(readTimeout)}`)
        )
    })
  )

const readField = (name: string, read: Effect.Effect<unknown>) =>
  orProblem<Fields>(
    `the status field "${name}"`,
    Effect.map(read, (value) => ({ values: { [name]: value }, problems: [] })),
    (problem) => ({ values: {}, problems: [problem] })
  )

const guardSource = (name: string, source: ProblemSource): ProblemSource => ({
  ...(source.watch && { watch: source.watch.bind(source) }),
  read: orProblem(`the problems of "${name}"`, source.read, (problem) => ({ problems: [problem] }))
})

/** Nothing is registered yet. */
export const makeStatus = (): Status["Service"] => {
  const fields = new Map<string, Effect.Effect<Fields>>()
  const sources = new Map<string, ProblemSource>()
  const startFields = {}
  let retired: Effect.Effect<ReadonlyArray<string>> = Effect.succeed([])
  return {
    show: ({ name }, read) => Effect.sync(() => void fields.set(name, readField(name, read))),
    reportProblems: (name, source) => Effect.sync(() => void sources.set(name, guardSource(name, source))),
    logAtStart: (more) => Effect.sync(() => void Object.assign(startFields, more)),
    retireMembers: (read) => Effect.sync(() => void (retired = read)),
    retiredMembers: Effect.suspend(() => retired),
    fields: Effect.map(
      Effect.suspend(() => Effect.all([...fields.values()], { concurrency: "unbounded" })),
      (all) => ({
        values: Object.fromEntries(all.flatMap(({ values }) => Object.entries(values))),
        problems: all.flatMap(({ problems }) => problems)
      })
    ),
    sources: Effect.sync(() => [...sources.values()]),
    startFields: Effect.succeed(startFields)
  }
}
