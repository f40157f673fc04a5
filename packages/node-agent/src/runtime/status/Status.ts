/** Where features report how they are doing. */
import type { Finding } from "@coterie/election"
import { Cause, Context, Duration, Effect, type Schema } from "effect"

import { featureUnreadable } from "./core/rules.ts"
import type { FindingSource } from "./FindingSource.ts"
import { asFindingSource, type ProblemSource } from "./ProblemSource.ts"
import type { StatusField } from "./StatusField.ts"

/** The values of the fields, and a finding for each field that could not be read. */
interface Fields {
  readonly values: Readonly<Record<string, unknown>>
  readonly findings: ReadonlyArray<Finding>
}

/**
 * Collects the problems and fields of `coterie status`, which features register while the agent starts. A later
 * registration replaces an earlier one of the same name.
 */
export class Status extends Context.Service<
  Status,
  {
    /**
     * Gives a field its value; undefined leaves the field out. If `read` throws or takes more than 9 s, a problem takes
     * its place.
     */
    show<S extends Schema.Codec<unknown, unknown>>(
      field: StatusField<S>,
      read: Effect.Effect<S["Type"] | undefined>
    ): Effect.Effect<void>
    /** Registers a source of findings. List their rules in the feature's `rules`, so that `explain` knows the codes. */
    reportFindings(name: string, source: FindingSource): Effect.Effect<void>
    /** Registers a source of plain sentences. */
    reportProblems(name: string, source: ProblemSource): Effect.Effect<void>
    /** Adds fields to the daemon's log line `agent.started`. */
    logAtStart(fields: Readonly<Record<string, string>>): Effect.Effect<void>
    /** Names the members that have left for good, so that no source asks the operator to start them. */
    retireMembers(read: Effect.Effect<ReadonlyArray<string>>): Effect.Effect<void>
    readonly retiredMembers: Effect.Effect<ReadonlyArray<string>>
    /** The codes of `diagnosis.ignore` that are in force. */
    readonly mutedCodes: Effect.Effect<ReadonlyArray<string>>
    readonly fields: Effect.Effect<Fields>
    readonly sources: Effect.Effect<ReadonlyArray<FindingSource>>
    readonly startFields: Effect.Effect<Readonly<Record<string, string>>>
  }
>()("@coterie/node-agent/runtime/status/Status") {}

/** Longer than the built-in sources wait for a hung engine or agent, twice in a row; shorter than a command waits. */
const readTimeout = Duration.seconds(9)

/** Turns a defect or a hang into a finding, so that one feature cannot take the whole status with it. */
const orFinding = <A>(part: string, read: Effect.Effect<A>) => {
  const failed = (error: string) =>
    Effect.succeed({ values: {}, findings: featureUnreadable.find({ part, error }), isUnknown: true })
  return read.pipe(
    Effect.catchCause((cause) => failed(String(Cause.squash(cause)))),
    Effect.timeoutOrElse({
      duration: readTimeout,
      orElse: () => failed(`no response within ${Duration.format(readTimeout)}`)
    })
  )
}

/** Every finding of a source passes through `complete`, so the status, the events and the log all say the same. */
export const makeStatus = (
  mutedCodes: Effect.Effect<ReadonlyArray<string>>,
  complete: (finding: Finding) => Finding
): Status["Service"] => {
  const fields = new Map<string, Effect.Effect<Fields>>()
  const sources = new Map<string, FindingSource>()
  const startFields = {}
  let retired: Effect.Effect<ReadonlyArray<string>> = Effect.succeed([])
  const completed = <A extends { readonly findings: ReadonlyArray<Finding> }>(report: A): A => ({
    ...report,
    findings: report.findings.map(complete)
  })
  const reportFindings = (name: string, { isFromLeader, read, watch }: FindingSource) =>
    Effect.sync(() => {
      sources.set(name, {
        isFromLeader,
        read: orFinding(`the problems of "${name}"`, Effect.map(read, completed)),
        watch: watch && ((report) => watch((checked) => report(completed(checked))))
      })
    })
  return {
    show: ({ name }, read) => {
      const field = Effect.map(read, (value): Fields => ({ values: { [name]: value }, findings: [] }))
      return Effect.sync(() => void fields.set(name, orFinding(`the status field "${name}"`, field)))
    },
    reportFindings,
    reportProblems: (name, source) => reportFindings(name, asFindingSource(name, source)),
    logAtStart: (more) => Effect.sync(() => void Object.assign(startFields, more)),
    retireMembers: (read) => Effect.sync(() => void (retired = read)),
    retiredMembers: Effect.suspend(() => retired),
    mutedCodes,
    fields: Effect.map(
      Effect.suspend(() => Effect.all([...fields.values()], { concurrency: "unbounded" })),
      (all) => ({
        values: Object.fromEntries(all.flatMap(({ values }) => Object.entries(values))),
        findings: all.flatMap(({ findings }) => findings)
      })
    ),
    sources: Effect.sync(() => [...sources.values()]),
    startFields: Effect.succeed(startFields)
  }
}
