/** Where features report how they are doing. */
import { Context, Effect, type Schema } from "effect"

import type { Diagnosis } from "./core/problemChanges.ts"
import type { StatusField } from "./StatusField.ts"

/** What a feature reports for the status. */
export interface Findings {
  /** What is wrong and what to do, one sentence each; the worst first. */
  readonly problems: ReadonlyArray<string>
  /** What is worth knowing though nothing is wrong. */
  readonly notes?: ReadonlyArray<string>
  /** When the facts were read, in RFC 3339, if that was earlier than now. */
  readonly asOf?: string
}

/** A source of problems. They show in `coterie status`, and those that last also in events, logs and a metric. */
export interface ProblemSource {
  readonly read: Effect.Effect<Findings>
  /**
   * Replaces the default watch, which calls `read` every three heartbeats. It runs forever and passes each diagnosis to `report`, which returns
   * whether a new problem awaits its confirmation.
   */
  watch?(report: (diagnosis: Diagnosis) => Effect.Effect<boolean>): Effect.Effect<never>
}

/** Features register here while the agent starts. A later registration replaces an earlier one of the same name. */
export class Status extends Context.Service<
  Status,
  {
    /** Gives a field its value; undefined leaves the field out. */
    show<S extends Schema.Codec<unknown, unknown>>(
      field: StatusField<S>,
      read: Effect.Effect<S["Type"] | undefined>
    ): Effect.Effect<void>
    reportProblems(name: string, source: ProblemSource): Effect.Effect<void>
    /** Adds fields to the daemon's log line `agent.started`. */
    logAtStart(fields: Readonly<Record<string, string>>): Effect.Effect<void>
    readonly fields: Effect.Effect<Readonly<Record<string, unknown>>>
    readonly sources: Effect.Effect<ReadonlyArray<ProblemSource>>
    readonly startFields: Effect.Effect<Readonly<Record<string, string>>>
  }
>()("@coterie/node-agent/runtime/status/Status") {}

/** Nothing is registered yet. */
export const makeStatus = (): Status["Service"] => {
  const fields: Record<string, Effect.Effect<unknown>> = {}
  const sources = new Map<string, ProblemSource>()
  const startFields = {}
  return {
    show: ({ name }, read) => Effect.sync(() => void (fields[name] = read)),
    reportProblems: (name, source) => Effect.sync(() => void sources.set(name, source)),
    logAtStart: (more) => Effect.sync(() => void Object.assign(startFields, more)),
    fields: Effect.suspend(() => Effect.all(fields, { concurrency: "unbounded" })),
    sources: Effect.sync(() => [...sources.values()]),
    startFields: Effect.succeed(startFields)
  }
}
