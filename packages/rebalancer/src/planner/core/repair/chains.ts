/**
 * Makes room where no single step helps. Any number of copies may leave a node for one that has to arrive, and each of
 * them may need room in turn.
 *
 * Suppose that all limits are 117. n7 holds 65 and 74, n8 holds 41 and many tiny shards, and the other nodes have room
 * only for tiny ones. Then tiny shards leave n8 until the 65 fit there.
 *
 * Each step is allowed at its turn, and no shard takes two. The search has no random choices, so if a plan holds only a
 * part of a chain, the next plan finds the rest.
 */
import { copiesAt, firstLoadOf, fullnessWith, type Layout, loadsOf, takeStep } from "../model/layout.ts"
import { copyOn, mayStep, repairPenalty } from "../model/rules.ts"

/** How many nodes in a row may make room for each other. */
export const depthMax = 3

/** A cluster that is really full repeats this search in every plan, so the search has a small budget of its own. */
const triesFor = ({ home }: Layout): number => 30_000 + 2 * home.length

/** Each search either succeeds, or leaves the layout as it was. */
export const makeChains = (layout: Layout) => {
  const { copies, dimensions, follow, guests, home, load, nodes, perShare, rules, start, tenantCopies } = layout
  const { limits, tenants } = rules
  /** The same rules without those that making room can satisfy. */
  const roomy: Layout = {
    ...layout,
    rules: {
      ...rules,
      limits: undefined,
      tenants: tenants && { ...tenants, perNodeMax: tenants.perNodeMax.map(() => Infinity) }
    }
  }
  /** `listed` has the numbers of guests of both nodes before the step. */
  const steps: Array<{ row: number; from: number; to: number; listed: readonly [number, number] }> = []
  /** The shards that are waiting for their room. */
  const waiting = new Set<number>()
  let tries = triesFor(layout)

  const shardOf = (row: number): number => Math.floor(row / copies)
  const tenantOf = (row: number): number => tenants?.ofShard[shardOf(row)] ?? -1

  /** The load that a step shifts. A handover leaves the load of a follower behind. */
  const shifted = (row: number, d: number, isCopy: boolean): number => {
    const index = firstLoadOf(layout, row) + d
    return loadsOf(layout, row)[index]! - (isCopy ? 0 : follow[index]!)
  }

  /**
   * What must leave the node, in fair shares, so that it has room for `row`. A copy too many of the row's tenant counts
   * as 1. With `gone`, it is what would be left without that copy.
   */
  const lackAt = (node: number, row: number, gone = -1): number => {
    const isCopy = copyOn(layout, row, node) < 0
    const tenant = isCopy ? tenantOf(row) : -1
    const seats = tenant < 0 ? 1 : tenants!.perNodeMax[tenant]! - tenantCopies[tenant * nodes + node]!
    let lack = Math.max(0, 1 - seats - (gone >= 0 && tenantOf(gone) === tenant ? 1 : 0))
    for (let d = 0, index = node * dimensions; d < dimensions; d++, index++) {
      const added = shifted(row, d, isCopy)
      const left = load[index]! + added - (gone < 0 ? 0 : shifted(gone, d, true))
      if (limits && added > 0) lack += Math.max(0, left - limits[index]!) * perShare[index]!
    }
    return lack
  }

  /** How full the step would make the node. */
  const fullnessAfter = (row: number, node: number): number => {
    const isCopy = copyOn(layout, row, node) < 0
    let most = 0
    for (let d = 0, index = node * dimensions; d < dimensions; d++, index++)
      most = Math.max(most, (load[index]! + shifted(row, d, isCopy)) * perShare[index]!)
    return most
  }

  const undoTo = (count: number): false => {
    for (const { from, listed, row, to } of steps.splice(count).toReversed()) {
      takeStep(layout, row, from)
      guests[to]!.length = listed[1]
      if (from >= 0) guests[from]!.length = listed[0]
    }
    return false
  }

  /** A resting copy gives way only if this plan moves it anyway. */
  const mayGiveWay = (row: number): boolean => {
    const shard = shardOf(row)
    return (
      !rules.pins.has(shard) &&
      (rules.resting[shard] === 0 || !start.subarray(shard * copies, (shard + 1) * copies).includes(home[row]!)) &&
      !waiting.has(shard) &&
      steps.every((step) => shardOf(step.row) !== shard)
    )
  }

  /**
   * Takes the copy's load to a node that `accepts` it. Without `accepts`, it gives way, and takes only a step that
   * `helps`.
   */
  const settle = (row: number, depth: number, accepts?: (node: number) => boolean, helps?: () => boolean): boolean => {
    if ((tries -= nodes) <= 0) return false
    const isRepair = accepts !== undefined
    const targets = []
    for (let node = 0; node < nodes; node++) {
      const lack = lackAt(node, row)
      if ((lack > 0 && depth === 0) || accepts?.(node) === false || !mayStep(roomy, row, node, isRepair)) continue
      targets.push({
        node,
        lack,
        after: fullnessAfter(row, node),
        penalty: isRepair ? repairPenalty(layout, row, node) : 0
      })
    }
    if (targets.length === 0) return false
    const count = steps.length
    waiting.add(shardOf(row))
    const hasSettled = targets
      .toSorted((a, b) => a.penalty - b.penalty || a.lack - b.lack || a.after - b.after)
      .some(({ node }) => {
        if (!clear(node, row, depth - 1)) return false
        if (!mayStep(layout, row, node, isRepair)) return undoTo(count)
        const from = home[row]!
        steps.push({ row, from, to: node, listed: [guests[from]?.length ?? 0, guests[node]!.length] })
        takeStep(layout, row, node)
        return helps?.() !== false || undoTo(count)
      })
    waiting.delete(shardOf(row))
    return hasSettled
  }

  /** Makes room for `row` on the node. Short chains come first. */
  const clear = (node: number, row: number, depth: number): boolean => {
    for (let reach = 0; reach <= depth; reach++) if (sendAway(node, row, reach)) return true
    return lackAt(node, row) === 0
  }

  /** The copies that help most leave first, and of those the smallest. */
  const sendAway = (node: number, row: number, depth: number): boolean => {
    const count = steps.length
    for (let lack = lackAt(node, row); lack > 0; lack = lackAt(node, row)) {
      const helpers = []
      let possible = 0
      for (const other of tries <= 0 ? [] : copiesAt(layout, node)) {
        const help = lack - lackAt(node, row, other)
        tries--
        if (help <= 0 || !mayGiveWay(other)) continue
        helpers.push({ other, help, left: fullnessWith(layout, node, other, -1) })
        possible += help
      }
      helpers.sort((a, b) => b.help - a.help || b.left - a.left)
      let hasHelped = false
      for (const { help, other } of possible >= lack * (1 - 1e-9) ? helpers : []) {
        const left = lackAt(node, row)
        const before = steps.length
        // Once the node lacks less, another copy may fit better.
        if (hasHelped && (home[other] !== node || !mayGiveWay(other) || left - lackAt(node, row, other) < help * 0.999))
          break
        const helps = (): boolean => lackAt(node, row) < left
        if (settle(other, depth, undefined, helps) && helps()) hasHelped = true
        else undoTo(before)
      }
      if (!hasHelped) return undoTo(count)
    }
    return true
  }

  /** Making room only shifts load, so all nodes together must have enough. A leader might only hand over. */
  const fitsInAll = (row: number): boolean => {
    tries -= nodes
    if (limits === undefined) return true
    for (let d = 0; d < dimensions; d++) {
      const whole = shifted(row, d, true)
      let lack =
        copies > 1 && row % copies === 0 && follow !== layout.lead ? Math.min(whole, shifted(row, d, false)) : whole
      for (let node = 0, index = d; node < nodes; node++, index += dimensions)
        if (layout.open[node] === 1) lack -= Math.max(0, limits[index]! - load[index]!)
      if (lack > 0) return false
    }
    return true
  }

  return {
    hasTriesLeft: (): boolean => tries > 2 * nodes,
    /** Takes the copy's load to a node that `accepts` it, by default one without a copy. */
    repair: (row: number, depth: number, accepts = (node: number) => copyOn(layout, row, node) < 0): boolean => {
      steps.length = 0
      // One hopeless copy must not use up the tries of all others.
      const kept = tries / 2
      tries -= kept
      const hasSettled = fitsInAll(row) && settle(row, depth, accepts)
      tries += kept
      return hasSettled
    }
  }
}
