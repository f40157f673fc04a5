/** The agent of a replacement: where it will listen, and the command that writes its file. */
import { Membership } from "@coterie/membership"
import { Effect } from "effect"

import { hostIn, newAgentAddress } from "../../core/agentAddress.ts"
import { isFormerVoter, leavesVote, voterIds } from "../../peers/agents/core/ownList.ts"
import { livingAgents } from "../../peers/gather.ts"
import { PeerNetwork } from "../../peers/PeerNetwork.ts"
import { Reloader } from "../../runtime/reload/Reloader.ts"
import type { Operation } from "../drain/intents/Operation.ts"
import { canChangeList } from "./changeList.ts"
import { joinCommand } from "./core/joinCommand.ts"

/**
 * How the replacement's agent can get the node's vote. Undefined if there is no vote to pass on, or if that agent has
 * or will ask for one.
 */
export type VoteHandover = "byAppointment" | "impossible" | undefined

/** Asks the replacement's agent, if it is running. */
export const voteHandover = Effect.fnUntraced(function* (
  node: string,
  replacement: Operation["replacement"]
): Effect.fn.Return<VoteHandover, never, Membership | PeerNetwork> {
  const { agents, agentsExchange: exchange } = yield* PeerNetwork
  const { list } = agents.current()
  if (replacement === undefined || !leavesVote(list, node) || voterIds(list).includes(replacement.name))
    return undefined
  const isRunning = livingAgents(yield* (yield* Membership).members).includes(replacement.name)
  if (exchange === undefined || !isRunning || !(yield* canChangeList)) return undefined
  return yield* Effect.match(exchange.reportOf(replacement.name), {
    onSuccess: ({ folder, isSpare = false }) =>
      folder === undefined || isSpare || isFormerVoter(list, replacement.name) ? ("byAppointment" as const) : undefined,
    onFailure: () => "impossible" as const
  })
})

/** `Operation.agents` of an operation that begins now. */
export const planAgents = Effect.fnUntraced(function* (
  { groups, node, replacement }: Pick<Operation, "groups" | "node" | "replacement">,
  handover: VoteHandover
): Effect.fn.Return<Pick<Operation, "agents">, never, Membership | PeerNetwork> {
  if (handover === "byAppointment") return { agents: { appoints: true } }
  if (!(yield* canChangeList)) return {}
  const { agents } = yield* PeerNetwork
  const { list } = agents.current()
  const known = [...list.peers, ...(yield* (yield* Membership).members)]
  const addressOf = (agent: string) => known.find(({ address, id }) => id === agent && address !== undefined)?.address
  const isVoter = leavesVote(list, node)
  const old = addressOf(node)
  // The list may know a dead voter by its id alone. Its successor then gets the port of this agent.
  const model = old ?? (isVoter ? addressOf(agents.part.self) : undefined)
  if (replacement === undefined || model === undefined) return { agents: {} }
  const isSame = replacement.name === node
  const host = replacement.host ?? hostIn(isSame ? old : groups[0]?.replacement?.peerAddress) ?? replacement.name
  const taken = known.filter(({ id }) => id !== replacement.name).map(({ address }) => address)
  const votes = isVoter && handover !== "impossible"
  return { agents: { successor: { address: newAgentAddress(model, host, taken), votes } } }
})

/** Undefined once the new agent runs, and where a program has configured this agent in code. */
export const joinOf = Effect.fnUntraced(function* ({ agents: planned, groups, node, replacement }: Operation) {
  const reloader = yield* Reloader
  const { agents, swim } = yield* PeerNetwork
  const members = yield* (yield* Membership).members
  const leaderAddress = members.find(({ id }) => id === agents.part.self)?.address
  if (planned?.successor === undefined || replacement === undefined || reloader === undefined) return undefined
  const { name: id } = replacement
  if (leaderAddress === undefined || livingAgents(members).includes(id)) return undefined
  const { address, votes } = planned.successor
  const { list } = agents.current()
  const stays = (one: string) => one !== node && one !== id
  const others = list.peers.filter((peer) => stays(peer.id))
  const leader =
    swim !== undefined || others.some((peer) => peer.id === agents.part.self)
      ? []
      : [{ id: agents.part.self, address: leaderAddress }]
  return joinCommand({
    settings: reloader.written(),
    leaderAddress,
    id,
    address,
    peers: [...others, ...leader, ...(swim === undefined || votes ? [{ id, address }] : [])],
    voters: [...voterIds(list).filter(stays), ...(votes ? [id] : [])],
    members: groups.flatMap(({ group, replacement: next }) =>
      next ? [{ group, clientAddress: next.clientAddress }] : []
    )
  })
})
