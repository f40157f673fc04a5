/**
 * The call that says which data must no longer be served. A replaced machine needs that most, so agents that do not
 * list the caller respond too.
 */
export const endedCallName = "agents.ended"
