/** Opens the primaries of an engine, places them, and offers them to the status and to the routes about groups. */
import { Finding } from "@coterie/election"
import { Membership, PeerCall } from "@coterie/membership"
import { Effect, Ref, Schema } from "effect"

import type { EnginePrimaries, PrimariesHost, PrimariesOffer } from "../../engines/EnginePrimaries.ts"
import { UnreadList } from "../../peers/UnreadList.ts"
import { shareFromLeader } from "../../runtime/election/shareFromLeader.ts"
import type { OpenEngine } from "../../runtime/engines/OpenEngines.ts"
import { onReload } from "../../runtime/reload/Reloader.ts"
import { Status } from "../../runtime/status/Status.ts"
import { Groups } from "../groups/Groups.ts"
import { PrimariesReport } from "../groups/responses.ts"
import { isCalled, promote, stepDown } from "./byHand.ts"
import { primariesByRank } from "./byRank/primariesByRank.ts"
import type { PrimariesConfig } from "./config.ts"
import { makeFailovers } from "./makeFailovers.ts"
import { makePlacer, type Placer } from "./makePlacer.ts"
import { makeRecorder } from "./makeRecorder.ts"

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
    stepDown: stepDown(parts)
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
