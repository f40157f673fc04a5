/** What a node's leaving means for the agents themselves: their voters, and the addresses of their lease store. */
import { listed } from "../../../core/listed.ts"

/** The agents, and the node that leaves. */
export interface AgentsFacts {
  readonly node: string
  readonly replacement: string | undefined
  /** The fixed list of voters; empty where the election has none. */
  readonly voters: ReadonlyArray<string>
  /** Agents that are alive, and neither decommissioned nor leaving. */
  readonly staying: ReadonlyArray<string>
  /** Whether the node's agent is alive, and whether `membership.peers` lists it. */
  readonly isAlive: boolean
  readonly isListedPeer: boolean
  /** The members list its agent as dead. */
  readonly isDead: boolean
  /** The addresses of the lease store, host:port, and those of all engine members that leave or have left. */
  readonly storeAddresses: ReadonlyArray<string>
  readonly leavingAddresses: ReadonlyArray<string>
}

/** A decommissioned voter stays up and votes, but it doesn't count here: its machine may be switched off at any time. */
export const agentBlockers = ({
  leavingAddresses,
  node,
  replacement,
  staying,
  storeAddresses,
  voters
}: AgentsFacts) => {
  const left = voters.filter((voter) => staying.includes(voter))
  const missing = voters.filter((voter) => voter !== node && !staying.includes(voter))
  const isStoreLost =
    storeAddresses.length > 0 && storeAddresses.every((address) => leavingAddresses.includes(address))
  const lacksQuorum = voters.includes(node) && replacement !== node && 2 * left.length <= voters.length
  return [
    lacksQuorum && {
      problem: `without ${node}, only ${left.length} of the agents' ${voters.length} voters would be left`,
      remedy:
        missing.length === 0
          ? "add a voter to the list of voters first"
          : `start ${listed(missing)} if down; if decommissioned, finish the edits to the list of voters first`
    },
    !lacksQuorum &&
      staying.length === 0 && {
        problem: `${node} is the only agent, and cannot take itself out`,
        remedy: "start another agent"
      },
    isStoreLost && {
      problem: `the agents reach their lease store only at ${listed(storeAddresses)}, which would be gone`,
      remedy: "add the address of a member that stays to election.store, and restart the agents one at a time"
    }
  ].filter((blocker) => blocker !== false)
}

/** The edits that remain, in a safe order: a list of voters changes by one at a time, and a dead voter goes first. */
export const agentEdits = (facts: AgentsFacts): ReadonlyArray<string> => {
  const { isAlive, isListedPeer, leavingAddresses, node, replacement, storeAddresses, voters } = facts
  const rolling = "on every agent, and restart them one at a time"
  const stale = storeAddresses.filter((address) => leavingAddresses.includes(address))
  const store = stale.length === 0 ? [] : [`take ${listed(stale)} out of election.store ${rolling}`]
  if (replacement === node) return store
  const isVoter = voters.includes(node)
  const add =
    isVoter && replacement !== undefined && !voters.includes(replacement)
      ? [
          `add ${replacement} to membership.peers (and to election.voters, if that is set) ${rolling}; start the agent of ${replacement} with the same lists`
        ]
      : []
  const lists = isVoter ? "membership.peers (and election.voters, if that is set)" : "membership.peers"
  const drop =
    isVoter || isListedPeer
      ? [`take ${node} out of ${lists} on every other agent, and restart them one at a time`]
      : []
  const forget = facts.isDead && drop.length === 0 ? [`run coterie force-leave ${node}`] : []
  return [
    ...store,
    ...forget,
    ...(isAlive ? [...add, ...drop] : [...drop, ...add]),
    ...(isVoter && isAlive ? [`stop the agent of ${node}`] : [])
  ]
}
