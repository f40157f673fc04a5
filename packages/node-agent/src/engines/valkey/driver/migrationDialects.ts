/** The commands of an atomic slot migration. Valkey's source pushes the slots, and Redis's target pulls them. */
import { Effect } from "effect"

import type { PrimaryView } from "./core/clusterView.ts"
import type { PlacedJob } from "./core/nextStep.ts"
import { type Migration, readMigrations, readTasks, textOf } from "./core/replies.ts"
import { migrationOf } from "./core/settings.ts"
import { toRanges } from "./core/slots.ts"
import type { Send, ValkeyCommandFailed } from "./ValkeyClient.ts"

/** A migration that a server has accepted. */
export interface StartedMigration {
  /** Its state now; undefined when the server no longer knows it. */
  readonly read: Effect.Effect<Migration | undefined, ValkeyCommandFailed>
  /** How long the source held writes back by its own account; 0 where it gives none. */
  readonly pauseMillis: Effect.Effect<number>
}

/** The migrations that a server lists, newest first; none on servers that move slots key by key. */
export const listMigrations = (
  send: Send,
  { address, version }: Pick<PrimaryView, "address" | "version">
): Effect.Effect<ReadonlyArray<Migration>, ValkeyCommandFailed> => {
  switch (migrationOf(version)) {
    case "source":
      return Effect.map(send(address, "CLUSTER GETSLOTMIGRATIONS"), readMigrations)
    case "target":
      return send(address, "CLUSTER MIGRATION", "STATUS", "ALL").pipe(
        Effect.map(readTasks),
        // A user that may only watch still gets plans. The same right starts a migration, and its lack shows there.
        Effect.catchIf(
          ({ isRefusal }) => isRefusal,
          () => Effect.succeed([])
        )
      )
    case "keys":
      return Effect.succeed([])
  }
}

/** Tells the server in charge to move the job's slots. */
export const startMigration = (send: Send, job: PlacedJob): Effect.Effect<StartedMigration, ValkeyCommandFailed> => {
  const ranges = toRanges(job.slots).flatMap(({ first, last }) => [String(first), String(last)])
  return migrationOf(job.source.version) === "target" ? pull(send, job, ranges) : push(send, job, ranges)
}

const push = Effect.fnUntraced(function* (send: Send, { source, target }: PlacedJob, ranges: ReadonlyArray<string>) {
  const list = listMigrations(send, source)
  // The command returns no name.
  const earlier = new Set((yield* list).map(({ name }) => name))
  yield* send(source.address, "CLUSTER MIGRATESLOTS", "SLOTSRANGE", ...ranges, "NODE", target.id)
  return {
    read: Effect.map(list, (jobs) => jobs.find(({ name }) => !earlier.has(name))),
    pauseMillis: Effect.succeed(0)
  }
})

const pull = Effect.fnUntraced(function* (send: Send, { source, target }: PlacedJob, ranges: ReadonlyArray<string>) {
  const id = textOf(yield* send(target.address, "CLUSTER MIGRATION", "IMPORT", ...ranges))
  const readAt = ({ address }: PrimaryView) =>
    Effect.map(send(address, "CLUSTER MIGRATION", "STATUS", "ID", id), (reply) => readTasks(reply)[0])
  const read = Effect.gen(function* () {
    const task = yield* readAt(target)
    if (task?.state !== "retrying") return task
    // The target would try again for ever, without a new check of its room and whether the move is still wanted.
    yield* send(target.address, "CLUSTER MIGRATION", "CANCEL", "ID", id)
    return { ...task, state: "failed" }
  })
  const pauseMillis = Effect.map(readAt(source), (task) => task?.pauseMillis ?? 0)
  return { read, pauseMillis: Effect.orElseSucceed(pauseMillis, () => 0) }
})
