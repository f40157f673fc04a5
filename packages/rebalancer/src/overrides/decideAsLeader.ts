/**
 * The leader's side of operators' overrides: only the leader reads and changes the note that stores them, and ends a
 * pause that has expired.
 */
import { type Election, LeaderNote, type OpenNote } from "@coterie/election"
import { onAnyLeader } from "@coterie/election/internal/preferWorkers"
import { monotonicMillis } from "@coterie/membership"
import { keepRunning } from "@coterie/membership/internal/keepRunning"
import { Clock, Effect, Fiber, Schema, Stream } from "effect"

import { decide } from "./core/decided.ts"
import { applyBatch, type Decided, Decision, type DecisionRefused, DecisionsUnavailable } from "./Overrides.ts"
import {
  addBatchId,
  type PauseLeft,
  readBatchIds,
  readOverrides,
  readIntent,
  readPauseLeft,
  writeOverrides,
  writeIntent
} from "./overridesText.ts"

/** A batch as it travels, in the place of a decision. */
export const SentBatch = Schema.TaggedStruct("batch", {
  id: Schema.String.check(Schema.isMaxLength(32)),
  decisions: Schema.Array(Decision),
  expectedVersion: Schema.Natural
})

type Wanted = Decision | typeof SentBatch.Type

/** The pause that holds after it, if it sets one. */
export const lastPauseOf = (wanted: Wanted | null) =>
  (wanted?._tag === "batch" ? wanted.decisions : [wanted]).findLast((decision) => decision?._tag === "pause")

/** A request to the leader. */
export interface DecisionRequest {
  /** Null reads the overrides without changing them. */
  readonly decision: Wanted | null
  /** How long a pause lasts from now on. */
  readonly forMillis?: number
}

/** What the leader answers. */
export interface DecisionAnswer extends Decided {
  /** The latest versions that this leader made, oldest first; of a batch, the first. */
  readonly ages: ReadonlyArray<{ readonly version: number; readonly ageMillis: number }>
}

/**
 * Opens the note whenever this node leads, until the scope closes. `publish` gets the overrides at that moment and
 * after each change. Returns the request handler and the access to intents, which fail while this node does not lead.
 */
export const decideAsLeader = Effect.fnUntraced(function* (
  election: Election["Service"],
  publish: (text: string) => Effect.Effect<void>,
  versionMin: () => number
) {
  const open = Effect.tap((yield* LeaderNote).open, (found) => raiseVersion(found, versionMin()))
  /** Set while this node leads and has read the note. */
  let note: OpenNote | undefined
  let made: ReadonlyArray<{ readonly version: number; readonly atMillis: number }> = []

  const apply = Effect.fnUntraced(function* (text: string, wanted: Wanted, pauseLeft?: PauseLeft) {
    const isBatch = wanted._tag === "batch"
    if (isBatch && readBatchIds(text).includes(wanted.id)) return text
    const before = yield* readOverrides(text)
    const after = isBatch ? yield* applyBatch(before, wanted) : decide(before, wanted, yield* Clock.currentTimeMillis)
    if (after === before) return text
    const next = yield* writeOverrides(isBatch ? yield* addBatchId(text, wanted.id) : text, after, pauseLeft)
    made = [...made, { version: before.version + 1, atMillis: yield* monotonicMillis }].slice(-agesMax)
    return next
  })

  const lead = Effect.gen(function* () {
    const opened = yield* Effect.acquireRelease(
      Effect.tap(open, (found) => Effect.sync(() => void (note = found))),
      () => Effect.sync(() => void (note = undefined))
    )
    const ending = endPauses(opened, (text) => apply(text, { _tag: "resume" }))
    yield* Effect.all([Stream.runForEach(opened.texts, publish), ending], { concurrency: 2 })
  })
  yield* forkForever(onAnyLeader(election.whileLeader(lead)))

  const inTime = makeDeadline()
  const change = Effect.fnUntraced(
    function* (next: (text: string) => Effect.Effect<string, DecisionRefused | DecisionsUnavailable>) {
      if (note !== undefined && (yield* election.isLeader)) return yield* inTime(note.change(next))
      const detail = `${election.self} does not lead, or does not know yet what is decided`
      return yield* new DecisionsUnavailable({ detail })
    },
    Effect.catchTag("LeadershipLost", ({ message }) =>
      Effect.fail(new DecisionsUnavailable({ detail: `${message}; whether the decision counts is not known yet` }))
    )
  )

  const decideHere = Effect.fnUntraced(function* ({ decision, forMillis }: DecisionRequest) {
    const pause = lastPauseOf(decision)
    const pauseLeft =
      pause && forMillis !== undefined ? { untilMillis: pause.untilMillis, leftMillis: forMillis } : undefined
    const text = yield* change((before) =>
      decision === null ? Effect.succeed(before) : apply(before, decision, pauseLeft)
    )
    const nowMillis = yield* monotonicMillis
    const ages = made.map(({ atMillis, version }) => ({ version, ageMillis: nowMillis - atMillis }))
    return { ...(yield* readOverrides(text)), ages } satisfies DecisionAnswer
  })
  const changeIntent = (name: string, next: (intent: Schema.Json) => Schema.Json) =>
    Effect.flatMap(
      change((text) => writeIntent(text, name, next)),
      (text) => readIntent(text, name)
    )
  return { decideHere, changeIntent }
})

