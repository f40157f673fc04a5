/** Rollouts of sound and of broken releases, with the real hosts, coordinator and planner. */
import { assert, describe, it } from "@effect/vitest"
import { Result } from "effect"

import { explainShard } from "../../../../src/shards/coordinator/core/explainShard.ts"
import { describeShards } from "../../../../src/shards/coordinator/describeShards.ts"
import { makeCluster } from "../../../support/shardCluster.ts"

type Fails = (node: string, shard: number) => boolean

/** Three old hosts at rest. The work of a shard fails where `fails` says so, and starts elsewhere. */
const oldCluster = (shards: number, fails: Fails = () => false) => {
  const cluster = makeCluster({ shards })
  let told = 0
  const pass = (millis: number) => {
    for (let passed = 0; passed < millis; passed += 10) {
      cluster.pass(10)
      for (const effect of cluster.effects.slice(told)) {
        told++
        if (effect._tag !== "Start") continue
        const work = fails(effect.node, effect.shard) ? "failing" : "running"
        cluster.tell(effect.node, { ...effect, _tag: "WorkChanged", work })
      }
    }
  }
  const join = (node: string, millis = 5000) => {
    cluster.join(node, { tellsUptime: true })
    pass(millis)
  }
  const stop = (node: string) => {
    cluster.tell(node, { _tag: "Drain", draining: true })
    pass(2000)
    cluster.crash(node)
  }
  for (const node of ["a", "b", "c"]) join(node, 0)
  pass(30_000)
  const from = cluster.effects.length
  /** The starts of shards since the cluster came to rest. */
  const starts = () => cluster.effects.slice(from).filter((effect) => effect._tag === "Start")
  const isReady = (node: string) => cluster.hosts.get(node)?.isReady
  const shownAsFailing = () => {
    const answer = Result.getOrThrow(describeShards(cluster.coordinator, { _tag: "Spaces" }, 0))
    const processes = answer._tag === "Spaces" ? answer.spaces.flatMap((kind) => kind.processes) : []
    return processes.filter(({ isFailing }) => isFailing === true).map(({ node }) => node)
  }
  return { cluster, pass, join, stop, starts, isReady, shownAsFailing }
}

describe("a rollout", () => {
  it.each([24, 30])(
    "that starts each new host first moves %i shards at most 1.3 times each, also when the coordinator changes",
    (shards) => {
      const { cluster, join, pass, starts, stop } = oldCluster(shards)
      for (const [index, old] of ["a", "b", "c"].entries()) {
        join(`new${index}`, 10_000)
        stop(old)
        cluster.replaceCoordinator(index + 2)
      }
      pass(130_000)
      assert.isEmpty(starts().filter(({ node }) => !node.startsWith("new")))
      assert.isAtMost(starts().length, 1.3 * shards)
      for (const count of Object.values(cluster.counts())) assert.closeTo(count, shards / 3, 1)
    }
  )

  it("that ends halfway is evened out two minutes later", () => {
    const { cluster, join, pass, stop } = oldCluster(24)
    join("new")
    stop("a")
    pass(100_000)
    assert.deepStrictEqual(cluster.counts(), { b: 6, c: 6, new: 12 })
    pass(30_000)
    assert.deepStrictEqual(cluster.counts(), { b: 8, c: 8, new: 8 })
  })

  it("also gives the new host the shards that an old one lets go all at once", () => {
    const { cluster, join, pass } = oldCluster(24)
    join("new")
    cluster.tell("a", { _tag: "Leave" })
    pass(2000)
    assert.deepStrictEqual(cluster.counts(), { a: 0, b: 6, c: 6, new: 12 })
  })

  it("is not assumed when one of several hosts of the same age stops", () => {
    const { cluster, stop } = oldCluster(24)
    stop("a")
    assert.deepStrictEqual(cluster.counts(), { b: 12, c: 12 })
  })
})

describe("a broken release", () => {
  it("gives its shards back, stays unready, and gets one on trial at growing intervals until one runs", () => {
    let isBroken = true
    const { cluster, isReady, join, pass, shownAsFailing, starts } = oldCluster(
      12,
      (node) => isBroken && node === "new"
    )
    join("new", 2000)
    assert.deepStrictEqual(cluster.counts(), { a: 4, b: 4, c: 4, new: 0 })
    const explained = explainShard(cluster.coordinator, { space: "rooms", shard: starts()[0].shard }, 0)
    assert.match(explained?.sentences[0] ?? "", /its work failed at new$/)

    const before = starts().length
    const trialsAfter = (millis: number) => {
      pass(millis)
      return starts()
        .slice(before)
        .filter(({ node }) => node === "new").length
    }
    assert.deepStrictEqual([5000, 10_000, 10_000, 10_000, 30_000].map(trialsAfter), [1, 2, 2, 3, 3])
    assert.deepStrictEqual([isReady("a"), isReady("new")], [true, false])
    assert.deepStrictEqual(shownAsFailing(), ["new"])

    isBroken = false
    pass(15_000)
    assert.deepStrictEqual(cluster.counts(), { a: 3, b: 3, c: 3, new: 3 })
    assert.isTrue(isReady("new"))
    assert.isEmpty(shownAsFailing())
  })

  it("stays unready although only one shard fails there", () => {
    let broken: number | undefined
    const { cluster, isReady, join } = oldCluster(12, (node, shard) => node === "new" && (broken ??= shard) === shard)
    join("new", 20_000)
    assert.isFalse(isReady("new"))
    assert.isFalse(cluster.hosts.get("new")?.shards.has(broken))
  })

  it("gets the shards when no other host is left, and gives them to the next sound one", () => {
    const { cluster, isReady, join, stop } = oldCluster(12, (node) => node === "new")
    join("new")
    for (const old of ["a", "b", "c"]) stop(old)
    assert.deepStrictEqual([cluster.counts(), isReady("new")], [{ new: 12 }, false])
    join("mended")
    assert.deepStrictEqual([cluster.counts(), isReady("mended")], [{ new: 0, mended: 12 }, true])
  })
})

describe("a shard that fails everywhere", () => {
  it("moves with a rollout like any other, and makes no host unready", () => {
    const { isReady, join, starts, stop } = oldCluster(3, (_, shard) => shard === 0)
    assert.deepStrictEqual(["a", "b", "c"].map(isReady), [true, true, true])
    for (const old of ["a", "b", "c"]) {
      join(`new ${old}`, 10_000)
      assert.isTrue(isReady(`new ${old}`))
      stop(old)
    }
    assert.lengthOf(
      starts().filter(({ shard }) => shard === 0),
      1
    )
  })

  it("goes back only once if it began to fail at a move", () => {
    let broken: number | undefined
    const { isReady, join, starts } = oldCluster(
      12,
      (node, shard) => (node === "new" ? (broken ??= shard) : broken) === shard
    )
    join("new", 60_000)
    assert.isAtMost(starts().filter(({ shard }) => shard === broken).length, 3)
    assert.isTrue(isReady("new"))
  })
})
