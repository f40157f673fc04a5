/** Opens the primaries of an engine, places them, and offers them to the status and to the routes about groups. */
import { Finding } from "@coterie/election"
import { Membership, monotonicMillis, PeerCall } from "@coterie/membership"
import { Effect, Ref, Schema } from "effect"

import type { EnginePrimaries, PrimariesHost, PrimariesOffer, SeenFailover } from "../../engines/EnginePrimaries.ts"
import { UnreadList } from "../../peers/UnreadList.ts"
import { shareFromLeader } from "../../runtime/election/shareFromLeader.ts"
import type { OpenEngine } from "../../runtime/engines/OpenEngines.ts"
import { EventLog } from "../../runtime/events/EventLog.ts"
import { onReload } from "../../runtime/reload/Reloader.ts"
import { Status } from "../../runtime/status/Status.ts"
import { causeOf, explainCause } from "../groups/core/leaderChanges.ts"
import { Groups } from "../groups/Groups.ts"
import type { HandOver, LeaderChange } from "../groups/history/LeaderChange.ts"
import { PrimariesReport } from "../groups/responses.ts"
import { isCalled, promote, stepDown } from "./byHand.ts"
import { primariesByRank } from "./byRank/primariesByRank.ts"
import type { PrimariesConfig } from "./config.ts"
import { makeFailovers } from "./makeFailovers.ts"
import { makePlacer, type Placer } from "./makePlacer.ts"

/**
 * Only the agents' leader knows its mode, its cooldown and its failures. It replies null if it cannot explain the
 * group.
 */
const explainCall = PeerCall.make({
  name: "primaries.explain",
  request: Schema.Struct({ group: Schema.optional(Schema.String) }),
  reply: Schema.NullOr(PrimariesReport),
  timeout: "5 seconds",
  replyBytesMax: 1_048_576
})
const findingsCall = PeerCall.make({
  name: "primaries.findings",
  reply: Schema.Struct({ findings: Schema.Array(Finding), problems: UnreadList, notes: UnreadList })
})

/** Runs until the scope closes. Without an `offer`, the primaries are placed by the ranks in the engine's reading. */
export const startPrimaries = Effect.fnUntraced(function* (
  opened: OpenEngine,
  offer: PrimariesOffer | undefined,
  config: PrimariesConfig
) {
  let section = config.primaries
  yield* onReload((next: PrimariesConfig) => Effect.succeed(Effect.sync(() => void (section = next.primaries))))
  const settings = () => section
  const noun = offer?.noun ?? "group"
  const { record, recordedAtMillis } = yield* makeRecorder(noun)
  const host = { session: opened.session, settings, record, retired: (yield* Status).retiredMembers }
  const engine = yield* offer === undefined ? primariesByRank(opened, host) : offer.open(host)
  if (engine === undefined) return
  const parts = { engine, noun, failovers: yield* makeFailovers(engine) }
  const placer = yield* makePlacer({ ...parts, settings, recordedAtMillis })
  yield* reportPlacement(placer)
  const { self } = yield* Membership
  yield* Ref.set((yield* Groups).primaries, {
    leaderOf: Effect.fnUntraced(function* (group: string) {
      const { name, primary, term } = yield* (yield* engine.recent ?? engine.fresh).groupNamed(group)
      const isLeader = isCalled(primary, self)
      return { schema: "leader/v1", group: name, self, leader: primary?.name, term, isLeader } as const
    }),
    explain: yield* makeExplain(engine, placer, settings),
    promote: promote(parts),
    stepDown: stepDown(parts),
    exclusively: (to, send) =>
      parts.failovers
        .inTurn(engine.exclusively?.(to, send) ?? send)
        .pipe(Effect.catch(({ detail }) => Effect.succeed({ _tag: "NotYet", detail } as const)))
  })
})

const reportPlacement = Effect.fnUntraced(function* (placer: Placer) {
  const ofLeader = yield* shareFromLeader(findingsCall, () =>
    Effect.map(placer.findings, (findings) => ({ findings, problems: [], notes: [] }))
  )
  const read = Effect.gen(function* () {
    const reply = yield* ofLeader()
    return { findings: reply?.findings ?? (yield* placer.findings), isUnknown: reply === undefined }
  })
  yield* (yield* Status).reportFindings("primaries", { read, isFromLeader: true })
})

const makeExplain = Effect.fnUntraced(function* (
  engine: EnginePrimaries,
  placer: Placer,
  settings: PrimariesHost["settings"]
) {
  const { self } = yield* Membership
  const here = Effect.fnUntraced(function* (group: string | undefined) {
    const reading = engine.recent === undefined ? engine.latest() : yield* engine.recent
    const chosen = group === undefined ? reading.groups : [yield* reading.groupNamed(group)]
    const pending = yield* placer.pendingIn(reading)
    const sentences = yield* reading.explain(pending)
    return {
      schema: "primaries/v1",
      node: self,
      mode: settings().mode,
      wanted: pending.map(({ group: { name, primary }, reason, to }) => ({
        group: name,
        from: primary?.name ?? "",
        to,
        reason
      })),
      waitsFor: pending[0]?.waitsFor,
      groups: chosen.map(({ name, primary, replicas }) => ({
        group: name,
        leader: primary?.name ?? "",
        promotable: replicas.filter(({ unfit }) => unfit === undefined).map((replica) => replica.name),
        sentences: sentences.get(name) ?? []
      }))
    } satisfies PrimariesReport
  })
  const ofLeader = yield* shareFromLeader(explainCall, ({ group }) => Effect.orElseSucceed(here(group), () => null))
  return Effect.fnUntraced(function* (group: string | undefined) {
    return (yield* ofLeader({ group })) ?? (yield* here(group))
  })
})

/**
 * Records the failovers that an engine sees in the history and the events, each with its cause. `noun` is what the
 * engine calls a group. `recordedAtMillis` is the monotonic time of the last failover.
 */
const makeRecorder = Effect.fnUntraced(function* (noun: string) {
  const { handovers, history } = yield* Groups
  const events = yield* EventLog
  let recordedAtMillis = -Infinity
  const record = Effect.fnUntraced(function* (failovers: ReadonlyArray<SeenFailover>) {
    if (failovers.length === 0) return
    recordedAtMillis = yield* monotonicMillis
    const [known, asked] = yield* Effect.all([history.all, handovers.all], { concurrency: 2 })
    for (const seen of failovers) {
      const change = changeOf(seen, known, asked)
      yield* history.record([change])
      const instead = change.from === undefined ? "" : ` in place of ${change.from}`
      const reason = `${change.to} is the primary of ${noun} ${change.group}${instead}: ${explainCause(change)}`
      yield* events.record({ _tag: "notice", notice: "StoreLeader", reason })
    }
  })
  return { record, recordedAtMillis: () => recordedAtMillis }
})

/** If another agent has recorded the failover already, its record wins, so that the history shows the failover once. */
const changeOf = (
  seen: SeenFailover,
  known: ReadonlyArray<LeaderChange>,
  asked: ReadonlyArray<HandOver>
): LeaderChange => {
  const { from, isSameAs, to } = seen
  const {
    cause = isSameAs === undefined ? causeOf(seen, asked) : asked.findLast(isSameAs)?.cause,
    group = seen.group,
    term = seen.term
  } = known.findLast(isSameAs ?? ((other) => other.group === seen.group && other.term === seen.term)) ?? {}
  return {
    group,
    to,
    ...(from !== undefined && { from }),
    ...(term !== undefined && { term }),
    ...(cause && { cause })
  }
}
