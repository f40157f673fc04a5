/**
 * A leadership transfer on any engine: check, probe the target, check again, send once, then watch who leads.
 *
 * The engine's own answer never decides the outcome. Engines report success for transfers that went elsewhere or
 * nowhere, and failure for some that took place.
 *
 * If the target hangs after it was probed, the group may lose an election timeout, and the target may still take over
 * when it wakes up.
 */
import { Clock, Duration, Effect } from "effect"

import { ConsensusError, type GroupStatus, NotEligible, type TransferOutcome } from "../ConsensusGroups.ts"
import { judgeAtDeadline, judgeTransfer, refuseStepDown, refuseTransfer } from "./core/transfer.ts"
import { refusedTransfer } from "./refusedTransfer.ts"

/** Why a call failed, before it is known which call it was. */
export type Reason = ConsensusError["reason"]

/** Adds the operation and the group to a failure. */
export const during =
  (operation: ConsensusError["operation"], group: string) =>
  <A>(effect: Effect.Effect<A, Reason>): Effect.Effect<A, ConsensusError> =>
    Effect.mapError(effect, (reason) => new ConsensusError({ operation, group, reason }))

/** Who should lead, and the term in which that was decided. */
export interface TransferWish {
  readonly target: string
  readonly term: number | undefined
}

/** Asks a leader to step down in favour of any other voter. */
export interface StepDownWish extends Pick<TransferWish, "term"> {
  readonly target: undefined
}

/** What went wrong with a transfer that was sent. */
export interface SentFailure {
  readonly reason: Reason
  /** Leadership may have moved all the same. */
  readonly isUncertain: boolean
}

/** The engine-specific steps of a transfer. */
export interface TransferSteps<Reading extends { readonly status: GroupStatus }> {
  readonly read: Effect.Effect<Reading, Reason>
  /** This engine's own reason to refuse, checked after the rules that all engines share. */
  readonly refuse?: (reading: Reading) => Reason | undefined
  /** One application-level round trip to the target; without a target, to any other voter. */
  readonly probe: Effect.Effect<unknown, Reason>
  /** Sends the transfer. Returns undefined when the engine reports success. */
  readonly send: (reading: Reading) => Effect.Effect<SentFailure | undefined, Reason>
  /** How long to watch who leads afterwards. */
  readonly verifyWindow: (reading: Reading) => Duration.Duration
  /** Time between two checks. */
  readonly verifyInterval: Duration.Duration
}

/** Transfers the group's leadership to the target, or to a voter that the engine chooses. */
export const transferLeadership = Effect.fnUntraced(function* <Reading extends { readonly status: GroupStatus }>(
  group: TransferSteps<Reading>,
  wish: TransferWish | StepDownWish
) {
  yield* readAndCheck(group, wish)
  const { target } = wish
  yield* group.probe.pipe(
    Effect.mapError((reason) =>
      reason._tag === "Unauthorized" || target === undefined
        ? reason
        : new NotEligible({ target, detail: reason.message })
    )
  )
  // Probing took time, so the leader may have changed.
  const before = yield* readAndCheck(group, wish)
  const sent = yield* group.send(before)
  if (sent !== undefined && !sent.isUncertain) return yield* sent.reason
  const outcome = yield* watch(group, before, target)
  const moved = outcome._tag === "Moved" || outcome._tag === "MovedElsewhere"
  return sent === undefined || moved ? outcome : yield* sent.reason
})

/** Reads the group, and fails unless the transfer may be sent. */
const readAndCheck = Effect.fnUntraced(function* <Reading extends { readonly status: GroupStatus }>(
  group: TransferSteps<Reading>,
  { target, term }: TransferWish | StepDownWish
) {
  const reading = yield* group.read
  const refusal =
    target === undefined ? refuseStepDown(reading.status, term) : refuseTransfer(reading.status, target, term)
  if (refusal !== undefined) return yield* refusedTransfer(refusal)
  const reason = group.refuse?.(reading)
  return reason === undefined ? reading : yield* reason
})

/**
 * Polls the leader until the outcome is certain or the window ends. A failed read is ignored: the node may be busy
 * electing.
 */
const watch = Effect.fnUntraced(function* <Reading extends { readonly status: GroupStatus }>(
  group: TransferSteps<Reading>,
  before: Reading,
  target: string | undefined
) {
  const windowNanos = BigInt(Math.ceil(Duration.toMillis(group.verifyWindow(before)) * 1e6))
  const endNanos = (yield* Clock.monotonicTimeNanos) + windowNanos
  let last: GroupStatus | undefined
  for (;;) {
    last = yield* group.read.pipe(
      Effect.map(({ status }) => status),
      Effect.orElseSucceed(() => last)
    )
    const outcome: TransferOutcome | undefined =
      last === undefined ? undefined : judgeTransfer(before.status, target, last)
    if (outcome !== undefined) return outcome
    if ((yield* Clock.monotonicTimeNanos) >= endNanos) return judgeAtDeadline(before.status, last)
    yield* Effect.sleep(group.verifyInterval)
  }
})
