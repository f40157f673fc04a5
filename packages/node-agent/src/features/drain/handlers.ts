/** Drains, pins and pauses of the whole cluster, the same from any node. */
import type { Member } from "@coterie/membership"
import type { Decided } from "@coterie/rebalancer"
import { Clock, DateTime, Effect } from "effect"
import { HttpApiBuilder } from "effect/http-api"

import { AgentBlocks } from "../../AgentBlocks.ts"
import { forwardTo } from "../../api/forward.ts"
import { jsonAnswer } from "../../api/jsonAnswer.ts"
import { BalanceRefused, NotThere } from "../../api/problems.ts"
import { AgentApi } from "../../compat/AgentApi.ts"
import { arePeersProven } from "../../config/peerTrust.ts"
import { listed } from "../../core/listed.ts"
import { Health } from "../../Health.ts"
import { isDraining, versionLabel } from "../../runtime/cluster/memberLabels.ts"
import { asOf } from "../groups/groupReports.ts"
import { isPinned, mayPin } from "../shards/checkPin.ts"
import { serversNamed } from "../slots/core/serverNames.ts"
import { drainOutlook, slotPin, undrainOutlook } from "../slots/slotOverrides.ts"
import { pinOf, pinOfSlot } from "./core/pins.ts"
import { decide, decisionsOf, unavailable } from "./decide.ts"
import { describeDecision } from "./describeOverride.ts"
import { decidedAsHeard, decidedNow, drainedAsHeard } from "./Drains.ts"
import { holdingsOf } from "./leadershipWorkload.ts"
import type { NodeDrainReport, SteeringReport } from "./responses.ts"

type Blocks = AgentBlocks["Service"]

/** Answers the group `steering` of the API. */
export const steeringHandlers = HttpApiBuilder.group(AgentApi, "steering", (handlers) =>
  Effect.gen(function* () {
    const blocks = yield* AgentBlocks
    const health = yield* Health
    const { self } = blocks.membership
    const steered = (decision: Parameters<typeof decide>[1]) =>
      Effect.flatMap(decide(blocks, decision), (decided) => steeringReport(blocks, decided))

    return handlers.handleAll({
      steering: () =>
        Effect.gen(function* () {
          const decisions = yield* decisionsOf(blocks, (detail) => new NotThere({ detail }))
          return yield* steeringReport(blocks, yield* Effect.mapError(decisions.read, unavailable))
        }),
      nodeDrain: Effect.fnUntraced(function* ({ params: { id } }) {
        const member = yield* memberOf(blocks, id)
        // Its own agent knows best what stays, and why.
        if (id !== self && hasLivingAgent(member) && arePeersProven(blocks.config))
          return yield* forwardTo(blocks, id)
        return jsonAnswer(yield* drainReport(blocks, id))
      }),
      drainNode: Effect.fnUntraced(function* ({ params: { id } }) {
        yield* memberOf(blocks, id)
        // A node can always be drained by its own agent, though not over restarts.
        const isLocal = id === self && blocks.decisions === undefined
        const decided = isLocal ? undefined : yield* orderDrain(blocks, id)
        if (isLocal) yield* health.drain
        return jsonAnswer(yield* drainReport(blocks, id, decided), 202)
      }),
      undrainNode: Effect.fnUntraced(function* ({ params: { id } }) {
        if (id === self) yield* health.cancelDrain
        const isLocal = id === self && blocks.decisions === undefined
        const decided = isLocal ? undefined : yield* decide(blocks, { _tag: "undrain", node: id })
        const report = yield* drainReport(blocks, id, decided)
        return jsonAnswer({ ...report, notes: yield* undrainOutlook(blocks, id) } satisfies NodeDrainReport)
      }),
      pause: ({ payload: { forMs } }) =>
        Effect.flatMap(Clock.currentTimeMillis, (now) =>
          steered({ _tag: "pause", untilMillis: now + forMs })
        ),
      resume: () => steered({ _tag: "resume" }),
      pinShard: Effect.fnUntraced(function* ({ params, payload: { node } }) {
        yield* mayPin(blocks, { ...params, node })
        return yield* steered({ _tag: "pin", ...params, node })
      }),
      unpinShard: Effect.fnUntraced(function* ({ params }) {
        yield* isPinned(blocks, params)
        return yield* steered({ _tag: "unpin", ...params })
      }),
      pinSlot: ({ params: { slot }, payload: { node } }) =>
        Effect.flatMap(slotPin(blocks, slot, node), (pin) => steered({ _tag: "pin", ...pin })),
      unpinSlot: Effect.fnUntraced(function* ({ params: { slot } }) {
        yield* isPinned(blocks, pinOfSlot(slot))
        return yield* steered({ _tag: "unpin", ...pinOfSlot(slot) })
      }),
      unpinGroup: Effect.fnUntraced(function* ({ params: { group } }) {
        yield* isPinned(blocks, pinOf(group))
        return yield* steered({ _tag: "unpin", ...pinOf(group) })
      })
    })
  })
)

