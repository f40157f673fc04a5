/** Watches and places the primaries of an engine that chooses their successors itself, and serves them to the routes about groups. */
import type { EngineReading } from "@coterie/election"
import { askLeader } from "@coterie/election"
import { Membership, PeerCall } from "@coterie/membership"
import { Effect, Ref, Schedule } from "effect"

import { serverLabel } from "../../../runtime/cluster/core/labels.ts"
import { setLabel } from "../../../runtime/cluster/memberLabels.ts"
import { PeerNetwork } from "../../../runtime/cluster/PeerNetwork.ts"
import { AgentElection } from "../../../runtime/election/AgentElection.ts"
import type { HandOver } from "../../../runtime/engines/HandOver.ts"
import type { OpenEngine } from "../../../runtime/engines/OpenEngines.ts"
import { onReload } from "../../../runtime/reload/Reloader.ts"
import { Status } from "../../../runtime/status/Status.ts"
import { Workloads, type WorkloadSource } from "../../drain/Workloads.ts"
import { Groups } from "../../groups/Groups.ts"
import type { Primaries } from "../../groups/Primaries.ts"
import { PrimariesReport } from "../../groups/responses.ts"
import type { SlotsConfig } from "../config.ts"
import { successorsIn } from "./core/preferences.ts"
import { groupNamed, makeHandOvers, memberCalled } from "./makeHandOvers.ts"
import { makePlacer } from "./makePlacer.ts"
import { type LeaderWatch, primariesIn, watchLeaders } from "./watchLeaders.ts"

/** Only the elected agent knows its mode, its cooldown and its failures. */
const explainCall = PeerCall.make({
  name: "primaries.preferred",
  reply: PrimariesReport,
  replyBytesMax: 1_048_576
})

/** Runs until the scope closes. */
export const startPreferred = Effect.fnUntraced(function* (
  engine: OpenEngine,
  first: HandOver,
  config: SlotsConfig
) {
  const [{ self }, { calls }, { election }] = [yield* Membership, yield* PeerNetwork, yield* AgentElection]
  let { primaries: settings } = config
  yield* onReload((next: SlotsConfig) => Effect.succeed(Effect.sync(() => void (settings = next.primaries))))
  yield* Effect.forkScoped(nameOwnMember(engine))
  const watch = yield* watchLeaders(engine)
  const handOvers = yield* makeHandOvers(() => engine.session().handOver ?? first, watch)
  const wishes = yield* makePlacer(watch, handOvers, () => settings)

  const explainHere = Effect.suspend(() => {
    const reading = watch.latest()
    return Effect.map(wishes(reading), (wanted): PrimariesReport => ({
      schema: "primaries/v1",
      node: self,
      mode: settings.mode,
      ...describe(reading, wanted)
    }))
  })
  yield* explainCall.serve(calls, () => explainHere)
  const explain =
    election === undefined
      ? explainHere
      : askLeader(explainCall, { calls, election, here: () => explainHere })(undefined).pipe(
          Effect.catch(() => explainHere)
        )

  const status = yield* Status
  yield* status.logAtStart({ backend: engine.kind })
  yield* status.reportProblems("primaries", {
    read: Effect.map(explain, ({ groups, wanted }) => ({
      problems: [],
      notes: groups.flatMap(({ group, sentences }) =>
        wanted.some((one) => one.group === group) ? sentences : []
      )
    }))
  })
  yield* (yield* Workloads).register(primaryWorkloads(watch))
  const primaries: Primaries = {
    leaderOf: Effect.fnUntraced(function* (name) {
      const reading = yield* watch.fresh
      const { leader, term } = yield* groupNamed(reading, name)
      const isLeader = leader === memberCalled(reading, self)
      return { schema: "leader/v1", group: name, self, leader, term, isLeader } as const
    }),
    explain: Effect.fnUntraced(function* (name) {
      if (name !== undefined) yield* groupNamed(watch.latest(), name)
      const report = yield* explain
      return { ...report, groups: report.groups.filter(({ group }) => group === (name ?? group)) }
    }),
    promote: handOvers.promote,
    stepDown: handOvers.stepDown
  }
  yield* Ref.set((yield* Groups).primaries, primaries)
})

/** A drain moves no primary, and says so. */
const primaryWorkloads = (watch: LeaderWatch): WorkloadSource => ({
  kind: "primary",
  on: (node) =>
    Effect.sync(() =>
      primariesIn(watch.latest())
        .filter(({ leader }) => leader === memberCalled(watch.latest(), node))
        .map(({ name }) => ({
          kind: "primary",
          name,
          stays: `move it with coterie leader ${name} --transfer NODE`
        }))
    )
})

/** Tells the other agents which member this one is beside, as soon as that is known. */
const nameOwnMember = Effect.fnUntraced(
  function* ({ session }: OpenEngine) {
    const self = (yield* session().nodes ?? Effect.undefined)?.self
    if (self === undefined) return yield* Effect.fail("silent")
    yield* setLabel(yield* Membership, serverLabel, self.slice(0, 256))
  },
  Effect.retry(Schedule.spaced("10 seconds"))
)

type Wishes = Effect.Success<ReturnType<Effect.Success<ReturnType<typeof makePlacer>>>>

const describe = (reading: EngineReading, wishes: Wishes) => ({
  wanted: wishes.map(({ from, group, reason, to }) => ({ group: group.name, from, to, reason })),
  waitsFor: wishes[0]?.waitsFor,
  groups: primariesIn(reading).map((group) => {
    const { leader = "", name } = group
    const wish = wishes.find((one) => one.group === group)
    const outlook =
      wish?.waitsFor === undefined
        ? "the agents are about to hand over"
        : `it stays for now: ${wish.waitsFor}`
    return {
      group: name,
      leader,
      promotable: successorsIn(group).map(({ member }) => member),
      sentences: [
        wish === undefined
          ? `${leader} is the primary of ${name}, and no replica that could take over is known to have a better priority`
          : `${leader} is the primary of ${name}, but ${wish.reason}; ${outlook}`
      ]
    }
  })
})
