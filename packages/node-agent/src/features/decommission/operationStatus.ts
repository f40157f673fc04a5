/**
 * What the agent that leads tells all others about the operations, and what a node does when it has been
 * decommissioned.
 */
import { Finding } from "@coterie/election"
import { applyRules } from "@coterie/election/rules"
import { Membership, VersionedDocument } from "@coterie/membership"
import { Effect, Schema, Stream } from "effect"

import { AgentFailed } from "../../AgentFailed.ts"
import type { PartReport } from "../../engines/MemberRemover.ts"
import { Health } from "../../Health.ts"
import { voterIds } from "../../peers/agents/core/ownList.ts"
import { livingAgents } from "../../peers/gather.ts"
import { PeerNetwork } from "../../peers/PeerNetwork.ts"
import { UnreadList } from "../../peers/UnreadList.ts"
import { Status } from "../../runtime/status/Status.ts"
import { commandOf, hasLeft, isUnderWay, type Operation } from "../drain/intents/Operation.ts"
import { awaitsStart, blocked, stillVoter, voteBlocked } from "./core/rules.ts"
import type { Tracking } from "./core/tracking.ts"
import { decommissionStatus } from "./status.ts"
import type { VoteObstacle } from "./votes/core/nextVoteStep.ts"

const OperationStatus = Schema.Struct({
  /** The node of the operation in progress. */
  leaving: Schema.optionalKey(Schema.String),
  decommissioned: Schema.Array(Schema.String),
  findings: Schema.optionalKey(Schema.Array(Finding)),
  problems: UnreadList,
  notes: UnreadList
})
/** What every node knows of the operations. */
type OperationStatus = typeof OperationStatus.Type

const empty: OperationStatus = { decommissioned: [], problems: [], notes: [] }

/**
 * Versions begin with the leader's term, so a later leader's win. Terms of Kubernetes have 41 bits, and a version has
 * room for 53.
 */
const firstVersionOf = (term: number): number => term * (term < 2 ** 33 ? 2 ** 20 : 2 ** 10)

/** Time for a command that watches through this agent to see the end. */
const farewell = "3 seconds"

/** Shows the operations in `status` until the scope closes. Returns how the leader of a term publishes them. */
export const shareOperationStatus = Effect.gen(function* () {
  const status = yield* Status
  const { members, self } = yield* Membership
  const { agents } = yield* PeerNetwork
  const document = yield* Effect.mapError(
    VersionedDocument.make({
      name: "decommission",
      schema: OperationStatus,
      initial: { value: empty, version: 0 }
    }),
    ({ message }) => new AgentFailed({ key: "decommission.enabled", detail: message })
  )
  const current = Effect.map(document.current, ({ value }) => value)
  yield* status.retireMembers(
    Effect.map(current, ({ decommissioned, leaving }) =>
      leaving === undefined ? decommissioned : [...decommissioned, leaving]
    )
  )
  yield* status.reportFindings("decommission", {
    isFromLeader: true,
    read: Effect.zipWith(current, Effect.map(members, livingAgents), (operations, living) => {
      const voters = voterIds(agents.current().list)
      const lost = operations.decommissioned.filter((node) => voters.includes(node) && !living.includes(node))
      return { findings: [...(operations.findings ?? []), ...stillVoter.find(lost)] }
    })
  })
  yield* status.show(
    decommissionStatus,
    Effect.map(current, ({ decommissioned, leaving }) =>
      leaving === undefined && !decommissioned.includes(self) ? undefined : { leaving, decommissioned }
    )
  )
  yield* Effect.forkScoped(stopOnceDecommissioned(Stream.map(document.changes, ({ value }) => value)), {
    startImmediately: true
  })
  return Effect.fnUntraced(function* (term: number, next: OperationStatus) {
    const { value, version } = yield* document.current
    if (Schema.toEquivalence(OperationStatus)(value, next) && version >= firstVersionOf(term)) return
    yield* Effect.ignore(document.replace(next, Math.max(version + 1, firstVersionOf(term))), {
      log: "Warn"
    })
  })
})

/** The latest step of an operation. */
export interface Latest {
  readonly node: string
  readonly tracking: Tracking
  readonly report: PartReport | undefined
}

/** What the leader publishes. `latest` is the last step that it took. */
export const statusOf = (
  all: ReadonlyArray<Operation>,
  latest: Latest | undefined,
  returned: ReadonlyArray<Finding>,
  obstacle: VoteObstacle | undefined
): OperationStatus => {
  const others = obstacle === undefined ? returned : [...returned, ...voteBlocked.find(obstacle)]
  const decommissioned = all.filter(hasLeft).map(({ node }) => node)
  const operation = all.find(isUnderWay)
  if (operation === undefined) return { ...empty, decommissioned, findings: others }
  const step = latest?.node === operation.node ? latest : undefined
  const findings = applyRules([blocked, awaitsStart], {
    node: operation.node,
    command: commandOf(operation),
    blockers: step?.tracking.blockers ?? [],
    newcomer: step?.report?.start?.name
  }).concat(others)
  return { ...empty, leaving: operation.node, decommissioned, findings }
}

/**
 * Only a process that saw itself leave stops: one that is started again afterwards stays up and not ready, or its
 * supervisor would restart it for ever. A voter stays while it is listed, as the others still count on its vote.
 */
const stopOnceDecommissioned = Effect.fnUntraced(function* (changes: Stream.Stream<OperationStatus>) {
  const { agents } = yield* PeerNetwork
  const health = yield* Health
  const { self } = agents.part
  const unlisted = Stream.filter(agents.changes, ({ list }) => !voterIds(list).includes(self))
  yield* changes.pipe(
    // Not by `leaving`: a node pulls only the latest version, and may never see that of a short operation.
    Stream.dropWhile(({ decommissioned }) => decommissioned.includes(self)),
    Stream.switchMap(({ decommissioned }) => (decommissioned.includes(self) ? unlisted : Stream.empty)),
    Stream.take(1),
    Stream.runForEach(() => Effect.delay(health.requestStop("decommissioned"), farewell))
  )
})
