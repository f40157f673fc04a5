/** Checks what the last plan says about all that it leaves undone. */
import type { ExplainedPlan, HotNode } from "@coterie/rebalancer"

import type { Demand } from "./checkSteps.ts"
import {
  activeIn,
  after,
  at,
  brokenRules,
  type Cluster,
  costOn,
  crowdingOf,
  fairShare,
  faultsOf,
  fullness,
  isBeyondSpread,
  isLeaving,
  isOverLimit,
  loadOn,
  nodeOf,
  objectionTo,
  pinOf,
  stepsOff,
  suits,
  sum,
  tenantExcess,
  tenantOf,
  tenantPins
} from "./Cluster.ts"

export const checkReasons = (cluster: Cluster, plan: ExplainedPlan, demand: Demand): void => {
  demand(plan.remaining === 0, "the last plan leaves moves for later")
  checkRest(cluster, plan, demand)
  checkStranded(cluster, plan, demand)
  checkSpread(cluster, demand)
  for (const { id } of activeIn(cluster)) {
    const ratio = fullness(cluster, id)
    const hot = plan.hot.find(({ node }) => node === id)
    if (hot === undefined) demand(ratio < 1.1 + 1e-6, "an overloaded node is not listed as hot")
    else checkHot(cluster, hot, demand)
  }
}

const repairsOff = (cluster: Cluster, shard: number, from: string | undefined) =>
  stepsOff(cluster, shard, from).filter((step) => objectionTo(cluster, step, false) === undefined)

const checkRest = (cluster: Cluster, { hot, rest }: ExplainedPlan, demand: Demand): void => {
  const detail = rest?._tag === "nothingToMove" ? (rest.detail ?? "") : ""
  demand((rest?._tag === "balanced") === (brokenRules(cluster).length + hot.length === 0), `rest is ${rest?._tag}`)
  for (const { id, limit = [] } of cluster.nodes) {
    const isNamed = detail.split("; ").some((part) => /over (its|their) limit/.test(part) && part.includes(id))
    demand(isNamed === isOverLimit(cluster, id), "rest does not name the nodes that are over their limits")
    const relieves = (next: Cluster) =>
      limit.some((most, d) => loadOn(cluster, id, d) > Math.max(most, loadOn(next, id, d)))
    const steps = isNamed ? cluster.shards.flatMap((_, shard) => repairsOff(cluster, shard, id)) : []
    demand(!steps.some((step) => relieves(after(cluster, step))), "a node stays over its limit, but a step would help")
  }
  for (const [shard, { replicas }] of cluster.shards.entries()) {
    const faults = faultsOf(cluster, shard)
    // A tenant cannot follow pins to more nodes than it may be on.
    const pinsFit = new Set(tenantPins(cluster, shard)).size <= (tenantOf(cluster, shard)?.nodesMax ?? Infinity)
    if (faults.includes("pin") && pinsFit) {
      const isPossible = repairsOff(cluster, shard, replicas[0]).some(({ to }) => to === pinOf(cluster, shard))
      demand(!isPossible, "a pin is not followed, although its node can take the shard")
    }
    if (!faults.includes("domain")) continue
    const crowding = sum(crowdingOf(cluster, shard))
    const steps = replicas.flatMap((id) => repairsOff(cluster, shard, id))
    demand(
      steps.every((step) => sum(crowdingOf(after(cluster, step), shard)) >= crowding),
      "replicas share a failure domain, although another can take one"
    )
  }
}

