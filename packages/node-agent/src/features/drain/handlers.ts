import { type Member, Membership } from "@coterie/membership"
import type { Decided } from "@coterie/rebalancer"
import { Clock, Effect } from "effect"

import { forwardTo } from "../../api/forward.ts"
import { jsonAnswer } from "../../api/jsonAnswer.ts"
import { leaderUnavailable, NotThere } from "../../api/problems.ts"
import { asOf } from "../../api/responses.ts"
import { serve } from "../../api/Routes.ts"
import { arePeersProven } from "../../config/peerTrust.ts"
import { Health } from "../../Health.ts"
import { isDraining, versionLabel } from "../../runtime/cluster/memberLabels.ts"
import { CurrentConfig } from "../../runtime/CurrentConfig.ts"
import { OverridesApi } from "./api.ts"
import { storeBatch } from "./batch/storeBatch.ts"
import { decide, override, overridesAnswer } from "./decide.ts"
import { drainedAs, findNode } from "./nodeNames.ts"
import { orderDrain, outlookOf, overridesForDrain, undrainNotesOf } from "./orderDrain.ts"
import { Overrides } from "./Overrides.ts"
import type { NodeDrainReport } from "./responses.ts"
import { versionsReport } from "./versionsReport.ts"
import { Workloads } from "./Workloads.ts"

export const serveOverrides = serve(OverridesApi, {
  steering: Effect.fnUntraced(function* () {
    return yield* overridesAnswer(yield* Effect.mapError((yield* keptDecisions).read, leaderUnavailable))
  }),
  localCopy: Effect.fnUntraced(function* () {
    yield* keptDecisions
    return yield* overridesAnswer(yield* (yield* Overrides).current)
  }),
  versions: () => Effect.andThen(keptDecisions, Effect.map(versionsReport, jsonAnswer)),
  batch: ({ payload }) => Effect.map(storeBatch(payload), jsonAnswer),
  nodeDrain: Effect.fnUntraced(function* ({ params: { id } }) {
    const config = yield* CurrentConfig
    const member = yield* memberNamed(id)
    // The node's own agent knows best what stays there, and why.
    if (id !== config.node.id && hasLivingAgent(member) && arePeersProven(config)) return yield* forwardTo(id)
    return jsonAnswer(yield* drainReport(id, yield* overridesForDrain))
  }),
  drainNode: Effect.fnUntraced(function* ({ params: { id } }) {
    yield* memberNamed(id)
    const decided = (yield* isLocalOnly(id))
      ? yield* Effect.andThen((yield* Health).drain, overridesForDrain)
      : yield* orderDrain(id)
    return jsonAnswer(yield* drainReport(id, decided), 202)
  }),
  undrainNode: Effect.fnUntraced(function* ({ params: { id } }) {
    const { decided, undrained } = yield* orderUndrain(id)
    const report = yield* drainReport(id, decided)
    const notes = yield* undrainNotesOf(id, decided)
    return jsonAnswer({ ...report, undrained, notes } satisfies NodeDrainReport)
  }),
  pause: ({ payload: { forMs } }) =>
    Effect.flatMap(Clock.currentTimeMillis, (now) => override({ _tag: "pause", untilMillis: now + forMs })),
  resume: () => override({ _tag: "resume" })
})

const keptDecisions = Overrides.use(({ required }) => Effect.mapError(required, (detail) => new NotThere({ detail })))

/** Where the agents keep no overrides, an agent can still drain its own node, until it restarts. */
const isLocalOnly = Effect.fnUntraced(function* (node: string) {
  return node === (yield* Membership).self && (yield* Overrides).decisions === undefined
})

/**
 * Returns the names whose drains it took back. A node that is drained under its own name is not looked for under
 * others.
 */
const orderUndrain = Effect.fnUntraced(function* (node: string) {
  const { members, self } = yield* Membership
  const before = yield* (yield* Overrides).latest()
  const drainsByItself = node === self && (yield* members).some((member) => member.id === self && isDraining(member))
  const undrained = drainsByItself || before.drained.includes(node) ? [node] : yield* drainedAs(node, before)
  if (node === self) yield* (yield* Health).cancelDrain
  let decided = before
  // Also without a known drain: `before` may be this node's own, older copy.
  if (!(yield* isLocalOnly(node)))
    for (const name of undrained.length > 0 ? undrained : [node])
      decided = yield* decide({ _tag: "undrain", node: name })
  return { decided, undrained }
})

const memberNamed = (id: string) =>
  Overrides.use(({ current }) => Effect.flatMap(current, (decided) => findNode(id, decided)))

const hasLivingAgent = (member: Member | undefined): member is Member =>
  member?.state === "alive" && member.metadata[versionLabel] !== undefined

const drainReport = Effect.fnUntraced(function* (id: string, decided: Decided) {
  const { members, self } = yield* Membership
  const workloads = yield* Workloads
  const member = (yield* members).find((known) => known.id === id)
  const [holds, { notes, refusal }] = yield* Effect.all([workloads.on(id, decided), outlookOf(id, decided)], {
    concurrency: 2
  })
  const isDrained = decided.drained.includes(id)
  return {
    schema: "node-drain/v1",
    node: self,
    asOf: yield* asOf,
    member: id,
    decided: isDrained,
    // Only an agent announces its drain.
    draining: hasLivingAgent(member) ? isDraining(member) : isDrained,
    holds,
    etaMs: isDrained ? yield* workloads.eta(id, holds) : undefined,
    refusal,
    notes
  } satisfies NodeDrainReport
})
