/**
 * Keeps the replicas of an ended id from running. An id ends when its group is deleted, or when a recovery or restore
 * voids it.
 *
 * Say n1 and n2 lose power, and an operator recovers their group from n3. When the two boot, their replicas are a
 * majority of the old voters. They would elect a leader and acknowledge writes that the recovered group never sees.
 * Their own disks know nothing of the recovery, and there may be no coordinator to tell them.
 *
 * So each node stores the ended ids (`EndedGroups.ts`), and gives them to any agent that asks. An id is never used
 * again, so one agent's word is enough, however old it is.
 *
 * - After a boot, the host restarts no replica by itself until every known agent has responded, or 10 s have passed.
 *   Then it restarts only replicas whose id has not ended. Here n3 responds, so the old replicas on n1 and n2 never
 *   start.
 * - The wait is bounded, because one dead agent must not keep every group down. So if n1 and n2 reach no agent that
 *   knows, their replicas do start, and may serve. The node keeps asking the agents that have not responded, and stops
 *   a replica as soon as it learns of its end.
 * - An agent that has been out of contact is asked again, because a partition hides a recovery just as a power cut
 *   does.
 *
 * Fencing keeps the data. The one exception is a replica that was still joining a deleted group.
 * `processHost/startGate.ts` holds the starts back, and `deletions.ts` removes the replicas for which the registry has
 * a tombstone.
 */
import { Membership, PeerCall, PeerCalls } from "@coterie/membership"
import { nodeOfReplica } from "@coterie/rebalancer/replicas"
import { Effect, FiberMap, Option, Schedule } from "effect"

import { endedCallName } from "../../../peers/endedCallName.ts"
import { gather, livingAgents } from "../../../peers/gather.ts"
import { versionLabel } from "../../../peers/memberLabels.ts"
import { PeerNetwork } from "../../../peers/PeerNetwork.ts"
import { union } from "../model/core/groupIds.ts"
import { proofByDeletedGroup } from "../model/core/lifecycle/mayDelete.ts"
import { isFenced } from "../model/core/lifecycle/mustStop.ts"
import { keyOf } from "../model/core/Named.ts"
import { EndedIds } from "../model/RegistryEntry.ts"
import type { Listed } from "./checkedHost.ts"
import { deleteReplica } from "./deletions.ts"
import type { LocalNode, LocalReplicas } from "./localReplicas.ts"

const endedCall = PeerCall.make({
  name: endedCallName,
  reply: EndedIds,
  timeout: "2 seconds",
  isSlow: true,
  replyBytesMax: 262_144
})

const bootTimeout = "10 seconds"

/** A dead agent is asked after 1, 2, 4 and 8 rounds, and then in every eighth. */
const isRetryDue = (rounds: number): boolean => rounds <= 2 || rounds === 4 || rounds % 8 === 0

