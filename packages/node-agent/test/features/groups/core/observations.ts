import type { ClusterView, GoneAgent } from "../../../../src/engines/EngineHealth.ts"
/** What agents beside a store of three replicas see. */
import { type Healths, healthsIn, replicaKey, viewGroups } from "../../../../src/engines/groups/core/polledGroups.ts"
import type { AgentObservation, GroupObservation } from "../../../../src/engines/groups/Observation.ts"

export const replica = (id: string) => ({ id, address: `${id}.example:4002` })

/** What the agent sees beside the replica, while `n1` leads and all is well. */
export const observation = (
  agent: string,
  beside = agent,
  group: Partial<GroupObservation> = {}
): AgentObservation => ({
  agent,
  seenAtMillis: 0,
  placesLeaders: true,
  groups: [
    {
      group: "default",
      self: beside,
      leader: "n1",
      term: 2,
      electing: false,
      voters: ["n1", "n2", "n3"].map(replica),
      nonVoters: [],
      ...group
    }
  ]
})

/** What the agent sees while its engine node is unreachable. */
export const blind = (agent: string, kind = "Unavailable", group: Partial<GroupObservation> = {}): AgentObservation =>
  observation(agent, agent, {
    trouble: { kind, detail: kind === "TimedOut" ? "no answer within 2000 ms" : "connection refused" },
    ...group
  })

export const gone = (id: string, more: Partial<GoneAgent> = {}): GoneAgent => ({
  id,
  state: "dead",
  address: undefined,
  replicas: [id],
  ...more
})

/** The situation that these observations make; `asked` are replicas without an agent, and whether they answered. */
export const situation = (
  observations: ReadonlyArray<AgentObservation>,
  {
    asked = {},
    away = []
  }: { readonly asked?: Readonly<Record<string, boolean>>; readonly away?: ReadonlyArray<GoneAgent> } = {}
): ClusterView => {
  const found: Healths = new Map(
    Object.entries(asked).map(([id, answers]) => [
      replicaKey(replica(id)),
      { answers, ...(!answers && { detail: "connection refused" }) }
    ])
  )
  return { observations, groups: viewGroups(observations, new Map([...found, ...healthsIn(observations)])), gone: away }
}
