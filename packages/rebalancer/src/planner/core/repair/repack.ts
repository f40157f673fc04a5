/**
 * Repacks a small cluster in which no single step helps. It looks for a sequence of steps, at most one for each shard,
 * in which every step fits its target's limit at its turn.
 *
 * Suppose that all limits are 100. n1 holds 60 and 45, n2 holds 50 and 30, and n3 holds 70. Neither shard of n1 fits
 * anywhere. The search moves the 45 to n2 all the same, and so n2 overflows at that turn. It then fixes the overflow by
 * an earlier step, which takes the 30 to n3.
 *
 * This is a guided local search. It picks a fault, such as an overflow, and makes the best change that concerns it: it
 * adds, redirects, postpones or removes one step. If no change helps, that fault gets more weight, until the search
 * prefers to cause a fault elsewhere. The result is the best sequence without an overflow that it has seen.
 */
import { firstLoadOf, type Layout, loadsOf, takeStep } from "../model/layout.ts"
import { copyOn, keepsDomains, mayStep, repairPenalty } from "../model/rules.ts"
import { randomBelow, type Search } from "../model/search.ts"

/** What a step costs, in fair shares. It is small, and only chooses between sequences that achieve about the same. */
const stepPrice = 0.003

/** What a copy costs that has to move and does not, in fair shares. */
const needPrice = 0.5

/** Even the slightest fault costs this much, so that the search prefers a few large faults to many small ones. */
const faultPrice = 0.1

/** The weight of a fault grows by this factor whenever no change helps. */
const weightGrowth = 1.4

/** The search starts afresh after this many changes or new weights. By then, the weights outweigh the steps' prices. */
const roundsPerStart = 150

/** How many changes the search may compare for each possible step, and in all. */
const triesPerStep = 120
const triesMax = 120_000

/** The search lists every possible step, so it is for clusters with up to this many copies times nodes. */
const stepsMax = 20_000

/** Whether the cluster is small enough for `repack`. */
export const isSmall = ({ home, nodes }: Layout): boolean => home.length * nodes <= stepsMax

/** A copy that a repair wants to move. */
export interface Need {
  readonly accepts: (node: number) => boolean
  /** False if another copy could leave instead, as on a node that is over its limit. */
  readonly mustMove: boolean
}

/** What a sequence should achieve, besides taking the load from above the limits. */
interface Aim {
  /** By row. */
  readonly needs?: ReadonlyMap<number, Need>
  /** The ratio that no open node should exceed in the end. */
  readonly ceiling?: number
  /** Maximum number of steps. */
  readonly most: number
}

interface Step {
  readonly row: number
  readonly shard: number
  readonly from: number
  readonly to: number
  readonly isRepair: boolean
  /** Whether it moves a copy that must move. */
  readonly isNeeded: boolean
  /** D: the load that it shifts. */
  readonly amount: Float64Array
  readonly price: number
  /** Its place in the sequence, while it is part of it. */
  turn: number
}

