/** Faults that any simulated cluster can be put through. */
import type { Link } from "./Network.ts"
import type { SimulatedNode, World } from "./World.ts"

/** Links without a fault. */
export const calm: Link = { delayMillisMin: 0.5, delayMillisMax: 2.5, loss: 0, duplication: 0 }

/** Starts every member at some moment of the first so many ms. */
export const startAll = <M, N extends SimulatedNode<M>>(world: World<M, N>, spreadMillis: number): void => {
  for (const id of world.members) world.at(world.random.between(0, spreadMillis), () => world.start(id))
}

/** Every place of the world, the store's too if there is one, save those named. */
export const allBut = <M, N extends SimulatedNode<M>>(
  world: World<M, N>,
  ...named: ReadonlyArray<string>
): ReadonlyArray<string> => world.seats.map(({ id }) => id).filter((id) => !named.includes(id))

/** Cuts links, each in the direction given, for a while. */
export const cutBetween = <M, N extends SimulatedNode<M>>(
  world: World<M, N>,
  pairs: ReadonlyArray<readonly [string, string]>,
  forMillis: number
): void => {
  for (const [from, to] of pairs) world.network.cut(from, to)
  world.at(world.now + forMillis, () => {
    for (const [from, to] of pairs) world.network.heal(from, to)
  })
}

/** Every link between two groups, in both directions. */
export const bothWays = (
  left: ReadonlyArray<string>,
  right: ReadonlyArray<string>
): ReadonlyArray<readonly [string, string]> =>
  left.flatMap((a) => right.flatMap((b) => [[a, b] as const, [b, a] as const]))

/** Crashes a node, which comes back after a while. */
export const restart = <M, N extends SimulatedNode<M>>(world: World<M, N>, id: string, downMillis: number): void => {
  world.crash(id)
  world.at(world.now + downMillis, () => world.start(id))
}

/** Changes all links for a while. */
export const slowLinks = <M, N extends SimulatedNode<M>>(
  world: World<M, N>,
  change: Partial<Link>,
  forMillis: number
): void => {
  world.network.link = { ...calm, ...change }
  world.at(world.now + forMillis, () => {
    world.network.link = calm
  })
}

/** A second process with a node's id, for a while. It reaches every node; its original may be cut off, paused or down. */
export const cloneFor = <M, N extends SimulatedNode<M>>(world: World<M, N>, id: string, forMillis: number): void => {
  // A node on its own has nobody who could tell it of its clone: both lead.
  if (world.members.length === 1) return
  const clone = world.clone(id)
  world.at(world.now + forMillis, () => world.crash(clone))
}
