/** How a node's departure affects the agents themselves: their voters, and the addresses of their lease store. */
import { listed, quorumSize, shellLine } from "@coterie/election/rules"

export interface AgentsFacts {
  readonly node: string
  readonly replacement: string | undefined
  /** The agents' voters; empty where the election has none. */
  readonly voters: ReadonlyArray<string>
  /** Present if the list of agents follows by itself. `join` is the command for the new node's agent, with its notes. */
  readonly byItself?:
    | { readonly hasSuccessor: boolean; readonly join: string | undefined; readonly isSwim: boolean }
    | undefined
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
  /** For leaving addresses, those of the members that replace them. */
  readonly newAddresses: ReadonlyMap<string, string>
  /** The address of the node's agent, if `membership.seeds` lists it. */
  readonly seed: string | undefined
}

/** A decommissioned voter stays up and votes, but it doesn't count here: its machine may be switched off at any time. */
export const agentBlockers = ({
  byItself,
  leavingAddresses,
  node,
  replacement,
  staying,
  storeAddresses,
  voters
}: AgentsFacts) => {
  const left = voters.filter((voter) => staying.includes(voter))
  const missing = voters.filter((voter) => voter !== node && !staying.includes(voter))
  const isStoreLost = storeAddresses.length > 0 && storeAddresses.every((address) => leavingAddresses.includes(address))
  const lacksQuorum = voters.includes(node) && replacement !== node && left.length < quorumSize(voters.length)
  return [
    lacksQuorum && {
      problem: `without ${node}, only ${left.length} of the agents' ${voters.length} voters would be left`,
      remedy: quorumRemedy(missing, byItself !== undefined)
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

/** Fewer voters than this survive no failure. */
const votersMin = 3

/**
 * Objects to taking the agents from three voters to two. `successorVotes` is false if the replacement's agent cannot
 * get a vote.
 */
export const tooFewVoters = (facts: AgentsFacts, successorVotes: boolean) => {
  const { byItself, isAlive, node, replacement, staying, voters } = facts
  const keepsVote =
    replacement === node || (replacement !== undefined && successorVotes && !voters.includes(replacement))
  if (keepsVote || !voters.includes(node) || voters.length !== votersMin) return []
  const [spare] = staying.filter((id) => !voters.includes(id) && id !== replacement).toSorted()
  const instead =
    byItself === undefined || spare === undefined
      ? quorumRemedy([], byItself !== undefined)
      : `give its vote to ${spare} with ${shellLine(["coterie", "replace", node, "--with", spare, ...(isAlive ? [] : ["--dead"])])}`
  return [
    {
      problem: `without ${node}, the agents would have only 2 voters, and no leader after the next failure`,
      remedy: `${instead}, or add --allow-fewer`
    }
  ]
}

const quorumRemedy = (missing: ReadonlyArray<string>, isByItself: boolean): string => {
  if (missing.length === 0)
    return isByItself ? "start another agent first, with coterie join" : "add a voter to the list of voters first"
  const ifGone = isByItself
    ? "if replaced, start the new node's agent first"
    : "if decommissioned, finish the edits to the list of voters first"
  return `start ${listed(missing)} if down; ${ifGone}`
}

/** The edits that remain, in a safe order: a list of voters changes by one at a time, and a dead voter goes first. */
export const agentEdits = (facts: AgentsFacts): ReadonlyArray<string> => {
  if (facts.replacement === facts.node) return [...storeEdits(facts), ...joining(facts)]
  const inList =
    facts.byItself === undefined ? [...listEdits(facts), ...newAgent(facts)] : [...forgetting(facts), ...joining(facts)]
  return [...storeEdits(facts), ...seedEdits(facts), ...inList]
}

const forgetting = ({ byItself, isDead, node }: AgentsFacts): ReadonlyArray<string> =>
  isDead && byItself?.isSwim === true ? [`run coterie members force-leave ${node}`] : []

/** A living voter keeps its vote until its successor has one. */
const joining = ({ byItself, isAlive, node, replacement, staying, voters }: AgentsFacts): ReadonlyArray<string> => {
  if (byItself?.hasSuccessor !== true || replacement === undefined) return []
  const waits = isAlive && replacement !== node && voters.includes(node) && !voters.includes(replacement)
  if (replacement === node ? isAlive : staying.includes(replacement))
    return waits ? [`stop the agent of ${node}, unless it ends by itself: it does once ${replacement} votes`] : []
  // An agent that has just been started is not a member yet, so it looks like one that never was.
  const start = `start an agent beside ${replacement}, unless you already have${waits ? `; that of ${node} then ends by itself` : ""}`
  return [
    byItself.join === undefined
      ? `${start}. It needs membership.join: true`
      : `${start}. This writes its file:\n     ${byItself.join}`
  ]
}

const rolling = "on every agent, and restart them one at a time"

/** Voters with different lists give each other no vote. */
const leaderless = "the agents may have no leader until most of them have the new list"

const storeEdits = ({ leavingAddresses, newAddresses, storeAddresses }: AgentsFacts): ReadonlyArray<string> =>
  storeAddresses
    .filter((address) => leavingAddresses.includes(address))
    .map((address) =>
      newAddresses.has(address)
        ? `replace ${address} with ${newAddresses.get(address)} in election.store ${rolling}`
        : `take ${address} out of election.store ${rolling}`
    )

/** For a listed voter, the edit of the list says it. */
const newAgent = ({ isAlive, isDead, node, replacement, staying, voters }: AgentsFacts): ReadonlyArray<string> =>
  replacement === undefined || !(isAlive || isDead) || staying.includes(replacement) || voters.includes(node)
    ? []
    : [`start an agent beside ${replacement}, with a node.id of its own: that of ${node} stays drained`]

const seedEdits = ({ seed }: AgentsFacts): ReadonlyArray<string> =>
  seed === undefined
    ? []
    : [`replace ${seed} in membership.seeds with the address of an agent that stays; that needs no restart`]

const listEdits = ({
  isAlive,
  isDead,
  isListedPeer,
  node,
  replacement,
  voters
}: AgentsFacts): ReadonlyArray<string> => {
  const isVoter = voters.includes(node)
  const add =
    isVoter && replacement !== undefined && !voters.includes(replacement)
      ? [
          `add ${replacement} to membership.peers (and to election.voters, if that is set) ${rolling}; start the agent of ${replacement} with the same lists`
        ]
      : []
  const lists = isVoter ? "membership.peers (and election.voters, if that is set)" : "membership.peers"
  const drop =
    isVoter || isListedPeer ? [`take ${node} out of ${lists} on every other agent, and restart them one at a time`] : []
  const forget = isDead && drop.length === 0 ? [`run coterie members force-leave ${node}`] : []
  return [
    ...forget,
    ...(isAlive ? [...add, ...drop] : [...drop, ...add]).map((edit) => (isVoter ? `${edit}; ${leaderless}` : edit)),
    ...(isVoter && isAlive ? [`stop the agent of ${node}`] : [])
  ]
}
