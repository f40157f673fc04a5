/**
 * Has the other voters replace a leader whose disk hangs. It needs no coordinator.
 *
 * Say the disk of n1 hangs while its rqlite leads `orders`. The leader commits nothing, but its heartbeats keep n2 and
 * n3 from electing another. It cannot hand over either, because it is waiting for the disk. So n1's host suspends the
 * process until the disk is back, and its port closes meanwhile.
 *
 * An election pauses writes too, so all of this must hold:
 *
 * - The disk has kept a probe waiting for 3 s.
 * - The other voters say that the replica leads, and that it has committed nothing for a second. A busy disk can delay
 *   the probe and still serve the engine. The replica itself is not asked, since its status may hang with the disk.
 * - A majority of the voters responds, is not damaged, and has disks that are in time. If shared storage stalls, no
 *   other leader would do better.
 */
import { Membership, PeerCall } from "@coterie/membership"
import { nodeOfReplica } from "@coterie/rebalancer/replicas"
import { Effect, Schema } from "effect"

import { delegate } from "../../../peers/delegate.ts"
import { livingAgents } from "../../../peers/gather.ts"
import { keyOf } from "../model/core/Named.ts"
import { named } from "../model/records.ts"
import type { Listed } from "../node/checkedHost.ts"
import type { LocalNode } from "../node/localReplicas.ts"
import type { NodeCalls } from "../node/serveNode.ts"
import { type Follower, isReplaceable, progressOf } from "./core/hungLeader.ts"

const followersCall = PeerCall.make({
  name: "replicas.followers",
  request: Schema.Struct({ groups: Schema.Array(Schema.String) }),
  reply: Schema.Array(
    Schema.Struct({
      ...named,
      leader: Schema.optional(Schema.String),
      voters: Schema.Array(Schema.String),
      applied: Schema.optional(Schema.Finite)
    })
  ),
  timeout: "2 seconds",
  isSlow: true
})

/** The first of two readings, a second apart, is taken once a probe has waited this long. */
const lateMillis = 2000

const waitMillisOf = ({ host }: LocalNode) =>
  host.diskFaults === undefined
    ? Effect.succeed(0)
    : Effect.match(host.diskFaults, { onSuccess: ({ waitMillis = 0 }) => waitMillis, onFailure: () => 0 })

/** Leaves out the replicas that do not respond in time. */
const readFollowers = Effect.fnUntraced(function* (node: LocalNode, groups: ReadonlyArray<string>) {
  const followers: Array<Follower> = []
  if ((yield* waitMillisOf(node)) > 0) return followers
  const read = (group: string) =>
    Effect.map(node.engine.session().groups?.status(group) ?? Effect.never, ({ applied, leader, self, voters }) =>
      followers.push({ group, name: self, leader, applied, voters: voters.map(({ id }) => id) })
    )
  const readAll = Effect.forEach(groups, (group) => Effect.ignore(read(group)), { concurrency: 16, discard: true })
  return yield* Effect.as(Effect.timeoutOption(readAll, "1 second"), followers)
})

/** Returns a function that asks the nodes of these replicas' other voters, and returns their responses by group. */
const serveFollowers = Effect.fnUntraced(function* (node: LocalNode) {
  const { members, self } = yield* Membership
  const askAt = yield* delegate(followersCall, ({ groups }) => readFollowers(node, groups))
  return Effect.fnUntraced(function* (replicas: Listed) {
    const living = new Set(livingAgents(yield* members))
    const keys = new Set(replicas.map(keyOf))
    const voters = (node.store.records().records ?? [])
      .filter((record) => keys.has(keyOf(record)))
      .flatMap(({ group, identity }) => identity?.voters.map((name) => ({ group, name })) ?? [])
    const byNode = Map.groupBy(voters, ({ name }) => nodeOfReplica(name, living) ?? "")
    const replies = yield* Effect.forEach(
      [...byNode].filter(([id]) => id !== self && living.has(id)),
      ([id, some]) => Effect.orElseSucceed(askAt(id, { groups: some.map(({ group }) => group) }), () => []),
      { concurrency: "unbounded" }
    )
    return Map.groupBy(replies.flat(), ({ group }) => group)
  })
})

/** Runs until the scope closes. It sends nothing while the disk is in time. */
export const suspendHungLeaders = Effect.fnUntraced(function* (node: LocalNode, { observed, symptoms }: NodeCalls) {
  const { suspendWhileHung } = node.host
  if (suspendWhileHung === undefined) return
  const followersOf = yield* serveFollowers(node)
  const suspend = Effect.fnUntraced(function* (leaders: Listed) {
    yield* suspendWhileHung(leaders)
    for (const { group, name } of leaders) {
      symptoms.noteSuspension({ group, name })
      const fields = { event: "replicas.suspend", group, replica: name }
      yield* Effect.logWarning("suspended a leader until its disk responds again", fields)
    }
  })
  const whileLate = Effect.gen(function* () {
    let suspects: Listed = observed().filter(({ hang, isRunning }) => isRunning && hang !== "disk")
    let before = new Map<string, ReadonlyArray<Follower>>()
    while (suspects.length > 0) {
      const now = yield* followersOf(suspects)
      if ((yield* waitMillisOf(node)) < lateMillis) return
      const hung = suspects.filter((one) => {
        const first = before.get(one.group)
        const last = now.get(one.group) ?? []
        return (
          first !== undefined &&
          progressOf(first) === progressOf(last) &&
          isReplaceable(one, last, node.marks.current())
        )
      })
      if (hung.length > 0) yield* suspend(hung)
      // Without its disk, a follower cannot become the leader.
      const follows = ({ group, name }: Listed[number]) => now.get(group)?.every(({ leader = name }) => leader !== name)
      suspects = suspects.filter((one) => !hung.includes(one) && follows(one) !== true)
      before = now
      yield* Effect.sleep("1 second")
    }
    while ((yield* waitMillisOf(node)) >= lateMillis) yield* Effect.sleep("500 millis")
  })
  const poll = Effect.gen(function* () {
    const waitMillis = yield* waitMillisOf(node)
    if (waitMillis >= lateMillis) yield* Effect.ignore(whileLate)
    yield* Effect.sleep(waitMillis === 0 ? 1000 : 100)
  })
  yield* Effect.forkScoped(Effect.forever(poll))
})
