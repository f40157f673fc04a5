/** Labels that agents give themselves. */

/**
 * The label in which an agent names the node id of the server at its `backend.url`. Until that server has answered, it
 * holds the address.
 */
export const serverLabel = "coterie/server"

/** The value of `serverLabel` for an agent that belongs to no server. */
export const noServer = "none"

/** Whether the agent has said that it belongs to a server. */
export const hasServer = ({ metadata }: { readonly metadata: Readonly<Record<string, string>> }): boolean =>
  (metadata[serverLabel] ?? noServer) !== noServer