/** Takes the best sequence that it finds, and returns it. */
export const repack = (search: Search, { ceiling = Infinity, most, needs }: Aim): ReadonlyArray<Step> => {
  const { layout } = search
  const { dimensions, load, nodes, open, perShare, rules, shards } = layout
  const steps = possibleSteps(layout, needs)
  const leaving = Map.groupBy(steps, ({ from }) => from)
  const ofShard = Map.groupBy(steps, ({ shard }) => shard)
  const needy = [...new Set(steps.filter(({ isNeeded }) => isNeeded).map(({ shard }) => shard))]
  const chosen = new Map<number, Step>()
  /** By node: the chosen steps that leave or enter it, in their order. */
  const touching = Array.from({ length: nodes }, (): Array<Step> => [])
  /** The faults: each node's overflow, then each node's excess in the end, and then each shard that has to move. */
  const faults = new Float64Array(2 * nodes + shards)
  const weights = new Float64Array(faults.length)
  /** By node: the turn of a step that overflows it. */
  const overflowsAt = new Float64Array(nodes)

  /** How the node's weighted faults would change if the shard took this step, or none. Shard -1 records them. */
  const changeAt = (node: number, shard: number, step: Step | undefined, turn: number): number => {
    if (node < 0) return 0
    const isMade = shard < 0
    const own = touching[node]!
    const isTouched = step !== undefined && (step.from === node || step.to === node)
    let overflow = 0
    let excess = 0
    for (let d = 0, index = node * dimensions; d < dimensions; d++, index++) {
      const limit = rules.limits?.[index] ?? Infinity
      let level = load[index]!
      let worst = 0
      for (let at = 0, isDue = isTouched; at < own.length || isDue;) {
        const isNew = isDue && (at === own.length || own[at]!.turn > turn)
        const next = isNew ? step! : own[at++]!
        if (isNew) isDue = false
        else if (next.shard === shard) continue
        const gain = next.to === node ? next.amount[d]! : -next.amount[d]!
        level += gain
        if (gain <= 0 || level - limit <= worst) continue
        if (isMade && worst === 0) overflowsAt[node] = next.turn
        worst = level - limit
      }
      overflow += faultOf(worst * perShare[index]!)
      excess += faultOf((level - limit) * perShare[index]!) + open[node]! * faultOf(level * perShare[index]! - ceiling)
    }
    const change =
      weights[node]! * (overflow - faults[node]!) + weights[nodes + node]! * (excess - faults[nodes + node]!)
    if (isMade) {
      faults[node] = overflow
      faults[nodes + node] = excess
    }
    return change
  }

  const changeBy = (shard: number, step: Step | undefined, turn: number): number => {
    const old = chosen.get(shard)
    const gain = Number(step?.isNeeded === true) - Number(old?.isNeeded === true)
    let change = (step?.price ?? 0) - (old?.price ?? 0) - gain * needPrice * weights[2 * nodes + shard]!
    if (step) change += changeAt(step.from, shard, step, turn) + changeAt(step.to, shard, step, turn)
    if (old && old.from !== step?.from && old.from !== step?.to) change += changeAt(old.from, shard, step, turn)
    if (old && old.to !== step?.from && old.to !== step?.to) change += changeAt(old.to, shard, step, turn)
    return change
  }

  const choose = (shard: number, step: Step | undefined, turn: number): void => {
    const old = chosen.get(shard)
    if (step) chosen.set(shard, Object.assign(step, { turn }))
    else chosen.delete(shard)
    faults[2 * nodes + shard] = step?.isNeeded !== true && needy.includes(shard) ? 1 : 0
    for (const node of [old?.from, old?.to, step?.from, step?.to]) {
      if (node === undefined || node < 0) continue
      const own = touching[node]!.filter((other) => other.shard !== shard)
      if (step?.from === node || step?.to === node)
        own.splice(own.findLastIndex((one) => one.turn <= turn) + 1, 0, step)
      touching[node] = own
      changeAt(node, -1, undefined, 0)
    }
  }

  /** An overflow comes first, so that the search keeps returning to possible sequences. -1 if there is no fault. */
  const pickFault = (): number => {
    const found: Array<number> = []
    for (let fault = 0; fault < faults.length && (fault !== nodes || found.length === 0); fault++)
      if (faults[fault]! > 0) found.push(fault)
    return found[randomBelow(search, found.length)] ?? -1
  }

  /** Makes the best change for the fault, or else raises its weight. Returns how many changes it has compared. */
  const work = (fault: number, lastTurn: number): number => {
    const node = fault < 2 * nodes ? fault % nodes : -1
    let best: { shard: number; step: Step | undefined; turn: number } | undefined
    let least = -1e-9
    let count = 1
    const consider = (shard: number, step: Step | undefined, turn: number): void => {
      count++
      const change = step && chosen.size >= most && !chosen.has(shard) ? 0 : changeBy(shard, step, turn)
      if (change >= least) return
      least = change
      best = { shard, step, turn }
    }
    // The later a step makes room, the more room its own target has by then.
    const turn = fault < nodes ? overflowsAt[node]! - (1 + randomBelow(search, 1000)) / 1e5 : lastTurn
    for (const step of (node < 0 ? ofShard.get(fault - 2 * nodes) : leaving.get(node)) ?? [])
      consider(step.shard, step, turn)
    for (const { shard, to } of touching[node] ?? []) {
      if (to !== node) continue
      consider(shard, undefined, 0)
      for (const step of ofShard.get(shard)!)
        consider(shard, step, step.to === node ? lastTurn : chosen.get(shard)!.turn)
    }
    if (best) choose(best.shard, best.step, best.turn)
    else weights[fault]! *= weightGrowth
    return count
  }

  const cost = (): number => {
    let sum = 0
    for (let fault = 0; fault < faults.length; fault++)
      sum += faults[fault]! * (fault < nodes && faults[fault]! > 0 ? Infinity : 1)
    for (const { price } of chosen.values()) sum += price
    return sum
  }
  const sequence = () => [...chosen.values()].toSorted((a, b) => a.turn - b.turn)
  const restart = (from: ReadonlyArray<Step>): void => {
    weights.fill(1)
    for (const shard of [...chosen.keys(), ...needy]) choose(shard, undefined, 0)
    for (const [turn, step] of from.entries()) choose(step.shard, step, turn)
  }

  for (let node = 0; node < nodes; node++) changeAt(node, -1, undefined, 0)
  restart([])
  let best: ReadonlyArray<Step> = []
  let least = cost()
  const allowed = Math.min(triesPerStep * steps.length, triesMax, search.effort / (4 * dimensions))
  let tries = 0
  for (let round = 1, fault = pickFault(); fault >= 0 && tries < allowed; round++, fault = pickFault()) {
    tries += work(fault, shards + round)
    if (cost() < least - 1e-9) {
      least = cost()
      best = sequence()
    } else if (round % roundsPerStart === 0) restart([])
  }
  search.effort -= 4 * dimensions * tries

  // A step may have made room for another one that the search gave up later.
  restart(best)
  for (const step of best.toReversed()) {
    choose(step.shard, undefined, 0)
    if (cost() < least) least = cost()
    else choose(step.shard, step, step.turn)
  }
  // Each step was allowed alone. Two steps of one tenant may not be allowed together.
  return sequence().filter(({ isRepair, row, to }) => {
    const isAllowed = mayStep(layout, row, to, isRepair)
    if (isAllowed) takeStep(layout, row, to)
    return isAllowed
  })
}

