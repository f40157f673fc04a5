/**
 * Carries out the core's requests: reads the engine, probes replicas, and transfers leadership.
 *
 * Answers are copied field by field, so that an answer of the wrong shape fails here, as an error of the engine.
 */
import {
  abilitiesFor,
  type ConsensusError,
  ConsensusGroups,
  type GroupStatus,
  type Replica,
  type TransferOutcome
} from "@coterie/election"
import { monotonicMillis } from "@coterie/membership"
import type { Undated } from "@coterie/membership/internal/core/Undated"
import { logSeldom } from "@coterie/membership/internal/logSeldom"
import { Duration, Effect, Semaphore } from "effect"

import { RowExchange } from "../latency/exchange/RowExchange.ts"
import { measureRound, shareRounds } from "../latency/probes/probeRounds.ts"
import { type ProbeTarget, RttProbe } from "../latency/probes/RttProbe.ts"
import type { LocalityOptions } from "../LocalityOptions.ts"
import { callEngine } from "./callEngine.ts"
import type { PlacementEvent, PlacementQuestion } from "./core/placementState.ts"
import { findUnfit } from "./core/transfer/unfitVoters.ts"
import { type DataReading, makeInspectVoters } from "./inspectVoters.ts"
import { countEngineRowsFailed, loop } from "./localityMetrics.ts"
import type { HandOverOutcome } from "./PlacementDecision.ts"

/** An event without its time: the node stamps it. */
export type UndatedEvent = Undated<PlacementEvent>

/** The application's `LocalityInputs`, with their defaults filled in. */
export interface Inputs {
  readonly draining: Effect.Effect<ReadonlySet<string>>
  readonly checkTransfer: (group: string, target: string) => Effect.Effect<unknown, ConsensusError>
  readonly dataReading?: DataReading | undefined
  readonly machineOf: (replica: ProbeTarget) => string | undefined
}

/** What answers come from. */
interface Sources extends Inputs {
  readonly groups: ConsensusGroups["Service"]
  readonly roundTo: ReturnType<typeof shareRounds>
  readonly inspectVoters: ReturnType<typeof makeInspectVoters>
  readonly exchange: RowExchange
  /** Voters that are probed at a time. */
  readonly probing: Semaphore.Semaphore
  /** The statuses that came with the last list. Each serves one evaluation, and only for `evaluationTimeout`. */
  readonly listed: Map<string, { readonly status: GroupStatus; readonly untilMillis: number }>
  readonly options: LocalityOptions
}

/** Answers questions with the engine and the probe of the context; an answer never fails. */
export const makeAnswers = Effect.fnUntraced(function* (options: LocalityOptions, inputs: Inputs) {
  const probe = yield* RttProbe
  const groups = yield* ConsensusGroups
  const sources: Sources = {
    ...inputs,
    groups,
    inspectVoters: makeInspectVoters(groups, options, inputs.dataReading),
    roundTo: shareRounds((target) => measureRound(probe, target, options), inputs.machineOf),
    exchange: yield* RowExchange,
    probing: yield* Semaphore.make(options.probeConcurrency),
    listed: new Map(),
    options
  }
  return (question: PlacementQuestion): Effect.Effect<UndatedEvent> => {
    switch (question._tag) {
      case "List":
        return list(sources)
      case "Read":
        return read(sources, question.group)
      case "Reach":
        return reach(sources, question.group)
      case "ReadRtts":
        return readRtts(sources, question.group)
      case "Probe":
        return measure(sources, question)
      case "Confirm":
        return confirm(sources, question)
      case "Transfer":
        return transfer(sources, question)
    }
  }
})

const listGroups = Effect.fnUntraced(function* ({ groups, listed, options }: Sources) {
  listed.clear()
  if (groups.statuses === undefined) return [...(yield* groups.list)]
  const untilMillis = (yield* monotonicMillis) + Duration.toMillis(options.evaluationTimeout)
  const statuses = yield* groups.statuses
  for (const [group, status] of statuses)
    if (status !== undefined) listed.set(group, { status: copyStatus(status), untilMillis })
  return [...statuses.keys()]
})

const list = (sources: Sources): Effect.Effect<UndatedEvent> =>
  callEngine("list", sources.options.evaluationTimeout, () =>
    Effect.map(listGroups(sources), (groups): UndatedEvent => ({ _tag: "Listed", groups }))
  ).pipe(
    Effect.tapError(({ kind }) => loop.failed(kind)),
    Effect.catch(({ kind, detail }) =>
      Effect.as(
        Effect.logWarning("the engine did not list its groups", { kind, detail }).pipe(
          logSeldom(`groups not listed: ${kind}`)
        ),
        {
          _tag: "NotListed",
          detail
        } as const
      )
    )
  )

const statusOf = ({ groups, options }: Sources, group: string) =>
  callEngine("status", options.evaluationTimeout, () => Effect.map(groups.status(group), copyStatus))

const listedStatusOf = (sources: Sources, group: string) =>
  Effect.flatMap(monotonicMillis, (nowMillis) => {
    const listed = sources.listed.get(group)
    sources.listed.delete(group)
    return listed !== undefined && nowMillis < listed.untilMillis
      ? Effect.succeed(listed.status)
      : statusOf(sources, group)
  })

const read = (sources: Sources, group: string): Effect.Effect<UndatedEvent> =>
  Effect.match(listedStatusOf(sources, group), {
    onFailure: (reason) => ({ _tag: "EvaluationFailed", group, reason }),
    onSuccess: (status) => {
      const { capabilities, rttRows, stepDown } = abilitiesFor(sources.groups, group)
      const abilities = {
        targeted: capabilities.targeted,
        stepsDown: stepDown !== undefined,
        measures: capabilities.ownRtt !== "none" && rttRows !== undefined
      }
      return { _tag: "Read", reading: { status, abilities } }
    }
  })

