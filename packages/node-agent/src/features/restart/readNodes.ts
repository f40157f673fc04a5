/** The engines' members as a restart needs to know them, from the one reading of each engine. */
import type { EngineMember, ReplicaGroup } from "@coterie/election"
import { Membership, monotonicMillis } from "@coterie/membership"
import { Duration, Effect } from "effect"

import { noServer, serverLabel } from "../../runtime/cluster/core/labels.ts"
import { CurrentConfig } from "../../runtime/CurrentConfig.ts"
import { AgentElection } from "../../runtime/election/AgentElection.ts"
import { groupNames, placeOf } from "../../runtime/engines/core/survival.ts"
import { EngineHealth } from "../../runtime/engines/EngineHealth.ts"
import { livingAgents } from "../../runtime/peers/gather.ts"
import { Overrides } from "../drain/Overrides.ts"
import type { GroupView } from "../groups/core/groupView.ts"
import { Groups } from "../groups/Groups.ts"
import type { RestartNode } from "./responses.ts"

/** Members of one name in several engines are one node. */
export const readNodes = Effect.gen(function* () {
  const { engine, observer } = yield* Groups
  const [engines, seen] = yield* Effect.all([(yield* EngineHealth).fresh, observer.fresh], { concurrency: 2 })
  // Such an engine cannot be given a successor.
  const views = engine?.capabilities.targeted === false ? [] : seen.groups
  const agents = yield* readAgents
  const draining = yield* (yield* Overrides).drainingNodes
  const groups = engines.flatMap(({ reading }) => reading.groups)
  const byName = Map.groupBy(
    engines.flatMap(({ reading }) => reading.members),
    ({ name }) => name
  )
  return [...byName].map(([name, members]): RestartNode => {
    const aliases = members.flatMap(({ address, aliases = [] }) => aliases.concat(address ?? []))
    const isIt = (word: string) => word === name || aliases.includes(word)
    const runIds = members.flatMap(({ runId }) => runId ?? [])
    return {
      name,
      aliases,
      host: members.map((member) => placeOf("host", member))[0],
      port: /:(\d+)\/?$/.exec(members[0]?.address ?? "")?.[1],
      answers: members.every(({ silence }) => silence === undefined),
      runId: runIds.length === members.length ? runIds.join(" ") : undefined,
      trouble: troubleOf(name, members, groups),
      leadCount: groups.filter(({ leader }) => leader === name).length,
      transfers: views.flatMap((view) => transferOf(view, isIt, draining)),
      agent: agents.find(({ id }) => isIt(id))
    }
  })
})

const readAgents = Effect.gen(function* () {
  const { election, membership } = yield* CurrentConfig
  const members = yield* (yield* Membership).members
  const leadership = yield* (yield* AgentElection).election?.leadership ?? Effect.undefined
  const nowMillis = yield* monotonicMillis
  // A voter that has started gives no vote until the lease that it may have granted has run out.
  const settleMillis =
    election.strategy === "leased"
      ? Duration.toMillis(election.lease) + 3 * Duration.toMillis(membership.interval)
      : 0
  const living = livingAgents(members)
  return members
    .filter(({ id, state }) => state === "alive" && living.includes(id))
    .map(({ id, metadata, sinceMillis }) => ({
      id,
      isLeader: leadership?.leader === id,
      isSettled: nowMillis - sinceMillis >= settleMillis,
      isDrainable: (metadata[serverLabel] ?? noServer) === noServer
    }))
})

const troubleOf = (
  name: string,
  members: ReadonlyArray<EngineMember>,
  groups: ReadonlyArray<ReplicaGroup>
) => {
  const silence = members.find((member) => member.silence !== undefined)?.silence
  if (silence !== undefined) return `${name} does not answer: ${silence.detail}`
  const behind = groups.filter(({ copies }) =>
    copies.some(({ member, state }) => member === name && state !== "current")
  )
  return behind.length === 0 ? undefined : `${name} has not caught up with ${groupNames(behind)}`
}

/** Only the agent beside a leader can hand its group over. */
const transferOf = (
  { group, replicas }: GroupView,
  isIt: (replica: string) => boolean,
  draining: ReadonlySet<string>
): RestartNode["transfers"] => {
  if (!replicas.some(({ agents, id, role }) => role === "leader" && isIt(id) && agents.length > 0)) return []
  const successors = replicas.filter(
    ({ agents, answers, role }) =>
      role === "voter" && answers !== false && !agents.some((agent) => draining.has(agent))
  )
  return [{ group, successors: successors.map(({ id }) => id) }]
}