const checkStranded = (cluster: Cluster, { stranded }: ExplainedPlan, demand: Demand): void => {
  for (const [shard, { replicas, wanted = 1 }] of cluster.shards.entries()) {
    const listed = stranded.filter((one) => one.shard === shard).map(({ node }) => node)
    const mustLeave = (id: string) => isLeaving(nodeOf(cluster, id)) || !suits(cluster, shard, nodeOf(cluster, id))
    const homeless = [...replicas.filter(mustLeave), ...(replicas.length < wanted ? [undefined] : [])]
    demand(replicas.length <= wanted || at(cluster.shards, shard).wanted === undefined, "a surplus replica stays")
    demand(
      homeless.every((node) => listed.includes(node)),
      "a replica is neither repaired nor stranded"
    )
    for (const node of listed) {
      const copies = repairsOff(cluster, shard, node).filter(({ to }) => !replicas.includes(to))
      const excess = tenantExcess(cluster, shard)
      demand(homeless.includes(node) || excess > 0, "a stranded replica may stay where it is")
      // A tenant that is on too many nodes gathers only at its pins, or where most of it is.
      const held = (id: string) =>
        (tenantOf(cluster, shard)?.shards ?? []).filter((one) => at(cluster.shards, one).replicas.includes(id)).length
      const pins = tenantPins(cluster, shard)
      const gathersAt = (to: string) =>
        pins.length > 0 ? pins.includes(to) : cluster.nodes.every(({ id }) => id === to || held(id) < held(to))
      const helps = ({ to }: { readonly to: string }) => excess === 0 || gathersAt(to)
      demand(!copies.some(helps), "a replica is stranded, although a node can take it")
    }
  }
}

const checkSpread = (cluster: Cluster, demand: Demand): void => {
  for (const [index, shard] of cluster.shards.entries()) {
    const crowded = awaitsRepair(cluster, shard)
      ? []
      : shard.replicas.filter((id) => isBeyondSpread(cluster, index, id))
    const copies = crowded
      .flatMap((id) => stepsOff(cluster, index, id))
      .filter(({ to }) => !shard.replicas.includes(to))
    demand(
      copies.every((step) => objectionTo(cluster, step, true) !== undefined),
      "a node stays beyond a tenant's spread, although another can take a replica"
    )
  }
}

const awaitsRepair = (cluster: Cluster, { replicas, wanted }: Cluster["shards"][number]): boolean =>
  wanted !== undefined && (replicas.length < wanted || replicas.some((id) => isLeaving(nodeOf(cluster, id))))

const checkHot = (cluster: Cluster, { dimension, node, ratio, reason }: HotNode, demand: Demand): void => {
  const d = cluster.dimensions.indexOf(dimension)
  const shareOf = (shard: number) => costOn(at(cluster.shards, shard), node, d) / fairShare(cluster, node, d)
  demand(ratio > 1.1 - 1e-6 && Math.abs(ratio - fullness(cluster, node)) < 1e-6, "a hot node has a false ratio")
  if (reason._tag === "oneShard") {
    demand(Math.abs(reason.share - shareOf(reason.shard)) < 1e-6, "oneShard has a false share")
    demand(reason.share > 1, "oneShard blames a shard that fits into a fair share")
  } else if (reason._tag === "shardsRest") {
    const resting = cluster.shards.filter(
      (one, shard) => shareOf(shard) > 0 && (pinOf(cluster, shard) !== undefined || awaitsRepair(cluster, one))
    )
    demand(reason.shards === resting.length, "shardsRest counts shards that are free to move")
  } else demand(reason._tag === "noBetterHome", `the last plan gives the reason ${reason._tag}`)
  // Whatever the reason, no single step may lower the node by a tenth. Only a copy's data can outweigh such a gain.
  const steps = cluster.shards
    .flatMap(({ replicas, size }, shard) =>
      stepsOff(cluster, shard, node).filter(({ to }) => size === undefined || replicas.includes(to))
    )
    .filter((step) => objectionTo(cluster, step, true) === undefined && tenantExcess(cluster, step.shard) === 0)
  const peaks = steps.map((step) => Math.max(...[node, step.to].map((id) => fullness(after(cluster, step), id))))
  demand(Math.min(...peaks) >= ratio / 1.1, `a node stays hot for ${reason._tag}, but one step would cool it`)
}
