import { type Member, Membership } from "@coterie/membership"
import type { Decided } from "@coterie/rebalancer"
import { Clock, Effect } from "effect"

import { forwardTo } from "../../api/forward.ts"
import { jsonAnswer } from "../../api/jsonAnswer.ts"
import { leaderUnavailable, NotThere } from "../../api/problems.ts"
import { asOf } from "../../api/responses.ts"
import { serve } from "../../api/Routes.ts"
import { arePeersProven } from "../../config/peerTrust.ts"
import { listed } from "../../core/listed.ts"
import { Health } from "../../Health.ts"
import { isDraining, versionLabel } from "../../runtime/cluster/memberLabels.ts"
import { CurrentConfig } from "../../runtime/CurrentConfig.ts"
import { OverridesApi } from "./api.ts"
import { decide, override, overridesAnswer } from "./decide.ts"
import { joinNotes, orderDrain, outlookOf, overridesForDrain } from "./orderDrain.ts"
import { Overrides } from "./Overrides.ts"
import type { NodeDrainReport } from "./responses.ts"
import { Workloads } from "./Workloads.ts"

/** Serves the routes of `api.ts`. */
export const serveOverrides = serve(OverridesApi, {
  steering: Effect.fnUntraced(function* () {
    const decisions = yield* Effect.mapError(
      (yield* Overrides).required,
      (detail) => new NotThere({ detail })
    )
    return yield* overridesAnswer(yield* Effect.mapError(decisions.read, leaderUnavailable))
  }),
  nodeDrain: Effect.fnUntraced(function* ({ params: { id } }) {
    const config = yield* CurrentConfig
    const member = yield* findNode(id)
    // The node's own agent knows best what stays there, and why.
    if (id !== config.node.id && hasLivingAgent(member) && arePeersProven(config)) return yield* forwardTo(id)
    return jsonAnswer(yield* drainReport(id, yield* overridesForDrain))
  }),
  drainNode: Effect.fnUntraced(function* ({ params: { id } }) {
    yield* findNode(id)
    const decided = (yield* isLocalOnly(id))
      ? yield* Effect.andThen((yield* Health).drain, overridesForDrain)
      : yield* orderDrain(id)
    return jsonAnswer(yield* drainReport(id, decided), 202)
  }),
  undrainNode: Effect.fnUntraced(function* ({ params: { id } }) {
    const { decided, undrained } = yield* orderUndrain(id)
    const report = yield* drainReport(id, decided)
    const notes = yield* Effect.forEach(
      yield* (yield* Workloads).sources,
      (source) => source.undrainNotes?.(id, decided) ?? Effect.undefined
    )
    return jsonAnswer({ ...report, undrained, notes: joinNotes(notes) } satisfies NodeDrainReport)
  }),
  pause: ({ payload: { forMs } }) =>
    Effect.flatMap(Clock.currentTimeMillis, (now) => override({ _tag: "pause", untilMillis: now + forMs })),
  resume: () => override({ _tag: "resume" })
})

/** Where the agents keep no overrides, an agent can still drain its own node, until it restarts. */
const isLocalOnly = Effect.fnUntraced(function* (node: string) {
  return node === (yield* Membership).self && (yield* Overrides).decisions === undefined
})

/** Returns the names whose drains it took back. A node that is drained under its own name is not looked for under others. */
const orderUndrain = Effect.fnUntraced(function* (node: string) {
  const { members, self } = yield* Membership
  const before = yield* (yield* Overrides).latest()
  const drainsByItself =
    node === self && (yield* members).some((member) => member.id === self && isDraining(member))
  const undrained = drainsByItself || before.drained.includes(node) ? [node] : yield* drainedAs(node, before)
  if (node === self) yield* (yield* Health).cancelDrain
  let decided = before
  // Also without a known drain: `before` may be this node's own, older copy.
  if (!(yield* isLocalOnly(node)))
    for (const name of undrained.length > 0 ? undrained : [node])
      decided = yield* decide({ _tag: "undrain", node: name })
  return { decided, undrained }
})

const drainedAs = Effect.fnUntraced(function* (node: string, decided: Decided) {
  const sources = yield* (yield* Workloads).sources
  return (yield* Effect.forEach(
    sources,
    (source) => source.drainedAs?.(node, decided) ?? Effect.succeed([])
  )).flat()
})

/** The member of this name; undefined for another name that can be drained. Fails with `NotThere` for any other. */
const findNode = Effect.fnUntraced(function* (id: string) {
  const members = yield* (yield* Membership).members
  const member = members.find((known) => known.id === id)
  if (member !== undefined) return member
  // A drained node may be gone by now, and must still be found to undrain it.
  if ((yield* (yield* Overrides).current).drained.includes(id)) return undefined
  const others = (yield* (yield* Workloads).sources).flatMap(({ otherNodes }) => otherNodes ?? [])
  for (const nodes of others) if (yield* nodes.has(id)) return undefined
  const known = [
    `there are ${listed(members.map((other) => other.id).toSorted())}`,
    ...others.map(({ hint }) => hint)
  ]
  return yield* new NotThere({ detail: `${id} is not a member; ${known.join(", and ")}` })
})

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