/** Shorter than another node waits for the leader's response. */
const storeTimeout = "2500 millis"

/**
 * A late write cannot be taken back, and goes on. Until it ends, further requests fail at once, so that they don't pile
 * up and take effect much later.
 */
const makeDeadline = () => {
  let late: Fiber.Fiber<unknown, unknown> | undefined
  const detail = "the leader has not been able to store the latest change, which may still take effect"
  return Effect.fnUntraced(function* <A, E>(change: Effect.Effect<A, E>) {
    if (late === undefined || late.pollUnsafe() !== undefined) {
      // It ends with the leadership at the latest.
      const fiber = yield* Effect.forkDetach(change, { startImmediately: true })
      const result = yield* Effect.timeoutOption(Fiber.join(fiber), storeTimeout)
      if (result._tag === "Some") return result.value
      late = fiber
    }
    return yield* new DecisionsUnavailable({ detail })
  })
}

/** A note that cannot be read is left as it is, and fails each request. */
const raiseVersion = (note: OpenNote, version: number) =>
  version === 0
    ? Effect.void
    : note.change((text) =>
        readOverrides(text).pipe(
          Effect.flatMap((decided) =>
            decided.version < version ? writeOverrides(text, { ...decided, version, record: [] }) : Effect.succeed(text)
          ),
          Effect.orElseSucceed(() => text)
        )
      )

/** Equal to the length of the record. */
const agesMax = 20

type Change = (text: string) => Effect.Effect<string, unknown>

/**
 * Counts each pause down, and ends it with `resume`. Only the leader runs this, so a pause does not elapse without a
 * leader.
 */
const endPauses = (note: OpenNote, resume: Change): Effect.Effect<void> =>
  note.texts.pipe(
    Stream.mapEffect(readPauseLeft),
    Stream.changesWith((one, other) => one?.untilMillis === other?.untilMillis),
    Stream.switchMap((pause) =>
      pause === undefined ? Stream.empty : Stream.fromEffect(countDown(note, pause, resume))
    ),
    Stream.runDrain
  )

/**
 * Stores the remaining time in the note, so that the next leader continues from there. A change of leader extends a
 * pause by up to one step.
 */
const countDown = Effect.fnUntraced(function* (note: OpenNote, { leftMillis, untilMillis }: PauseLeft, resume: Change) {
  const endMillis = (yield* monotonicMillis) + leftMillis
  const stepMillis = Math.min(60_000, Math.max(1000, leftMillis / 20))
  const left = Effect.map(monotonicMillis, (nowMillis) => Math.ceil(endMillis - nowMillis))
  const step = Effect.fnUntraced(function* (text: string) {
    const decided = yield* readOverrides(text)
    // An operator may have ended or replaced the pause meanwhile.
    if (decided.paused?.untilMillis !== untilMillis) return text
    const pauseLeft = { untilMillis, leftMillis: yield* left }
    return yield* pauseLeft.leftMillis > 0 ? writeOverrides(text, decided, pauseLeft) : resume(text)
  })
  for (let millis = leftMillis; millis > 0; millis = yield* left) {
    yield* Effect.sleep(Math.min(millis, stepMillis))
    if (millis > stepMillis) yield* Effect.ignore(note.change(step))
  }
  // Fails only when leadership ends, and then the next leader ends the pause.
  yield* Effect.ignore(note.change(step))
})

const forkForever = <E, R>(term: Effect.Effect<void, E, R>) =>
  term.pipe(Effect.ignore, Effect.forever, keepRunning("overrides"), Effect.forkScoped)