/** Fails with `BalanceRefused` when the node's slots cannot leave. */
const orderDrain = Effect.fnUntraced(function* (blocks: Blocks, node: string) {
  const { refusal, servers } = yield* drainOutlook(blocks, yield* drainsAt(blocks), node)
  if (refusal !== undefined)
    return yield* new BalanceRefused({ detail: `${node} cannot be drained: ${refusal}` })
  const decided = yield* decide(blocks, {
    _tag: "drain",
    node,
    ...(servers === undefined ? {} : { servers })
  })
  // The operator may have mended what made this drain fail, and repeats it.
  yield* blocks.balance?.retry ?? Effect.void
  return decided
})

/** Which slots a drain covers may have been decided a moment ago, at another agent. */
const drainsAt = (blocks: Blocks) =>
  blocks.balance === undefined ? decidedAsHeard(blocks) : decidedNow(blocks)

/** The member; undefined for a server of the Valkey Cluster, which can be drained by its address. */
const memberOf = Effect.fnUntraced(function* (blocks: Blocks, id: string) {
  const { balance, membership } = blocks
  const members = yield* membership.members
  const member = members.find((known) => known.id === id)
  if (member !== undefined) return member
  // A primary that has given its last slot away may be one no more, and a member may be forgotten.
  if ((yield* drainedAsHeard(blocks)).includes(id)) return undefined
  const shards =
    balance === undefined
      ? []
      : yield* Effect.mapError(
          balance.shards,
          ({ message }) => new NotThere({ detail: `${id} is no member, and ${message}` })
        )
  if (serversNamed({ shards, members }, id).length > 0) return undefined
  const servers = balance === undefined ? "" : ", and coterie store lists the addresses of the servers"
  const names = members.map((known) => known.id).toSorted()
  return yield* new NotThere({ detail: `${id} is no member; there are ${listed(names)}${servers}` })
})

const hasLivingAgent = (member: Member | undefined): member is Member =>
  member?.state === "alive" && member.metadata[versionLabel] !== undefined

/** With `decided` as of now, or as this node has heard. */
const drainReport = Effect.fnUntraced(function* (blocks: Blocks, id: string, decided?: Decided) {
  const { config, membership } = blocks
  const drains = decided ?? (yield* drainsAt(blocks))
  const member = (yield* membership.members).find((known) => known.id === id)
  const [holds, { notes, refusal }] = yield* Effect.all(
    [holdingsOf(blocks, drains, id), drainOutlook(blocks, drains, id)],
    { concurrency: 2 }
  )
  const isDrained = drains.drained.includes(id)
  return {
    schema: "node-drain/v1",
    node: config.node.id,
    asOf: yield* asOf,
    member: id,
    decided: isDrained,
    // Only agents say so themselves.
    draining: hasLivingAgent(member) ? isDraining(member) : isDrained,
    holds,
    etaMs: isDrained ? yield* blocks.drains?.note(id, holds) ?? Effect.undefined : undefined,
    refusal,
    notes
  } satisfies NodeDrainReport
})

const steeringReport = Effect.fnUntraced(function* ({ config }: Blocks, decided: Decided) {
  const { drained, paused, pins, record } = decided
  return jsonAnswer({
    schema: "steering/v1",
    node: config.node.id,
    asOf: yield* asOf,
    drained,
    pins,
    ...(paused === null ? {} : { pausedUntil: timeOf(paused.untilMillis) }),
    record: record.map(({ atMillis, decision }) => ({
      at: timeOf(atMillis),
      decision: describeDecision(decision)
    }))
  } satisfies SteeringReport)
})

const timeOf = (millis: number): string => DateTime.formatIso(DateTime.makeUnsafe(millis))
