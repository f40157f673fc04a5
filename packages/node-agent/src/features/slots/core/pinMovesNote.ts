/** A pin moves nothing by itself, so the command and the route both say what does. */
export const pinMovesNote =
  "if the slot is elsewhere, rebalancer.mode: act moves it, and so does coterie rebalance apply"