const faultOf = (amount: number): number => (amount > 0 ? amount + faultPrice : 0)

/** The steps that all rules allow, apart from the limits. */
const possibleSteps = (layout: Layout, needs: Aim["needs"]): ReadonlyArray<Step> => {
  const { copies, dimensions, follow, home, nodes, open, rules } = layout
  const unlimited = { ...layout, rules: { ...rules, limits: undefined } }
  const steps: Array<Step> = []
  for (const [row, from] of home.entries()) {
    const shard = Math.floor(row / copies)
    const need = needs?.get(row)
    if (need === undefined && (open[from] !== 1 || rules.resting[shard] === 1)) continue
    const isRepair = need !== undefined
    const first = firstLoadOf(layout, row)
    const whole = loadsOf(layout, row).slice(first, first + dimensions)
    const handedOver = whole.map((load, d) => load - follow[first + d]!)
    for (let to = 0; to < nodes; to++) {
      if (need?.accepts(to) === false || !mayStep(unlimited, row, to, isRepair)) continue
      const isCopy = copyOn(layout, row, to) < 0
      const penalty = isRepair && isCopy ? repairPenalty(layout, row, to) + Number(!keepsDomains(layout, row, to)) : 0
      // A penalty, or the loss of a failure domain, at most triples the price.
      const price = stepPrice * (3 - 2 / (1 + penalty))
      const amount = isCopy ? whole : handedOver
      steps.push({ row, shard, from, to, isRepair, isNeeded: need?.mustMove === true, amount, price, turn: 0 })
    }
  }
  return steps
}
