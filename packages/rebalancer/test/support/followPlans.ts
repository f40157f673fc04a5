/** Carries plans out as the guide says, and throws at the first broken promise. It shares no code with the planner. */
import { makeSnapshot, planShards } from "../../src/index.ts"

const plansMax = 300

export const demand = (holds: boolean, otherwise: () => string): void => {
  if (!holds) throw new Error(otherwise())
}

/**
 * Plans until a plan is empty, and returns the last plan and the cluster. Pending moves run as long as the first plan
 * does.
 */
export const followPlans = (input, settings = {}) => {
  const cluster = { ...input, shards: input.shards.map((shard) => ({ ...shard })) }
  for (let round = 0; round < plansMax; round++) {
    const plan = planShards(makeSnapshot(cluster), settings)
    const { drops = [], moves } = plan
    const { pending = [] } = cluster
    if (moves.length + drops.length + pending.length === 0) {
      checkLastPlan(cluster, plan)
      return { cluster, plan }
    }
    demand(moves.length <= (settings.maxMoves ?? 10), () => `a plan has ${moves.length} moves`)
    for (const { shard } of [...drops, ...moves])
      demand(!pending.some((move) => move.shard === shard), () => `shard ${shard} is moving already`)
    for (const drop of drops) carryOutDrop(cluster, drop, round)
    const waves = Map.groupBy(moves, ({ wave }) => wave)
    for (const wave of [...waves.keys()].toSorted((a, b) => a - b)) {
      checkWave(cluster, waves.get(wave), settings)
      for (const move of waves.get(wave)) carryOutMove(cluster, move)
    }
    for (const move of pending) cluster.shards[move.shard].replicas = replicasAfter(cluster, move)
    cluster.pending = []
  }
  throw new Error(`${plansMax} plans have not come to an end`)
}

const nodeOf = ({ nodes }, id) => nodes.find((node) => node.id === id)
const conditionOf = (cluster, id) => nodeOf(cluster, id).condition ?? "active"
export const isLeaving = (cluster, id) => ["draining", "dead", "removed"].includes(conditionOf(cluster, id))
export const isGone = (cluster, id) => ["dead", "removed"].includes(conditionOf(cluster, id))
const tenantOf = ({ tenants }, shard) => tenants?.find(({ shards }) => shards.includes(shard))
const say = ({ cause, from, kind, shard, to }) => `the ${kind} move of ${shard} from ${from} to ${to} (${cause})`

export const replicasAfter = ({ shards }, { from, kind, shard, to }) => {
  const { replicas } = shards[shard]
  if (kind === "leader") return [to, ...replicas.filter((id) => id !== to)]
  return from === undefined ? [...replicas, to] : replicas.map((id) => (id === from ? to : id))
}

const costOn = ({ followerLoad, load }, replicas, id, d) =>
  replicas.includes(id) ? (replicas[0] === id ? load : (followerLoad ?? load))[d] : 0

/** While a move runs, each of its nodes carries the larger of its loads before and after. */
const peakOn = (cluster, running, id, d) =>
  cluster.shards.reduce((sum, shard, index) => {
    const move = running.find((one) => one.shard === index)
    const after = move === undefined ? 0 : costOn(shard, replicasAfter(cluster, move), id, d)
    return sum + Math.max(after, costOn(shard, shard.replicas, id, d))
  }, 0)

const domainsOf = (cluster, replicas, depth) =>
  new Set(replicas.map((id) => nodeOf(cluster, id).domains?.slice(0, depth).join("/") ?? id)).size

const suits = (cluster, shard, id) => {
  const { forbids = [], requires = [] } = tenantOf(cluster, shard) ?? {}
  const { attributes = [] } = nodeOf(cluster, id)
  return requires.every((one) => attributes.includes(one)) && !forbids.some((one) => attributes.includes(one))
}

/** The guide leaves open which replica takes over from a dropped leader, so that varies. */
export const carryOutDrop = (cluster, { node, shard }, round) => {
  const { replicas, wanted } = cluster.shards[shard]
  demand(replicas.includes(node) && replicas.length > wanted, () => `${shard} cannot drop ${node}`)
  const left = replicas.filter((id) => id !== node)
  for (const healthy of [["active"], ["active", "draining"], ["active", "draining", "joining"]]) {
    const hasOne = (ids) => ids.some((id) => healthy.includes(conditionOf(cluster, id)))
    demand(hasOne(left) || !hasOne(replicas), () => `${shard} drops its last healthy replica, on ${node}`)
  }
  cluster.shards[shard].replicas = replicas[0] === node && (round + shard) % 2 === 1 ? left.toReversed() : left
}