const reachabilityOf = ({ groups, options }: Sources, group: string) =>
  callEngine("reachability", options.evaluationTimeout, () =>
    Effect.map(groups.reachability(group), (all) => new Map(all.entries()))
  )

const reach = (sources: Sources, group: string): Effect.Effect<UndatedEvent> =>
  reachabilityOf(sources, group).pipe(
    Effect.match({
      onFailure: (reason) => ({ _tag: "EvaluationFailed", group, reason }),
      onSuccess: (reachability) => ({ _tag: "Reached", group, reachability })
    })
  )

/** A failure is only counted: the agents' own measurements may be enough. */
const readRtts = ({ groups, options }: Sources, group: string): Effect.Effect<UndatedEvent> => {
  const { rttRows } = abilitiesFor(groups, group)
  return callEngine("rttRows", Duration.times(options.evaluationTimeout, rttRowsShare), () =>
    Effect.map(rttRows?.(group) ?? Effect.succeed(new Map<string, never>()), (rows) =>
      [...rows].flatMap(([from, row]) => [...row].map(([to, rtt]) => ({ from, to, millis: Duration.toMillis(rtt) })))
    )
  ).pipe(
    Effect.catch(({ detail, kind }) =>
      countEngineRowsFailed(kind).pipe(
        Effect.andThen(Effect.logDebug("the engine shows no round trips", { group, detail })),
        Effect.as([])
      )
    ),
    Effect.map((rtts) => ({ _tag: "EngineMeasured", group, rtts }))
  )
}

/** The share of `evaluationTimeout` after which an evaluation goes on without the engine's own round trips. */
const rttRowsShare = 1 / 3

const measure = (
  { options, probing, roundTo }: Sources,
  { link, target }: Question<"Probe">
): Effect.Effect<UndatedEvent> =>
  // A probe may break like an engine's driver.
  callEngine("probe", options.evaluationTimeout, () => roundTo(target)).pipe(
    probing.withPermits(1),
    Effect.catch(({ detail, kind }) =>
      Effect.as(loop.failed(kind), { bestMillis: undefined, sent: 1, lost: 1, detail })
    ),
    Effect.flatMap((round) =>
      Effect.map(monotonicMillis, (atMillis) => ({ _tag: "Probed", link, round: { ...round, atMillis } }))
    )
  )

const confirm = (
  sources: Sources,
  { group, isEvacuation = false, target }: Question<"Confirm">
): Effect.Effect<UndatedEvent> =>
  Effect.gen(function* () {
    yield* callEngine("transfer", sources.options.evaluationTimeout, () => sources.checkTransfer(group, target))
    const inspections = yield* sources.inspectVoters(group, isEvacuation)
    const probing = callEngine("probe", sources.options.evaluationTimeout, () => sources.groups.probe(group, target))
    const probeError = yield* Effect.match(probing, {
      onFailure: ({ detail }) => detail,
      onSuccess: () => undefined
    })
    const reachability = yield* reachabilityOf(sources, group)
    // Read last, since the calls before it may wait for a node that is down.
    const status = yield* statusOf(sources, group)
    const heard = yield* sources.exchange.heard
    const draining = yield* sources.draining
    const unfit = findUnfit(inspections, status)
    return {
      _tag: "Confirmed",
      group,
      status,
      probeError,
      reachability,
      heard,
      draining,
      unfit
    } satisfies UndatedEvent
  }).pipe(Effect.catch((reason) => Effect.succeed({ _tag: "NotConfirmed", group, reason } as const)))

const transfer = Effect.fn("LeaderLocality.transfer")(function* (
  { groups, options }: Sources,
  { from, gainMillis, group, target, term, untargeted }: Question<"Transfer">
) {
  yield* Effect.logInfo("transferring leadership", { group, from, target, gainMillis })
  const { stepDown } = abilitiesFor(groups, group)
  const outcome = yield* callEngine("transfer", options.transferTimeout, () =>
    Effect.map(
      untargeted && stepDown !== undefined
        ? stepDown(group, { term, deadline: options.transferTimeout })
        : groups.transferLeadership(group, target, { term }),
      (ended) => outcomeOf(ended, target)
    )
  ).pipe(Effect.catch(({ kind, detail }) => Effect.succeed<HandOverOutcome>({ _tag: "failed", kind, detail })))
  return { _tag: "Transferred", group, outcome } satisfies UndatedEvent
})

type Question<Tag extends PlacementQuestion["_tag"]> = Extract<PlacementQuestion, { readonly _tag: Tag }>

const copyStatus = ({ electing, group, leader, nonVoters, self, term, voters }: GroupStatus): GroupStatus => ({
  electing,
  group,
  leader,
  nonVoters: nonVoters.map(copyReplica),
  self,
  term,
  voters: voters.map(copyReplica)
})

const copyReplica = ({ address, id }: Replica): Replica => ({ address, id })

const outcomeOf = (outcome: TransferOutcome, target: string): HandOverOutcome => {
  switch (outcome._tag) {
    case "Moved":
    case "MovedElsewhere":
      return outcome.leader === target
        ? { _tag: "moved", term: outcome.term }
        : { _tag: "movedElsewhere", leader: outcome.leader, term: outcome.term }
    case "Unchanged":
      return { _tag: "unchanged" }
    case "Unknown":
      return { _tag: "unknown" }
  }
}
