/**
 * Breaks ties without regard to the order of the lists. The shards of one topic are listed together and weigh about the
 * same, so a new node would otherwise get whole topics.
 */
import type { Layout } from "../model/layout.ts"
import { eighthPower, randomBelow, type Search } from "../model/search.ts"

/** The multiples of each of these spread evenly between whole numbers, and independently of the other's. */
const stepPerCopy = 0.618_033_988_749_895
const stepPerNode = 0.414_213_562_373_095

/**
 * Returns a function that gives the node's next copy a factor for its rank, from 1 to below 2. The largest factors are
 * spread evenly over the node's copies. A factor made of the shard's id would resonate with round-robin placement, in
 * which a node has every twelfth shard, for example.
 *
 * A node often gives only a twentieth of its copies. So the factors fall steeply from the top, or that twentieth would
 * all come from the topics that weigh a few percent more.
 */
export const makeScatter = ({ nodes, rules }: Layout): ((node: number) => number) => {
  if (rules.prefersRuns === true) return () => 1
  const phases = Float64Array.from({ length: nodes }, (_, node) => (node * stepPerNode) % 1)
  return (node) => {
    const phase = phases[node]! + stepPerCopy
    phases[node] = phase < 1 ? phase : phase - 1
    return 1 + eighthPower(phases[node])
  }
}

/** The same factors by row. */
export const scatterByRow = (layout: Layout): Float32Array => {
  const scatter = makeScatter(layout)
  return new Float32Array(layout.home).map((node) => (node < 0 ? 1 : scatter(node)))
}

/** The open nodes, in an order that the seed chooses. */
export const shuffledNodes = (search: Search): Array<number> => {
  const nodes: Array<number> = []
  for (const [node, isOpen] of search.layout.open.entries()) {
    if (isOpen === 0) continue
    const other = randomBelow(search, nodes.length + 1)
    nodes.push(nodes[other] ?? node)
    nodes[other] = node
  }
  return nodes
}
