/** What reports say that an operation would cost under a voter. */
import { indifferenceMillis, scoreNow } from "./cheapest.ts"
import { scoreOf } from "./quorumCost.ts"
import type { QuorumView } from "./QuorumView.ts"

/**
 * The score in ms. It is Infinity while it depends on a link that no agent has measured: the upper bound of such a link
 * is a detour through a third node, which makes near voters look farther than the far one.
 */
export const reportedScore = (
  view: QuorumView,
  voter: number,
  { allowEstimated, rho }: { readonly allowEstimated: boolean; readonly rho: number }
): number => {
  const most = scoreNow(view, voter, rho)
  const least = scoreOf(view, voter, rho, { bound: "loMillis", outlook: "now" })
  return allowEstimated || most <= least + indifferenceMillis(least) ? most : Number.POSITIVE_INFINITY
}