export const checkWave = (cluster, moves, { movesPerNode = 256 }) => {
  demand(new Set(moves.map(({ shard }) => shard)).size === moves.length, () => "a shard moves twice in a wave")
  const { pending = [] } = cluster
  for (const { id, limit = [] } of cluster.nodes) {
    for (const end of isGone(cluster, id) ? ["to"] : ["from", "to"])
      for (const kind of ["leader", "replica"])
        demand(
          moves.filter((move) => move.kind === kind && move[end] === id).length <= movesPerNode,
          () => `too many ${kind} moves ${end} ${id}`
        )
    for (const [d, most] of limit.entries()) {
      const peak = peakOn(cluster, [...moves, ...pending], id, d)
      demand(peak <= Math.max(most, peakOn(cluster, pending, id, d)), () => `${id} carries ${peak} of ${most}`)
    }
  }
}

export const carryOutMove = (cluster, move) => {
  const { cause, from, kind, shard, to } = move
  const { replicas, wanted = 1 } = cluster.shards[shard]
  const isPossible =
    kind === "leader"
      ? replicas[0] === from && replicas.indexOf(to) > 0
      : !replicas.includes(to) && (from === undefined ? replicas.length < wanted : replicas.includes(from))
  demand(isPossible, () => `${say(move)} is impossible with replicas on ${replicas.join(", ")}`)
  demand(conditionOf(cluster, to) === "active", () => `${say(move)} has a target that is not active`)
  demand(kind === "leader" || suits(cluster, shard, to), () => `${say(move)} does not suit its tenant`)
  const after = replicasAfter(cluster, move)
  for (const depth of cause === "balance" ? [1, 2] : [])
    demand(domainsOf(cluster, after, depth) >= domainsOf(cluster, replicas, depth), () => `${say(move)} loses a domain`)
  cluster.shards[shard].replicas = after
}

/** Whether an active node has room for any replica of the shard, in a zone of its own, and no tenant has a say. */
export const hasPlainHome = (cluster, shard) => {
  const { followerLoad, load, replicas } = cluster.shards[shard]
  const fits = ({ id, limit = [] }) =>
    limit.every((most, d) => peakOn(cluster, [], id, d) + Math.max(load[d], followerLoad?.[d] ?? 0) <= most)
  const addsZone = ({ id }) => domainsOf(cluster, [...replicas, id], 1) > domainsOf(cluster, replicas, 1)
  return (
    tenantOf(cluster, shard) === undefined &&
    cluster.nodes.some((node) => conditionOf(cluster, node.id) === "active" && fits(node) && addsZone(node))
  )
}

export const checkLastPlan = (cluster, { remaining, rest, stranded }) => {
  demand(remaining === 0, () => `the last plan leaves ${remaining} moves for later`)
  const undone = findUnmet(cluster)
  for (const [shard, { replicas, wanted }] of cluster.shards.entries()) {
    const isAmiss = replicas.some((id) => isLeaving(cluster, id) || !suits(cluster, shard, id))
    demand(replicas.length <= (wanted ?? Infinity), () => `${shard} keeps a surplus replica`)
    if (!isAmiss && replicas.length >= (wanted ?? 1)) continue
    demand(
      stranded.some((one) => one.shard === shard),
      () => `${shard} is neither repaired nor stranded`
    )
    demand(!hasPlainHome(cluster, shard), () => `${shard} is stranded, although a node can take a replica`)
    undone.push(`shard ${shard} is stranded`)
  }
  demand(undone.length === 0 || !["balanced", "idle"].includes(rest._tag), () => `"${rest._tag}", but ${undone[0]}`)
}

const findUnmet = (cluster) => {
  const undone = []
  for (const { node, shard } of cluster.pins ?? [])
    if (cluster.shards[shard].replicas[0] !== node) undone.push(`shard ${shard} is not at its pin`)
  for (const { id, limit = [] } of cluster.nodes)
    if (limit.some((most, d) => peakOn(cluster, [], id, d) > most)) undone.push(`${id} is over its limit`)
  for (const { nodesMax = Infinity, perNodeMax = Infinity, shards } of cluster.tenants ?? []) {
    const byNode = Map.groupBy(
      shards.flatMap((shard) => cluster.shards[shard].replicas),
      (id) => id
    )
    if (byNode.size > nodesMax || [...byNode.values()].some(({ length }) => length > perNodeMax))
      undone.push("a tenant is not placed as it asks")
  }
  return undone
}
