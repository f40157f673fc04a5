/** The balance of a Valkey Cluster in the shapes of the API. */
import { explainNode, explainShard, type PlacementUnavailable } from "@coterie/rebalancer"
import { Effect } from "effect"

import { AssumptionUnreadable, BalanceRefused, EngineUnavailable, NotThere } from "../../api/problems.ts"
import { asOf } from "../../api/responses.ts"
import { CurrentConfig } from "../../runtime/CurrentConfig.ts"
import { Overrides } from "../drain/Overrides.ts"
import { Workloads } from "../drain/Workloads.ts"
import type { BalanceReport, BalanceRunReport, ExplainBalanceReport } from "../rebalancer/responses.ts"
import { planReport } from "./balance/planReport.ts"
import { noWaits } from "./core/waitSentences.ts"
import type { EditRefused, SlotRun } from "./SlotBalance.ts"
import { Slots } from "./Slots.ts"

const head = Effect.gen(function* () {
  const config = yield* CurrentConfig
  return { node: config.node.id, asOf: yield* asOf }
})

const unavailable = ({ message }: PlacementUnavailable) => new EngineUnavailable({ detail: message })

const unreadable = ({ expected, text }: EditRefused) =>
  new AssumptionUnreadable({
    detail: `"${text}" cannot be read; expected ${expected}`,
    text,
    part: text,
    at: 0,
    expected
  })

/** The plan for now, or for the cluster that the assumptions describe. */
export const balanceReport = Effect.fnUntraced(function* (assumptions: ReadonlyArray<string>) {
  const balance = yield* Slots
  const isReal = assumptions.length === 0
  const decided = yield* (isReal ? balance.plan : balance.whatIf(assumptions)).pipe(
    Effect.mapError((error) => (error._tag === "EditRefused" ? unreadable(error) : unavailable(error)))
  )
  const planned = planReport(decided)
  const obstacle = isReal ? yield* balance.obstacle : undefined
  const stuck = isReal ? yield* balance.stuck ?? Effect.undefined : undefined
  const waits = yield* currentWaits
  return {
    schema: "balance/v1",
    ...(yield* head),
    mode: yield* balance.leaderMode ?? Effect.succeed(balance.mode),
    plan: decided.plan.id,
    assumptions,
    ...planned,
    hot: [
      ...planned.hot,
      ...waits.problems.filter((sentence) => sentence !== stuck),
      ...(yield* balance.largeKeyNotes?.() ?? Effect.succeed([])),
      ...(stuck === undefined || stuck === obstacle ? [] : [stuck])
    ],
    notes: [
      ...waits.notes.filter((sentence) => sentence !== stuck),
      ...(yield* balance.notesOn?.(decided) ?? Effect.succeed([]))
    ],
    drains: isReal ? yield* slotDrains : [],
    obstacle,
    commands: isReal ? yield* balance.commands(decided) : []
  } satisfies BalanceReport
})

const currentWaits = Effect.flatMap(Slots, ({ waits }) => waits ?? Effect.succeed(noWaits))

const recentPlan = Effect.flatMap(Slots, ({ recent }) => Effect.mapError(recent, unavailable))

/** Why a slot is where it is. */
export const explainSlotReport = Effect.fnUntraced(function* (slot: number) {
  const explained = explainShard(yield* recentPlan, slot, "slot")
  if (explained === undefined)
    return yield* new NotThere({ detail: `there is no slot ${slot}; slots are 0 to 16383` })
  const notes = yield* (yield* Slots).largeKeyNotes?.(slot) ?? Effect.succeed([])
  return yield* explanation(`slot ${slot}`, [...explained.sentences, ...notes])
})

/** Why a node carries what it carries. */
export const explainNodeReport = Effect.fnUntraced(function* (node: string) {
  const decided = yield* recentPlan
  const explained = explainNode(decided, node, "slot")
  const { notes, problems } = yield* currentWaits
  const waits = [...problems, ...notes].filter((sentence) => sentence.startsWith(`${node} `))
  if (explained !== undefined) return yield* explanation(node, [...explained.sentences, ...waits])
  const known = decided.snapshot.nodes.map(({ id }) => id).join(", ")
  return yield* new NotThere({ detail: `there is no node ${node}; the primaries are ${known}` })
})

const explanation = (subject: string, sentences: ReadonlyArray<string>) =>
  Effect.map(
    head,
    (at) => ({ schema: "explain-balance/v1", ...at, subject, sentences }) satisfies ExplainBalanceReport
  )

/** How far the last run is. */
export const balanceRunReport = Effect.gen(function* () {
  const balance = yield* Slots
  return yield* reportRun(yield* balance.run)
})

/** Begins a run. */
export const applyBalance = Effect.fnUntraced(function* (plan: string) {
  const balance = yield* Slots
  const run = yield* Effect.mapError(balance.apply(plan), ({ detail }) => new BalanceRefused({ detail }))
  yield* Effect.logInfo("an operator started moving slots", { event: "balance.apply", slots: run.slots })
  return yield* reportRun(run)
})

/** Stops the run. */
export const stopBalance = Effect.gen(function* () {
  const balance = yield* Slots
  return yield* reportRun(yield* balance.stop)
})

const reportRun = (run: SlotRun | undefined) =>
  Effect.map(CurrentConfig, (config) => {
    const { etaMillis, ...shown } = run ?? { state: "none" as const, slots: 0, moved: 0, failures: [] }
    return {
      schema: "balance-run/v1",
      node: config.node.id,
      ...shown,
      etaMs: etaMillis
    } satisfies BalanceRunReport
  })

/** The drained nodes that still have slots of a Valkey Cluster. */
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
