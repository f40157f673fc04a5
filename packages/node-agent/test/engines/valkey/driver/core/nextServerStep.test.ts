import { assert, it } from "@effect/vitest"

import {
  type ClusterServer,
  nextServerStep,
  type ServerRemoval
} from "../../../../../src/engines/valkey/driver/core/nextServerStep.ts"

const ids = ["a", "a2", "b", "b2", "c", "c2", "d", "d2"]

/** Four primaries with a replica each. */
const cluster = (changes: Readonly<Record<string, Partial<ClusterServer>>>): ReadonlyArray<ClusterServer> =>
  ids.map((id) => {
    const isPrimary = id.length === 1
    const knows = ids.filter((other) => other !== id)
    const shardPeers = knows.filter((other) => other[0] === id[0])
    const server = {
      id,
      address: id,
      primaryId: isPrimary ? undefined : id[0],
      shardPeers,
      knows,
      slots: isPrimary ? 4096 : 0
    }
    return Object.assign(server, { answers: true, isFailed: false, isInSync: !isPrimary }, changes[id])
  })

const step = (changes: Parameters<typeof cluster>[0], removal: Partial<ServerRemoval> = {}) => {
  const next = nextServerStep({ servers: ["a"], isWholeShard: false, ...removal }, cluster(changes))
  if (next._tag === "Blocked") return next.blockers.map(({ problem }) => problem).join("; ")
  return next._tag === "Change" ? next.summary : next._tag === "Wait" ? `wait for ${next.waitsFor}` : "done"
}

const dead = { answers: false, isInSync: false, knows: [] }
const demoted = { primaryId: "a2", slots: 0 }
const promoted = { primaryId: undefined, slots: 4096, isInSync: false }

it("a primary fails over, is reset, and only then forgotten", () => {
  assert.strictEqual(step({}), "fail a over to a2")
  assert.strictEqual(step({ a: demoted, a2: promoted }), "reset a")
  assert.strictEqual(step({ a: { slots: 0, knows: [] }, a2: promoted }), "have the cluster forget a")
})

it("a server stays while any other still takes it for an owner of slots", () => {
  assert.strictEqual(step({ a: { primaryId: "a2" }, a2: promoted }), "wait for a replica to take over from a")
  assert.strictEqual(
    step({ a: { ...dead, isFailed: true } }, { isDead: true }),
    "wait for a replica to take over from a"
  )
})

it("a primary stays without a replica in sync, dead or alive", () => {
  assert.strictEqual(step({ a2: { isInSync: false } }), "no replica can take the slots of a over")
  assert.strictEqual(step({ a: dead, a2: dead }, { isDead: true }), "no replica can take the slots of a over")
})

it("a replica stays while its primary is down", () => {
  assert.strictEqual(step({ a: dead }, { servers: ["a2"] }), "a does not answer")
})

it("an unreachable server is forgotten only when the operator and the cluster both call it dead", () => {
  const removal = { servers: ["a2"], isDead: true }
  assert.strictEqual(step({ a2: dead }, { servers: ["a2"] }), "a2 does not answer")
  assert.strictEqual(step({ a2: dead }, removal), "wait for the cluster to mark a2 as failed")
  assert.strictEqual(step({ a2: { ...dead, isFailed: true } }, removal), "have the cluster forget a2")
})

it("a whole shard waits for its slots to move, and its replica goes first", () => {
  const removal = { servers: ["a", "a2"], isWholeShard: true }
  assert.strictEqual(step({}, removal), "wait for the slots of a to move")
  assert.strictEqual(step({ a: { slots: 0 } }, removal), "reset a2")
})

it("a server that answers is reset once more after it is forgotten, as a MEET may have reached it meanwhile", () => {
  const removal = { servers: ["a2"], isWholeShard: false, isDead: true }
  const after = (a2: Partial<ClusterServer>) => {
    const next = nextServerStep(removal, cluster({ a2 }))
    return next._tag === "Change" ? [next.change.command, next.change.next] : []
  }
  assert.deepStrictEqual(after({ knows: [], primaryId: undefined }), [
    "CLUSTER FORGET",
    { at: ["a2"], command: "CLUSTER RESET", words: ["SOFT"] }
  ])
  assert.deepStrictEqual(after({ ...dead, isFailed: true }), ["CLUSTER FORGET", undefined])
})

/** The shard of `a` has a second replica. */
const withSpare = (replicasMin) => ({ a: { replicasMin }, a2: { shardPeers: ["a", "b2"] } })

it("a server stays while its shard needs it for min-replicas-to-write", () => {
  const replica = { servers: ["a2"] }
  assert.include(step({ a: { replicasMin: 1 } }, replica), "a would have fewer replicas")
  assert.include(step({ a2: { replicasMin: 1 } }), "a2 would have fewer replicas")
  assert.include(step({ a: { replicasMin: "unread" } }, { ...replica, acceptsUnchecked: true }), "fewer")
  assert.strictEqual(step(withSpare(1), replica), "reset a2")
  assert.include(step(withSpare(2), replica), "fewer")
  assert.include(step(withSpare("unread"), replica), "could not check")
  assert.strictEqual(step(withSpare("unread"), { ...replica, acceptsUnchecked: true }), "reset a2")
  const gone = { a: { replicasMin: 1 }, a2: { ...dead, isFailed: true } }
  assert.strictEqual(step(gone, { ...replica, isDead: true }), "have the cluster forget a2")
})

const unfit = (isTemporary) => ({ a2: { unfit: { reason: "a2 would evict keys", isTemporary } } })

it("a primary fails over only to a replica that may lead", () => {
  assert.strictEqual(step(unfit(false)), "a2 would evict keys")
  assert.match(step(unfit(true)), /^wait for a replica to take over from a: a2/)
  assert.strictEqual(step({ ...unfit(false), b2: { primaryId: "a" } }), "fail a over to b2")
})
