/** The agent of a replacement: where it will listen, and the command that writes its file. */
import { Membership } from "@coterie/membership"
import { Effect } from "effect"

import { voterIds } from "../../runtime/agents/core/ownList.ts"
import { PeerNetwork } from "../../runtime/cluster/PeerNetwork.ts"
import { livingAgents } from "../../runtime/peers/gather.ts"
import { Reloader } from "../../runtime/reload/Reloader.ts"
import { canChangeList } from "./changeList.ts"
import { joinCommand, newAgentAddress } from "./core/joinCommand.ts"
import { hostIn } from "./core/replacementAddress.ts"
import type { Operation } from "./Operation.ts"

/** `Operation.agents` of an operation that begins now. */
export const planAgents = Effect.fnUntraced(function* ({
  groups,
  node,
  replacement
}: Pick<Operation, "groups" | "node" | "replacement">): Effect.fn.Return<
  Pick<Operation, "agents">,
  never,
  Membership | PeerNetwork
> {
  if (!(yield* canChangeList)) return {}
  const { list } = (yield* PeerNetwork).agents.current()
  const known = [...list.peers, ...(yield* (yield* Membership).members)]
  const old = known.find(({ address, id }) => id === node && address !== undefined)?.address
  if (replacement === undefined || old === undefined) return { agents: {} }
  const isSame = replacement.name === node
  const host =
    replacement.host ?? hostIn(isSame ? old : groups[0]?.replacement?.peerAddress) ?? replacement.name
  const taken = known.filter(({ id }) => id !== replacement.name).map(({ address }) => address)
  return {
    agents: {
      successor: { address: newAgentAddress(old, host, taken), votes: voterIds(list).includes(node) }
    }
  }
})

/** Undefined once the new agent runs, and where a program has configured this agent in code. */
export const joinOf = Effect.fnUntraced(function* ({
  agents: planned,
  groups,
  node,
  replacement
}: Operation) {
  const reloader = yield* Reloader
  const { agents, swim } = yield* PeerNetwork
  const members = yield* (yield* Membership).members
  const leaderAddress = members.find(({ id }) => id === agents.part.self)?.address
  if (planned?.successor === undefined || replacement === undefined || reloader === undefined)
    return undefined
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
