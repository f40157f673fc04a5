/**
 * Drives the placement core: passes it one event at a time, performs its effects in order, and feeds the answers back.
 *
 * It does not use `driveCore`, because a caller that requests a pass waits for all the answers that follow from it.
 */
import { monotonicMillis } from "@coterie/membership"
import { keepRunning } from "@coterie/membership/internal/keepRunning"
import { DateTime, Duration, Effect, Fiber, Latch, Metric, Random, Semaphore } from "effect"

import { noExchange, RowExchange } from "../latency/exchange/RowExchange.ts"
import type { LocalityOptions } from "../LocalityOptions.ts"
import {
  type PlacementEffect,
  type PlacementQuestion,
  type PlacementState,
  startPlacement,
  type PlacementStep
} from "./core/placementState.ts"
import { abandon, wakeMillis } from "./core/schedule/passSchedule.ts"
import { advancePass, applyEvent } from "./core/steps.ts"
import type { DecisionLog } from "./DecisionLog.ts"
import { followAll } from "./followAll.ts"
import { droppedTicks, loop } from "./localityMetrics.ts"
import { placementLimits } from "./matrixLimits.ts"
import { type Inputs, makeAnswers, type UndatedEvent } from "./placementAnswers.ts"
import type { PlacementDecision } from "./PlacementDecision.ts"

/** An agent that starts now and ends with the scope. */
export const makePlacementNode = Effect.fnUntraced(function* (
  options: LocalityOptions,
  log: DecisionLog,
  inputs: Inputs
) {
  const exchange = yield* RowExchange
  const answer = yield* makeAnswers(options, inputs)
  const scope = yield* Effect.scope
  const eventLock = yield* Semaphore.make(1)
  const passLock = yield* Semaphore.make(1)
  const rescheduled = yield* Latch.make()
  const random = yield* Random.next
  let state = startPlacement(placementLimits(options), { nowMillis: yield* monotonicMillis, random })
  const reports = makeReports(log, exchange)

  /** Ends when everything that follows from the event is done, the answers to questions included. */
  const apply = (event: UndatedEvent): Effect.Effect<void> =>
    Effect.flatMap(step(event), (questions) =>
      questions.length === 0 ? Effect.void : followAll(questions, (one) => Effect.flatMap(answer(one), step))
    )

  const step = (event: UndatedEvent): Effect.Effect<ReadonlyArray<PlacementQuestion>> =>
    Effect.gen(function* () {
      const nowMillis = yield* monotonicMillis
      const questions: Array<PlacementQuestion> = []
      let next: PlacementStep | undefined = applyEvent(state, { ...event, nowMillis })
      for (; next !== undefined; next = advancePass(state, nowMillis)) {
        state = next[0]
        for (const effect of next[1]) {
          if (effect._tag === "Publish") yield* exchange.publish(effect.report)
          else if (effect._tag === "Decide") yield* reports.decide(effect.decision)
          else if (effect._tag === "EndPass") yield* reports.endPass(effect)
          else questions.push(effect)
        }
      }
      return questions
    }).pipe(eventLock.withPermits(1), Effect.uninterruptible)

  /**
   * Wakes the core up and waits for the pass that it makes, if it makes one; returns a decision for each group, in the
   * engine's order.
   */
  const wake = (asked: boolean) =>
    Effect.gen(function* () {
      reports.begin()
      const known = yield* Effect.all({
        random: Random.next,
        heard: exchange.heard,
        draining: inputs.draining
      })
      yield* apply({ _tag: "Woke", asked, ...known })
      return [...state.groups.keys()].flatMap((group) => reports.decisions.get(group) ?? [])
    }).pipe(Effect.tapDefect(dropPass), passLock.withPermits(1))

  /** Forgets a pass that died. Its answers never come, and no other pass could begin while it counts as running. */
  const dropPass = () => Effect.map(monotonicMillis, (nowMillis) => void (state = abandon(state, nowMillis)))

  // Read after any running pass, since the end of a pass sets the next time.
  const nextMillis = passLock.withPermits(1)(Effect.sync(() => wakeMillis(state)))
  const watch = Effect.andThen(sleepUntil(nextMillis, rescheduled), wake(false))
  yield* loop.register
  const pause = Duration.min(options.interval, Duration.seconds(10))
  yield* Effect.forkScoped(loop.whileRunning(keepRunning("locality", loop, pause)(Effect.forever(watch))))
  // The loop wakes every few seconds to consider probes, and then finds the groups that are due. Not so with `nearestPeer`.
  const wakeIfIdle = Effect.suspend(() => (Number.isFinite(state.probeAgainMillis) ? Effect.void : rescheduled.open))
  return {
    apply: (event: UndatedEvent) => Effect.asVoid(Effect.andThen(apply(event), wakeIfIdle)),
    reschedule: rescheduled.open,
    /** The state of this moment. */
    state: Effect.sync((): PlacementState => state),
    /** In the layer's scope: a caller that gives up must not leave a transfer half observed. */
    evaluateNow: Effect.flatMap(Effect.forkIn(Effect.ensuring(wake(true), wakeIfIdle), scope), Fiber.join)
  }
})

/** Only the nodes at its ends can measure a link, and without an exchange their measurements never arrive. */
const nameMissingExchange = (decision: Omit<PlacementDecision, "at">): Omit<PlacementDecision, "at"> => {
  const { action, self } = decision
  if (action._tag !== "Stay" || action.reason._tag !== "insufficientData") return decision
  const link = action.reason.links.find(({ from, noAgent, to }) => noAgent === true && from !== self && to !== self)
  if (link === undefined) return decision
  const detail = `the round trip ${link.from}-${link.to} cannot arrive without a RowExchange; provide HeartbeatRowExchange.layer beside every replica`
  return { ...decision, action: { ...action, reason: { ...action.reason, detail } } }
}

/** Sleeps until that time, or until the latch opens. */
const sleepUntil = Effect.fnUntraced(function* (atMillis: Effect.Effect<number>, rescheduled: Latch.Latch) {
  yield* rescheduled.close
  const waitMillis = (yield* atMillis) - (yield* monotonicMillis)
  yield* Effect.timeoutOption(rescheduled.await, Math.max(0, Math.ceil(waitMillis)))
})

/** Reports what the core decides, and keeps the decisions of the newest pass. */
const makeReports = (log: DecisionLog, exchange: RowExchange) => {
  const decisions = new Map<string, PlacementDecision>()
  return {
    decisions,
    begin: () => {
      decisions.clear()
    },
    decide: Effect.fnUntraced(function* (undated: Omit<PlacementDecision, "at">) {
      const named = exchange === noExchange ? nameMissingExchange(undated) : undated
      const decision = { ...named, at: DateTime.formatIso(yield* DateTime.now) }
      decisions.set(decision.group, decision)
      yield* log.record(decision)
    }),
    endPass: Effect.fnUntraced(function* ({
      droppedBeats,
      listed,
      startedMillis
    }: Extract<PlacementEffect, { readonly _tag: "EndPass" }>) {
      if (listed !== undefined) yield* log.retain(new Set(listed))
      if (droppedBeats > 0) {
        yield* Metric.update(droppedTicks, droppedBeats)
        yield* Effect.logDebug("a pass took longer than the interval", { droppedTicks: droppedBeats })
      }
      yield* loop.completed(Duration.millis((yield* monotonicMillis) - startedMillis))
    })
  }
}
