/** Headers in which a caller says who it is and why it asks, percent-encoded; the audit line has them. */

/** The name of the user who runs the command. */
export const userHeader = "coterie-user"

/** Why the change is made. */
export const reasonHeader = "coterie-reason"

/**
 * The agent's own page sends its origin in this header. A browser lets no page of another origin send it, because the
 * API allows no CORS.
 */
export const pageHeader = "coterie-page"

/** Carries a token if a proxy uses `Authorization` for its own credentials. */
export const tokenHeader = "coterie-token"

/** In answers to the agent's own page: why its user may not change anything, percent-encoded. Absent if the user may. */
export const readOnlyHeader = "coterie-read-only"

/**
 * The cluster that a request is meant for. A tunnel or a proxy may lead to another cluster by the time the request is
 * sent.
 */
export const clusterHeader = "coterie-cluster"

/** A command without a token sends this header, and an agent on the same machine responds with a `LocalOffer` in it. */
export const localHeader = "coterie-local"
