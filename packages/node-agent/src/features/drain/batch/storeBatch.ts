/** Checks a batch against the leader's decisions. The leader stores the batch if its decisions have not changed since. */
import { Membership } from "@coterie/membership"
import type { Decided, Decision } from "@coterie/rebalancer"
import { Effect } from "effect"

import { leaderUnavailable, MutationRefused } from "../../../api/problems.ts"
import { asOf } from "../../../api/responses.ts"
import { Health } from "../../../Health.ts"
import { askedBy, changeableDecisions, recheck } from "../decide.ts"
import { outlookOf, undrainNotesOf } from "../orderDrain.ts"
import { reasonsIn } from "../responses.ts"
import { Workloads } from "../Workloads.ts"
import { type Batch, BatchRefused, type BatchReport, BatchUnconfirmed } from "./Batch.ts"
import { checkBatch } from "./checkBatch.ts"

/** Returns when the batch is stored. After `BatchUnconfirmed` it may have been stored; after any other error it was not. */
export const storeBatch = Effect.fnUntraced(function* (batch: Batch) {
  const { decided, decisions, notes } = yield* Effect.retry(checkAndStore(batch), {
    schedule: recheck,
    while: (error) =>
      error._tag === "BatchRefused" && error.reason === "versionChanged" && batch.expectedVersion === undefined
  })
  const { self } = yield* Membership
  if (decisions.some((decision) => decision._tag === "undrain" && decision.node === self))
    yield* (yield* Health).cancelDrain
  if (decisions.some(({ _tag }) => _tag === "drain"))
    for (const { afterDrain } of yield* (yield* Workloads).sources) yield* afterDrain ?? Effect.void
  const all = [...notes, ...(yield* drainNotes(decisions, decided))]
  return {
    schema: "batch/v1",
    node: self,
    asOf: yield* asOf,
    version: decided.version,
    notes: all
  } satisfies BatchReport
})

const checkAndStore = Effect.fnUntraced(function* ({ changes, expectedVersion }: Batch) {
  const overrides = yield* changeableDecisions
  if (overrides.decideAll === undefined)
    return yield* new MutationRefused({
      detail: "the decisions of this agent cannot store several changes at once"
    })
  const before = yield* Effect.mapError(overrides.read, leaderUnavailable)
  if (expectedVersion !== undefined && expectedVersion !== before.version)
    return yield* versionChanged(expectedVersion, before.version)
  const { decisions, notes } = yield* checkBatch(changes, before)
  const asked = yield* askedBy
  const decided = yield* overrides
    .decideAll({
      decisions: decisions.map((decision) => Object.assign({}, decision, asked)),
      expectedVersion: before.version
    })
    .pipe(
      Effect.mapError((error) => {
        if (error._tag === "DecisionsUnavailable")
          return new BatchUnconfirmed({
            detail: `${error.detail}; the changes are stored all together or not at all, and coterie drain shows which`
          })
        return error.currentVersion === undefined
          ? new BatchRefused({
              reason: "unfit",
              detail: `the leader stored none of the changes: ${error.detail}`
            })
          : versionChanged(before.version, error.currentVersion)
      })
    )
  return { decided, decisions, notes }
})

const versionChanged = (expected: number, current: number) =>
  new BatchRefused({
    reason: "versionChanged",
    detail: `the decisions are at version ${current}, not ${expected}; read them and try again`
  })

/** The batch is already stored, so a hanging engine must not make the request time out. */
const notesTimeout = "10 seconds"

/**
 * The warnings that `coterie drain` and `coterie undrain` would print for the batch. If the batch names several nodes,
 * each warning begins with its node.
 */
const drainNotes = Effect.fnUntraced(function* (decisions: ReadonlyArray<Decision>, decided: Decided) {
  const changes = decisions.filter((decision) => decision._tag === "drain" || decision._tag === "undrain")
  const notes = yield* Effect.forEach(
    changes,
    ({ _tag, node }) =>
      (_tag === "drain" ? notesOfDrain(node, decided) : undrainNotesOf(node, decided)).pipe(
        Effect.timeoutOrElse({
          duration: notesTimeout,
          orElse: () =>
            Effect.succeed([`the engine did not answer in time; coterie drain ${node} --dry-run shows what is there`])
        }),
        Effect.map((sentences = []) => sentences.map((text) => (changes.length > 1 ? `${node}: ${text}` : text)))
      ),
    { concurrency: "unbounded" }
  )
  return notes.flat()
})

const notesOfDrain = Effect.fnUntraced(function* (node: string, decided: Decided) {
  const holds = yield* (yield* Workloads).on(node, decided)
  const { notes = [] } = yield* outlookOf(node, decided)
  return [...reasonsIn(holds), ...notes]
})
