/** The slots of a Valkey Cluster, as the routes of `coterie rebalance` show them. */
import type { Membership } from "@coterie/membership"
import { explainNode, explainShard } from "@coterie/rebalancer"
import { Effect, Ref } from "effect"

import { NotThere } from "../../api/problems.ts"
import { AllowsNoReplica } from "../../engines/valkey/driver/valkey.ts"
import { Overrides } from "../drain/Overrides.ts"
import { Workloads } from "../drain/Workloads.ts"
import { Groups } from "../groups/Groups.ts"
import type { Balancer } from "../rebalancer/Balancer.ts"
import { planReport } from "./balance/planReport.ts"
import { planBasis } from "./core/planBasis.ts"
import { largeKeyNotes } from "./core/rules.ts"
import { waitSentences } from "./core/waits.ts"
import { pinNotes, primaryNamed } from "./overrides/slotOverrides.ts"
import { Slots } from "./Slots.ts"

export const slotBalancer = Effect.gen(function* () {
  const { apply, runs, settings } = yield* Slots
  const services = yield* Effect.context<Groups | Membership | Overrides | Slots | Workloads>()
  return {
    apply,
    runs,
    settings: Effect.sync(settings),
    wanted: Effect.provideContext(wantedMoves, services),
    plan: ({ allowsNoReplica, assumptions }) =>
      reportPlan(assumptions).pipe(
        Effect.provideService(AllowsNoReplica, allowsNoReplica),
        Effect.provideContext(services)
      ),
    explainShard: (slot) => Effect.provideContext(whySlot(slot), services),
    explainNode: (name) => Effect.provideContext(whyNode(name), services)
  } satisfies Balancer
})

const wantedMoves = Effect.gen(function* () {
  const { plans, servers } = yield* Slots
  const last = yield* plans.latest
  if (last === undefined) return undefined
  const basis = planBasis((yield* servers.survey).shards, yield* (yield* Overrides).current)
  return last.basis === basis ? last.plan.moves.length : undefined
}).pipe(Effect.orElseSucceed(() => undefined))

const reportPlan = Effect.fnUntraced(function* (assumptions: ReadonlyArray<string>) {
  const { cluster, plans, problems, waits } = yield* Slots
  const isReal = assumptions.length === 0
  const made = isReal ? yield* plans.plan : yield* plans.whatIf(assumptions)
  const report = planReport(made)
  const obstacle = isReal ? yield* cluster.obstacle : undefined
  const problem = isReal ? yield* problems.current : undefined
  const stuck = problem?.isStuck === true ? problem.sentence : undefined
  // The mover may give a wait or the obstacle as its own reason.
  const waiting = waitSentences((yield* waits.fresh).filter(({ sentence }) => sentence !== stuck))
  return {
    mode: yield* problems.leaderMode,
    plan: made.plan.id,
    ...report,
    hot: [
      ...report.hot,
      ...waiting.problems,
      ...largeKeyNotes(yield* problems.largeKeySlots),
      ...(stuck === undefined || stuck === obstacle ? [] : [stuck])
    ],
    notes: [...waiting.notes, ...(yield* plans.notesOn(made))],
    drains: isReal ? yield* slotDrains : [],
    obstacle,
    commands: isReal ? yield* plans.commands(made) : []
  }
})

/** The drained nodes that still have slots. */
const slotDrains = Effect.gen(function* () {
  const workloads = yield* Workloads
  const decided = yield* (yield* Overrides).current
  const drains = yield* Effect.forEach(
    decided.drained,
    Effect.fnUntraced(function* (node) {
      const left = yield* workloads.on(node, decided)
      return {
        node,
        slots: workloads.count(left)?.get("slots") ?? 0,
        etaMs: yield* workloads.eta(node, left)
      }
    })
  )
  return drains.filter(({ slots }) => slots > 0)
})

const whySlot = Effect.fnUntraced(function* (slot: number) {
  const { plans, problems } = yield* Slots
  const explained = explainShard(yield* plans.recent, slot, "slot")
  if (explained === undefined) return yield* new NotThere({ detail: `there is no slot ${slot}; slots are 0 to 16383` })
  const notes = [
    ...largeKeyNotes(yield* problems.largeKeySlots, slot),
    ...(yield* pinNotes(slot)),
    ...(yield* primaryNotes(`${slot}`))
  ]
  return { subject: `slot ${slot}`, sentences: [...explained.sentences, ...notes] }
})

const whyNode = Effect.fnUntraced(function* (name: string) {
  const { plans, waits } = yield* Slots
  const { notes, primary } = yield* primaryNamed(name)
  const made = yield* plans.recent
  const explained = explainNode(made, primary, "slot")
  if (explained === undefined) {
    const known = made.snapshot.nodes.map(({ id }) => id).join(", ")
    return yield* new NotThere({ detail: `there is no node ${primary}; the primaries are ${known}` })
  }
  const waiting = (yield* waits.fresh).filter((wait) => wait.primary === primary).map(({ sentence }) => sentence)
  return {
    subject: primary,
    sentences: [...notes, ...explained.sentences, ...waiting, ...(yield* primaryNotes(name))]
  }
})

/** Says why the primary of the shard with this slot or server is where it is. */
const primaryNotes = Effect.fnUntraced(function* (name: string) {
  const primaries = yield* Ref.get((yield* Groups).primaries)
  const report = primaries && (yield* Effect.orElseSucceed(primaries.explain(name), () => undefined))
  return report?.groups.flatMap(({ sentences }) => sentences) ?? []
})
