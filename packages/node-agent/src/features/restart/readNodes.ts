/** The engines' members as a restart needs to know them, with what only the agents know. */
import { driverIdOf } from "@coterie/election/rules"
import { Membership, monotonicMillis } from "@coterie/membership"
import { Duration, Effect, Ref } from "effect"

import { CurrentConfig } from "../../config/CurrentConfig.ts"
import { hasServer } from "../../core/labels.ts"
import type { NamedReading } from "../../engines/core/chooseReadings.ts"
import { titleOf } from "../../engines/core/leadership.ts"
import { EngineHealth } from "../../engines/EngineHealth.ts"
import type { PolledGroup } from "../../engines/groups/core/polledGroups.ts"
import { lagAtAgent } from "../../engines/readForStop.ts"
import { livingAgents } from "../../peers/gather.ts"
import { AgentElection } from "../../runtime/election/AgentElection.ts"
import { OpenEngines } from "../../runtime/engines/OpenEngines.ts"
import { Overrides } from "../drain/Overrides.ts"
import { Turns } from "../drain/Turns.ts"
import { Groups } from "../groups/Groups.ts"
import { combineReadings, nodesOf, qualified } from "./core/nodesOf.ts"
import { isCalled } from "./core/progress.ts"
import type { RestartFacts, RestartNodesReport } from "./responses.ts"

/**
 * With `wanted`, the report also has what a restart plans with. With `of`, a platform reads only the groups of those
 * replicas or nodes.
 */
export const readNodes = Effect.fnUntraced(function* (
  wanted: "fresh" | "thorough" | undefined,
  of?: ReadonlyArray<string>
) {
  const { engine } = yield* Groups
  // Asked first, so that the reading shows the outcome of a move that has just ended.
  const move = wanted === "thorough" ? yield* (yield* Turns).obstacle : undefined
  const health = yield* EngineHealth
  const read = health.inspect({ nodes: of, isThorough: wanted === "thorough" })
  const [engines, seen] = yield* Effect.all([read, health.poll({ isThorough: true })], { concurrency: 2 })
  // Such an engine cannot be given a successor.
  const views = engine?.capabilities.targeted === false ? [] : seen.groups
  const agents = yield* readAgents
  const draining = yield* (yield* Overrides).drainingNodes
  const reading = combineReadings(engines)
  const nodes = nodesOf(reading).map((node) =>
    Object.assign(node, { transfers: [], agent: agents.find(({ id }) => isCalled(node, id)) })
  )
  // A node without a run id shows its restart only while it is down, which may be shorter than a reading is kept.
  if (wanted !== undefined && nodes.some(({ answers, runId }) => answers && runId === undefined))
    yield* health.expectStop
  const facts = wanted && {
    reading,
    routes: yield* routesOf(engines, views),
    draining: nodes.filter((node) => [...draining].some((id) => isCalled(node, id))).map(({ name }) => name),
    obstacle: wanted === "thorough" ? (move ?? (yield* readObstacle)) : undefined,
    lagMs: lagAtAgent(engines)
  }
  return { schema: "restart-nodes/v1", nodes, facts } satisfies typeof RestartNodesReport.Type
})

const readObstacle = OpenEngines.use(({ all }) =>
  Effect.map(
    Effect.forEach(all, ({ session }) => session().restartObstacle ?? Effect.undefined),
    (found) => found.find((sentence) => sentence !== undefined)
  )
)

/** The agents' own transfers come first: they enter the history, and never meet a move of slots. */
const routesOf = Effect.fnUntraced(function* (engines: ReadonlyArray<NamedReading>, views: ReadonlyArray<PolledGroup>) {
  const { all } = yield* OpenEngines
  const hasPrimaries = (yield* Ref.get((yield* Groups).primaries)) !== undefined
  const byId = new Map(views.map((view) => [view.name, view]))
  return engines.flatMap(({ name, reading }) => {
    const open = all.find((one) => one.name === name)
    const handOver = open?.session().handOver
    return reading.groups.flatMap((group): RestartFacts["routes"] => {
      const title = titleOf(qualified(engines, name, group))
      const choosesSuccessor = handOver?.choosesSuccessor
      if (handOver !== undefined && (choosesSuccessor === true || !hasPrimaries)) return [{ title, choosesSuccessor }]
      if (group.rule === "promotion") return [{ title, id: group.leader }]
      const view = byId.get(`${name}/${driverIdOf(group)}`) ?? byId.get(driverIdOf(group))
      const from = view?.copies.filter(({ agents }) => agents.length > 0).map(({ member }) => member)
      return view === undefined ? [] : [{ title, id: view.name, from }]
    })
  })
})

const readAgents = Effect.gen(function* () {
  const { election, membership } = yield* CurrentConfig
  const members = yield* (yield* Membership).members
  const leadership = yield* (yield* AgentElection).election?.leadership ?? Effect.undefined
  const nowMillis = yield* monotonicMillis
  // A voter that has started gives no vote until the lease that it may have granted has run out.
  const settleMillis =
    election.strategy === "voters" ? Duration.toMillis(election.lease) + 3 * Duration.toMillis(membership.interval) : 0
  const living = livingAgents(members)
  return members
    .filter(({ id, state }) => state === "alive" && living.includes(id))
    .map(({ id, metadata, sinceMillis }) => ({
      id,
      isLeader: leadership?.leader === id,
      isSettled: nowMillis - sinceMillis >= settleMillis,
      isDrainable: !hasServer({ metadata })
    }))
})
