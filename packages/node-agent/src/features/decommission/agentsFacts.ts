/** Reads what `core/agentsOutlook.ts` needs, and what else is left for the operator at the end. */
import { listed, shellLine } from "@coterie/election/rules"
import { Membership } from "@coterie/membership"
import { Effect, Predicate, Redacted } from "effect"

import type { RuntimeConfig } from "../../config/runtimeConfig.ts"
import { livingAgents } from "../../peers/gather.ts"
import { PeerNetwork } from "../../peers/PeerNetwork.ts"
import { changesMembers, hasLeft, intentsOf, type Operation, serversOf } from "../drain/intents/Operation.ts"
import { listedVoters } from "./changeList.ts"
import { agentEdits, type AgentsFacts } from "./core/agentsOutlook.ts"
import { joinOf } from "./newAgent.ts"

/**
 * The facts about an operation among all stored ones. `answering` are the agents that have just answered, if they were
 * asked.
 */
export const agentsFacts = Effect.fnUntraced(function* (
  operation: Operation,
  all: ReadonlyArray<Operation>,
  answering?: ReadonlyArray<string>
) {
  const { node, replacement } = operation
  const config = (yield* PeerNetwork).agents.config()
  const join = yield* joinOf(operation)
  const members = yield* (yield* Membership).members
  const living = answering ?? livingAgents(members)
  const leaving = [...all.filter((other) => other.node !== node && hasLeft(other)), operation]
  const groups = leaving.flatMap((one) => one.groups)
  const moved = groups.filter(({ old, replacement: next }) => next?.clientAddress !== old.clientAddress)
  const address = members.find(({ id }) => id === node)?.address
  return {
    node,
    replacement: replacement?.name,
    voters: yield* listedVoters,
    byItself: operation.agents && {
      hasSuccessor: operation.agents.successor !== undefined,
      join: join && [shellLine(join.command), ...join.notes].join("\n     "),
      isSwim: config.membership.mode === "swim"
    },
    staying: living.filter((id) => !leaving.some((one) => one.node === id)),
    isAlive: living.includes(node),
    isDead: members.some(({ id, state }) => id === node && state === "dead"),
    isListedPeer: config.membership.peers.some(({ id }) => id === node),
    storeAddresses: storeAddresses(config),
    leavingAddresses: moved.map(({ old }) => old.clientAddress),
    newAddresses: new Map(
      moved.flatMap(({ old, replacement: next }) => (next ? [[old.clientAddress, next.clientAddress]] : []))
    ),
    seed: config.membership.seeds?.find((seed) => seed === address)
  } satisfies AgentsFacts
})

/** Of a store in an engine, as `etcd:http://a:2379,http://b:2379` names it. */
const storeAddresses = ({ election }: RuntimeConfig): ReadonlyArray<string> => {
  const given = Predicate.hasProperty(election, "store") ? election.store : undefined
  const store: unknown = Redacted.isRedacted(given) ? Redacted.value(given) : given
  const urls = typeof store === "string" ? /^(?:etcd|rqlite):(.+)$/.exec(store.trim())?.[1]?.split(",") : undefined
  return (urls ?? []).flatMap((url) => URL.parse(url)?.host ?? [])
}

/** What the operator must do once the operation is done. */
export const followUpsOf = (operation: Operation, facts: AgentsFacts): ReadonlyArray<string> => {
  const { groups, node, replacement } = operation
  const servers = serversOf(operation)
  const members = [...new Set(groups.map(({ old }) => old.name))]
  const what =
    servers?.isWholeShard === true
      ? listed(servers.addresses ?? [`the servers of the shard of ${node}`])
      : intentsOf(operation).length === 0
        ? `the old member ${listed(members)}`
        : `the engine on ${node}`
  const isSeveral = servers?.isWholeShard === true && servers.addresses?.length !== 1
  const stop =
    replacement?.name === node
      ? `never start ${what} on its old data again`
      : `stop ${what} for good, and never start ${isSeveral ? "them on their" : "it on its"} data again`
  const blind = groups
    .filter(({ old, replacement: next }) => next?.name !== old.name)
    .flatMap(({ agents = [] }) => agents)
  return [
    ...[...new Set(blind)].map(
      (agent) => `point backend.url of the agent ${agent} at a member that stays, and restart the agent`
    ),
    ...(changesMembers(operation) ? [stop] : []),
    ...agentEdits(facts)
  ]
}
