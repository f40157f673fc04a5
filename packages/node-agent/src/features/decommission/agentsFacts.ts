/** Reads what `core/agentsOutlook.ts` needs, and what else is left for the operator at the end. */
import { Membership } from "@coterie/membership"
import { Effect, Predicate, Redacted } from "effect"

import type { RuntimeConfig } from "../../config/runtimeConfig.ts"
import { votersOf } from "../../config/voters.ts"
import { versionLabel } from "../../runtime/cluster/memberLabels.ts"
import { CurrentConfig } from "../../runtime/CurrentConfig.ts"
import { agentEdits, type AgentsFacts } from "./core/agentsOutlook.ts"
import { hasLeft, type Operation } from "./Operation.ts"

/** The fixed list of voters; empty where the election has none. */
export const listedVoters = (config: RuntimeConfig): ReadonlyArray<string> =>
  config.election.strategy === "leased" ? votersOf(config) : []

/** The facts about an operation among all stored ones. */
export const agentsFacts = Effect.fnUntraced(function* (operation: Operation, all: ReadonlyArray<Operation>) {
  const { node, replacement } = operation
  const config = yield* CurrentConfig
  const members = yield* (yield* Membership).members
  const living = members
    .filter(
      ({ metadata, state }) =>
        (state === "alive" || state === "suspect") && metadata[versionLabel] !== undefined
    )
    .map(({ id }) => id)
  const leaving = [...all.filter((other) => other.node !== node && hasLeft(other)), operation]
  const groups = leaving.flatMap((one) => one.groups)
  const reused = groups.map((intent) => intent.replacement?.clientAddress === intent.old.clientAddress)
  return {
    node,
    replacement: replacement?.name,
    voters: listedVoters(config),
    staying: living.filter((id) => !leaving.some((one) => one.node === id)),
    isAlive: living.includes(node),
    isDead: members.some(({ id, state }) => id === node && state === "dead"),
    isListedPeer: config.membership.peers.some(({ id }) => id === node),
    storeAddresses: storeAddresses(config),
    leavingAddresses: groups.filter((_, index) => reused[index] !== true).map(({ old }) => old.clientAddress)
  } satisfies AgentsFacts
})

/** Of a store in an engine, as `etcd:http://a:2379,http://b:2379` names it. */
const storeAddresses = ({ election }: RuntimeConfig): ReadonlyArray<string> => {
  const given = Predicate.hasProperty(election, "store") ? election.store : undefined
  const store: unknown = Redacted.isRedacted(given) ? Redacted.value(given) : given
  const urls = typeof store === "string" ? /^(?:etcd|rqlite):(.+)$/.exec(store)?.[1]?.split(",") : undefined
  return (urls ?? []).flatMap((url) => URL.parse(url)?.host ?? [])
}

/** What the operator must do once the operation is done. */
export const followUpsOf = Effect.fnUntraced(function* (operation: Operation, all: ReadonlyArray<Operation>) {
  const { groups, node, replacement, valkey } = operation
  const what = valkey?.isWholeShard === true ? `the servers of the shard of ${node}` : `the engine on ${node}`
  const stop =
    replacement?.name === node
      ? `never start ${what} on its old data again`
      : `stop ${what} for good: started again on its data, it may rejoin`
  return [
    ...(groups.length === 0 && valkey === undefined ? [] : [stop]),
    ...agentEdits(yield* agentsFacts(operation, all))
  ]
})
