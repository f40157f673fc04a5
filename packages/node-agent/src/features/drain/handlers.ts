import { type Member, Membership } from "@coterie/membership"
import type { Decided } from "@coterie/rebalancer"
import { Clock, Effect } from "effect"

import { askFor, forwardTo } from "../../api/forward.ts"
import { jsonAnswer } from "../../api/jsonAnswer.ts"
import { leaderUnavailable, NotThere } from "../../api/problems.ts"
import { asOf } from "../../api/responses.ts"
import { serve } from "../../api/Routes.ts"
import { CurrentConfig } from "../../config/CurrentConfig.ts"
import { arePeersProven } from "../../config/peerTrust.ts"
import { Health } from "../../Health.ts"
import { gather } from "../../peers/gather.ts"
import { isDraining, versionLabel } from "../../peers/memberLabels.ts"
import { OverridesApi } from "./api.ts"
import { storeBatch } from "./batch/storeBatch.ts"
import { decide, override, overridesAnswer } from "./decide.ts"
import { whyLastNode } from "./lastNode.ts"
import { drainedAs, findNode } from "./nodeNames.ts"
import { orderDrain, outlookOf, overridesForDrain, requireOtherNode, undrainNotesOf } from "./orderDrain.ts"
import { Overrides } from "./Overrides.ts"
import { type NodeDrainReport, OverridesReport, type VersionsReport } from "./responses.ts"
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
  drainNode: Effect.fnUntraced(function* ({ params: { id }, query: { force } }) {
    yield* memberNamed(id)
    const isForced = force === "true"
    const decided = (yield* isLocalOnly(id)) ? yield* drainLocally(id, isForced) : yield* orderDrain(id, isForced)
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

/** Reports which version of the decisions each agent has. An agent that does not respond has a `detail` instead. */
const versionsReport = Effect.gen(function* () {
  const { members, self } = yield* Membership
  const latest = yield* (yield* Overrides).latest()
  const agents = (yield* members).filter(
    ({ metadata, state }) => state !== "left" && (state === "dead" || versionLabel in metadata)
  )
  const dead = new Set(agents.filter(({ state }) => state === "dead").map(({ id }) => id))
  const { answers, silent } = yield* gather(
    agents.map(({ id }) => id),
    (node) => versionAt(node, dead.has(node))
  )
  const found = [
    ...answers.map(({ agent, value }) => ({ node: agent, version: value })),
    ...silent.map(({ agent, error }) => ({ node: agent, detail: error }))
  ]
  return {
    schema: "steering-versions/v1",
    node: self,
    asOf: yield* asOf,
    // Without a leader, the version of the newest copy is reported.
    version: Math.max(latest.version, ...answers.map(({ value }) => value)),
    agents: found.toSorted((one, other) => (one.node < other.node ? -1 : 1))
  } satisfies VersionsReport
})

const versionAt = Effect.fnUntraced(function* (node: string, isDead: boolean) {
  if (node === (yield* Membership).self) return (yield* (yield* Overrides).current).version
  if (isDead) return yield* Effect.fail("its agent is dead")
  return (yield* askFor(node, { schema: OverridesReport, url: "/v1/steering/local" })).version
})

const keptDecisions = Overrides.use(({ required }) => Effect.mapError(required, (detail) => new NotThere({ detail })))

/** Where the agents keep no overrides, an agent can still drain its own node, until it restarts. */
const isLocalOnly = Effect.fnUntraced(function* (node: string) {
  return node === (yield* Membership).self && (yield* Overrides).decisions === undefined
})

const drainLocally = Effect.fnUntraced(function* (self: string, isForced: boolean) {
  const decided = yield* overridesForDrain
  if (!isForced) yield* requireOtherNode(self, decided)
  return yield* Effect.as((yield* Health).drain, decided)
})

/**
 * Returns the names whose drains it has ended. It looks for other names of the node only if the node is not drained
 * under its own.
 */
const orderUndrain = Effect.fnUntraced(function* (node: string) {
  const { members, self } = yield* Membership
  const before = yield* (yield* Overrides).latest()
  const isDrainingLocally = node === self && (yield* members).some((member) => member.id === self && isDraining(member))
  const undrained = isDrainingLocally || before.drained.includes(node) ? [node] : yield* drainedAs(node, before)
  if (node === self) yield* (yield* Health).cancelDrain
  let decided = before
  // Undrain even if no drain is known, because `before` may be this node's outdated copy.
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
  const [holds, { notes, refusal }, needsForce] = yield* Effect.all(
    [workloads.on(id, decided), outlookOf(id, decided), whyLastNode(id, decided)],
    { concurrency: 3 }
  )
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
    needsForce,
    notes
  } satisfies NodeDrainReport
})
