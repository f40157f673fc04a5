/**
 * The leaders that a balancer assigns to groups, so that no node leads too many. An assignment is followed as long as
 * it barely slows writes down.
 */
import { scoreOf } from "./quorumCost.ts"
import type { QuorumView } from "./QuorumView.ts"

/** The voter, by index, that the group was given to, if it is among those that may lead. */
export const assignedVoter = (
  { assigned, targeted, voters }: QuorumView,
  among: ReadonlyArray<number>
): number | undefined =>
  assigned === undefined || !targeted ? undefined : among.find((voter) => voters[voter]?.id === assigned.id)

/** How much more an operation may cost there than under the best voter, now and after every voter is back, in ms. */
export const detourMillis = (
  view: QuorumView,
  { among, rho, voter }: { readonly voter: number; readonly among: ReadonlyArray<number>; readonly rho: number }
): number =>
  Math.max(
    ...(["now", "healed"] as const).map((outlook) => {
      const least = among.map((other) => scoreOf(view, other, rho, { bound: "loMillis", outlook }))
      return scoreOf(view, voter, rho, { bound: "hiMillis", outlook }) - Math.min(...least)
    })
  )
