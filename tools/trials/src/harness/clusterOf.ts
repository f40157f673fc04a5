import { randomBytes } from "node:crypto"

/** An agent, with its addresses as `host:port`. */
export interface AgentAddresses {
  readonly id: string
  readonly ops: string
  readonly peer: string
}

/**
 * Makes a key for a cluster of these peers. Gives a function that completes an agent's own sections to its
 * configuration.
 */
export const clusterOf = (all: ReadonlyArray<AgentAddresses>, mode?: "swim") => {
  const keys = [randomBytes(32).toString("base64")]
  const peers = all.map(({ id, peer }) => ({ id, address: mode === "swim" ? peer : `http://${peer}` }))
  return ({ id, ops, peer }: AgentAddresses, { api, membership, node, ...others }: Record<string, object>) => ({
    cluster: "trial",
    node: { id, stateFolder: "state", ...node },
    api: { ops, ...api },
    peer: { listen: peer },
    membership: { mode, keys, peers, ...membership },
    ...others
  })
}
