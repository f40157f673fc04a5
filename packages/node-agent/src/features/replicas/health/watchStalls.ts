/**
 * Notices a follower that completes no linearizable read, although its group has a quorum.
 *
 * Say the machine n3 gets a new address. Its etcd keeps sending on connections from the old one, so every request there
 * hangs, even once it knows its leader again. Only an inspection shows that, and a quiet group is inspected only beside
 * its leader. So the agent that sees the failed read tells n3, which then inspects the group itself until the reads
 * succeed. A healthy group costs no request.
 */
import type { EngineReading } from "@coterie/election"
import { driverIdOf } from "@coterie/election/rules"
import { Membership, monotonicMillis, PeerCall } from "@coterie/membership"
import { Effect, FiberMap, Schema, Semaphore } from "effect"

import { delegate } from "../../../peers/delegate.ts"
import { livingAgents } from "../../../peers/gather.ts"
import { inspectWithin } from "../../../runtime/engines/shareReadings.ts"
import { isSame, keyOf, type Named } from "../model/core/Named.ts"
import { stallMillis } from "../model/core/replicaHealth.ts"
import { named } from "../model/records.ts"
import type { LocalNode } from "../node/localReplicas.ts"
import type { NodeCalls } from "../node/serveNode.ts"
import { nodeOfMember } from "../state/core/ClusterState.ts"

/** Only a hint: the receiver goes by its own readings. */
const watchCall = PeerCall.make({
  name: "replicas.watch-reads",
  request: Schema.Struct(named),
  timeout: "1 second",
  isSlow: true
})

/** All replicas of a machine may stall together, and an inspection takes a dozen requests. */
const inspectionsMax = 8

/** Serves until the scope closes. Returns a function that takes each reading of this agent. */
export const watchStalls = Effect.fnUntraced(function* ({ engine }: LocalNode, { observed, symptoms }: NodeCalls) {
  const { members } = yield* Membership
  const watches = yield* FiberMap.make<string>()
  const hints = yield* FiberMap.make<string>()
  const turn = yield* Semaphore.make(inspectionsMax)
  const isRunning = (replica: Named) =>
    observed().some((one) => isSame(one)(replica) && one.isRunning && one.spec !== undefined)
  const watch = Effect.fnUntraced(function* (replica: Named) {
    const inspect = Effect.option(turn.withPermit(inspectWithin(engine.session, { groups: [replica.group] })))
    let since: number | undefined
    while (isRunning(replica)) {
      const reading = yield* inspect
      if (reading._tag === "Some") {
        if (!failingIn(reading.value).some(({ name }) => name === replica.name)) break
        const now = yield* monotonicMillis
        since ??= now
        symptoms.noteStall(replica, now - since >= stallMillis)
      }
      yield* Effect.sleep("2 seconds")
    }
    symptoms.noteStall(replica, false)
  })
  const watchAt = yield* delegate(watchCall, (replica) =>
    Effect.asVoid(FiberMap.run(watches, keyOf(replica), watch(replica), { onlyIfMissing: true }))
  )
  return Effect.fnUntraced(function* (reading: EngineReading) {
    for (const replica of failingIn(reading)) {
      const node = nodeOfMember(replica.name, new Set(livingAgents(yield* members)))
      if (node !== undefined)
        yield* FiberMap.run(hints, keyOf(replica), Effect.ignore(watchAt(node, replica)), { onlyIfMissing: true })
    }
  })
})

const failingIn = ({ groups }: EngineReading): ReadonlyArray<Named> =>
  groups.flatMap((group) =>
    group.copies.flatMap(({ failsReads, member: name }) =>
      failsReads === true ? { group: driverIdOf(group), name } : []
    )
  )