/** Runs until the scope closes. Returns an effect that asks all living agents again. */
export const fenceEnded = Effect.fnUntraced(function* (node: LocalNode, local: LocalReplicas) {
  const { ended, host, marks, store } = node
  const { members, self } = yield* Membership
  const calls = yield* PeerCalls
  const { agents } = yield* PeerNetwork
  yield* endedCall.serve(calls, () => Effect.sync(ended.latest))
  // The marks come along, so that a damaged replica gets no clients after a boot either.
  const ask = (peer: string) =>
    Effect.flatMap(endedCall.call(calls, peer), (ids) =>
      Effect.andThen(ended.learn(ids, "unknown"), marks.learnFrom(peer))
    )
  /** For each agent that has responded, whether it has been in contact ever since. */
  const heard = new Map<string, boolean>()
  const roundsDead = new Map<string, number>()
  const asking = yield* FiberMap.make<string>()
  const askUnheard = Effect.fnUntraced(function* (others: ReadonlyArray<string>) {
    const all = (yield* members).filter(({ metadata }) => metadata[versionLabel] !== undefined)
    const alive = new Set(all.filter(({ state }) => state === "alive").map(({ id }) => id))
    const peers = union(
      [...all, ...agents.current().list.peers, ...agents.current().list.voters].map(({ id }) => id),
      others
    ).filter((id) => id !== self)
    // A node that sees no majority asks everyone in every round. It may be a machine that the others have replaced: they then seem dead to it
    // for ever, but still respond to this call.
    const isCutOff = 2 * alive.size <= peers.length + 1
    for (const id of peers) roundsDead.set(id, isCutOff || alive.has(id) ? 0 : (roundsDead.get(id) ?? 0) + 1)
    for (const peer of peers.filter((id) => heard.get(id) !== true || !alive.has(id))) {
      if (heard.has(peer)) heard.set(peer, false)
      if (!isRetryDue(roundsDead.get(peer) ?? 0)) continue
      const hear = Effect.map(ask(peer), () => heard.set(peer, alive.has(peer)))
      yield* FiberMap.run(asking, peer, Effect.ignore(hear), { onlyIfMissing: true })
    }
    return peers.length > 0 && peers.every((peer) => heard.has(peer))
  })
  // Membership may not have met the nodes of the other voters yet.
  const voters = (store.records().records ?? []).flatMap(({ identity }) => identity?.voters ?? [])
  yield* Effect.repeat(askUnheard(voters.flatMap((name) => nodeOfReplica(name, new Set()) ?? [])), {
    until: (hasAll) => hasAll,
    schedule: Schedule.spaced("250 millis")
  }).pipe(
    Effect.timeoutOption(bootTimeout),
    Effect.map(() => host.allowStarts((spec) => !isFenced({ spec }, ended.ends))),
    Effect.andThen(Effect.repeat(askUnheard([]), Schedule.spaced("1 second"))),
    Effect.forkScoped
  )
  yield* Effect.forkScoped(keepStopped(node, local))
  return Effect.flatMap(members, (all) =>
    gather(
      livingAgents(all).filter((id) => id !== self),
      ask
    )
  )
})

/**
 * A replica that is not running is stopped once too. The host remembers that, so it stays stopped after this node has
 * forgotten its id.
 */
const keepStopped = Effect.fnUntraced(function* (node: LocalNode, local: LocalReplicas) {
  const { ended, host, settings, store } = node
  const stopped = new Set<string>()
  const needsStop = (one: Listed[number]) => isFenced(one, ended.ends) && (one.isRunning || !stopped.has(keyOf(one)))
  const stop = Effect.fnUntraced(function* (replica: Listed[number]) {
    const fields = { event: "replicas.fence", group: replica.group, replica: replica.name }
    if (replica.isRunning) yield* Effect.logInfo("stopping a replica of a deleted or recovered group", fields)
    const proof = proofByDeletedGroup(replica, store.records(), ended.ends)
    yield* proof === undefined ? host.stop(replica) : deleteReplica(proof, node, local)
    stopped.add(keyOf(replica))
  })
  const failureOfStop = (replica: Listed[number]) =>
    Effect.match(stop(replica), {
      onSuccess: () => undefined,
      onFailure: ({ message: why }) =>
        replica.isRunning
          ? `${replica.name} may still serve the old data of group ${replica.group}, because ${why}`
          : undefined
    })
  let lastFailure: string | undefined
  for (;;) {
    const isNews = Option.isSome(yield* Effect.timeoutOption(ended.nextChange, settings().interval))
    if (isNews) yield* Effect.ignore(local.list)
    const listed = new Set(local.last().map(keyOf))
    for (const key of stopped) if (!listed.has(key)) stopped.delete(key)
    const failures = yield* Effect.forEach(local.last().filter(needsStop), failureOfStop, {
      concurrency: "unbounded"
    })
    const failure = failures.find((one) => one !== undefined)
    if (failure !== undefined && failure !== lastFailure)
      yield* Effect.logWarning("a replica of a deleted or recovered group is still running", {
        detail: failure
      })
    local.noteStopFailure((lastFailure = failure))
  }
})
